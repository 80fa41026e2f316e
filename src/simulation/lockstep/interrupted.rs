//! Kills bricklayer after each command of a procedure, and checks that the next run completes it.

use super::*;
use crate::model::{Command, Effect};
use crate::transport::simulated::{Fault, Schedule};

/// Calls `check` with each cluster on which the procedure was interrupted once and then repeated.
fn interrupt(start: &Simulated, spec: &Spec, request: Option<&Request>, check: impl Fn(&Simulated) -> bool) {
    let world = start.world().clone();
    let undisturbed = simulate(world.clone()).traced();
    fulfil(&undisturbed, spec, request.cloned());
    let is_change = |command: &Command| command.effect == Effect::Changes && command.program.name() != "lease";
    let changes = (0..).zip(undisturbed.trace()).filter(|(_, traced)| is_change(&traced.command));
    let changes: Vec<u64> = changes.map(|(number, _)| number).collect();
    assert!(changes.len() > 2, "{changes:?}");
    for command in changes {
        let sim = simulate(world.clone()).with_faults(Schedule::none().and(command, Fault::CrashAfter));
        assert!(harness::run(&sim, spec, request.cloned()).is_none());
        sim.restart();
        fulfil(&sim, spec, request.cloned());
        assert!(check(&sim) && sim.world().fenced.len() == world.fenced.len(), "after command {command}");
    }
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn an_interrupted_switch_ends_with_the_service_in_lockstep() {
    let sim = deploy(&spec_with(&[OFF]));
    interrupt(&sim, &spec_with(&[]), None, |sim| mount(sim).is_some_and(|(_, agent, _)| agent == "lockstep"));
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn an_interrupted_way_back_leaves_no_daemon() {
    interrupt(&deployed().1, &spec_with(&[OFF]), None, leave::has_left);
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn an_interrupted_drain_or_resume_can_be_repeated() {
    let ((spec, sim), name) = (deployed(), node("node01"));
    let drain = Request::Drain(node("node01"));
    interrupt(&sim, &spec, Some(&drain), |sim| !sim.world().nodes[&name].serves() && mount(sim).is_some());
    fulfil(&sim, &spec, Some(drain));
    interrupt(&sim, &spec, Some(&Request::Resume(node("node01"))), |sim| plan(sim, &spec, None).is_empty());
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn an_interrupted_node_replace_can_be_repeated() {
    let (spec, sim) = deployed();
    sim.world().write_files("data00", 40).unwrap();
    let files = |sim: &Simulated, name| sim.world().nodes[&node(name)].directory(BRICK).map(|brick| brick.files);
    faults::reinstall(&sim, &spec, "node02");
    sim.world().advance(60_000);
    let replace = Request::Replace(node("node02"));
    interrupt(&sim, &spec, Some(&replace), |sim| files(sim, "node02") == files(sim, "node01"));
}
