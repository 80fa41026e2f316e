//! Checks that a run sends no needless queries: a wait repeats only its own, but the run ends with a complete observation.

use std::cell::Cell;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::time::Duration;

use super::harness::{self, ApplyOptions, RecordingTransport, apply, with_paused_clock};
use super::{cluster_gen, node, quickstart_spec};
use crate::desired::Spec;
use crate::model::{Allow, RunEvent, Verdict};
use crate::transport::simulated::Simulated;

const LIMIT: Duration = Duration::from_secs(600);

/// A first `apply` of a cluster with a database.
struct Deployment {
    spec: Spec,
    sim: Simulated,
    verdict: Verdict,
    /// For each plan, the programs that ran since the previous one.
    rounds: Vec<Vec<&'static str>>,
}

impl Deployment {
    /// Calls `while_polling` for each plan that only waits and names its queries.
    fn run(limit: Duration, while_polling: impl Fn(&Simulated)) -> Self {
        let spec = quickstart_spec();
        let sim = Simulated::new(cluster_gen::blank([&spec])).follow_time().taking_time().traced();
        let allow = &Allow::all();
        let options = ApplyOptions { spec: &spec, allow, owner: "first", limit, request: None, approval: None };
        let mut rounds: Vec<Vec<&str>> = Vec::new();
        let on_event = |event| {
            let RunEvent::Planned(plan) = event else { return };
            let earlier = rounds.iter().map(Vec::len).sum();
            rounds.push(sim.trace().iter().skip(earlier).map(|traced| traced.command.program.name()).collect());
            if plan.polled_queries().is_some() {
                while_polling(&sim);
            }
        };
        let report = with_paused_clock(apply(&RecordingTransport::new(&sim, &spec), &options, on_event));
        Self { verdict: report.expect("there are no faults").verdict, spec, sim, rounds }
    }
}

#[test]
fn a_wait_for_a_service_repeats_only_the_query_for_its_state() {
    let Deployment { rounds, .. } = Deployment::run(LIMIT, |_| ());
    assert!(rounds.contains(&vec!["crm_mon"]), "{rounds:?}");
}

#[test]
fn a_run_without_changes_asks_each_node_of_a_volume_only_once() {
    let text = "
        apiVersion: bricklayer/v1
        cluster: files
        transport: simulated
        nodes: {node01: {}, node02: {}, node03: {}}
        volumes: {data: {replica: 3, bricks: [node01:/bricks/data/a, node02:/bricks/data/a, node03:/bricks/data/a]}}
        mounts: {data: {volume: data, path: /data}}";
    let spec = crate::spec::from_bytes("files.yaml", text.into()).spec.expect("the spec is valid");
    let sim = Simulated::new(cluster_gen::blank([&spec])).follow_time();
    assert_eq!(harness::run(&sim, &spec, None).expect("there are no faults").verdict, Verdict::UpToDate);

    let round_trips = AtomicUsize::new(0);
    let count = || _ = round_trips.fetch_add(1, Relaxed);
    let allow = &Allow::all();
    let options = ApplyOptions { spec: &spec, allow, owner: "first", limit: LIMIT, request: None, approval: None };
    with_paused_clock(apply(&RecordingTransport::new(&sim, &spec).before_each_batch(&count), &options, |_| ()));
    assert_eq!(round_trips.into_inner(), spec.nodes.len());
}

#[test]
fn drift_during_a_wait_is_repaired_before_the_run_ends() {
    let disable_glusterd = |sim: &Simulated| {
        assert!(sim.by_hand(&node("node02"), "systemctl", &["disable", "glusterd.service"]).success());
    };
    let Deployment { spec, sim, verdict, .. } = Deployment::run(LIMIT, disable_glusterd);
    assert_eq!(verdict, Verdict::UpToDate);
    let changes_by_next_run = || harness::run(&sim, &spec, None).expect("there are no faults").done.len();
    assert_eq!(changes_by_next_run(), 0);
    disable_glusterd(&sim);
    assert_eq!(changes_by_next_run(), 1, "the test causes no drift");
}

#[test]
fn a_run_that_reaches_its_time_limit_during_a_wait_reports_a_complete_observation() {
    let last_wait = Cell::new(Duration::ZERO);
    Deployment::run(LIMIT, |sim| last_wait.set(sim.clock()));
    for seconds_early in 1..5 {
        let limit = last_wait.get().saturating_sub(Duration::from_secs(seconds_early));
        let Deployment { verdict, rounds, .. } = Deployment::run(limit, |_| ());
        assert_eq!(verdict, Verdict::Unfinished);
        assert!(rounds.last().is_some_and(|last| last.contains(&"query-node")), "{rounds:?}");
    }
}
