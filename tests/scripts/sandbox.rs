//! Runs the shell scripts in a temporary folder that stands in for the system folders of a node.

use std::fs;
use std::io::Write;
use std::os::unix::fs::PermissionsExt;
use std::process::{Command, Output, Stdio};

use crate::scripts::catalog;
use bricklayer::model::Script;
use tempfile::TempDir;

use super::stderr;

/// Paths below these folders are moved into the sandbox, by changing the script's text. Mounts would need privileges
/// that neither an ordinary user nor root in a container has.
const SYSTEM_FOLDERS: [&str; 4] = ["/etc/", "/run/", "/usr/sbin/", "/var/"];
/// The characters after which a path can start in a script.
const SEPARATORS: [char; 11] = [' ', '\t', '\n', '"', '\'', '(', '-', ':', '<', '=', '>'];

/// A temporary folder for one test. A script that uses `/etc/hosts` gets the sandbox's `etc/hosts`.
pub struct Sandbox {
    dir: TempDir,
    pub environment: Vec<(&'static str, String)>,
}

impl Sandbox {
    pub fn new() -> Self {
        Self::with_folders(&[])
    }

    pub fn with_folders(folders: &[&str]) -> Self {
        let dir = tempfile::tempdir().unwrap();
        for folder in folders.iter().chain(&["bin"]) {
            fs::create_dir_all(dir.path().join(folder)).unwrap();
        }
        Self { dir, environment: Vec::new() }
    }

    pub fn path(&self, name: &str) -> String {
        self.dir.path().join(name).to_str().unwrap().to_owned()
    }

    pub fn write(&self, name: &str, text: &str) -> String {
        fs::write(self.path(name), text).unwrap();
        self.path(name)
    }

    pub fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap()
    }

    /// Puts a program first in `PATH`. It appends its command line to the file `calls` and then runs `text`.
    pub fn fake_program(&self, name: &str, text: &str) {
        let log = self.path("calls");
        let path = self.write(&format!("bin/{name}"), &format!("#!/bin/sh\necho {name} \"$@\" >>{log}\n{text}\n"));
        fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
    }

    /// Lets any user run scripts that give files to root: `chown` does nothing, and `stat` names root as every owner.
    pub fn fake_root_ownership(&self) {
        self.fake_program("chown", "");
        self.fake_program(
            "stat",
            r#"option=$1 format=$(printf %s "$2" | sed 's/%U:%G/root:root/; s/%u/0/')
               shift 2
               command -p stat "$option" "$format" "$@""#,
        );
    }

    fn relocated(&self, text: &str) -> String {
        let relocate = |word: &str| {
            let is_system_path = SYSTEM_FOLDERS.iter().any(|folder| word.starts_with(folder));
            if is_system_path { self.path(&word[1..]) } else { word.to_owned() }
        };
        text.split_inclusive(SEPARATORS).map(relocate).collect()
    }

    pub fn run(&self, script: Script, args: &[&str], stdin: &str) -> Output {
        let file = self.write(script.name, &self.relocated(script.text));
        let mut command = Command::new("sh");
        command.arg(file).args(args).env("LC_ALL", "C");
        command.envs(self.environment.iter().map(|(name, value)| (name, value)));
        command.env("PATH", format!("{}:{}:/usr/sbin:/sbin", self.path("bin"), std::env::var("PATH").unwrap()));
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let _ = child.stdin.take().unwrap().write_all(stdin.as_bytes());
        child.wait_with_output().unwrap()
    }

    pub fn stdout(&self, script: Script, args: &[&str]) -> String {
        let output = self.run(script, args, "");
        assert!(output.status.success(), "{} {args:?}: {}", script.name, stderr(&output));
        String::from_utf8(output.stdout).unwrap()
    }

    pub fn status(&self, script: Script, args: &[&str], stdin: &str) -> i32 {
        self.run(script, args, stdin).status.code().unwrap()
    }
}

#[test]
fn no_script_keeps_a_path_of_the_real_system() {
    let sandbox = Sandbox::new();
    for script in catalog::all() {
        // Without the sandbox's own path, which can be below `/var` or `/run` itself.
        let text = sandbox.relocated(script.text).replace(&sandbox.path(""), "");
        for folder in SYSTEM_FOLDERS {
            let is_inside_a_path = |(at, _)| text[..at].ends_with(char::is_alphanumeric);
            assert!(text.match_indices(folder).all(is_inside_a_path), "{} uses the real {folder}", script.name);
        }
    }
}
