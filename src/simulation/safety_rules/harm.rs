//! The kinds of harm that a run can do, judged by the simulated cluster and not by the plan.

use crate::model::{Report, Verdict};
use crate::simulation::command_safety;
use crate::simulation::failover::cluster::Cluster;

pub enum Harm {
    /// The service ran before, and no longer does.
    Outage,
    /// Clients can no longer write to the volume.
    Unwritable,
    /// No brick of the volume has all of its files.
    LostFiles,
    RunsTwice,
    /// The run reports success, although the service does not run.
    FalseSuccess,
    /// The run has changed something, and then could not continue.
    HalfDone,
    /// The run waits until its time limit.
    VainWait,
    FailedCommand,
    /// The cluster ends in this state.
    State(fn(&Cluster) -> bool),
}

impl Harm {
    pub fn is_done(&self, before: &Cluster, after: &Cluster, report: &Report) -> bool {
        let is_writable = |cluster: &Cluster| cluster.sim.world().clone().write_files("data", 1).is_ok();
        match self {
            Self::Outage => runs_database(before) && !runs_database(after),
            Self::Unwritable => is_writable(before) && !is_writable(after),
            Self::LostFiles => files(after) < files(before),
            Self::RunsTwice => command_safety::unsafe_state(&after.sim.world()).is_some(),
            Self::FalseSuccess => report.verdict == Verdict::UpToDate && !runs_database(after),
            Self::HalfDone => !report.done.is_empty() && report.verdict != Verdict::UpToDate,
            Self::VainWait => report.verdict == Verdict::Unfinished,
            Self::FailedCommand => report.verdict == Verdict::Failed,
            Self::State(is_reached) => is_reached(after),
        }
    }
}

pub fn runs(cluster: &Cluster, resource: &str) -> bool {
    cluster.sim.world().nodes.values().any(|node| node.is_on() && node.resources.contains_key(resource))
}

fn runs_database(cluster: &Cluster) -> bool {
    runs(cluster, "db-ip")
}

/// The number of files on the most complete brick of the volume.
fn files(cluster: &Cluster) -> u64 {
    let world = cluster.sim.world();
    let bricks = &world.volume("data").expect("the volume exists").bricks;
    bricks.iter().filter_map(|brick| Some(world.brick(&brick.uuid, &brick.path)?.1.files)).max().unwrap_or(0)
}
