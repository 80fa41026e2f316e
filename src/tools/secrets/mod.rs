//! Compares and writes secret files on the nodes. Secrets are passed on standard input, never as arguments, because any
//! user can read the arguments of a running program.

use super::succeeded;
use crate::model::{Command, Output, Program, Query, ReadError, Script, SecretRef, script};

pub(crate) const WRITE_SECRET: Script = script!("write-secret", "../node/put.sh", "write-secret.sh");
/// Writes a secret that Pacemaker passes to an agent as a parameter.
const WRITE_CIB_SECRET: Script = script!("write-cib-secret", "../node/put.sh", "write-cib-secret.sh");
const CHECK_SECRET: Script = script!("check-secret", "check-secret.sh");

/// The mode of secret files on the nodes: only the owner can read and write them.
const MODE: &str = "0600";

/// The value of a parameter that Pacemaker replaces with the content of a file, each time it runs the agent.
pub const CIB_SECRET: &str = "lrm://";
/// The folder with these files. Each resource has a folder in it, with a file for each parameter.
pub const CIB_SECRETS: &str = "/var/lib/pacemaker/lrm/secrets";

/// How a file on a node compares with the secret it should contain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SecretFileState {
    Same,
    /// The content, the mode or the owner is different.
    Differs,
    Absent,
}

#[must_use]
pub fn check(path: &str, secret: &SecretRef) -> Query<SecretFileState> {
    let command = Command::reads(Program::Script(CHECK_SECRET), [path, MODE]).with_secret(secret.clone());
    Query { command, read: read_placed }
}

fn read_placed(output: &Output) -> Result<SecretFileState, ReadError> {
    succeeded(output, "diffutils")?;
    match output.stdout.trim() {
        "same" => Ok(SecretFileState::Same),
        "differs" => Ok(SecretFileState::Differs),
        "absent" => Ok(SecretFileState::Absent),
        // The error must not contain the output, because it could be a secret.
        _ => Err(ReadError::Garbled("expected `same`, `differs` or `absent`".to_owned())),
    }
}

#[must_use]
pub fn write(path: &str, secret: &SecretRef) -> Command {
    let script = if path.starts_with(CIB_SECRETS) { WRITE_CIB_SECRET } else { WRITE_SECRET };
    Command::changes(Program::Script(script), [path, MODE]).with_secret(secret.clone())
}
