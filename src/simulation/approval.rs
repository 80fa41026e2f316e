//! Checks that after a user has approved a plan, only the steps of that plan run.

use std::time::Duration;

use super::harness::{ApplyOptions, RecordingTransport, WorldClock, apply, with_paused_clock};
use super::{cluster_gen, node, quickstart_spec};
use crate::model::{Allow, Approval, Effect, Facts, Intent, Verdict};
use crate::run::observe::observe;
use crate::transport::simulated::Simulated;

#[test]
fn a_node_that_comes_back_after_the_approval_is_not_changed() {
    let spec = quickstart_spec();
    let sim = Simulated::new(cluster_gen::blank([&spec])).follow_time().taking_time().traced();
    let run = async |approval| {
        let transport = RecordingTransport::new(&sim, &spec);
        let (allow, limit) = (&Allow::all(), Duration::from_secs(200));
        let options = ApplyOptions { spec: &spec, allow, owner: "approved", limit, request: None, approval };
        apply(&transport, &options, |_| ()).await.expect("there are no faults")
    };
    let is_changed = |name: &str| {
        let is_change =
            |command: &crate::model::Command| command.effect == Effect::Changes && command.program.name() != "lease";
        sim.trace().iter().any(|traced| traced.node == node(name) && is_change(&traced.command))
    };
    with_paused_clock(async {
        sim.world().cut_power(&node("node02"), None);
        let intent = Intent { allow: Allow::all(), ..Intent::default() };
        let plan = observe(&spec, &intent, &sim, &WorldClock(&sim), &mut Facts::default()).await;
        sim.world().boot(&node("node02"));

        let report = run(Some(Approval::of(&plan))).await;
        assert_eq!(report.verdict, Verdict::Unfinished, "{:#?}", report.left.steps);
        assert!(report.left.needs_approval());
        assert!(is_changed("node01") && !is_changed("node02"));
        let report = run(None).await;
        assert_eq!(report.verdict, Verdict::UpToDate, "{:#?}", report.left.steps);
    });
}
