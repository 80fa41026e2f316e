//! The jobs, schedules and results on the nodes. This is the only reader of the stored result.

use std::collections::BTreeMap;

use serde::Deserialize;

use crate::desired::{Volume, VolumeState};
use crate::model::{
    Command, NodeName, Observed, Output, Program, Query, ReadError, Script, UnknownReason, Verification, VolumeName,
    script,
};
use crate::observed::PlanContext;
use crate::tools::{field, rows, succeeded};

const QUERY: Script = script!("query-verify", "query-verify.sh");
const FORMAT_VERSION: u64 = 1;

/// What one node has for one volume.
#[derive(Clone, Debug, Default)]
pub(crate) struct VerifyState {
    pub(super) is_stored: bool,
    pub(super) schedule: Option<String>,
    /// The seconds since the last full comparison. `None` unless the timer works.
    pub(super) timer: Option<i64>,
    pub(crate) is_running: bool,
    pub(crate) job: Option<VerifyJob>,
    pub(crate) result: Option<Result<Verification, &'static str>>,
}

/// The progress of a comparison or a repair.
#[derive(Clone, Debug, Deserialize)]
pub(crate) struct VerifyJob {
    pub(crate) phase: VerifyPhase,
    pub(crate) entries: usize,
    pub(crate) bytes: u64,
    /// The folder in which a repair has saved the versions.
    pub(crate) saved: Option<String>,
    pub(crate) failure: Option<String>,
    /// The nodes that have had read errors.
    #[serde(default)]
    pub(crate) unreadable: Vec<String>,
    pub(crate) skipped: Option<UnrepairedFile>,
}

/// A file that a repair has skipped, because its source has no readable version.
#[derive(Clone, Debug, Deserialize)]
pub(crate) struct UnrepairedFile {
    pub(crate) path: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum VerifyPhase {
    Comparing,
    Saving,
    Healing,
    Done,
}

/// The node that compares the replicas of `volume`, if it has any.
pub(crate) fn comparing_node(volume: &Volume) -> Option<&NodeName> {
    volume.replica.filter(|_| volume.state != VolumeState::Absent).and(volume.bricks.first()).map(|brick| &brick.node)
}

impl VerifyState {
    pub(crate) fn observed(cx: &PlanContext<'_>, volume: &VolumeName, node: &NodeName) -> Result<Self, UnknownReason> {
        let query = Query { command: Command::reads(Program::Script(QUERY), [""; 0]), read };
        let mut state = match cx.query(node, &query) {
            Observed::Known(all) => all.get(volume.as_str()).cloned().unwrap_or_default(),
            Observed::Pending(_) => return Err(UnknownReason::Unreadable(node.clone(), "a program is missing".into())),
            Observed::Unknown(why) => return Err(why),
        };
        let of_result = state.result.iter_mut().flatten().flat_map(|result| {
            let groups = result.differences.iter_mut().flat_map(|it| it.nodes.iter_mut().chain([&mut it.intact]));
            groups.flatten().chain(&mut result.unreadable)
        });
        let of_job = state.job.iter_mut().flat_map(|job| &mut job.unreadable);
        let node_of = |host: &String| {
            cx.spec.nodes.keys().find(|node| cx.spec.is_called(node, host)).map_or(host.clone(), ToString::to_string)
        };
        for host in of_result.chain(of_job) {
            *host = node_of(host);
        }
        for difference in state.result.iter_mut().flatten().flat_map(|it| &mut it.differences) {
            let by_node = difference.failed_checksums.iter().map(|(host, blocks)| (node_of(host), *blocks));
            difference.failed_checksums = by_node.collect();
        }
        Ok(state)
    }
}

fn read(output: &Output) -> Result<BTreeMap<String, VerifyState>, ReadError> {
    succeeded(output, "sh")?;
    let mut all = BTreeMap::<String, VerifyState>::new();
    for [kind, volume, value] in rows(&output.stdout)? {
        let state = all.entry(volume.to_owned()).or_default();
        match kind {
            "stored" => state.is_stored = true,
            "schedule" => state.schedule = Some(value.to_owned()),
            "timer" => state.timer = field(value)?,
            "running" => state.is_running = true,
            "job" => state.job = serde_json::from_str(value).ok(),
            "result" => state.result = Some(read_result(value)),
            _ => return Err(ReadError::Garbled(kind.to_owned())),
        }
    }
    Ok(all)
}

fn read_result(text: &str) -> Result<Verification, &'static str> {
    let value: serde_json::Value = serde_json::from_str(text).map_err(|_| "is damaged")?;
    if value["formatVersion"].as_u64() > Some(FORMAT_VERSION) {
        return Err("is from a newer version of bricklayer");
    }
    serde_json::from_value(value).map_err(|_| "is damaged")
}
