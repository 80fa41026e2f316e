//! The loop of `bricklayer watch`, which keeps clusters up to date with their specs.
//!
//! ```text
//! file changes, SIGHUP ──┐
//! end of a pause ────────┴─→ scheduler ──→ tick ──→ pace ──→ next pause
//! ```
//!
//! A tick is one pass over one cluster: it reads the spec, observes the nodes and runs the steps that are ready. Its
//! result determines the pause before the next tick. The loop is a single task, and a tick owns its cluster until it
//! ends, so two ticks can never work on the same cluster.
//!
//! # Guarantees
//! - An invalid spec has no effect. A deleted spec changes nothing on the nodes.
//! - When a spec changes, the tick that uses the old version ends after its running steps.
//! - Each change of state is logged once.

mod cluster_tick;
mod history_trigger;
mod last_known_file;
mod log_dedup;
mod log_event;
mod node_role;
mod scheduler;
mod server;
pub(crate) mod service_pauses;
mod spec_files;
mod state_changes;
mod tick_pauses;
mod tls;
mod triggers;

use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::time::Duration;

use futures::future::{LocalBoxFuture, join_all};
use futures::stream::{FuturesUnordered, StreamExt};
use jiff::Timestamp;
use prometheus_client::metrics::histogram::Histogram;
use tokio::sync::{Semaphore, watch};
use tokio::time::{Instant, sleep_until};

pub use node_role::NodeRole;
pub use server::{Requests, Token};
pub use tls::tls_acceptor;
pub use triggers::{SystemTriggers, Trigger, Triggers};

use crate::desired::TransportSpec;
use crate::model::Allow;
use crate::spec::LoadError;
use crate::view::count;
use crate::view::metrics::{self, ClusterMetrics, Metrics};
use crate::view::status_page::{self, ClusterView, ShellPlace};
use cluster_tick::{Opener, WatchedCluster};
use hook::Notifier;
use memory::{Record, Tick};
use scheduler::Scheduler;
use server::{Content, Page, PageRequest};
use spec_files::SpecFiles;
use systemd::SystemdNotifier;
use tick_pauses::{Pace, TickResult};

/// The buckets of the histogram of reconcile durations, in seconds. Without changes, a reconcile takes less than one.
const DURATIONS: [f64; 10] = [0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 30.0, 120.0, 600.0];

#[derive(Clone, Debug)]
pub struct WatchSettings {
    /// How often each cluster is checked, unless a changed spec or SIGHUP causes an earlier check.
    pub interval: Duration,
    pub allow: Allow,
    /// Only log the differences and change nothing.
    pub dry_run: bool,
    /// The time limit of a reconcile pass. After it, no more steps start, and the next pass reads the spec again.
    pub timeout: Duration,
    /// How many clusters are checked, and how many are changed, at the same time.
    pub parallel: NonZeroUsize,
    /// The seed for the random jitter of the pauses between reconcile passes.
    pub seed: u64,
    /// Returns the current time.
    pub now: fn() -> Timestamp,
    /// Whether there is a status page, which needs the past outages and the last known values.
    pub has_page: bool,
    pub shell: ShellPlace,
    /// The shell command to run when the state of a cluster changes.
    pub on_change: Option<String>,
    /// The same for the start and the end of an incident.
    pub on_incident: Option<String>,
    /// Set if `watch` runs on a node of its only cluster.
    pub on_node: Option<NodeRole>,
}

/// The state that `watch` keeps for one spec file and its cluster.
struct WatchedFile {
    /// The watched cluster. `None` while a running reconcile pass owns it.
    cluster: Option<Box<WatchedCluster>>,
    /// Set to `true` to end the running reconcile pass after its current steps.
    stop: watch::Sender<bool>,
    last_result: Option<TickResult>,
    record: Record,
    is_removed: bool,
}

/// A finished background task of `watch`: a reconcile pass, or closing the connections of a removed cluster.
enum Completed {
    Tick { file: PathBuf, cluster: Box<WatchedCluster>, tick: Box<Tick>, took: Duration },
    Close,
}

struct Watch<'a> {
    settings: &'a WatchSettings,
    open: &'a Opener<'a>,
    change_permits: &'a Semaphore,
    specs: SpecFiles,
    files: BTreeMap<PathBuf, WatchedFile>,
    scheduler: Scheduler<PathBuf>,
    background: FuturesUnordered<LocalBoxFuture<'a, Completed>>,
    systemd: SystemdNotifier,
    durations: Histogram,
    on_change: Option<Notifier>,
    on_incident: Option<Notifier>,
}

/// Keeps the clusters of all specs at `path` up to date. When `stop` becomes `true`, returns after the running steps.
///
/// # Errors
/// If `path` does not exist or cannot be read.
pub async fn run(
    path: &Path,
    settings: &WatchSettings,
    open: &Opener<'_>,
    triggers: &mut impl Triggers,
    requests: &mut Requests,
    mut stop: watch::Receiver<bool>,
) -> Result<(), LoadError> {
    let change_permits = &Semaphore::new(settings.parallel.get().min(Semaphore::MAX_PERMITS));
    let mut watch = Watch {
        change_permits,
        settings,
        open,
        specs: SpecFiles::at(path)?,
        files: BTreeMap::new(),
        scheduler: Scheduler::new(settings.parallel.get()),
        background: FuturesUnordered::new(),
        systemd: SystemdNotifier::from_env(),
        durations: Histogram::new(DURATIONS),
        on_change: settings.on_change.clone().map(|it| Notifier::start("--on-change", it)),
        on_incident: settings.on_incident.clone().map(|it| Notifier::start("--on-incident", it)),
    };
    watch.check_files();
    let (files, dry_run) = (watch.files.len(), settings.dry_run);
    let (path, every, specs) = (path.display(), settings.interval.as_secs_f64(), count(files, "spec"));
    tracing::info!(target: "bricklayer::watch", %path, every, dry_run, what = "starts", "watching {specs}");
    SystemdNotifier::ready();
    watch.run_until(triggers, requests, &mut stop).await;
    watch.shut_down(requests).await;
    tracing::info!(target: "bricklayer::watch", what = "ends", "watch has stopped; the clusters keep running");
    Ok(())
}

impl Watch<'_> {
    /// Runs the loop until `stop` becomes `true`.
    async fn run_until(
        &mut self,
        triggers: &mut impl Triggers,
        requests: &mut Requests,
        stop: &mut watch::Receiver<bool>,
    ) {
        // Finds changes that cause no trigger, because the files cannot be watched or the folder was replaced.
        let mut recheck = tokio::time::interval(self.settings.interval);
        loop {
            while let Some(file) = self.scheduler.start_next(Instant::now()) {
                self.start_tick(file);
            }
            self.systemd.set_status(self.status());
            tokio::select! {
                () = stopped(stop) => return,
                Some(completed) = self.background.next() => self.complete(completed),
                trigger = triggers.next() => self.handle_trigger(trigger),
                request = requests.next() => self.answer(request),
                () = sleep_until_start(self.scheduler.next_start()) => {}
                _ = recheck.tick() => self.check_files(),
                () = self.systemd.send_keep_alives() => {}
            }
        }
    }

    fn handle_trigger(&mut self, trigger: Trigger) {
        self.check_files();
        if trigger == Trigger::Reload {
            SystemdNotifier::reloading();
            for file in self.files.keys() {
                self.scheduler.wake(file, Instant::now());
            }
            SystemdNotifier::ready();
        }
    }

    /// Starts a reconcile pass for each new or changed spec file, and stops watching the clusters of removed ones.
    fn check_files(&mut self) {
        let spec_files::ChangedFiles { changed, removed } = self.specs.find_changes();
        for (path, file) in &mut self.files {
            file.is_removed = removed.contains(path);
        }
        for path in removed {
            self.remove(&path);
        }
        for path in changed {
            let file = self.files.entry(path.clone()).or_insert_with(|| {
                let seed = self.settings.seed ^ hash(&path);
                let pace = Pace::new(self.settings.interval, seed).spread().yielding(self.settings.on_node.is_some());
                let cluster = WatchedCluster::new(path.clone(), pace);
                WatchedFile {
                    cluster: Some(Box::new(cluster)),
                    stop: watch::Sender::new(false),
                    last_result: None,
                    record: Record::default(),
                    is_removed: false,
                }
            });
            file.stop.send_replace(true);
            self.scheduler.wake(&path, Instant::now());
        }
    }

    /// Stops watching the cluster of a removed spec file. If a reconcile pass is running, this only ends the pass, and
    /// is called again after it.
    fn remove(&mut self, path: &Path) {
        let path = path.to_owned();
        self.scheduler.cancel(&path);
        if self.scheduler.is_running(&path) {
            self.files[&path].stop.send_replace(true);
            return;
        }
        let cluster = self.files.remove(&path).and_then(|file| file.cluster);
        let (name, file) = (self.specs.remove(&path), path.display());
        if let Some(name) = name {
            tracing::warn!(
                target: "bricklayer::watch", cluster = %name, %file, what = "file-gone",
                "{file} no longer exists, so {name} is no longer watched; nothing was changed on its nodes"
            );
        }
        if let Some(cluster) = cluster {
            self.background.push(Box::pin(async {
                cluster.close().await;
                Completed::Close
            }));
        }
    }

    /// Reads the spec at `path` again, and starts a tick (reconcile pass) for its cluster in the background.
    fn start_tick(&mut self, path: PathBuf) {
        let former_name = self.specs.cluster(&path).cloned();
        let spec = self.specs.read(&path);
        let idle = self.files.get_mut(&path).and_then(|file| Some((file.cluster.take()?, file)));
        let Some((mut cluster, file)) = idle else { return self.scheduler.finish(&path) };
        file.stop.send_replace(false);
        if let Some(spec) = spec {
            if former_name.as_ref() != Some(&spec.cluster) {
                file.record = Record::default();
            }
            file.record.is_simulated = spec.transport == TransportSpec::Simulated;
            cluster.set_spec(spec);
        }
        if file.record.has_unreachable_node() {
            self.scheduler.expect_slow(&path, Instant::now());
        }
        let (settings, open, change_permits, stop) = (self.settings, self.open, self.change_permits, file.stop.clone());
        self.background.push(Box::pin(async move {
            let start = Instant::now();
            let tick = Box::new(cluster.tick(settings, open, change_permits, stop).await);
            Completed::Tick { file: path, cluster, tick, took: start.elapsed() }
        }));
    }

    /// Takes back ownership of a cluster from its finished reconcile pass, and schedules the next pass.
    fn complete(&mut self, completed: Completed) {
        let Completed::Tick { file: path, mut cluster, tick, took } = completed else { return };
        let result = tick.result;
        self.scheduler.finish(&path);
        let Some(file) = self.files.get_mut(&path) else { return };
        self.scheduler.wake(&path, Instant::now() + cluster.pause_after(result, took));
        file.cluster = Some(cluster);
        if result != TickResult::Interrupted {
            file.last_result = Some(result);
        }
        if !matches!(result, TickResult::Interrupted | TickResult::NoSpec) {
            self.durations.observe(took.as_secs_f64());
        }
        if let Some((role, observed)) = self.settings.on_node.as_ref().zip(tick.observed.as_ref()) {
            role.report(&observed.status);
        }
        let input = file.record.add(*tick, (self.settings.now)());
        if let Some(notifier) = &self.on_change {
            for change in input.changes {
                notifier.send(change);
            }
        }
        if let Some((notifier, incident)) = self.on_incident.as_ref().zip(input.incident) {
            notifier.send(incident);
        }
        if file.is_removed {
            self.remove(&path);
        }
    }

    /// Ends all reconcile passes after their current steps, then closes all connections.
    async fn shut_down(mut self, requests: &mut Requests) {
        SystemdNotifier::stopping();
        for file in self.files.values() {
            file.stop.send_replace(true);
        }
        loop {
            tokio::select! {
                completed = self.background.next() => match completed {
                    Some(completed) => self.complete(completed),
                    None => break,
                },
                request = requests.next() => self.answer(request),
                () = self.systemd.send_keep_alives() => {}
            }
        }
        join_all(self.files.into_values().filter_map(|file| file.cluster).map(|cluster| cluster.close())).await;
    }

    /// Answers an HTTP request from the cached state of the clusters. Contacts no node.
    fn answer(&self, PageRequest { page, reply }: PageRequest) {
        let is_ready = || self.files.values().all(|file| file.last_result.is_some());
        let now = (self.settings.now)();
        let only_cluster =
            self.settings.on_node.as_ref().and_then(|_| self.views().next()).filter(|_| page == Page::Fleet);
        let answer = match only_cluster.map_or(page, |it| Page::Cluster(it.name.clone())) {
            Page::Metrics => Content::Text(metrics::text(&self.metrics())),
            Page::Readiness if !is_ready() => Content::Unavailable("not every cluster has been reconciled yet\n"),
            Page::Health | Page::Readiness => Content::Text("ok\n".to_owned()),
            Page::Fleet => {
                let invalid: Vec<&Path> =
                    self.specs.validity().filter_map(|(path, is_valid)| (!is_valid).then_some(path)).collect();
                Content::Status(status_page::fleet(self.views().collect(), &invalid, &self.settings.shell, now))
            }
            Page::Cluster(name) => match self.views().find(|cluster| *cluster.name == name) {
                Some(cluster) => Content::Status(status_page::cluster(&cluster, now)),
                None => Content::NotWatched(status_page::not_watched(name.as_str(), now)),
            },
        };
        // The client may have closed its connection.
        let _ = reply.send(answer);
    }

    /// The data for the status page and the metrics, for each cluster that has had a valid spec.
    fn views(&self) -> impl Iterator<Item = ClusterView<'_>> {
        let (now, limit) = ((self.settings.now)(), tick_pauses::overdue_after(self.settings.interval));
        self.specs.validity().filter_map(move |(path, is_valid)| {
            let record = &self.files.get(path)?.record;
            Some(ClusterView {
                name: self.specs.cluster(path)?,
                is_simulated: record.is_simulated,
                served_by: self.settings.on_node.as_ref().map(|role| &role.node),
                shell: &self.settings.shell,
                invalid_spec: (!is_valid).then_some(path),
                observed: record.observed.as_ref(),
                failure: record.failure.as_deref(),
                is_overdue: record.reconciles.last_end.is_some_and(|at| now.duration_since(at).unsigned_abs() > limit),
                last_known: &record.last_known,
                reconciles: &record.reconciles,
                heal_counts: &record.heal_counts,
                history: record.history.as_ref(),
            })
        })
    }

    fn metrics(&self) -> Metrics<'_> {
        let clusters = self.views().map(|ClusterView { name, observed, reconciles, .. }| ClusterMetrics {
            cluster: name,
            observed,
            reconciles: Some(reconciles),
        });
        Metrics {
            specs: self.specs.validity().collect(),
            clusters: clusters.collect(),
            reconcile_durations: Some(&self.durations),
        }
    }

    /// Summarizes the state of all clusters in one line: `3 clusters, 2 up to date, 1 out of date`.
    fn status(&self) -> String {
        let count_if = |matches: fn(TickResult) -> bool| {
            self.files.values().filter(|file| file.last_result.is_some_and(matches)).count()
        };
        let parts = [
            (count_if(|result| result == TickResult::UpToDate), "up to date"),
            (count_if(|result| matches!(result, TickResult::Waiting { .. })), "waiting"),
            (count_if(|result| result == TickResult::OutOfDate), "out of date"),
            (count_if(|result| result == TickResult::Failed), "failing"),
            (count_if(|result| result == TickResult::NoSpec), "without a valid spec"),
        ];
        let parts = parts.iter().filter(|(n, _)| *n > 0).map(|(n, state)| format!("{n} {state}"));
        std::iter::once(count(self.files.len(), "cluster")).chain(parts).collect::<Vec<_>>().join(", ")
    }
}

/// Sleeps until `at`, or forever if it is `None`.
async fn sleep_until_start(at: Option<Instant>) {
    match at {
        Some(at) => sleep_until(at).await,
        None => std::future::pending().await,
    }
}

/// Returns when `stop` becomes `true`. Never returns if the sender is gone.
async fn stopped(stop: &mut watch::Receiver<bool>) {
    if stop.wait_for(|stop| *stop).await.is_err() {
        std::future::pending::<()>().await;
    }
}

/// A hash of a spec's path, which gives each cluster its own jitter between reconcile passes.
fn hash(path: &Path) -> u64 {
    let bytes = path.as_os_str().as_encoded_bytes();
    // FNV-1a. The result is the same in every run, and is not used for security.
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3))
}

mod hook;
mod incidents;
mod memory;
mod systemd;
#[cfg(test)]
mod tests;
