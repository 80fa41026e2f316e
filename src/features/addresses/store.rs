//! The host names in the files of glusterd. No command of GlusterFS removes a name of a peer, so a script edits them.

use std::collections::BTreeMap;

use crate::model::{Command, Output, Program, Query, ReadError, Script, script};
use crate::tools::{rows, succeeded};

const QUERY_STORE: Script = script!("query-store", "scripts/query-store.sh");
const REWRITE_STORE: Script = script!("rewrite-store", "scripts/rewrite-store.sh");

pub(super) const FOLDER: &str = "/var/lib/glusterd";

#[derive(Default)]
pub(super) struct GlusterdStore {
    /// The UUID of the node. `None` if glusterd has never run.
    pub(super) own: Option<String>,
    /// The host names by UUID. glusterd connects to the first one.
    pub(super) peers: BTreeMap<String, Vec<String>>,
    pub(super) volumes: BTreeMap<String, Vec<StoredBrick>>,
    /// Describes something else that has host names, such as a snapshot.
    pub(super) unmovable: Option<String>,
    pub(super) is_unfinished: bool,
}

pub(super) struct StoredBrick {
    pub(super) uuid: String,
    pub(super) host: String,
    pub(super) path: String,
}

pub(super) fn query() -> Query<GlusterdStore> {
    Query { command: Command::reads(Program::Script(QUERY_STORE), [""; 0]), read }
}

fn read(output: &Output) -> Result<GlusterdStore, ReadError> {
    succeeded(output, "awk")?;
    let mut store = GlusterdStore::default();
    for [kind, uuid, host, detail] in rows(&output.stdout)? {
        let (uuid, host) = (uuid.to_owned(), host.to_owned());
        match (kind, detail.split_once(':')) {
            ("own", _) => store.own = Some(uuid),
            ("peer", _) => store.peers.entry(uuid).or_default().push(host),
            ("brick", Some((volume, path))) => {
                let brick = StoredBrick { uuid, host, path: path.to_owned() };
                store.volumes.entry(volume.to_owned()).or_default().push(brick);
            }
            ("unmovable", _) => store.unmovable = Some(detail.to_owned()),
            ("unfinished", _) => store.is_unfinished = true,
            _ => return Err(ReadError::Garbled(format!("unexpected line `{kind} {detail}`"))),
        }
    }
    Ok(store)
}

/// `hosts` has the UUID and the new host name of each node.
pub(super) fn rewrite<'a>(hosts: impl Iterator<Item = (&'a String, &'a str)>) -> Command {
    Command::changes(Program::Script(REWRITE_STORE), hosts.map(|(uuid, host)| format!("{uuid}={host}")))
}
