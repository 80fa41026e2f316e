//! Tests the status of simulated clusters.

use super::*;
use crate::desired::Spec;
use crate::model::{AbsPath, Answer, Facts, Failure, Impact, Intent, Output, Plan, Verdict, Work};
use crate::run::observe::observe;
use crate::simulation::cluster_gen;
use crate::simulation::harness::{self, WorldClock, with_paused_clock};
use crate::transport::simulated::{Machine, Simulated};

const FILE: &str = include_str!("../../../specs/article.yaml");

#[test]
fn a_path_that_was_never_a_brick_is_not_reported_while_no_node_lists_the_volumes() {
    let spec = |file: String| crate::spec::from_bytes("t.yaml", file.into_bytes()).spec.unwrap();
    let before = spec(FILE.to_owned());
    let sim = Simulated::new(cluster_gen::blank([&before])).follow_time().taking_time();
    let report = harness::run(&sim, &before, None).unwrap();
    assert_eq!(report.verdict, Verdict::UpToDate, "{report:?}");

    let moved = spec(FILE.replace("node02:/glvol00/brick", "node02:/glvol00/new"));
    for name in moved.nodes.keys() {
        sim.world().kill_glusterd(&name.into());
    }
    let (mut facts, intent) = (Facts::default(), Intent::default());
    with_paused_clock(observe(&moved, &intent, &sim, &WorldClock(&sim), &mut facts));
    let status = status(&PlanContext::new(&moved, &facts, &intent));
    let shown: Vec<_> = status.bricks.iter().map(|brick| (brick.online, brick.pending)).collect();
    assert_eq!(shown, [(Some(false), Some(0)), (None, None)]);
    assert!(!status.because.iter().any(|why| why.contains("/glvol00/new")), "{:?}", status.because);
}

const BRICK: &str = "/glvol00/brick";

/// A cluster as `specs/postgres-ha.yaml` describes it.
fn deployed() -> (Spec, Simulated) {
    deployed_from(include_bytes!("../../../specs/postgres-ha.yaml"))
}

/// Like [`deployed`], and the service runs.
fn running() -> (Spec, Simulated) {
    deployed_from(include_str!("../../../specs/postgres-ha.yaml").replace("    autostart: false\n", "").as_bytes())
}

fn deployed_from(spec: &[u8]) -> (Spec, Simulated) {
    let spec = crate::spec::from_bytes("t.yaml", spec.to_vec()).spec.unwrap();
    let mut world = cluster_gen::blank([&spec]);
    world.nodes.values_mut().for_each(|node| node.put("/etc/cluster/fence_virsh_key", "a key", "600"));
    let sim = Simulated::new(world).follow_time().taking_time();
    let report = harness::run(&sim, &spec, None).unwrap();
    assert_eq!(report.verdict, Verdict::UpToDate, "{report:?}");
    (spec, sim)
}

fn seen(spec: &Spec, sim: &Simulated) -> (Status, Plan) {
    let (mut facts, intent) = (Facts::default(), Intent::default());
    let plan = with_paused_clock(observe(spec, &intent, sim, &WorldClock(sim), &mut facts));
    (status(&PlanContext::new(spec, &facts, &intent)), plan)
}

#[track_caller]
fn heal_is_blocked_by(plan: &Plan, cause: &str) {
    let heal = plan.blocked().find(|step| step.id.0 == "volume/data00/heal");
    let heal = heal.unwrap_or_else(|| panic!("the heal is not blocked: {:#?}", plan.steps));
    assert!(matches!(&heal.work, Work::Blocked(blocked) if blocked.because == cause), "{heal:?}");
    assert!(!plan.can_proceed(), "{:#?}", plan.steps);
}

#[test]
fn a_full_brick_is_reported_as_the_cause_of_entries_to_heal_and_a_nearly_full_one_as_a_notice() {
    let (spec, sim) = running();
    let [one, two] = ["node01", "node02"].map(Machine::from);
    sim.world().leave_free(&two, BRICK, 100_000);
    let (status, _) = seen(&spec, &sim);
    assert_eq!(status.notices[0], "brick node02:/glvol00/brick is nearly full (97 MiB of 1.9 GiB free)");
    assert!(!status.because.iter().any(|why| why.contains("full")), "{:?}", status.because);

    sim.world().leave_free(&two, BRICK, 32);
    sim.world().advance(5000);
    sim.world().write_files("data00", 1).unwrap();
    let (status, plan) = seen(&spec, &sim);
    let full = "brick node02:/glvol00/brick is full (32 KiB free)";
    assert_eq!(status.because[..2], [full, "volume data00 has 2 entries to heal"]);
    heal_is_blocked_by(&plan, full);

    sim.world().leave_free(&one, BRICK, 32);
    assert!(sim.world().write_files("data00", 1).is_err());
    let (status, _) = seen(&spec, &sim);
    let expected = "volume data00 takes no writes, because its bricks are full; this affects service01";
    assert!(status.because.iter().any(|why| why == expected), "{:?}", status.because);

    // With room again, the heal continues by itself.
    for node in [&one, &two] {
        sim.world().leave_free(node, BRICK, 1_000_000);
    }
    let report = harness::run(&sim, &spec, None).unwrap();
    assert_eq!(report.verdict, Verdict::UpToDate, "{report:#?}");
}

#[test]
fn a_brick_that_does_not_answer_is_reported_as_the_cause_of_entries_to_heal() {
    let (spec, sim) = running();
    let node = Machine::from("node02");
    sim.world().hang_brick(&node, BRICK);
    sim.world().advance(30_000);
    sim.world().write_files("data00", 1).unwrap();
    let (status, plan) = seen(&spec, &sim);
    let silent = "brick node02:/glvol00/brick does not answer";
    assert_eq!(status.because[..2], [silent, "volume data00 has 2 entries to heal"]);
    heal_is_blocked_by(&plan, silent);

    // What the hint says resolves it.
    sim.world().kill_brick(&node, BRICK);
    let report = harness::run(&sim, &spec, None).unwrap();
    assert_eq!(report.verdict, Verdict::UpToDate, "{report:#?}");
}

#[test]
fn before_the_first_run_the_status_says_what_to_type() {
    let spec = crate::spec::from_bytes("t.yaml", FILE.into()).spec.unwrap();
    let (status, _) = seen(&spec, &Simulated::new(cluster_gen::blank([&spec])));
    assert_eq!(status.because, ["the cluster is not set up yet: run `bricklayer apply`"]);
    // Without volumes, no package of GlusterFS is missing.
    let status =
        crate::simulation::failover::cluster::Cluster::blank(crate::simulation::failover::cluster::SMALL).status();
    assert_eq!(status.first_command.as_deref(), Some("`bricklayer apply`"));
}

#[test]
fn a_service_on_a_node_that_was_just_lost_is_not_reported_as_started() {
    let (spec, sim) = deployed_from(include_bytes!("../../../tests/specs/quickstart.yaml"));
    // The clock stands still, so that no member notices the loss.
    let sim = Simulated::new(sim.world().clone());
    sim.world().cut_power(&Machine::from("node01"), None);
    let (status, _) = seen(&spec, &sim);
    let manager = status.manager.unwrap();
    let [service] = &manager.services[..] else { panic!("{manager:#?}") };
    assert_eq!((&service.owner, &service.state, &manager.members[0].state), (&None, &None, &None));
    let expected = "service db last ran on node01, which does not answer";
    assert!(status.because.iter().any(|why| why == expected), "{:?}", status.because);
    assert!(!status.notices.iter().any(|it| it.contains("fenc")), "a test needs all members: {:?}", status.notices);
}

#[test]
fn a_volume_that_has_lost_a_replica_is_degraded() {
    let (spec, sim) = deployed();
    let args = ["--mode=script", "volume", "remove-brick", "data00", "replica", "1"];
    let removed =
        sim.by_hand(&Machine::from("node01"), "gluster", &[&args[..], &["node02m:/glvol00/brick", "force"]].concat());
    assert_eq!(removed.status, 0, "{removed:?}");
    let (status, _) = seen(&spec, &sim);
    let expected = "volume data00 has 1 of 2 bricks in each set; `bricklayer plan` shows what is missing";
    assert!(status.because.iter().any(|why| why == expected), "{:?}", status.because);
}

#[test]
fn a_disk_that_hangs_is_reported_although_its_node_answers() {
    let (spec, sim) = deployed();
    let (mut facts, intent) = (Facts::default(), Intent::default());
    with_paused_clock(observe(&spec, &intent, &sim, &WorldClock(&sim), &mut facts));
    let look = crate::tools::disks::bricks([&AbsPath::new(BRICK).unwrap()]).command;
    let silence = Answer::new(Err(Failure::TimedOut(look.deadline)), jiff::Timestamp::UNIX_EPOCH);
    facts.record(&NodeName::new("node02").unwrap(), look, silence);
    let status = status(&PlanContext::new(&spec, &facts, &intent));
    let expected = "bricks cannot be read: node02: no answer within 20s";
    assert!(status.because.iter().any(|why| why == expected), "{:?}", status.because);
}

#[test]
fn a_failing_disk_is_the_one_cause_of_its_stale_replica() {
    let (spec, sim) = deployed_from(include_bytes!("../../../tests/specs/quickstart.yaml"));
    sim.world().kill_brick(&Machine::from("node02"), "/bricks/data/brick");
    sim.world().advance(30_000);
    let (mut facts, intent) = (Facts::default(), Intent::default());
    with_paused_clock(observe(&spec, &intent, &sim, &WorldClock(&sim), &mut facts));
    // A simulated disk has no errors.
    let stdout = "false\t-\ndisk\t86400 5 /dev/sdb has refused a write\ndefect\twrite \n".to_owned();
    let answer = Answer::new(Ok(Output { stdout, ..Output::default() }), jiff::Timestamp::UNIX_EPOCH);
    facts.record(&NodeName::new("node02").unwrap(), crate::features::lockstep::program::vitals("data").command, answer);
    let Status { situation, because, .. } = status(&PlanContext::new(&spec, &facts, &intent));
    assert_eq!((situation.severity, situation.effect.as_str()), (Impact::AtRisk, "db is running on node01"));
    assert!(situation.cause.unwrap().starts_with("a disk of node02 is failing: disk /dev/sdb"));
    assert_eq!(situation.action.unwrap().command.unwrap().node.as_deref(), Some("node02"));
    assert!(because.len() > 2 && situation.other_problems.is_empty(), "{:?}", situation.other_problems);
}
