//! Checks how bricklayer deploys, observes and operates volumes in lockstep.

mod faults;
mod interrupted;
mod leave;
mod progress;
mod switch;
mod unmanaged;

use std::collections::BTreeMap;
use std::sync::OnceLock;
use std::time::Duration;

use super::harness::{self, ApplyOptions, RecordingTransport, WorldClock, with_paused_clock};
use super::{cluster_gen, node};
use crate::desired::Spec;
use crate::features::lockstep::program as lockstep;
use crate::model::{Allow, Approval, Facts, Health, Intent, Plan, PlannedStep, Report, Request, Status, Verdict, Work};
use crate::observed::PlanContext;
use crate::run::observe::observe;
use crate::tools::corosync::join_unit;
use crate::tools::guard;
use crate::transport::simulated::{Active, Simulated, World};

const FILE: &str = include_str!("../../../specs/lockstep.yaml");
/// A line of the volume, after which tests add others.
const KEY: &str = "    replica: 2\n";
const ON: (&str, &str) = (KEY, "    replica: 2\n    lockstep: true\n");
const OFF: (&str, &str) = (KEY, "    replica: 2\n    lockstep: false\n");
const SECRET: &str = "    secrets: {identity_file: {file: ./fence_virsh_key}}\n";
const UNIT: &str = "bricklayer-lockstep-data00.service";
const BRICK: &str = "/glvol00/brick";
const NODES: [&str; 2] = ["node01", "node02"];

/// `specs/lockstep.yaml` after these replacements, and without the key of the fence device.
fn spec_with(replacements: &[(&str, &str)]) -> Spec {
    let text = replacements.iter().fold(FILE.replace(SECRET, ""), |text, (from, to)| {
        assert!(text.contains(from), "the spec does not contain {from}");
        text.replacen(from, to, 1)
    });
    let loaded = crate::spec::from_bytes("lockstep.yaml", text.into());
    loaded.spec.unwrap_or_else(|| panic!("{:?}", loaded.findings))
}

pub(crate) fn simulate(world: World) -> Simulated {
    Simulated::new(world).follow_time().taking_time()
}

pub(crate) fn deploy(spec: &Spec) -> Simulated {
    let sim = simulate(cluster_gen::blank([spec]));
    apply_approved(&sim, spec, &Allow::all());
    sim
}

/// A cluster as `specs/lockstep.yaml` describes it.
fn deployed() -> (Spec, Simulated) {
    static WORLD: OnceLock<World> = OnceLock::new();
    let spec = spec_with(&[]);
    let world = WORLD.get_or_init(|| deploy(&spec).world().clone());
    (spec, simulate(world.clone()))
}

pub(crate) fn plan(sim: &Simulated, spec: &Spec, request: Option<Request>) -> Plan {
    let intent = Intent { allow: Allow::all(), request, ..Intent::default() };
    with_paused_clock(observe(spec, &intent, sim, &WorldClock(sim), &mut Facts::default()))
}

pub(crate) fn describe(plan: &Plan) -> String {
    let line = |step: &PlannedStep| match &step.work {
        Work::Blocked(blocked) => format!("{}: {}", step.id, blocked.because),
        Work::Run(_) | Work::Wait(_) => format!("{}: {} ({:?})", step.id, step.summary, step.state),
    };
    plan.steps.iter().map(line).collect::<Vec<_>>().join("\n")
}

pub(crate) fn status(sim: &Simulated, spec: &Spec) -> Status {
    let (mut facts, intent) = (Facts::default(), Intent::default());
    with_paused_clock(observe(spec, &intent, sim, &WorldClock(sim), &mut facts));
    crate::report::status(&PlanContext::new(spec, &facts, &intent))
}

/// Runs only the steps of the first plan, as after a prompt. No command may fail, and the cluster must end up to date.
#[track_caller]
pub(crate) fn apply_approved(sim: &Simulated, spec: &Spec, allow: &Allow) {
    let (transport, intent) = (RecordingTransport::new(sim, spec), Intent { allow: Allow::all(), ..Intent::default() });
    let first = with_paused_clock(observe(spec, &intent, &transport, &WorldClock(sim), &mut Facts::default()));
    let approval = Some(Approval::of(&first));
    let options =
        ApplyOptions { spec, allow, owner: "first", limit: Duration::from_secs(600), request: None, approval };
    let report = with_paused_clock(harness::apply(&transport, &options, |_| ())).expect("there are no faults");
    assert_eq!(report.verdict, Verdict::UpToDate, "{}\n{}", describe(&report.left), transport.log().transcript());
    assert_eq!(transport.log().problems(), [""; 0]);
}

#[track_caller]
fn fulfil(sim: &Simulated, spec: &Spec, request: Option<Request>) {
    let Report { verdict, left, .. } = harness::run(sim, spec, request).expect("there are no faults");
    assert_eq!(verdict, Verdict::UpToDate, "{}", describe(&left));
}

#[track_caller]
fn assert_blocked(plan: &Plan, reason: &str) {
    let has_reason = |work: &Work| matches!(work, Work::Blocked(blocked) if blocked.because.contains(reason));
    assert!(plan.steps.iter().any(|step| has_reason(&step.work)), "{}", describe(plan));
}

fn options(sim: &Simulated) -> BTreeMap<String, String> {
    sim.world().volume("data00").unwrap().options.iter().cloned().collect()
}

fn file(sim: &Simulated, name: &str, path: &str) -> Option<String> {
    sim.world().nodes[&node(name)].files.get(path).map(|file| file.text.clone())
}

fn runs_daemon(sim: &Simulated, name: &str) -> bool {
    sim.world().nodes[&node(name)].units.get(UNIT).is_some_and(|unit| unit.active == Active::Active)
}

/// The node that has mounted the volume, with the agent and the time of that mount.
fn mount(sim: &Simulated) -> Option<(String, String, u64)> {
    sim.world().nodes.iter().find_map(|(name, node)| {
        let started = node.resources.values().find(|resource| resource.parameters.contains_key("fstype"))?;
        Some((name.to_string(), started.agent.clone(), started.since_ms))
    })
}

fn cib(sim: &Simulated) -> String {
    let output = sim.by_hand(&node("node01"), "cibadmin", &["-Q"]).stdout;
    output.split_once("<status").expect("a CIB").0.to_owned()
}

/// Everything that decides how the service and its volume behave.
fn behaviour(sim: &Simulated) -> String {
    let units = [guard::UNIT_FILE, join_unit::UNIT_FILE];
    let nodes = NODES.map(|name| {
        let daemon = sim.world().nodes[&node(name)].units.get(UNIT).cloned();
        (units.map(|path| file(sim, name, path)), daemon)
    });
    let cib = cib(sim);
    format!("{:?} {:?} {nodes:?} {}", options(sim), mount(sim), cib.split_once("<configuration").unwrap().1)
}

#[test]
fn a_new_cluster_gets_the_options_the_daemons_and_the_agent() {
    let (spec, sim) = deployed();
    let options = options(&sim);
    assert!(lockstep::has_options(&options), "{options:?}");
    assert_eq!([&options["network.ping-timeout"], &options["client.tcp-user-timeout"]], ["330", "330"]);
    assert_eq!(options["storage.health-check-interval"], "1000000000");
    let arguments = ["node01 node01m node02 node02m true", "node02 node02m node01 node01m false"];
    for (name, arguments) in NODES.into_iter().zip(arguments) {
        let unit = file(&sim, name, &lockstep::unit_file("data00")).unwrap();
        assert!(
            unit.contains(&format!("\nExecStart={} run data00 {arguments} /gldata00\n", lockstep::SCRIPT_FILE)),
            "{unit}"
        );
        assert!(runs_daemon(&sim, name));
        let guard = file(&sim, name, guard::UNIT_FILE).unwrap();
        assert!(guard.contains("KillMode=process") && !guard.contains("data00"), "{guard}");
    }
    let cib = cib(&sim);
    for expected in [r#"type="lockstep""#, r#"attribute="healgate-data00""#, r#"timeout="680s""#] {
        assert!(cib.contains(expected), "{expected}: {cib}");
    }
    for unexpected in [r#"type="healgate""#, "rsc_order", "backup-volfile-servers"] {
        assert!(!cib.contains(unexpected), "{unexpected}: {cib}");
    }
    sim.world().advance(120_000);
    assert_eq!(plan(&sim, &spec, None).steps, []);
    assert_eq!(status(&sim, &spec).health, Health::Healthy);
}

#[test]
fn volume_heal_only_waits_because_glusterd_refuses_to_heal() {
    let (spec, sim) = deployed();
    let refused = sim.by_hand(&node("node01"), "gluster", &["--mode=script", "volume", "heal", "data00"]);
    assert!(refused.stderr.contains("Self-heal-daemon is disabled"), "{refused:?}");
    faults::outdate_standby(&sim);
    let heal = Some(Request::Heal(node("data00")));
    let steps = plan(&sim, &spec, heal.clone()).steps;
    assert!(matches!(&steps[..], [only] if matches!(only.work, Work::Wait(_))), "{steps:#?}");
    fulfil(&sim, &spec, heal);
}

#[test]
fn options_change_only_while_both_replicas_are_current() {
    let (_, sim) = deployed();
    faults::outdate_standby(&sim);
    let spec = spec_with(&[(KEY, &format!("{KEY}    options: {{network.ping-timeout: 60}}\n"))]);
    let before = options(&sim);
    let is_early = || {
        options(&sim) != before && sim.world().nodes.values().any(|it| !it.directory(BRICK).unwrap().blames.is_empty())
    };
    let check = || assert!(!is_early(), "an option has changed during the resync");
    let transport = RecordingTransport::new(&sim, &spec).before_each_batch(&check);
    let (allow, limit) = (&Allow::all(), Duration::from_secs(600));
    let apply = ApplyOptions { spec: &spec, allow, owner: "first", limit, request: None, approval: None };
    let report = with_paused_clock(harness::apply(&transport, &apply, |_| ())).unwrap();
    assert_eq!((report.verdict, &*options(&sim)["network.ping-timeout"]), (Verdict::UpToDate, "60"));
}

#[test]
fn a_daemon_that_runs_an_older_script_is_restarted_although_the_files_are_up_to_date() {
    let (spec, sim) = deployed();
    let (before, pid) = (mount(&sim), || sim.world().nodes[&node("node02")].units[UNIT].pid);
    let old_pid = pid();
    sim.world().node_mut(&node("node02")).put("/run/bricklayer-lockstep-data00.version", "older\n", "644");
    let report = harness::run_allowed(&sim, &spec, None, &Allow::default()).unwrap();
    assert_eq!((report.verdict, mount(&sim)), (Verdict::UpToDate, before));
    assert_ne!(pid(), old_pid);
}

#[test]
fn a_node_without_a_brick_gets_no_daemon_and_never_runs_the_service() {
    let third = [("\nnodes:\n", "\nnodes:\n  node03: {id: 3}\n"), ("plugs: {", "plugs: {node03: vm3, ")];
    let spec = spec_with(&[ON, third[0], third[1], ("{restricted: true, ", "{")]);
    let sim = deploy(&spec);
    assert!(file(&sim, "node03", lockstep::AGENT_FILE).is_some());
    assert!(file(&sim, "node03", lockstep::SCRIPT_FILE).is_some());
    assert_eq!(file(&sim, "node03", &lockstep::unit_file("data00")), None);
    assert_blocked(&plan(&sim, &spec, Some(Request::Relocate(node("service01"), node("node03")))), "has no brick");
}

#[test]
fn a_booting_node_does_not_wait_for_the_heal_before_it_joins() {
    let spec = spec_with(&[("onBoot", "afterHeal")]);
    let sim = deploy(&spec);
    assert!(!file(&sim, "node01", join_unit::UNIT_FILE).unwrap().contains("data00"));
    faults::outdate_standby(&sim);
    sim.world().advance(120_000);
    assert_eq!(status(&sim, &spec).health, Health::Healthy);
}
