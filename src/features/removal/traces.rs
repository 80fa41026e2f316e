//! Reads and deletes what bricklayer has left on a node.

use std::collections::{BTreeMap, BTreeSet};

use crate::features::installations::OF_CLUSTER;
use crate::model::{Command, Output, Program, Query, ReadError, Script, script};
use crate::tools::{rows, succeeded};

const QUERY_TRACES: Script = script!(
    "query-traces",
    "../tls/scripts/files.sh",
    "../../tools/node/owned.sh",
    "scripts/traces.sh",
    "scripts/query-traces.sh"
);
const REMOVE_TRACES: Script = script!(
    "remove-traces",
    "../tls/scripts/files.sh",
    "../../tools/node/owned.sh",
    "scripts/traces.sh",
    "scripts/remove-traces.sh"
);

/// What is on the disk of a node. The daemons cannot report it, because a removal stops them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Traces {
    pub(super) files: BTreeSet<String>,
    pub(super) immutable: BTreeSet<String>,
    /// All files in the folder of secrets, also those that are not among `files`.
    pub(super) secrets: BTreeSet<String>,
    /// The volumes whose lockstep record does not say that both replicas are current.
    pub(super) outdated: BTreeSet<String>,
    /// Whether each volume is started.
    pub(super) volumes: BTreeMap<String, bool>,
    /// The volumes with options from a spec.
    pub(super) managed: BTreeSet<String>,
    pub(super) uuid: Option<String>,
    /// The host name of each peer, by UUID.
    pub(super) peers: BTreeMap<String, String>,
}

/// What only the spec knows about the traces.
pub(super) struct TraceNames<'a> {
    pub(super) fence_devices: Vec<&'a str>,
    pub(super) mount_points: BTreeSet<&'a str>,
}

impl TraceNames<'_> {
    fn arguments(&self) -> Vec<String> {
        let paths = self.mount_points.iter().map(ToString::to_string);
        std::iter::once(self.fence_devices.join(" ")).chain(paths).collect()
    }

    pub(super) fn query(&self) -> Query<Traces> {
        Query {
            command: Command::reads(Program::Script(QUERY_TRACES), self.arguments()).with_input(&*OF_CLUSTER),
            read,
        }
    }

    pub(super) fn remove(&self) -> Command {
        Command::changes(Program::Script(REMOVE_TRACES), self.arguments()).with_input(&*OF_CLUSTER)
    }
}

fn read(output: &Output) -> Result<Traces, ReadError> {
    succeeded(output, "coreutils")?;
    let mut traces = Traces::default();
    for [kind, name, value] in rows(&output.stdout)? {
        let name = name.to_owned();
        match kind {
            "file" => _ = traces.files.insert(name),
            "immutable" => _ = traces.immutable.insert(name),
            "secret" => _ = traces.secrets.insert(name),
            "record" => traces.outdated.extend((value != "both").then_some(name)),
            "volume" => _ = traces.volumes.insert(name, value == "started"),
            "managed" => _ = traces.managed.insert(name),
            "uuid" => traces.uuid = Some(name),
            "peer" => _ = traces.peers.insert(name, value.to_owned()),
            other => return Err(ReadError::Garbled(format!("unknown kind `{other}`"))),
        }
    }
    Ok(traces)
}
