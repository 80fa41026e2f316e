//! Checks that an existing service switches to lockstep with one allowed restart, and as a whole or not at all.

use super::*;
use crate::model::Risk;

const AFTER_HEAL: (&str, &str) = ("onBoot", "afterHeal");

/// A cluster that was deployed without lockstep, and the spec that leaves it to the default.
fn before_switch() -> (Spec, Simulated) {
    static WORLD: OnceLock<World> = OnceLock::new();
    let world = WORLD.get_or_init(|| deploy(&spec_with(&[AFTER_HEAL, OFF])).world().clone());
    (spec_with(&[AFTER_HEAL]), simulate(world.clone()))
}

#[track_caller]
fn assert_degraded(sim: &Simulated, spec: &Spec, text: &str) {
    let because = status(sim, spec).because;
    assert!(because.iter().any(|reason| reason.contains(text)), "{because:#?}");
}

#[test]
fn a_running_service_switches_only_if_its_restart_is_allowed() {
    let (spec, sim) = before_switch();
    let before = mount(&sim).unwrap();
    let report = harness::run_allowed(&sim, &spec, None, &Allow::default()).unwrap();
    assert_blocked(&report.left, "it is a new default");
    assert_eq!((mount(&sim).unwrap(), runs_daemon(&sim, "node01")), (before, false));

    let is_mounted_beside_a_daemon = || {
        let is_plain = mount(&sim).is_some_and(|(_, agent, _)| agent == "Filesystem");
        assert!(!(is_plain && runs_daemon(&sim, "node01")), "a daemon runs beside a client that it cannot pause");
    };
    let transport = RecordingTransport::new(&sim, &spec).before_each_batch(&is_mounted_beside_a_daemon);
    let (allow, limit) = (&Allow([Risk::Disruptive].into()), Duration::from_secs(600));
    let approval = Some(Approval::of(&plan(&sim, &spec, None)));
    let apply = ApplyOptions { spec: &spec, allow, owner: "first", limit, request: None, approval };
    let report = with_paused_clock(harness::apply(&transport, &apply, |_| ())).unwrap();
    assert_eq!(report.verdict, Verdict::UpToDate, "{}", describe(&report.left));
    assert_eq!(report.done.iter().filter(|step| step.id.0.contains("/pause")).count(), 1, "{:#?}", report.done);
    sim.world().advance(60_000);
    assert_eq!(mount(&sim).unwrap().1, "lockstep");
    assert!(!cib(&sim).contains(r#"type="healgate""#));
    for path in [guard::UNIT_FILE, join_unit::UNIT_FILE] {
        assert!(!file(&sim, "node02", path).unwrap().contains("data00"), "{path}");
    }

    assert_eq!(status(&sim, &spec).health, Health::Healthy);
}

#[test]
fn a_daemon_that_controls_a_mount_from_before_the_switch_stays_until_the_service_is_restarted() {
    let spec = spec_with(&[]);
    let sim = deploy(&spec);
    for node in sim.world().nodes.values_mut() {
        node.put(lockstep::SCRIPT_FILE, "the daemon of an earlier release", "755");
        let stored = serde_json::to_string(&node.lockstep).unwrap();
        node.lockstep = serde_json::from_str(&stored.replace(r#""inherited":false"#, r#""inherited":true"#)).unwrap();
    }
    sim.world().advance(5000);
    assert_blocked(&harness::run(&sim, &spec, None).unwrap().left, "before it moved to lockstep");
    assert_eq!(file(&sim, "node02", lockstep::SCRIPT_FILE).unwrap(), "the daemon of an earlier release");
    fulfil(&sim, &spec, Some(Request::Restart(node("service01"))));
    sim.world().advance(5000);
    fulfil(&sim, &spec, None);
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
    assert_eq!(status(&sim, &spec).health, Health::Degraded);

    // Nothing heals these entries until the daemons run.
    let blames = [(format!("node02:{BRICK}"), 10)].into();
    sim.world().node_mut(&node("node01")).directory_mut(BRICK).unwrap().blames = blames;
    fulfil(&sim, &spec, None);
    assert_eq!(mount(&sim).unwrap().1, "lockstep");
}

type Event = fn(&Simulated, &Spec);

/// What keeps a cluster from switching, each with the reason in `status`.
const OBSTACLES: [(Event, &str); 4] = [
    (|sim, spec| fulfil(sim, spec, Some(Request::Freeze(node("service01")))), "Pacemaker manages service service01"),
    (|sim, _| enable_maintenance_mode(sim), "Pacemaker manages service service01"),
    (|sim, _| sim.world().cause_split_brain(&node("node01"), BRICK), "the volume is healed"),
    (|sim, spec| fulfil(sim, spec, Some(Request::Drain(node("node02")))), "node02 can run services"),
];

#[test]
fn a_switch_that_the_spec_asks_for_does_not_begin_while_it_could_not_finish() {
    let spec = spec_with(&[AFTER_HEAL, ON]);
    for (cause, _) in OBSTACLES {
        let (_, sim) = before_switch();
        cause(&sim, &spec);
        let before = options(&sim);
        assert_eq!(harness::run(&sim, &spec, None).unwrap().verdict, Verdict::Blocked);
        assert_eq!((options(&sim), runs_daemon(&sim, "node01")), (before, false));
    }
}

#[test]
fn the_default_plans_nothing_until_the_cluster_can_switch() {
    for (cause, condition) in OBSTACLES {
        let (spec, sim) = before_switch();
        cause(&sim, &spec);
        let steps = describe(&plan(&sim, &spec, None));
        assert!(!steps.contains("lockstep daemon") && !steps.contains("/set"), "{steps}");
        assert_degraded(&sim, &spec, &format!("`bricklayer apply --allow disruptive` turns that on once {condition}"));
    }
}

#[test]
fn the_switch_waits_for_a_disruptive_change_of_the_same_run() {
    let (_, sim) = before_switch();
    let (spec, before) = (spec_with(&[AFTER_HEAL, ("192.168.7.99", "192.168.7.98")]), behaviour(&sim));
    assert_blocked(&harness::run_allowed(&sim, &spec, None, &Allow::default()).unwrap().left, "disruptive");
    assert_eq!(behaviour(&sim), before);
    apply_approved(&sim, &spec, &Allow::all());
    assert_eq!(mount(&sim).unwrap().1, "lockstep");
}

#[test]
fn a_cluster_that_is_off_starts_first_and_then_switches() {
    let (spec, sim) = before_switch();
    for name in NODES {
        sim.by_hand(&node(name), "systemctl", &["stop", "pacemaker", "corosync"]);
    }
    let report = harness::run(&sim, &spec, None).unwrap();
    assert_eq!(
        (report.verdict, &*mount(&sim).unwrap().1),
        (Verdict::UpToDate, "lockstep"),
        "{}",
        describe(&report.left)
    );
}

#[test]
fn a_volume_that_was_in_use_before_its_service_switches_only_if_that_is_allowed() {
    let between = |from, to| &FILE[FILE.find(from).unwrap()..FILE.find(to).unwrap()];
    let open = (KEY, "    replica: 2\n    clients: ['*']\n");
    let spec = spec_with(&[open]);
    let sim = simulate(cluster_gen::blank([&spec]));
    let rest = FILE[FILE.find("    profile:").unwrap()..].replace(SECRET, "");
    let only_volume = [(between("\ncorosync:", "\nvolumes:"), ""), (&rest, ""), open, OFF];
    fulfil(&sim, &spec_with(&only_volume), None);
    for _ in 0..2 {
        let report = harness::run_allowed(&sim, &spec, None, &Allow::default()).unwrap();
        assert_blocked(&report.left, "it is a new default");
        assert_eq!((report.left.steps.len(), &*mount(&sim).unwrap().1), (1, "Filesystem"));
    }
    assert_degraded(&sim, &spec, "write `lockstep: false` in volume data00");
    let allowed = simulate(sim.world().clone());
    apply_approved(&allowed, &spec, &Allow([Risk::Disruptive].into()));
    assert_eq!(mount(&allowed).unwrap().1, "lockstep");
    apply_approved(&sim, &spec_with(&[open, ON]), &Allow::all());
    assert_eq!(plan(&sim, &spec, None).steps.len(), 1, "without the key, only the spec in the CIB changes");
    fulfil(&sim, &spec, None);
    assert_eq!(mount(&sim).unwrap().1, "lockstep");
}

#[test]
fn status_says_that_the_promise_does_not_cover_writers_on_several_nodes() {
    let shared = ("mounts:\n", "mounts:\n  shared: {volume: data00, path: /shared}\n");
    let sim = deploy(&Spec { errors_if_new: Vec::new(), ..spec_with(&[shared]) });
    assert_eq!(mount(&sim).unwrap().1, "Filesystem");
    assert_degraded(&sim, &spec_with(&[shared]), "only one mount");
    // The mount stays, although the spec omits it.
    fulfil(&sim, &spec_with(&[]), None);
    assert_degraded(&sim, &spec_with(&[]), "node01 also mounts it on /shared");
}
