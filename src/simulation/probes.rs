//! Checks that probes replace most observations during a wait, but never the last one of a run.

use std::time::Duration;

use super::harness::{self, ApplyOptions, RecordingTransport, apply, with_paused_clock};
use super::{cluster_gen, node};
use crate::desired::Spec;
use crate::model::{Allow, Plan, Verdict};
use crate::transport::simulated::Simulated;

/// Creates a cluster with a database, and calls `while_probing` for each plan whose waits have probes.
fn deploy(while_probing: impl Fn(&Simulated)) -> (Spec, Simulated) {
    let file = include_str!("../../specs/quickstart.yaml").replace(", identity_file: /etc/cluster/fence_virsh_key", "");
    let spec = crate::spec::from_bytes("quickstart.yaml", file.into()).spec.expect("the spec is valid");
    let sim = Simulated::new(cluster_gen::blank([&spec])).follow_time().taking_time().traced();
    let (allow, limit) = (&Allow::all(), Duration::from_secs(600));
    let options = ApplyOptions { spec: &spec, allow, owner: "first", limit, request: None, approval: None };
    let on_plan = |plan: &Plan| {
        if plan.probes().is_some() {
            while_probing(&sim);
        }
    };
    let report = with_paused_clock(apply(&RecordingTransport::new(&sim, &spec), &options, on_plan));
    assert_eq!(report.expect("there are no faults").verdict, Verdict::UpToDate);
    (spec, sim)
}

#[test]
fn a_wait_for_a_service_repeats_only_the_query_for_its_state() {
    let (_, sim) = deploy(|_| ());
    let programs: Vec<&str> = sim.trace().iter().map(|traced| traced.command.program.name()).collect();
    assert!(programs.windows(3).any(|programs| programs == ["crm_mon"; 3]), "{programs:?}");
}

#[test]
fn drift_that_no_probe_shows_is_repaired_before_the_run_ends() {
    let disable_glusterd = |sim: &Simulated| {
        assert!(sim.by_hand(&node("node02"), "systemctl", &["disable", "glusterd.service"]).success());
    };
    let (spec, sim) = deploy(disable_glusterd);
    let changes_by_next_run = || harness::run(&sim, &spec, None).expect("there are no faults").done.len();
    assert_eq!(changes_by_next_run(), 0);
    disable_glusterd(&sim);
    assert_eq!(changes_by_next_run(), 1, "the test causes no drift");
}
