//! The progress of a resync, as `status` and the waits of a plan show it.

use std::fmt;

use schemars::JsonSchema;
use serde::Serialize;

use crate::model::{NodeName, VolumeName};

/// A running resync of a volume in lockstep.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ResyncStatus {
    /// The name of the volume.
    pub volume: VolumeName,
    /// The running phase. Null between two phases.
    pub phase: Option<ResyncPhase>,
    /// Why the resync compares the contents of all files. Null if the current node reports no such reason.
    pub full_because: Option<String>,
}

/// One phase of a resync. Its figures are estimates, and do not include later phases.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ResyncPhase {
    /// `checking`, `comparing`, `copying` or `healing`. Later releases may add others.
    pub name: String,
    /// The node that does the work.
    pub node: NodeName,
    /// How much of the phase is complete. It falls if the node finds more work. Null if it is unknown.
    pub percent: Option<u8>,
    /// The time until the phase ends, at its average rate. Null if it is unknown.
    pub seconds_left: Option<u64>,
    /// The completed work, in a unit of the phase. It only falls if the phase begins again.
    #[serde(skip)]
    pub done: u64,
}

impl fmt::Display for ResyncStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let phase = self.phase.iter().map(|phase| format!("is {phase}"));
        let reason = self.full_because.iter().map(|reason| format!("reads all files, because {reason}"));
        write!(f, "the resync of volume {} {}", self.volume, phase.chain(reason).collect::<Vec<_>>().join("; it "))
    }
}

impl fmt::Display for ResyncPhase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} on {}", self.name, self.node)?;
        let Some(percent) = self.percent else { return Ok(()) };
        write!(f, ": {percent}% of this phase")?;
        match self.seconds_left.map(|seconds| (seconds, seconds.div_ceil(60))) {
            None => Ok(()),
            Some((seconds @ ..100, _)) => write!(f, ", about {seconds}s left"),
            Some((_, minutes @ ..60)) => write!(f, ", about {minutes}m left"),
            Some((_, minutes)) => write!(f, ", about {}h {}m left", minutes / 60, minutes % 60),
        }
    }
}
