//! Checks that an existing service switches to lockstep as a whole or not at all, and never back by accident.

use super::*;
use crate::model::Risk;

const AFTER_HEAL: (&str, &str) = ("onBoot", "afterHeal");

fn without_lockstep() -> Spec {
    spec_with(&[AFTER_HEAL, (KEY, "")])
}

/// A cluster that was deployed without lockstep, and the spec that turns it on.
fn before_switch() -> (Spec, Simulated) {
    static WORLD: OnceLock<World> = OnceLock::new();
    let world = WORLD.get_or_init(|| deploy(&without_lockstep()).world().clone());
    (spec_with(&[AFTER_HEAL]), simulate(world.clone()))
}

/// Everything that decides how the service and its volume behave.
fn behaviour(sim: &Simulated) -> String {
    let units = [split_brain_guard_unit::UNIT_FILE, join_after_heal::UNIT_FILE];
    let nodes = NODES.map(|name| {
        let daemon = sim.world().nodes[&node(name)].units.get(UNIT).cloned();
        (units.map(|path| file(sim, name, path)), daemon)
    });
    let cib = cib(sim);
    format!("{:?} {:?} {nodes:?} {}", options(sim), mount(sim), cib.split_once("<configuration").unwrap().1)
}

#[test]
fn the_switch_changes_nothing_without_allow_disruptive_and_then_restarts_the_service() {
    let (spec, sim) = before_switch();
    let before = behaviour(&sim);
    let report = harness::run_allowed(&sim, &spec, None, &Allow::default()).unwrap();
    assert_blocked(&report.left, "service service01 restarts once to use lockstep");
    assert_eq!(behaviour(&sim), before);
    let status = status(&sim, &spec);
    assert!(status.notices.iter().any(|notice| notice.contains("does not run in lockstep yet")), "{status:#?}");
    assert_eq!(status.health, Health::Healthy);

    apply_approved(&sim, &spec, &Allow([Risk::Disruptive].into()));
    assert_eq!(mount(&sim).unwrap().1, "lockstep");
    assert!(!cib(&sim).contains(r#"type="healgate""#));
    for path in [split_brain_guard_unit::UNIT_FILE, join_after_heal::UNIT_FILE] {
        assert!(!file(&sim, "node02", path).unwrap().contains("data00"), "{path}");
    }
}

fn enable_maintenance_mode(sim: &Simulated) {
    let cib = cib(sim);
    let value = |name: &str| cib.split_once(&format!(" {name}=\"")).unwrap().1.split_once('"').unwrap().0;
    let set = r#"<cluster_property_set id="cib-bootstrap-options">"#;
    let pair = r#"<nvpair id="by-hand" name="maintenance-mode" value="true"/>"#;
    let text = cib[cib.find("<configuration>").unwrap()..].replacen(set, &format!("{set}{pair}"), 1);
    assert!(sim.by_hand_with(&node("node01"), "push-cib", &[value("admin_epoch"), value("epoch")], &text).success());
}

#[test]
fn the_next_run_finishes_a_switch_whose_daemons_did_not_start() {
    let (spec, sim) = before_switch();
    let interference = harness::Interference::RejectEverywhere(crate::tools::systemd::enable_now(UNIT));
    let transport = RecordingTransport::new(&sim, &spec).with_interference(interference);
    let (allow, limit) = (&Allow::all(), Duration::from_secs(600));
    let apply = ApplyOptions { spec: &spec, allow, owner: "first", limit, request: None, approval: None };
    let report = with_paused_clock(harness::apply(&transport, &apply, |_| ())).unwrap();
    assert_ne!(report.verdict, Verdict::UpToDate);
    assert_eq!((lockstep::has_options(&options(&sim)), &*mount(&sim).unwrap().1), (true, "Filesystem"));

    // Nothing heals these entries until the daemons run.
    let blames = [(format!("node02:{BRICK}"), 10)].into();
    sim.world().node_mut(&node("node01")).directory_mut(BRICK).unwrap().blames = blames;
    fulfil(&sim, &spec, None);
    assert_eq!(mount(&sim).unwrap().1, "lockstep");
}

#[test]
fn the_switch_does_not_begin_while_it_could_not_finish() {
    let (spec, sim) = before_switch();
    let unchanged = |sim: &Simulated| {
        let before = options(sim);
        assert_eq!(harness::run(sim, &spec, None).unwrap().verdict, Verdict::Blocked);
        assert_eq!((options(sim), runs_daemon(sim, "node01")), (before, false));
    };
    fulfil(&sim, &spec, Some(Request::Freeze(node("service01"))));
    unchanged(&sim);

    let (_, sim) = before_switch();
    enable_maintenance_mode(&sim);
    unchanged(&sim);

    let (_, sim) = before_switch();
    sim.world().cause_split_brain(&node("node01"), BRICK);
    unchanged(&sim);

    // Requests treat the volume as it is, so they work until the switch.
    let (_, sim) = before_switch();
    fulfil(&sim, &spec, Some(Request::Drain(node("node02"))));
    unchanged(&sim);
    fulfil(&sim, &spec, Some(Request::Resume(node("node02"))));
    fulfil(&sim, &spec, None);
}

#[test]
fn a_cluster_that_is_started_without_allow_disruptive_does_not_switch() {
    let (spec, sim) = before_switch();
    for name in NODES {
        sim.by_hand(&node(name), "systemctl", &["stop", "pacemaker", "corosync"]);
    }
    let before = options(&sim);
    assert_blocked(&harness::run_allowed(&sim, &spec, None, &Allow::default()).unwrap().left, "it is disruptive");
    sim.world().advance(60_000);
    assert_eq!((options(&sim), runs_daemon(&sim, "node01")), (before, false));
    assert_eq!(mount(&sim).unwrap().1, "Filesystem");
}

#[test]
fn a_spec_without_the_key_keeps_lockstep_also_while_pacemaker_is_off() {
    let (_, sim) = deployed();
    let (spec, before) = (spec_with(&[(KEY, "")]), behaviour(&sim));
    assert_blocked(&harness::run(&sim, &spec, None).unwrap().left, "it runs in lockstep");
    assert_eq!(behaviour(&sim), before);
    assert!(status(&sim, &spec).volumes[0].lockstep.is_some());

    for name in NODES {
        sim.by_hand(&node(name), "systemctl", &["stop", "pacemaker", "corosync"]);
    }
    assert_blocked(&harness::run(&sim, &spec, None).unwrap().left, "it runs in lockstep");
    assert!(lockstep::has_options(&options(&sim)));
    assert_eq!(mount(&sim).unwrap().1, "lockstep");
}

/// The spec after all its services and mounts are replaced by `rest`.
fn without_service(volume: &str, rest: &str) -> Spec {
    let between = |from, to| &FILE[FILE.find(from).unwrap()..FILE.find(to).unwrap()];
    let services = &FILE[FILE.find("\nservices:").unwrap()..];
    spec_with(&[(KEY, volume), (between("\nmounts:", "\nfenceDevices:"), ""), (services, rest)])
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
