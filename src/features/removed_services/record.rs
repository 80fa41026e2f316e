//! The record of a removed service's storage. It outlasts the CIB's copy of the service, and the volume itself.

use std::collections::BTreeMap;

use crate::model::{AbsPath, Command, Output, Program, Query, ReadError, Script, ServiceName, script};
use crate::tools::node::installation::Installation;
use crate::tools::{rows, succeeded};

const FOLDER: &str = "/var/lib/bricklayer/removed";
const FORMAT: &str = "1";
const QUERY: Script = script!("query-removed", "scripts/query-removed.sh");

pub(in crate::features) const INSTALLATION: Installation = Installation {
    purpose: "record the storage of a [removed service](removal.md) until it is deleted",
    state: &[FOLDER],
    ..Installation::NOTHING
};

/// What one node has of the storage.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct StorageRecord {
    pub(super) volume_id: String,
    pub(super) mount: AbsPath,
    pub(super) brick: Option<AbsPath>,
}

impl StorageRecord {
    pub(super) fn path(service: &ServiceName) -> String {
        format!("{FOLDER}/{service}")
    }

    pub(super) fn text(&self) -> String {
        let brick = self.brick.as_ref().map_or("-", AbsPath::as_str);
        format!("{FORMAT} {} {} {brick}\n", self.volume_id, self.mount)
    }

    /// A damaged record, or one of a newer format, proves nothing.
    fn read(text: &str) -> Option<Self> {
        let [FORMAT, volume_id, mount, brick] = text.split(' ').collect::<Vec<_>>()[..] else { return None };
        let brick = if brick == "-" { None } else { Some(AbsPath::new(brick).ok()?) };
        Some(Self { volume_id: volume_id.to_owned(), mount: AbsPath::new(mount).ok()?, brick })
    }

    /// All records of a node, by service.
    pub(super) fn query() -> Query<BTreeMap<String, Self>> {
        fn read(output: &Output) -> Result<BTreeMap<String, StorageRecord>, ReadError> {
            succeeded(output, "coreutils")?;
            let record = |[service, text]: [&str; 2]| Some((service.to_owned(), StorageRecord::read(text)?));
            Ok(rows(&output.stdout)?.into_iter().filter_map(record).collect())
        }
        Query { command: Command::reads(Program::Script(QUERY), [""; 0]), read }
    }
}
