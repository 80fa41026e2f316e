//! Metrics for Prometheus, about the clusters and about `watch` itself.
//!
//! They show the same state as `status`. A value that is unknown has no sample, because a 0 would mean "no".

use std::fmt::Display;
use std::path::Path;
use std::sync::atomic::AtomicU64;

use jiff::Timestamp;
use prometheus_client::encoding::prometheus_text;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::{Registry, Unit};

use super::plan_text::Tally;
use crate::model::{
    BackupStatus, BrickStatus, ClusterName, FencedStatus, Health, ManagerStatus, MemberStatus, NodeFailure, Plan,
    PlannedStep, Status, StepState, VolumePhase, VolumeStatus, fencing_time,
};

pub use prometheus_text::CONTENT_TYPE;

const MAX_LISTED_STEPS: usize = 8;

type Gauge = prometheus_client::metrics::gauge::Gauge<u64, AtomicU64>;
type FractionGauge = prometheus_client::metrics::gauge::Gauge<f64, AtomicU64>;
type Labels = Vec<(&'static str, String)>;
/// The labels and value of a Prometheus sample. The label `cluster` is added later.
type MetricSample = (Labels, u64);

/// The data from which the Prometheus metrics are generated.
#[derive(Debug, Default)]
pub struct Metrics<'a> {
    /// The spec files, each with whether it is valid.
    pub specs: Vec<(&'a Path, bool)>,
    pub clusters: Vec<ClusterMetrics<'a>>,
    /// How long the reconciles took, in seconds. `None` without `watch`.
    pub reconcile_durations: Option<&'a Histogram>,
}

/// The data for the Prometheus metrics of one cluster.
#[derive(Clone, Copy, Debug)]
pub struct ClusterMetrics<'a> {
    pub cluster: &'a ClusterName,
    /// The last observed status and pending changes. `None` until the cluster was observed.
    pub observed: Option<&'a ClusterSample>,
    /// The reconcile counters of `bricklayer watch`. `None` for `status -o prometheus`.
    pub reconciles: Option<&'a Reconciles>,
}

/// The status of a cluster and its pending changes at the last plan, for metrics and the status page.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClusterSample {
    pub status: Status,
    pub pending: PendingChanges,
    /// The pending steps that the status page lists. Blocked ones come first, because they need a user.
    pub first_steps: Vec<PlannedStep>,
}

impl ClusterSample {
    #[must_use]
    pub fn new(status: Status, plan: &Plan) -> Self {
        let Tally { runs: ready, waits: waiting, blocked, .. } = Tally::of(plan);
        let mut steps: Vec<&PlannedStep> = plan.steps.iter().filter(|step| Tally::counts(step)).collect();
        steps.sort_by_key(|step| step.state != StepState::Blocked);
        let first_steps = steps.into_iter().take(MAX_LISTED_STEPS).cloned().collect();
        Self { status, pending: PendingChanges { ready, waiting, blocked }, first_steps }
    }
}

/// The number of ready, waiting and blocked steps in a plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PendingChanges {
    ready: usize,
    waiting: usize,
    blocked: usize,
}

impl PendingChanges {
    #[must_use]
    pub fn total(self) -> usize {
        self.ready + self.waiting + self.blocked
    }
}

/// Counts the reconciles and changes of one cluster since `watch` started.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Reconciles {
    /// The number of reconciles that ended with the cluster up to date.
    pub up_to_date: u64,
    pub out_of_date: u64,
    pub waiting: u64,
    pub failed: u64,
    pub changes: Changes,
    pub last_end: Option<Timestamp>,
}

/// How many commands that change a node were run, by result.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Changes {
    pub succeeded: u64,
    pub failed: u64,
}

/// Formats the metrics in the text format of Prometheus.
#[must_use]
pub fn text(metrics: &Metrics<'_>) -> String {
    let mut families = Families { registry: Registry::with_prefix("bricklayer"), clusters: &metrics.clusters };
    families.add_operator(metrics);
    families.add_reconciles();
    families.add_health();
    families.add_nodes();
    families.add_services();
    families.add_failover();
    families.add_drills();
    families.add_storage();
    families.add_resyncs();
    families.add_backups();
    families.add_certificates();
    let mut text = String::new();
    let written = prometheus_text::encode(&mut text, &families.registry);
    debug_assert!(written.is_ok(), "a string accepts all text");
    text
}

/// Collects the metrics. A family is all samples of one metric.
struct Families<'a> {
    registry: Registry,
    clusters: &'a [ClusterMetrics<'a>],
}

impl<'a> Families<'a> {
    fn add_operator(&mut self, metrics: &Metrics<'_>) {
        let version = sample([("version", &env!("CARGO_PKG_VERSION"))], 1_u64);
        self.gauge("build_info", "The version of bricklayer. Always 1", [version]);
        let specs = metrics.specs.iter().map(|(file, is_valid)| sample([("file", &file.display())], *is_valid));
        let help = "Whether the spec file is valid. While it is not, its last valid version remains in use";
        self.gauge("spec_valid", help, specs);
        if let Some(durations) = metrics.reconcile_durations {
            let help = "How long the reconciles of all clusters took";
            self.registry.register_with_unit("reconcile_duration", help, Unit::Seconds, durations.clone());
        }
    }

    fn add_reconciles(&mut self) {
        self.counter("reconcile", "Finished reconciles", |done| {
            let Reconciles { up_to_date, out_of_date, waiting, failed, .. } = done;
            [("up to date", up_to_date), ("out of date", out_of_date), ("waiting", waiting), ("failed", failed)]
        });
        self.counter("changes", "Commands that were to change a node", |Reconciles { changes, .. }| {
            [("succeeded", &changes.succeeded), ("failed", &changes.failed)]
        });
        self.of_clusters("last_reconcile_timestamp_seconds", "When the last reconcile ended", |metrics| {
            let last_end = metrics.reconciles.and_then(|reconciles| reconciles.last_end);
            last_end.and_then(seconds).map(|at| sample([], at))
        });
    }

    fn add_health(&mut self) {
        let help = "Steps that the last plan contains. The state is ready, waiting or blocked";
        self.of_clusters("pending_changes", help, |metrics| {
            // While rgmanager runs the cluster, bricklayer cannot change it, so the number of steps is unknown.
            let is_planned = |it: &&ClusterSample| it.status.manager.as_ref().is_none_or(|manager| !manager.rgmanager);
            let states =
                metrics.observed.filter(is_planned).into_iter().flat_map(|ClusterSample { pending, .. }| {
                    [("ready", pending.ready), ("waiting", pending.waiting), ("blocked", pending.blocked)]
                });
            states.map(|(state, count)| sample([("state", &state)], count as u64))
        });
        self.of_status("cluster_health", "The health of the cluster. Only the current status has a sample", |status| {
            let health = match status.health {
                Health::Healthy => "healthy",
                Health::Degraded => "degraded",
                Health::Unknown => "unknown",
            };
            [sample([("status", &health)], 1_u64)]
        });
        self.of_manager("cluster_quorate", "Whether the cluster has quorum and a designated controller", |manager| {
            manager.quorate.map(|is_quorate| sample([], is_quorate))
        });
    }

    fn add_nodes(&mut self) {
        self.of_status("node_reachable", "Whether the node answers bricklayer", |status| {
            status.nodes.iter().map(|node| sample([("node", &node.name)], node.reachable))
        });
        let help = "The state of the cluster member. Only the current status has a sample";
        self.of_manager("node_status", help, |manager| {
            let with_state = manager.members.iter().filter_map(|member| Some((&member.name, member.state.as_ref()?)));
            with_state.map(|(node, state)| sample([("node", node), ("status", state)], 1_u64))
        });
        let help = "When the node was last fenced successfully";
        self.of_manager("node_last_fenced_timestamp_seconds", help, |manager| {
            let nodes = manager.members.iter().map(|member| &member.name);
            nodes.filter_map(|node| Some(sample([("node", node)], seconds(last_fenced(manager, node.as_str())?)?)))
        });
        let help = "Whether the node was ever fenced successfully, in a test or after a failure";
        self.of_manager("node_fencing_tested", help, |manager| {
            // Without the state of Pacemaker, past fencing is unknown.
            let fencing = manager.fencing.iter().filter(|_| manager.quorate.is_some());
            fencing.map(|fencing| sample([("node", &fencing.node)], fencing.has_worked))
        });
    }

    fn add_services(&mut self) {
        let help = "The state of the service. Only the current status has a sample";
        self.of_manager("service_status", help, |manager| {
            let with_state =
                manager.services.iter().filter_map(|service| Some((&service.name, service.state.as_ref()?)));
            with_state.map(|(service, state)| sample([("service", service), ("status", state)], 1_u64))
        });
        self.of_manager("service_running", "Whether the service runs on the node", |manager| {
            let services = manager.services.iter().filter(|service| service.state.is_some());
            services.flat_map(|service| {
                manager.members.iter().map(|MemberStatus { name: node, .. }| {
                    let is_owner = service.owner.as_deref() == Some(node.as_str());
                    sample([("service", &service.name), ("node", node)], is_owner)
                })
            })
        });
    }

    fn add_failover(&mut self) {
        let help = "Whether the node takes over the running service after this failure of the service's node";
        self.of_manager("service_failover_ready", help, |manager| {
            manager.failover.iter().filter(|it| it.ready.is_some()).flat_map(|it| {
                NodeFailure::ALL.map(|failure| {
                    let labels: [(_, &dyn Display); 3] =
                        [("service", &it.service), ("node", &it.node), ("failure", &failure.word())];
                    sample(labels, it.covers.contains(&failure))
                })
            })
        });
    }

    fn add_drills(&mut self) {
        let help = "When the last drill of the service began. The result is passed, failed or interrupted";
        self.of_manager("drill_last_timestamp_seconds", help, |manager| {
            manager.drills.iter().filter_map(|it| {
                Some(sample([("service", &it.service), ("result", &it.outcome.word())], seconds(it.at)?))
            })
        });
        self.of_manager("drill_lost_writes", "The acknowledged writes that the last drill has lost", |manager| {
            manager.drills.iter().filter_map(|it| Some(sample([("service", &it.service)], it.lost_writes?)))
        });
        self.fractions("drill_pause_seconds", "The longest pause of the client in the last drill", 1000, |status| {
            let drills = status.manager.iter().flat_map(|manager| &manager.drills);
            drills.filter_map(|drill| Some(sample([("service", &drill.service)], drill.longest_pause_ms?)))
        });
    }

    fn add_storage(&mut self) {
        self.of_volumes("volume_up", "Whether the volume is started", |volume| {
            volume.state.map(|state| u64::from(state == VolumePhase::Started))
        });
        let help = "Entries that still have to be healed";
        self.of_volumes("volume_heal_pending_entries", help, |volume| volume.heal_pending);
        let help = "Entries in split-brain, which no heal resolves";
        self.of_volumes("volume_split_brain_entries", help, |volume| volume.split_brain);
        let help = "The size of the file system in the image on the volume";
        self.of_volumes("image_size_bytes", help, |volume| Some(volume.image.as_ref()?.size));
        let help = "The free space in the image, while it is mounted";
        self.of_volumes("image_free_bytes", help, |volume| volume.image.as_ref()?.free);
        let help = "Since when only one replica of the lockstep volume is current";
        self.of_volumes("volume_alone_since_timestamp_seconds", help, |volume| {
            seconds(volume.lockstep.as_ref()?.alone_since?)
        });
        let help = "Whether the replica of the lockstep volume has every acknowledged write";
        self.of_status("replica_current", help, |status| {
            status.volumes.iter().flat_map(|volume| {
                let replicas = volume.lockstep.iter().flat_map(|lockstep| &lockstep.replicas);
                replicas.filter_map(|it| Some(sample([("volume", &volume.name), ("node", &it.node)], it.current?)))
            })
        });
        self.of_bricks("brick_up", "Whether the brick process runs and answers", |brick| brick.online.map(u64::from));
        self.of_bricks("brick_free_bytes", "The free space of the brick's file system", |brick| brick.free);
        self.of_bricks("brick_size_bytes", "The size of the brick's file system", |brick| brick.size);
    }

    fn add_resyncs(&mut self) {
        let resyncs = |status: &'a Status| status.volumes.iter().filter_map(VolumeStatus::resync);
        self.of_status("volume_resync_info", "The phase of a running resync, and why it reads all files", |status| {
            resyncs(status).map(|it| {
                let phase = it.phase.as_ref().map_or("", |phase| &phase.name);
                let reason = it.full_because.as_deref().unwrap_or_default();
                sample([("volume", &it.volume), ("phase", &phase), ("full_because", &reason)], true)
            })
        });
        let help = "How much of the resync's running phase is complete";
        self.fractions("volume_resync_phase_progress_ratio", help, 100, |status| {
            resyncs(status).filter_map(|it| Some(sample([("volume", &it.volume)], it.phase.as_ref()?.percent?)))
        });
        let help = "The estimated time until the resync's running phase ends";
        self.of_volumes("volume_resync_phase_remaining_seconds", help, |it| it.resync()?.phase.as_ref()?.seconds_left);
    }

    fn add_backups(&mut self) {
        let help = "Whether the backup works on all its nodes, and is not overdue";
        self.of_backups("backup_ok", help, |backup| backup.ok.map(u64::from));
        let help = "When the last complete backup began";
        self.of_backups("backup_last_timestamp_seconds", help, |backup| seconds(backup.last_backup?));
        let help = "When a test restore last succeeded";
        self.of_backups("backup_verified_timestamp_seconds", help, |backup| seconds(backup.verified?));
        let help = "How long the oldest complete WAL file has been waiting for the archive";
        self.of_backups("backup_archive_lag_seconds", help, |backup| backup.archive_lag_seconds);
    }

    fn add_certificates(&mut self) {
        self.of_status("certificate_expiry_timestamp_seconds", "When the certificate expires", |status| {
            status.certificates.iter().filter_map(|it| {
                let node = it.node.as_ref().map_or("", |node| node.as_str());
                Some(sample([("certificate", &it.name), ("node", &node)], seconds(it.expires)?))
            })
        });
    }

    fn of_backups(&mut self, name: &str, help: &str, value: impl Fn(&BackupStatus) -> Option<u64>) {
        self.of_status(name, help, |status| {
            status.backups.iter().filter_map(|backup| Some(sample([("backup", &backup.name)], value(backup)?)))
        });
    }

    fn of_volumes(&mut self, name: &str, help: &str, value: impl Fn(&VolumeStatus) -> Option<u64>) {
        self.of_status(name, help, |status| {
            status.volumes.iter().filter_map(|volume| Some(sample([("volume", &volume.name)], value(volume)?)))
        });
    }

    fn of_bricks(&mut self, name: &str, help: &str, value: impl Fn(&BrickStatus) -> Option<u64>) {
        self.of_status(name, help, |status| {
            status.bricks.iter().filter_map(|brick| {
                let BrickStatus { volume, node, path, .. } = brick;
                Some(sample([("volume", volume), ("node", node), ("brick_path", path)], value(brick)?))
            })
        });
    }

    fn of_manager<I: IntoIterator<Item = MetricSample>>(
        &mut self,
        name: &str,
        help: &str,
        samples: impl Fn(&'a ManagerStatus) -> I,
    ) {
        self.of_status(name, help, |status| status.manager.iter().flat_map(&samples));
    }

    fn of_status<I: IntoIterator<Item = MetricSample>>(
        &mut self,
        name: &str,
        help: &str,
        samples: impl Fn(&'a Status) -> I,
    ) {
        self.of_clusters(name, help, |metrics| {
            metrics.observed.into_iter().flat_map(|observed| samples(&observed.status))
        });
    }

    /// Adds a gauge whose values are the samples divided by `divisor`.
    fn fractions<I: IntoIterator<Item = MetricSample>>(
        &mut self,
        name: &str,
        help: &str,
        divisor: u32,
        samples: impl Fn(&'a Status) -> I,
    ) {
        let family = Family::<Labels, FractionGauge>::default();
        for &ClusterMetrics { cluster, observed, .. } in self.clusters {
            for sample in observed.into_iter().flat_map(|observed| samples(&observed.status)) {
                let (labels, value) = of_cluster(cluster, sample);
                let value = f64::from(u32::try_from(value).unwrap_or(u32::MAX));
                family.get_or_create(&labels).set(value / f64::from(divisor));
            }
        }
        self.registry.register(name, help, family);
    }

    /// Adds a gauge with the samples of each cluster.
    fn of_clusters<I: IntoIterator<Item = MetricSample>>(
        &mut self,
        name: &str,
        help: &str,
        samples: impl Fn(ClusterMetrics<'a>) -> I,
    ) {
        let clusters = self.clusters.iter();
        self.gauge(
            name,
            help,
            clusters
                .flat_map(|&metrics| samples(metrics).into_iter().map(|sample| of_cluster(metrics.cluster, sample))),
        );
    }

    fn gauge(&mut self, name: &str, help: &str, samples: impl IntoIterator<Item = MetricSample>) {
        let family = Family::<Labels, Gauge>::default();
        for (labels, value) in samples {
            family.get_or_create(&labels).set(value);
        }
        self.registry.register(name, help, family);
    }

    /// Adds a counter with a value for each result. `_total` is appended to its name.
    fn counter<const N: usize>(
        &mut self,
        name: &str,
        help: &str,
        values: impl Fn(&'a Reconciles) -> [(&'static str, &'a u64); N],
    ) {
        let family = Family::<Labels, Counter>::default();
        for &ClusterMetrics { cluster, reconciles, .. } in self.clusters {
            for (result, value) in reconciles.into_iter().flat_map(&values) {
                let (labels, value) = of_cluster(cluster, sample([("result", &result)], *value));
                family.get_or_create(&labels).inc_by(value);
            }
        }
        self.registry.register(name, help, family);
    }
}

fn sample<const N: usize>(labels: [(&'static str, &dyn Display); N], value: impl Into<u64>) -> MetricSample {
    (labels.iter().map(|(name, value)| (*name, value.to_string())).collect(), value.into())
}

/// Adds the label `cluster` to a Prometheus sample.
fn of_cluster(cluster: &ClusterName, (mut labels, value): MetricSample) -> MetricSample {
    labels.insert(0, ("cluster", cluster.to_string()));
    (labels, value)
}

pub(super) fn last_fenced(manager: &ManagerStatus, node: &str) -> Option<Timestamp> {
    let events = manager.fenced.iter().filter(|event| event.node == node && event.outcome == "success");
    events.filter_map(|FencedStatus { at, .. }| fencing_time(at.as_ref()?)).max()
}

/// The seconds since 1970.
fn seconds(at: Timestamp) -> Option<u64> {
    u64::try_from(at.as_second()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{NodeName, ServiceName, ServicePhase, ServiceStatus};
    use crate::view::plan_text::tests::plan_with_every_step_type;
    use crate::view::status::tests::degraded;

    fn text_of(status: Status) -> String {
        let snapshot = ClusterSample::new(status, &plan_with_every_step_type());
        let cluster = &snapshot.status.cluster;
        let cluster = ClusterMetrics { cluster, observed: Some(&snapshot), reconciles: None };
        text(&Metrics { clusters: vec![cluster], ..Metrics::default() })
    }

    #[test]
    fn an_unknown_value_is_missing_and_a_known_one_is_not() {
        let text = text_of(degraded());
        for known in [
            r#"cluster_health{cluster="cluster01",status="degraded"} 1"#,
            r#"node_reachable{cluster="cluster01",node="node02"} 0"#,
            r#"pending_changes{cluster="cluster01",state="blocked"} 2"#,
            r#"volume_heal_pending_entries{cluster="cluster01",volume="data00"} 12"#,
            r#"brick_up{cluster="cluster01",volume="data00",node="node01",brick_path="/glvol00/brick"} 1"#,
        ] {
            assert!(text.contains(&format!("\nbricklayer_{known}\n")), "{known} is not in\n{text}");
        }
        let of_lost_brick = r#"volume="data00",node="node02""#;
        for unknown in [of_lost_brick, "split_brain_entries{", "cluster_quorate{", "last_reconcile_timestamp_seconds{"]
        {
            assert!(!text.contains(unknown), "{unknown} is in\n{text}");
        }
    }

    #[test]
    fn a_service_runs_on_its_owner_and_nowhere_if_it_is_stopped() {
        let member = |name| MemberStatus { name: NodeName::new(name).unwrap(), id: None, state: None };
        let service = |name, owner: Option<&str>, state: Option<ServicePhase>| ServiceStatus {
            name: ServiceName::new(name).unwrap(),
            owner: owner.map(str::to_owned),
            state,
            waits_for: None,
            failure: None,
        };
        let services = vec![
            service("db", Some("n2"), Some(ServicePhase::Started)),
            service("web", None, Some(ServicePhase::Stopped)),
            service("x", None, None),
        ];
        let manager = ManagerStatus { members: vec![member("n1"), member("n2")], services, ..ManagerStatus::default() };
        let text = text_of(Status { manager: Some(manager), ..degraded() });
        let running =
            text.lines().filter_map(|line| line.strip_prefix("bricklayer_service_running{cluster=\"cluster01\","));
        let mut running: Vec<&str> = running.collect();
        running.sort_unstable();
        assert_eq!(
            running,
            [
                r#"service="db",node="n1"} 0"#,
                r#"service="db",node="n2"} 1"#,
                r#"service="web",node="n1"} 0"#,
                r#"service="web",node="n2"} 0"#,
            ]
        );
    }

    #[test]
    fn a_fencing_time_is_read_in_any_time_zone() {
        let times = ["2026-11-24 22:07:57Z", "2026-11-24 23:07:57 +01:00", "2026-11-24 17:07:57 -05:00"];
        assert_eq!(times.map(|time| fencing_time(time).and_then(seconds)), [Some(1_795_558_077); 3]);
    }
}
