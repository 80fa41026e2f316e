//! What `watch` remembers about a cluster: its last observed state, and how many reconciles and changes there were.

use jiff::Timestamp;

use super::state_changes::{HookInput, KnownState};
use super::tick_pauses::TickResult;
use crate::model::History;
use crate::view::metrics::{Changes, ClusterSample, Reconciles};
use crate::view::status_page::{HealCounts, LastKnown};

/// The outcome of one tick, a reconcile pass of `watch` over one cluster.
pub struct Tick {
    pub result: TickResult,
    /// The cluster's state after a reconcile pass of `watch`. `None` if the pass failed to start or was interrupted.
    pub observed: Option<ClusterSample>,
    pub changes: Changes,
    /// The past outages, if they have just been read.
    pub history: Option<History>,
    /// `None` without a status page.
    pub last_known: Option<LastKnown>,
    /// Why the pass failed to start.
    pub failure: Option<String>,
}

impl Tick {
    #[must_use]
    pub fn without_observation(result: TickResult) -> Self {
        Self { result, observed: None, changes: Changes::default(), history: None, last_known: None, failure: None }
    }
}

#[derive(Debug, Default)]
pub struct Record {
    /// The last observed status and pending changes. `None` at first, and after a reconcile pass that failed to start.
    pub observed: Option<ClusterSample>,
    pub reconciles: Reconciles,
    pub heal_counts: HealCounts,
    pub history: Option<History>,
    pub last_known: LastKnown,
    /// Why the last reconcile pass failed to start.
    pub failure: Option<String>,
    pub is_simulated: bool,
    known: KnownState,
}

impl Record {
    #[must_use]
    pub fn has_unreachable_node(&self) -> bool {
        self.observed.iter().flat_map(|observed| &observed.status.nodes).any(|node| !node.reachable)
    }

    /// Records a reconcile pass that ended at `now`.
    pub fn add(&mut self, tick: Tick, now: Timestamp) -> HookInput {
        let Tick { result, observed, changes, history, last_known, failure } = tick;
        if let Some(last_known) = last_known {
            self.last_known = last_known;
        }
        self.history = history.or(self.history.take());
        if let Some(observed) = &observed {
            self.failure = None;
            self.heal_counts.add(&observed.status.volumes, now);
        }
        self.reconciles.changes.succeeded += changes.succeeded;
        self.reconciles.changes.failed += changes.failed;
        let changes = observed.as_ref().map(|seen| self.known.update(&seen.status, now)).unwrap_or_default();
        if result == TickResult::Failed && observed.is_none() {
            // The last known state may be wrong by now, and nothing was reconciled.
            (self.observed, self.failure) = (None, failure);
            self.reconciles.failed += 1;
            return changes;
        }
        self.observed = observed.or(self.observed.take());
        let count = match result {
            TickResult::UpToDate => &mut self.reconciles.up_to_date,
            TickResult::OutOfDate => &mut self.reconciles.out_of_date,
            TickResult::Waiting { .. } => &mut self.reconciles.waiting,
            TickResult::Failed => &mut self.reconciles.failed,
            TickResult::Interrupted | TickResult::NoSpec => return changes,
        };
        *count += 1;
        self.reconciles.last_end = Some(now);
        changes
    }
}
