//! Compares and changes the files of a resource on a node. `scripts/README.md` describes the scripts.

use std::time::Duration;

use crate::desired::resources::files::{FilePresence, OnChange, ProgramFile};
use crate::desired::resources::permissions::ownership;
use crate::model::{AbsPath, Command, NodeName, Output, Program, Query, ReadError, Script, script};
use crate::tools::succeeded;

const CHECK: Script = script!("check-program-file", "scripts/check-program-file.sh");
const CHANGE: Script =
    script!("change-program-file", "../../tools/node/put.sh", "scripts/run.sh", "scripts/change-program-file.sh");
const QUERY_CHANGES: Script = script!("query-changes", "scripts/run.sh", "scripts/query-changes.sh");
const QUERY_SECRETS: Script = script!("query-secret-files", "scripts/query-secret-files.sh");
const RESTART: Script = script!("restart-program", "scripts/restart-program.sh");
const RELOAD: Script =
    script!("reload-program", "../../tools/logs/cause.sh", "scripts/run.sh", "scripts/reload-program.sh");

/// How a path on a node compares with a file of the spec.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum FileOnNode {
    Same,
    /// With its text, unless that can be a secret.
    Differs(Option<String>),
    Absent,
    Link,
    Other,
}

impl FileOnNode {
    pub(super) fn matches(&self, file: &ProgramFile) -> bool {
        *self == if file.state == FilePresence::Absent { Self::Absent } else { Self::Same }
    }
}

fn permissions(file: &ProgramFile) -> [String; 2] {
    [file.mode().to_string(), ownership(file.owner.as_ref(), file.group.as_ref())]
}

fn with_text(command: Command, file: &ProgramFile) -> Command {
    match (&file.secret, &file.concealed) {
        _ if file.state == FilePresence::Absent => command,
        (Some(secret), _) => command.with_secret(secret.clone()),
        (None, Some(text)) => Command { stdin: text.clone(), ..command },
        (None, None) => command.with_input(file.content.clone().unwrap_or_default()),
    }
}

pub(super) fn compare(path: &AbsPath, file: &ProgramFile) -> Query<FileOnNode> {
    let ([mode, owner], kind) = (permissions(file), if file.content.is_some() { "public" } else { "secret" });
    let command = Command::reads(Program::Script(CHECK), [path.as_str(), &mode, &owner, kind]);
    Query { command: with_text(command, file), read: read_file }
}

fn read_file(output: &Output) -> Result<FileOnNode, ReadError> {
    succeeded(output, "coreutils")?;
    Ok(match output.stdout.split_once('\n') {
        Some(("same", _)) => FileOnNode::Same,
        Some(("differs", text)) => FileOnNode::Differs((!text.is_empty()).then(|| text.to_owned())),
        Some(("absent", _)) => FileOnNode::Absent,
        Some(("link", _)) => FileOnNode::Link,
        Some(("other", _)) => FileOnNode::Other,
        _ => return Err(ReadError::Garbled("expected the state of a file".to_owned())),
    })
}

/// The password files of MariaDB and Samba that a node has, and those of `paths`.
pub(super) fn secret_files<'a>(paths: impl IntoIterator<Item = &'a str>) -> Query<Vec<AbsPath>> {
    let read = |output: &Output| {
        succeeded(output, "coreutils")?;
        Ok(output.stdout.lines().filter_map(|line| AbsPath::new(line).ok()).collect())
    };
    Query { command: Command::reads(Program::Script(QUERY_SECRETS), paths), read }
}

fn word(action: OnChange) -> &'static str {
    match action {
        OnChange::Nothing => "nothing",
        OnChange::Reload => "reload",
        OnChange::Restart => "restart",
    }
}

/// The resource that reads files.
pub(super) struct FileReader {
    pub(super) id: String,
    pub(super) unit: Option<String>,
}

impl FileReader {
    fn args(&self) -> impl Iterator<Item = &str> {
        [&self.id, self.unit.as_deref().unwrap_or("-")].into_iter()
    }

    pub(super) fn change(&self, path: &AbsPath, file: &ProgramFile, action: OnChange) -> Command {
        let permissions = permissions(file);
        let permissions = permissions.iter().map(String::as_str).filter(|_| file.state == FilePresence::Present);
        let args = self.args().chain([word(action), path.as_str()]).chain(permissions);
        with_text(Command::changes(Program::Script(CHANGE), args), file)
    }

    /// What the running program needs in order to use the files on its node.
    pub(super) fn needed_action(&self) -> Query<OnChange> {
        let read = |output: &Output| {
            succeeded(output, "systemd")?;
            let (all, text) = ([OnChange::Nothing, OnChange::Reload, OnChange::Restart], output.stdout.trim());
            all.into_iter().find(|it| word(*it) == text).ok_or_else(|| ReadError::Garbled(format!("`{text}`")))
        };
        Query { command: Command::reads(Program::Script(QUERY_CHANGES), self.args()), read }
    }

    pub(super) fn reload(&self, secrets: &[&str]) -> Command {
        Command::changes(Program::Script(RELOAD), self.args().chain(secrets.iter().copied()))
    }

    pub(super) fn restart(&self, node: &NodeName, within: Duration) -> Command {
        let args = [self.id.clone(), node.to_string(), within.as_secs().to_string()];
        Command::changes(Program::Script(RESTART), args).within(within + Duration::from_secs(20))
    }
}
