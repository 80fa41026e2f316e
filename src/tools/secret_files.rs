//! Compares and writes secret files on the nodes. Secrets are passed on standard input, never as arguments, because any
//! user can read the arguments of a running program.

use super::{scripts, succeeded};
use crate::model::{Command, Output, Program, Query, ReadError, SecretRef};

/// The mode of secret files on the nodes: only the owner can read and write them.
const MODE: &str = "0600";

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
    let command = Command::reads(Program::Script(scripts::CHECK_SECRET), [path, MODE]).with_secret(secret.clone());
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
    Command::changes(Program::Script(scripts::WRITE_SECRET), [path, MODE]).with_secret(secret.clone())
}
