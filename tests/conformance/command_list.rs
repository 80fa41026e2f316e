//! Parses the lists of commands, `commands.txt` and `commands-ha.txt`. The first one describes the format.

use std::collections::BTreeMap;

use crate::scripts::catalog;
use bricklayer::model::{AbsPath, Command, NodeName, Program};

/// The programs on the nodes that bricklayer calls.
const TOOLS: [&str; 14] = [
    "cat",
    "cibadmin",
    "corosync-cfgtool",
    "corosync-cmapctl",
    "crm_mon",
    "crm_resource",
    "findmnt",
    "getfattr",
    "gluster",
    "ip",
    "runuser",
    "stonith_admin",
    "systemctl",
    "test",
];

/// A list of commands for one cluster, and the recording of their real output.
pub struct CommandList {
    text: &'static str,
    pub recorded: &'static str,
    pub nodes: &'static [&'static str],
}

/// The conformance commands for volumes and mounts.
pub const STORAGE: CommandList = CommandList {
    text: include_str!("commands.txt"),
    recorded: concat!(env!("CARGO_MANIFEST_DIR"), "/tests/conformance/real.txt"),
    nodes: &["node01", "node02", "node03"],
};

/// The conformance commands for quota, bitrot detection and the options of the pool.
pub const OPTIONS: CommandList = CommandList {
    text: include_str!("commands-options.txt"),
    recorded: concat!(env!("CARGO_MANIFEST_DIR"), "/tests/conformance/real-options.txt"),
    nodes: &["node01"],
};

/// The conformance commands for Corosync, Pacemaker and a service.
pub const CLUSTER_MANAGER: CommandList = CommandList {
    text: include_str!("commands-ha.txt"),
    recorded: concat!(env!("CARGO_MANIFEST_DIR"), "/tests/conformance/real-ha.txt"),
    nodes: &["node01", "node02"],
};

/// A line of a command list.
pub struct ListLine {
    pub line: &'static str,
    pub action: LineAction,
}

pub enum LineAction {
    /// A heading in the command list. It runs nothing, and names the state that the cluster has reached.
    Title,
    /// Runs a command whose outcome must be the same in the simulator and on real nodes.
    Run {
        node: NodeName,
        owner: Option<&'static str>,
        command: Command,
    },
    /// Runs a command without comparing its outcome, which depends on a race between the real programs.
    Unchecked {
        node: NodeName,
        command: Command,
    },
    /// Repeats a command until its output contains `text`, or no longer contains it if `expected` is false.
    Until {
        node: NodeName,
        command: Command,
        text: &'static str,
        expected: bool,
    },
    /// Waits until Pacemaker has nothing left to do.
    Settle {
        node: NodeName,
        command: Command,
    },
    Manual(ManualAction),
}

impl ListLine {
    /// The command of this line, if its simulated outcome is compared with the real one.
    pub fn command(&self) -> Option<&Command> {
        match &self.action {
            LineAction::Run { command, .. } => Some(command),
            _ => None,
        }
    }

    /// Whether the command contains the CIB's epoch, which is known only when it runs.
    pub fn needs_epoch(&self) -> bool {
        self.command().is_some_and(|command| command.args.iter().any(|arg| arg == EPOCH))
    }

    /// The node and lease owner to run this line's command with, if its simulated and real outcomes are compared.
    pub fn target(&self) -> Option<(&NodeName, Option<&str>)> {
        match &self.action {
            LineAction::Run { node, owner, .. } => Some((node, *owner)),
            _ => None,
        }
    }
}

/// An argument that is replaced by the current epoch of the CIB.
pub const EPOCH: &str = "EPOCH";

/// An external event that a conformance test causes between commands, such as a power cut or a killed process.
pub enum ManualAction {
    /// Kills the process of a brick.
    KillBrick { node: NodeName, host: &'static str, path: &'static str },
    /// Writes files through the mounted volume.
    Write { node: NodeName, count: u64 },
    /// Cuts the power.
    Cut(NodeName),
    /// Restores the power.
    Boot(NodeName),
    /// Installs the SSH key for the fence device.
    PlaceFenceKey(NodeName),
    /// Kills the database server.
    KillDatabase(NodeName),
}

impl CommandList {
    pub fn steps(&self) -> Vec<ListLine> {
        let mut steps = Vec::new();
        let mut texts = BTreeMap::new();
        let mut lines = self.text.lines().peekable();
        while let Some(line) = lines.next() {
            if line.is_empty() || line.starts_with('#') {
                continue;
            }
            let mut input = String::new();
            while let Some(text) =
                lines.next_if(|next| next.starts_with("    ") || (next.is_empty() && !input.is_empty()))
            {
                input += text.strip_prefix("    ").unwrap_or_default();
                input.push('\n');
            }
            // An empty line before the next heading is not part of the input.
            while input.ends_with("\n\n") {
                input.pop();
            }
            if let Some(name) = line.strip_prefix("text ") {
                texts.insert(name, input);
            } else {
                steps.push(ListLine { line, action: parse_action(line, &input, &texts) });
            }
        }
        steps
    }
}

type Texts = BTreeMap<&'static str, String>;

fn parse_action(line: &'static str, input: &str, texts: &Texts) -> LineAction {
    if line.starts_with("== ") {
        LineAction::Title
    } else if let Some(hand) = line.strip_prefix("hand ") {
        LineAction::Manual(manual_action(hand))
    } else if let Some(node) = line.strip_prefix("settle ") {
        LineAction::Settle { node: node_name(node), command: parse_command("crm_mon -1 --output-as=xml") }
    } else if let Some(rest) = line.strip_prefix("unchecked ") {
        let (node, call) = rest.split_once(": ").unwrap();
        LineAction::Unchecked { node: node_name(node), command: parse_command(call).with_input(input) }
    } else if let Some(rest) = line.strip_prefix("until ") {
        let (call, text) = rest.split_once(" ~ ").or_else(|| rest.split_once(" !~ ")).unwrap();
        let (node, command) = call.split_once(": ").unwrap();
        LineAction::Until {
            node: node_name(node),
            command: parse_command(command),
            text,
            expected: rest.contains(" ~ "),
        }
    } else {
        let (place, call) = line.split_once(": ").unwrap();
        let (node, owner) = place.split_once(" as ").map_or((place, None), |(node, owner)| (node, Some(owner)));
        let command = match call.split_once(" < ") {
            Some((call, source)) => with_stdin(parse_command(call), source, texts),
            None if input.is_empty() => parse_command(call),
            None => parse_command(call).with_input(input),
        };
        LineAction::Run { node: node_name(node), owner, command }
    }
}

/// Adds standard input to a command: a file of another node, or a named text with its placeholders filled in.
fn with_stdin(command: Command, source: &str, texts: &Texts) -> Command {
    if let Some((node, path)) = source.split_once(':') {
        return command.with_file_of(node_name(node), AbsPath::new(path).unwrap());
    }
    let mut words = source.split(' ');
    let text = &texts[words.next().unwrap()];
    let filled = words.fold(text.clone(), |text, word| {
        let (gap, value) = word.split_once('=').unwrap();
        let gap = format!("{{{gap}}}");
        assert!(text.contains(&gap), "the text has no placeholder {gap}");
        text.replace(&gap, value)
    });
    assert!(!filled.contains('{'), "`{source}` leaves a placeholder unfilled");
    command.with_input(filled)
}

fn manual_action(words: &'static str) -> ManualAction {
    match words.split(' ').collect::<Vec<_>>()[..] {
        ["kill-brick", node, host, path] => ManualAction::KillBrick { node: node_name(node), host, path },
        ["write", node, count] => ManualAction::Write { node: node_name(node), count: count.parse().unwrap() },
        ["cut", node] => ManualAction::Cut(node_name(node)),
        ["boot", node] => ManualAction::Boot(node_name(node)),
        ["place-fence-key", node] => ManualAction::PlaceFenceKey(node_name(node)),
        ["kill-database", node] => ManualAction::KillDatabase(node_name(node)),
        _ => panic!("`{words}` is not a manual action"),
    }
}

fn parse_command(call: &str) -> Command {
    let mut words = split_words(call);
    let name = words.remove(0);
    let tool = TOOLS.iter().find(|tool| **tool == name).map(|tool| Program::Tool(tool));
    let script = catalog::all().iter().find(|script| script.name == name).map(|script| Program::Script(*script));
    let program = tool.or(script).unwrap_or_else(|| panic!("bricklayer does not call `{name}`"));
    if name == "gluster" {
        // With `--xml`, `volume bitrot` prints no errors.
        let xml = words.get(1).is_none_or(|word| word != "bitrot").then(|| "--xml".to_owned());
        words.splice(0..0, ["--mode=script".to_owned()].into_iter().chain(xml));
    }
    Command::changes(program, words)
}

/// Splits a line at spaces. Single quotes work as in sh.
fn split_words(line: &str) -> Vec<String> {
    let mut words = vec![String::new()];
    for (number, part) in line.split('\'').enumerate() {
        let mut pieces = if number % 2 == 1 { vec![part] } else { part.split(' ').collect() }.into_iter();
        words.last_mut().unwrap().push_str(pieces.next().unwrap());
        words.extend(pieces.map(str::to_owned));
    }
    words
}

pub fn node_name(node: &str) -> NodeName {
    NodeName::new(node).unwrap()
}
