//! Tests what all commands have in common: their options, their questions, their hints and their help.

mod compose;
mod controls;
mod folders;
mod names;
mod office;
mod options;
mod rounds;
mod sections;
mod situations;

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::{Command, Output};

use tempfile::TempDir;

use crate::binary::stdout_on_one_line;

const BINARY: &str = env!("CARGO_BIN_EXE_bricklayer");
const SPEC: &str = concat!(
    include_str!("../specs/quickstart.yaml"),
    "tls: true\n",
    "backups:\n  nightly: {service: db, repository: {directory: /mnt/nas}, password: {file: ./password}}\n"
);

/// A folder with the `bricklayer.yaml` of a simulated cluster.
struct Folder(TempDir);

impl Folder {
    fn new() -> Self {
        let folder = Self(tempfile::tempdir().unwrap());
        folder.write("bricklayer.yaml", SPEC);
        folder.write("password", "a password");
        folder
    }

    fn write(&self, name: &str, text: &str) {
        let file = self.0.path().join(name);
        fs::write(&file, text).unwrap();
        fs::set_permissions(file, fs::Permissions::from_mode(0o600)).unwrap();
    }

    fn command(&self, program: &str) -> Command {
        let mut command = Command::new(program);
        command.current_dir(self.0.path()).env_remove("STATE_DIRECTORY");
        command
    }

    #[track_caller]
    fn run(&self, line: &str, code: i32) -> Output {
        let output = self.command(BINARY).args(line.split(' ')).output().unwrap();
        assert_eq!(output.status.code(), Some(code), "{line}\n{output:?}");
        output
    }

    /// Standard error of a command that fails, on one line.
    #[track_caller]
    fn error(&self, line: &str) -> String {
        let output = self.run(line, 1);
        stdout_on_one_line(&Output { stdout: output.stderr.clone(), ..output }, 1)
    }
}

/// Each command that can be run, with its words: `node drain`.
fn leaves() -> Vec<(String, clap::Command)> {
    let (mut open, mut leaves) = (vec![(String::new(), bricklayer::cli::commands())], Vec::new());
    while let Some((words, command)) = open.pop() {
        open.extend(command.get_subcommands().map(|below| (format!("{words} {}", below.get_name()), below.clone())));
        if !command.has_subcommands() {
            leaves.push((words.trim().to_owned(), command));
        }
    }
    leaves
}

#[test]
fn the_help_lists_each_command_once_below_its_task() {
    for flag in ["-h", "--help", "help"] {
        let help = String::from_utf8(Folder::new().run(flag, 0).stdout).unwrap();
        for command in
            bricklayer::cli::commands().get_subcommands().filter(|it| !it.is_hide_set()).map(clap::Command::get_name)
        {
            assert_eq!(help.matches(&format!("\n  {command}  ")).count(), 1, "add {command} to src/cli/help.rs");
        }
        assert!(help.contains("\nOperate:\n  service ") && help.contains("--state-dir"), "{help}");
        assert!(help.lines().all(|line| line.len() <= 80 && !line.contains('\x1b')), "{help}");
    }
}

#[test]
fn every_example_in_the_help_is_a_valid_command_line() {
    let (mut open, mut count) = (vec![bricklayer::cli::commands()], 0);
    while let Some(command) = open.pop() {
        open.extend(command.get_subcommands().cloned());
        let help = command.get_after_long_help().map(ToString::to_string).unwrap_or_default().replace("\n    ", " ");
        for example in help.lines().filter(|line| line.starts_with("  bricklayer ")) {
            let parts = example.split(['>', '|']).next().unwrap().split('\'').zip([false, true].into_iter().cycle());
            let words = parts
                .flat_map(|(part, is_quoted)| if is_quoted { vec![part] } else { part.split_whitespace().collect() });
            assert!(bricklayer::cli::commands().try_get_matches_from(words).is_ok(), "{example}");
            count += 1;
        }
    }
    assert!(count > 40, "{count}");
}

#[test]
fn a_fence_test_names_the_test_of_the_watchdog() {
    let folder = Folder::new();
    folder.write(
        "bricklayer.yaml",
        &format!("{SPEC}quorumDevice: {{host: qd1, tls: off}}\nwatchdog: {{module: softdog}}\n"),
    );
    folder.run("apply --yes", 0);
    assert!(String::from_utf8(folder.run("fence test --yes node02", 0).stderr).unwrap().contains("test-watchdog"));
}
