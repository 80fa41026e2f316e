//! Runs one tick (reconcile pass) of `watch` for one cluster, and keeps the cluster's state between ticks.

use std::path::{Path, PathBuf};
use std::time::Duration;

use tokio::sync::{Semaphore, watch};

use super::history_trigger::HistoryTrigger;
use super::last_known_file::LastKnownFile;
use super::log_dedup::ChangeLog;
use super::log_event::LogEvent;
use super::memory::Tick;
use super::service_pauses::PastPauses;
use super::tick_pauses::{Pace, TickResult};
use super::{WatchSettings, stopped};
use crate::desired::Spec;
use crate::model::RunEvent;
use crate::run::cluster::{ApplyRun, Cluster};
use crate::run::deadline::TimeLimit;
use crate::view::metrics::{Changes, ClusterSample};
use crate::view::plan_text;

/// How long a reconcile pass may wait in total while it has no step to run. This is long enough for a daemon to start,
/// and short enough not to delay other clusters.
const MAX_WAIT: Duration = Duration::from_secs(3);
/// The result of a reconcile pass that is postponed because `watch` is already changing too many other clusters.
const POSTPONED: TickResult = TickResult::Waiting { poll: Duration::from_secs(1), has_progress: false };

/// Opens the cluster of a spec that was read from a file, or returns the reason in one sentence. Connects to no node.
pub type Opener<'a> = dyn Fn(&Path, Spec) -> Result<Box<dyn Cluster>, String> + 'a;

pub struct WatchedCluster {
    file: PathBuf,
    cluster: Option<Box<dyn Cluster>>,
    /// A changed spec that `watch` has read, but does not reconcile the cluster with yet.
    new_spec: Option<Spec>,
    log: ChangeLog,
    pace: Pace,
    pauses: PastPauses,
    history: HistoryTrigger,
    last_known: Option<LastKnownFile>,
}

impl WatchedCluster {
    /// Creates the state for watching the spec `file`. Does not read the file.
    #[must_use]
    pub fn new(file: PathBuf, pace: Pace) -> Self {
        Self {
            file,
            cluster: None,
            new_spec: None,
            log: ChangeLog::default(),
            pace,
            pauses: PastPauses::default(),
            history: HistoryTrigger::default(),
            last_known: None,
        }
    }

    pub fn set_spec(&mut self, spec: Spec) {
        self.new_spec = Some(spec);
        self.pace.reset();
        self.pauses = PastPauses::default();
    }

    /// The pause before the next tick, after a tick that ended with `result` after the time `took`.
    pub fn pause_after(&mut self, result: TickResult, took: Duration) -> Duration {
        self.pace.pause_after(result, took)
    }

    /// Observes the cluster once and applies changes as far as possible. Once `stop` becomes `true`, running steps end
    /// normally and no more steps start. Changes need one of the `change_permits`.
    pub async fn tick(
        &mut self,
        settings: &WatchSettings,
        open: &Opener<'_>,
        change_permits: &Semaphore,
        stop: watch::Sender<bool>,
    ) -> Tick {
        if let Err(why) = self.use_new_spec(open).await {
            return self.fail(why);
        }
        let Some(cluster) = &mut self.cluster else { return Tick::without_observation(TickResult::NoSpec) };
        let mut tick = if settings.dry_run {
            dry_run(cluster.as_mut(), &mut self.log, settings, stop.subscribe()).await
        } else {
            match apply(cluster.as_mut(), &mut self.log, &mut self.pauses, settings, change_permits, &stop).await {
                Ok(tick) => tick,
                Err(why) => return self.fail(why),
            }
        };
        if settings.has_page {
            self.add_page_data(&mut tick, settings, stop.subscribe()).await;
        }
        tick
    }

    /// Adds the last known values and the past outages, which only the status page needs.
    async fn add_page_data(&mut self, tick: &mut Tick, settings: &WatchSettings, mut stop: watch::Receiver<bool>) {
        let (Some(cluster), Some(ClusterSample { status, .. })) = (&mut self.cluster, &tick.observed) else { return };
        // The spec file can define another cluster than before.
        if self.last_known.take_if(|file| file.folder != cluster.state_folder()).is_some() {
            self.history = HistoryTrigger::default();
        }
        let file = self.last_known.get_or_insert_with(|| LastKnownFile::open(cluster.state_folder()));
        if let Some(write) = file.add(status, (settings.now)()) {
            tokio::task::spawn_blocking(write);
        }
        tick.last_known = Some(file.values.clone());
        if self.history.is_due(status) && !*stop.borrow() {
            tokio::select! {
                history = cluster.history() => {
                    self.history.note_read();
                    // If no node has answered, the earlier outages stay.
                    tick.history = Some(history).filter(|it| it.asked_at.is_some());
                }
                () = stopped(&mut stop) => {}
            }
        }
    }

    /// Switches the cluster's reconciliation to a changed spec, if any. If that fails, the next pass tries again.
    async fn use_new_spec(&mut self, open: &Opener<'_>) -> Result<(), String> {
        let Some(spec) = self.new_spec.take() else { return Ok(()) };
        let result = match &mut self.cluster {
            Some(cluster) => cluster.replace_spec(spec.clone()).await,
            None => open(&self.file, spec.clone()).map(|cluster| self.cluster = Some(cluster)),
        };
        let file = self.file.display();
        match (result, &self.cluster) {
            (Ok(()), Some(cluster)) => {
                let name = heading(cluster.as_ref());
                tracing::info!(target: "bricklayer::watch", cluster = name, %file, what = "in-force", "using the spec {file}");
                Ok(())
            }
            (result, _) => {
                self.new_spec = Some(spec);
                result
            }
        }
    }

    fn fail(&mut self, why: String) -> Tick {
        let heading = self.cluster.as_deref().map_or_else(|| self.file.display().to_string(), heading);
        if let Some(event) = self.log.tick_failed(why.clone()) {
            event.log(&heading);
        }
        Tick { failure: Some(why), ..Tick::without_observation(TickResult::Failed) }
    }

    /// Closes the connections to the nodes.
    pub async fn close(mut self) {
        if let Some(cluster) = &mut self.cluster {
            cluster.close().await;
        }
    }
}

/// Runs a reconcile pass of `watch --dry-run`: logs how the cluster differs from its spec, and changes nothing.
async fn dry_run(
    cluster: &mut dyn Cluster,
    log: &mut ChangeLog,
    settings: &WatchSettings,
    mut stop: watch::Receiver<bool>,
) -> Tick {
    let name = heading(cluster);
    let plan = tokio::select! {
        plan = cluster.plan(&settings.allow) => plan,
        () = stopped(&mut stop) => return Tick::without_observation(TickResult::Interrupted),
    };
    write(&log.planned(&plan), &name);
    let observed = Some(ClusterSample::new(cluster.take_status(), &plan));
    Tick { observed, ..Tick::without_observation(TickResult::of_dry_run(&plan)) }
}

/// Runs a reconcile pass of `watch` that changes the cluster to match its spec.
async fn apply(
    cluster: &mut dyn Cluster,
    log: &mut ChangeLog,
    pauses: &mut PastPauses,
    settings: &WatchSettings,
    change_permits: &Semaphore,
    stop: &watch::Sender<bool>,
) -> Result<Tick, String> {
    let name = heading(cluster);
    let (mut permit, mut is_postponed) = (None, false);
    let mut changes = Changes::default();
    let exhausted = pauses.exhausted();
    let mut events = |event: RunEvent| {
        pauses.note(&event);
        match event {
            RunEvent::Ran { .. } => changes.succeeded += 1,
            RunEvent::Retrying { .. } | RunEvent::Failed { .. } => changes.failed += 1,
            RunEvent::Observing | RunEvent::Planned(_) | RunEvent::Started { .. } | RunEvent::Waiting { .. } => {}
        }
        // After an interruption, the plan may be incomplete. Steps missing from it would be logged as resolved.
        if matches!(event, RunEvent::Planned(_)) && *stop.borrow() {
            return;
        }
        write(&log.happened(&event), &name);
        if permit.is_none() && matches!(&event, RunEvent::Planned(plan) if plan.ready().next().is_some()) {
            // The plan would be outdated after a wait for the permit, so the run ends before its first step instead.
            permit = change_permits.try_acquire().ok();
            is_postponed = permit.is_none();
            stop.send_replace(is_postponed);
        }
    };
    let run = ApplyRun {
        allow: &settings.allow,
        approval: None,
        exhausted,
        timeout: TimeLimit::Fixed(settings.timeout),
        max_wait: MAX_WAIT,
        events: &mut events,
        stop: stop.subscribe(),
    };
    let report = cluster.apply(run).await?;
    if *stop.borrow() && !is_postponed {
        return Ok(Tick { changes, ..Tick::without_observation(TickResult::Interrupted) });
    }
    let observed = Some(ClusterSample::new(cluster.take_status(), &report.left));
    let result = if is_postponed { POSTPONED } else { TickResult::of(&report) };
    Ok(Tick { observed, changes, ..Tick::without_observation(result) })
}

/// The name of a cluster in log messages: `cluster01 (simulated)`.
fn heading(cluster: &dyn Cluster) -> String {
    plan_text::heading(cluster.name().as_str(), cluster.label())
}

fn write(events: &[LogEvent], cluster: &str) {
    for event in events {
        event.log(cluster);
    }
}
