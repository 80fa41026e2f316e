//! Checks how a volume leaves lockstep: only as a disruptive step, and only with two current replicas.

use super::*;
use crate::model::Risk;

pub(super) fn has_left(sim: &Simulated) -> bool {
    let has_unit = |name: &&str| file(sim, name, &lockstep::unit_file("data00")).is_some();
    mount(sim).unwrap().1 == "Filesystem" && !NODES.iter().any(has_unit) && !lockstep::has_options(&options(sim))
}

#[test]
fn leaving_lockstep_changes_nothing_without_allow_disruptive() {
    let open = ("    resources:", "    healGate: prefer\n    acceptDataLoss: a cache\n    resources:");
    for spec in [spec_with(&[OFF]), spec_with(&[open, OFF])] {
        let (_, sim) = deployed();
        let before = behaviour(&sim);
        let report = harness::run_allowed(&sim, &spec, None, &Allow::default()).unwrap();
        assert_blocked(&report.left, "volume data00 no longer runs in lockstep");
        assert_eq!(behaviour(&sim), before);
        fulfil(&sim, &spec, Some(Request::Drain(node("node02"))));
        fulfil(&sim, &spec, Some(Request::Resume(node("node02"))));

        apply_approved(&sim, &spec, &Allow([Risk::Disruptive].into()));
        assert!(has_left(&sim));

        let by_default = spec_with(&[]);
        apply_approved(&sim, &by_default, &Allow([Risk::Disruptive].into()));
        assert_eq!((status(&sim, &by_default).health, &*mount(&sim).unwrap().1), (Health::Healthy, "lockstep"));
    }
}

#[test]
fn a_service_does_not_leave_lockstep_while_a_replica_is_outdated() {
    let (_, sim) = deployed();
    faults::outdate_standby(&sim);
    let spec = spec_with(&[OFF]);
    let is_stale = || sim.world().nodes.values().any(|it| !it.directory(BRICK).unwrap().blames.is_empty());
    let check = || assert!(!is_stale() || cib(&sim).contains(r#"type="lockstep""#), "it has left during the resync");
    let transport = RecordingTransport::new(&sim, &spec).before_each_batch(&check);
    let (allow, limit) = (&Allow::all(), Duration::from_secs(600));
    let apply = ApplyOptions { spec: &spec, allow, owner: "first", limit, request: None, approval: None };
    let report = with_paused_clock(harness::apply(&transport, &apply, |_| ())).unwrap();
    assert_eq!((report.verdict, has_left(&sim)), (Verdict::UpToDate, true), "{}", describe(&report.left));
}

#[test]
fn a_volume_in_lockstep_gets_an_arbiter() {
    let third = [("\nnodes:\n", "\nnodes:\n  node03: {id: 3}\n"), ("plugs: {", "plugs: {node03: vm3, ")];
    let arbiter = [(KEY, "    replica: 3\n    arbiter: 1\n"), ("brick]", "brick, node03:/glvol00/arbiter]")];
    let spec = spec_with(&[&third[..], &arbiter, &[("    path: /gl", "    image: false\n    path: /gl")]].concat());
    let sim = simulate(cluster_gen::blank([&spec]));
    fulfil(&sim, &spec_with(&[]), None);
    assert_eq!(mount(&sim).unwrap().1, "lockstep");
    fulfil(&sim, &spec, None);
    assert_eq!((has_left(&sim), sim.world().volume("data00").unwrap().bricks.len()), (true, 3));
}

/// The spec after all its services and mounts are replaced by `rest`.
fn without_service(volume: &str, rest: &str) -> Spec {
    let between = |from, to| &FILE[FILE.find(from).unwrap()..FILE.find(to).unwrap()];
    let services = &FILE[FILE.find("\nservices:").unwrap()..];
    spec_with(&[(KEY, &format!("{KEY}{volume}")), (between("\nmounts:", "\nfenceDevices:"), ""), (services, rest)])
}

#[test]
fn the_daemons_are_removed_with_the_volume_or_with_its_service() {
    for volume in ["    state: absent\n", ""] {
        let (_, sim) = deployed();
        let spec = without_service(volume, "\nservices: {service01: {state: absent}}\n");
        // A volume does not stop while it is mounted, and Pacemaker unmounts it only after the first run.
        let _ = harness::run(&sim, &spec, None).unwrap();
        sim.world().advance(10_000);
        fulfil(&sim, &spec, None);
        for name in NODES {
            assert_eq!((runs_daemon(&sim, name), file(&sim, name, &lockstep::unit_file("data00"))), (false, None));
        }
        let has_quorum =
            sim.world().volume("data00").map(|it| it.options.iter().any(|(name, _)| name.contains("quorum")));
        assert_eq!(has_quorum, volume.is_empty().then_some(false));
    }
}

#[test]
fn a_forgotten_service_keeps_its_daemons() {
    let (_, sim) = deployed();
    let (spec, before) = (without_service("", "\n"), mount(&sim));
    fulfil(&sim, &spec, Some(Request::Forget(node("service01"))));
    assert_blocked(&harness::run(&sim, &spec, None).unwrap().left, "still mounts it");
    assert!(lockstep::has_options(&options(&sim)) && NODES.iter().all(|name| runs_daemon(&sim, name)));
    assert_eq!(mount(&sim), before);
}
