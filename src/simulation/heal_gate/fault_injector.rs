//! Injects and repairs random faults in a simulated cluster, to test that no service starts on a stale replica.

use std::sync::Mutex;
use std::time::Duration;

use super::fault_run::{FaultRun, FencingMode};
use super::fixture::{BRICK, CLUSTER_NETWORK, FENCE_DEVICE, NODES, STORAGE_NETWORK, VOLUME, other};
use crate::model::Allow;
use crate::simulation::harness::{ApplyOptions, RecordingTransport, apply, with_paused_clock};
use crate::simulation::node;
use crate::simulation::seeds::Rng;
use crate::transport::simulated::{Fault, FenceMode, Schedule, Simulated, World};

/// The longest time, in milliseconds, until the resource agents that check for stale replicas detect a storage network
/// failure. It includes the brick's silence timeout, one monitor interval, and the intervals between checks.
const DETECTION_MS: u64 = 9000;

/// Injects a random fault, repairs something, or runs an `apply` that may crash. Fails if that `apply` is unsafe.
pub fn inject(run: &mut FaultRun<'_>, rng: &mut Rng) -> Result<(), String> {
    let at = run.sim.clock().as_secs();
    let only_storage_is_cut = !run.has_double_cuts && is_only_storage_cut(&run.sim.world());
    let fault = match rng.below(34) {
        0..=8 => change_power(&run.sim, rng),
        9..=18 => cut_network(&mut run.sim.world(), rng, only_storage_is_cut),
        19..=24 => kill_daemon(&mut run.sim.world(), rng, only_storage_is_cut),
        25 | 26 => stall_heals(run, rng),
        27..=32 => change_fencing(run, rng),
        _ => {
            run.history.push(format!("{at} s: bricklayer starts"));
            run_bricklayer(run, rng)?
        }
    };
    run.history.push(format!("{at} s: {fault}"));
    Ok(())
}

/// Whether only the storage network is cut, and so recently that the stale-replica check (heal gate) may not have
/// detected it.
///
/// If Corosync or the cluster network also fails now, a node may write alone sooner than the heal gate expects. Its
/// timer starts when the cluster loses the node, but the timers of Gluster clients start when the storage network
/// fails. The heal gate's agent does not protect against this, so only the tests of lockstep cause it.
fn is_only_storage_cut(world: &World) -> bool {
    let [first, second] = NODES.map(node);
    let cut = |network| world.cut_on(&first, &second, Some(network));
    cut(STORAGE_NETWORK).is_some_and(|cut| world.clock_ms < cut.since_ms + DETECTION_MS)
        && cut(CLUSTER_NETWORK).is_none()
}

/// A random duration between 1 and 60 seconds, in milliseconds.
fn duration_ms(rng: &mut Rng) -> u64 {
    1000 * (1 + rng.below(60)) as u64
}

fn change_power(sim: &Simulated, rng: &mut Rng) -> String {
    let duration_ms = duration_ms(rng);
    let back_after_ms = rng.chance(50).then_some(duration_ms);
    let end = back_after_ms.map_or("stays off".to_owned(), |ms| format!("comes back after {ms} ms"));
    match rng.below(9) {
        0..=3 => {
            let name = *rng.pick(&NODES);
            sim.world().cut_power(&node(name), back_after_ms);
            format!("{name} loses power and {end}")
        }
        4 => {
            for name in NODES {
                sim.world().cut_power(&node(name), back_after_ms);
            }
            format!("each node loses power and {end}")
        }
        _ => {
            for name in NODES {
                sim.world().boot(&node(name));
                start_pacemaker(sim, name);
            }
            "a user switches on both nodes and starts Pacemaker".to_owned()
        }
    }
}

fn cut_network(world: &mut World, rng: &mut Rng, only_storage_is_cut: bool) -> String {
    let for_ms = duration_ms(rng);
    let from = *rng.pick(&NODES);
    let (first, second) = (node(from), node(other(from)));
    let fault = match rng.below(6) {
        2.. if only_storage_is_cut => "nothing happens".to_owned(),
        0 | 1 => {
            world.cut_network(&first, &second, STORAGE_NETWORK, Some(for_ms));
            "the storage network is cut".to_owned()
        }
        2 => {
            world.cut_network(&first, &second, CLUSTER_NETWORK, Some(for_ms));
            "the cluster network is cut".to_owned()
        }
        3 => {
            world.cut_link(&first, &second, Some(for_ms));
            "all networks are cut".to_owned()
        }
        4 => {
            world.cut_network(&first, &second, STORAGE_NETWORK, Some(for_ms));
            simulator::kill_corosync(world, &first);
            format!("Corosync on {first} is killed, and the storage network is cut")
        }
        _ => {
            world.cut_one_way(&first, &second, Some(for_ms));
            format!("packets from {first} do not reach {second}")
        }
    };
    format!("{fault} for {for_ms} ms")
}

fn kill_daemon(world: &mut World, rng: &mut Rng, only_storage_is_cut: bool) -> String {
    let name = *rng.pick(&NODES);
    let killed = match rng.below(3) {
        2 if only_storage_is_cut => "nothing",
        0 => {
            world.kill_brick(&node(name), BRICK);
            "the brick"
        }
        1 => {
            world.kill_glusterd(&node(name));
            world.kill_brick(&node(name), BRICK);
            "glusterd and its brick"
        }
        _ => {
            simulator::kill_corosync(world, &node(name));
            "Corosync"
        }
    };
    format!("on {name}, {killed} is killed")
}

fn stall_heals(run: &mut FaultRun<'_>, rng: &mut Rng) -> String {
    let for_ms = duration_ms(rng);
    let mut world = run.sim.world();
    world.left_behind.insert(VOLUME.to_owned(), u64::MAX);
    run.heals_stalled_until_ms = Some(world.clock_ms + for_ms);
    format!("no file heals for {for_ms} ms")
}

fn change_fencing(run: &mut FaultRun<'_>, rng: &mut Rng) -> String {
    use FenceMode::{Fails, FalseSuccess, Hangs, OnlyOff, Works};
    let mode = match run.fencing {
        FencingMode::Reliable => *rng.pick(&[Works, Works, OnlyOff, Fails, Hangs]),
        FencingMode::FalseSuccess => *rng.pick(&[Works, OnlyOff, Fails, FalseSuccess, FalseSuccess, FalseSuccess]),
    };
    run.sim.world().fence_modes.insert(FENCE_DEVICE.to_owned(), mode);
    format!("the fence device changes to {mode:?}")
}

/// Runs `apply` until it ends or crashes at a random command. Each batch of commands takes a second, in which the
/// cluster is checked as usual.
fn run_bricklayer(run: &mut FaultRun<'_>, rng: &mut Rng) -> Result<String, String> {
    let crash_at = rng.below(400) as u64;
    let crash = if rng.chance(50) { Fault::CrashBefore } else { Fault::CrashAfter };
    let operator = run.sim.second(Schedule::none().and(crash_at, crash));
    let (spec, allow) = (&run.fixture.spec, Allow::default());
    let limit = Duration::from_secs(60);
    let options = ApplyOptions { spec, allow: &allow, owner: "first", limit, request: None, approval: None };
    let (run, result) = (Mutex::new(run), Mutex::new(Ok(())));
    let check_second = || {
        let checked = run.lock().expect("no thread panics while it holds the lock").advance_second();
        let mut result = result.lock().expect("no thread panics while it holds the lock");
        *result = result.clone().and(checked);
    };
    let transport = RecordingTransport::new(&operator, spec).before_each_batch(&check_second);
    let report = with_paused_clock(apply(&transport, &options, |_| ()));
    // If a fence device reports false success, bricklayer is not responsible for the consequences.
    let is_reliable = run.lock().expect("no thread panics while it holds the lock").fencing == FencingMode::Reliable;
    let violations = if is_reliable { transport.log().violations.clone() } else { Vec::new() };
    result.lock().expect("no thread panics while it holds the lock").clone()?;
    match violations.first() {
        Some(violation) => Err(format!("bricklayer did something unsafe: {violation}")),
        None => Ok(report.map_or("bricklayer crashes".to_owned(), |report| {
            format!("bricklayer ends with the verdict {:?}", report.verdict)
        })),
    }
}

/// Repairs all faults of machines, networks, daemons and fence devices.
pub fn repair(run: &mut FaultRun<'_>) {
    {
        let mut world = run.sim.world();
        world.fence_modes.clear();
        world.left_behind.clear();
        world.restore();
    }
    for name in NODES {
        simulator::start_bricks(&mut run.sim.world(), &node(name));
        start_pacemaker(&run.sim, name);
    }
}

/// Starts a stopped Pacemaker on a simulated node by hand. Ignores failure, because an injected fault may prevent it.
fn start_pacemaker(sim: &Simulated, name: &str) {
    let is_running = simulator::runs_pacemaker(&sim.world(), &node(name));
    if !is_running {
        let _ = sim.by_hand(&node(name), "systemctl", &["restart", "pacemaker.service"]);
    }
}
