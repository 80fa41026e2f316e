//! Reads from the files on a brick how recent a replica of a database is. In a split-brain, the user needs this to
//! choose the replica to keep.

use std::collections::BTreeMap;

use jiff::Timestamp;

use super::ServerPrograms;
use crate::model::{Command, Output, Program, Query, ReadError, Script, script};
use crate::tools::{field, rows, succeeded};

/// Reports the last checkpoint and the last WAL write of each replica of a database.
const QUERY_CONTROL: Script = script!("query-control", "../scripts/query-control.sh");

/// How recent a replica is. A value is `None` if it cannot be read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplicaAge {
    /// The WAL position of the last checkpoint, such as `0/1952788`.
    pub checkpoint: Option<String>,
    pub checkpoint_at: Option<Timestamp>,
    /// When the WAL was last written, according to the clock of the brick's node.
    pub written_at: Option<Timestamp>,
}

/// Checks how recent the replicas in `directories` are, with `pg_controldata` from `programs`.
pub fn query(
    programs: &ServerPrograms,
    directories: impl IntoIterator<Item = String>,
) -> Query<BTreeMap<String, ReplicaAge>> {
    let args = std::iter::once(programs.bin.clone()).chain(directories);
    Query { command: Command::reads(Program::Script(QUERY_CONTROL), args), read }
}

fn read(output: &Output) -> Result<BTreeMap<String, ReplicaAge>, ReadError> {
    succeeded(output, "sh")?;
    let row = |[path, checkpoint, checkpoint_at, written_at]: [&str; 4]| {
        let age = ReplicaAge {
            checkpoint: field(checkpoint)?,
            checkpoint_at: field(checkpoint_at)?,
            written_at: field(written_at)?,
        };
        Ok((path.to_owned(), age))
    };
    rows(&output.stdout)?.into_iter().map(row).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_the_last_checkpoint_of_readable_and_unreadable_replicas() {
        let stdout = "/b/pgsql\t0/1952788\t2026-11-27T13:23:45Z\t2026-11-27T13:24:01Z\n/c/pgsql\t-\t-\t-\n".to_owned();
        let replicas = read(&Output { stdout, ..Output::default() }).unwrap();
        assert_eq!(replicas["/b/pgsql"].checkpoint.as_deref(), Some("0/1952788"));
        assert_eq!(replicas["/b/pgsql"].written_at.unwrap().to_string(), "2026-11-27T13:24:01Z");
        assert_eq!(replicas["/c/pgsql"], ReplicaAge { checkpoint: None, checkpoint_at: None, written_at: None });
    }
}
