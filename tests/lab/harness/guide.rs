//! Reads the spec and the commands of `docs/first-cluster.md`, so that tests use what the page shows.

use std::ops::RangeInclusive;

use super::{FinishedCommand, Lab};

const PAGE: &str = include_str!("../../../docs/first-cluster.md");

/// What a reader adapts in the spec. Without a cipher, `ipmitool` waits 10 s for the simulator's list of ciphers.
const SPEC_EDITS: [(&str, &str); 2] = [("/data1", "/glvol00"), ("lanplus: \"1\"", "lanplus: \"1\", cipher: \"3\"")];
/// What a reader adapts in the commands.
const SECRETS: [(&str, &str); 2] =
    [("the password of the controllers", "secret"), ("the SNMP community of the power switch", "private")];

/// Each code block of `text`: the line before it, its language, and its contents.
pub fn code_blocks(text: &str) -> impl Iterator<Item = (&str, &str, &str)> {
    let parts = text.split("```");
    parts.clone().zip(parts.skip(1)).step_by(2).filter_map(|(before, block)| {
        let (language, contents) = block.split_once('\n')?;
        Some((before.lines().last()?, language, contents))
    })
}

/// The commands of a code block, each with the lines that the page shows for it.
fn commands_of((before, language, text): (&str, &str, &str)) -> Vec<(String, String)> {
    let silent = |command: &str| (command.to_owned(), String::new());
    let save = |redirection| vec![silent(&format!("cat {redirection} <<'END'\n{text}END"))];
    match (language, &before.split(' ').collect::<Vec<_>>()[..]) {
        // `prepare_guide` returns the spec with the reader's additions.
        ("yaml", [_, "file:", "db.yaml", _]) => Vec::new(),
        ("sh", _) if text.starts_with("bricklayer init ") => Vec::new(),
        ("yaml", [_, "file:", name, _]) => save(format!(">{name}")),
        ("yaml", [_, "append:", name, _]) => save(format!(">>{name}")),
        ("console", _) => {
            let commands = text.split("$ ").filter_map(|it| it.split_once('\n'));
            commands.map(|(command, shown)| (command.to_owned(), shown.to_owned())).collect()
        }
        ("sh", _) if text.starts_with("bricklayer ") => text.lines().map(silent).collect(),
        _ => vec![silent(text.trim_end())],
    }
}

impl Lab {
    /// Starts the guide's fence devices, and returns its spec with the lab's SSH keys.
    #[track_caller]
    pub fn prepare_guide(&self) -> String {
        let nodes = self.nodes.iter().map(String::as_str);
        self.run(&std::iter::once("ipmi").chain(nodes).collect::<Vec<_>>()).exits(0);
        self.run(&["pdu"]).exits(0);
        let (.., spec) = code_blocks(PAGE).find(|(_, language, _)| *language == "yaml").expect("the page has a spec");
        let mut spec = spec.replace("{user: root}", &self.ssh_login("known_hosts"));
        for (from, to) in SPEC_EDITS {
            let is_marked = spec.lines().filter(|line| line.contains(from)).all(|line| line.contains(" # "));
            assert!(spec.contains(from) && is_marked, "the page does not say to adapt `{from}`");
            spec = spec.replace(from, to);
        }
        spec
    }

    /// Runs `init` for the first two nodes.
    pub fn init(&self, arguments: &str) -> FinishedCommand {
        let servers = "--server root@192.168.8.11 --server root@192.168.8.12";
        let ssh = self.ssh_dir().display().to_string();
        self.shell(&format!(
            "bricklayer init {servers} --identity-file {ssh}/id_ed25519 --known-hosts {ssh}/known_hosts {arguments}"
        ))
    }

    /// The commands in these steps of the guide, with the lab's secrets, and what the page shows for each.
    pub fn guide_commands(steps: RangeInclusive<usize>) -> Vec<(String, String)> {
        let sections: Vec<&str> = PAGE.split("\n## ").collect();
        let commands = sections[steps].iter().flat_map(|section| code_blocks(section)).flat_map(commands_of);
        let adapt = |command: String| SECRETS.iter().fold(command, |text, (from, to)| text.replace(from, to));
        commands.map(|(command, shown)| (adapt(command), shown)).collect()
    }

    /// Runs a shell command on the admin host, in the folder of the spec. It answers bricklayer's questions with yes.
    pub fn shell(&self, command: &str) -> FinishedCommand {
        let prepare = r#"cd "$1"; bricklayer() { case $1 in apply | fence) "$0" "$@" --yes ;; *) "$0" "$@" ;; esac; }"#;
        let config = self.ssh_dir().join("config");
        let script = format!("{prepare}\nexport no_proxy='*' RSYNC_RSH='ssh -F {}'\n{command}", config.display());
        self.run(&["admin", "sh", "-ec", &script, &self.program(), &self.path("")])
    }
}
