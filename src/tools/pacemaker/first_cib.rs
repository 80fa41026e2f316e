//! Writes the first CIB of a new cluster, so that Pacemaker starts faster.
//!
//! Pacemaker elects the first DC only after `dc-deadtime`, which is 20 s by default. It waits that long for a DC that
//! may already exist. In a new cluster, there is none.

use std::time::Duration;

use super::super::succeeded;
use crate::model::{Command, Output, Program, Query, ReadError, Script, script};

/// Reports whether Pacemaker has ever run on the node.
const QUERY_CIB_FOLDER: Script = script!("query-cib-folder", "query-cib-folder.sh");
/// Writes the first CIB before Pacemaker starts for the first time.
const SEED_CIB: Script = script!("seed-cib", "../node/put.sh", "seed-cib.sh");

/// How long the nodes of a new cluster wait for a DC.
const DC_DEADTIME: Duration = Duration::from_secs(2);

/// Whether Pacemaker has ever run on the node. If so, it has left files in the directory of the CIB.
#[must_use]
pub fn has_run() -> Query<bool> {
    Query { command: Command::reads(Program::Script(QUERY_CIB_FOLDER), [""; 0]), read: read_folder }
}

fn read_folder(output: &Output) -> Result<bool, ReadError> {
    succeeded(output, "findutils")?;
    match output.stdout.trim() {
        "used" => Ok(true),
        "empty" => Ok(false),
        other => Err(ReadError::Garbled(format!("expected `used` or `empty`, found `{other}`"))),
    }
}

/// Writes an initial CIB with a short `dc-deadtime`, unless the node already has a CIB.
#[must_use]
pub fn seed() -> Command {
    Command::changes(Program::Script(SEED_CIB), [DC_DEADTIME.as_secs().to_string()])
}
