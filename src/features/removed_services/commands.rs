//! Measures and deletes a brick. `README.md` describes the scripts.

use std::time::Duration;

use super::record::StorageRecord;
use crate::model::{AbsPath, Command, Output, Program, Query, ReadError, Script, ServiceName, script};
use crate::tools::succeeded;

const QUERY_USAGE: Script = script!("query-usage", "scripts/query-usage.sh");
const DELETE_BRICK: Script = script!("delete-brick", "scripts/delete-brick.sh");

/// The bytes that the files of a brick take, with the reserved space.
pub(super) fn usage(brick: &AbsPath) -> Query<u64> {
    fn read(output: &Output) -> Result<u64, ReadError> {
        succeeded(output, "coreutils")?;
        let kib = output.stdout.trim().parse::<u64>();
        kib.map(|it| it.saturating_mul(1024)).map_err(|_| ReadError::Garbled("expected a size".to_owned()))
    }
    Query { command: Command::reads(Program::Script(QUERY_USAGE), [brick.as_str()]), read }
}

pub(super) fn delete_brick(service: &ServiceName, brick: &AbsPath, volume_id: &str) -> Command {
    let arguments = [brick.as_str(), volume_id, &StorageRecord::path(service)];
    Command::changes(Program::Script(DELETE_BRICK), arguments).within(Duration::from_secs(3600))
}
