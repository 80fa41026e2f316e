//! Tests the connection to a simulated cluster: faults, leases, time, and clusters in files.

use std::time::Duration;

use pollster::block_on;

use super::{Fault, Machine, Schedule, Simulated, TracedOutcome, World};
use crate::model::{Command, Failure, Lease, NodeName, Output, Program, Script};
use crate::transport::Transport;

fn node(name: &str) -> Machine {
    Machine::from(name)
}

/// A cluster of new machines, each with a file system for bricks.
fn new_machines(names: &[&str]) -> World {
    let mut world = World::empty(names.iter().map(|name| (node(name), Vec::new())));
    for name in names {
        world.give_storage(&node(name), "/dev/vdb", "/glvol00");
    }
    world
}

fn tool(name: &'static str, args: &[&str]) -> Command {
    Command::changes(Program::Tool(name), args.iter().copied())
}

fn script(name: &'static str, args: &[&str]) -> Command {
    Command::changes(Program::Script(Script { name, text: "" }), args.iter().copied())
}

fn run(sim: &Simulated, at: &str, command: Command) -> Result<Output, Failure> {
    block_on(sim.run(&NodeName::new(at).unwrap(), &[command], None)).remove(0)
}

/// Deploys and mounts a volume on two new machines. Steps that fail are not repeated.
fn deploy(sim: &Simulated) {
    for at in ["node01", "node02"] {
        _ = run(sim, at, script("install-packages", &["debian", "glusterfs-server"]));
        _ = run(sim, at, tool("systemctl", &["enable", "--now", "glusterd"]));
    }
    let gluster = |args: &[&str]| {
        let args: Vec<&str> = ["--mode=script", "--xml"].iter().chain(args).copied().collect();
        _ = run(sim, "node01", tool("gluster", &args));
    };
    sim.advance(Duration::from_secs(1));
    gluster(&["peer", "probe", "node02"]);
    sim.advance(Duration::from_secs(1));
    gluster(&["volume", "create", "vol", "replica", "2", "node01:/glvol00/brick", "node02:/glvol00/brick"]);
    gluster(&["volume", "set", "vol", "network.ping-timeout", "20"]);
    gluster(&["volume", "start", "vol"]);
    let unit = "[Mount]\nWhat=node01:/vol\nWhere=/srv/vol\nType=glusterfs\n\n[Install]\nWantedBy=remote-fs.target\n";
    for at in ["node01", "node02"] {
        let write = script("write-file", &["/etc/systemd/system/srv-vol.mount", "644"]).with_input(unit);
        _ = run(sim, at, write);
        _ = run(sim, at, tool("systemctl", &["enable", "--now", "srv-vol.mount"]));
    }
}

#[test]
fn a_volume_can_be_deployed_and_mounted_on_new_machines() {
    let sim = Simulated::new(new_machines(&["node01", "node02"])).traced();
    deploy(&sim);
    assert!(sim.trace().iter().all(|traced| traced.outcome == TracedOutcome::Exit(0)), "{:#?}", sim.trace());
    for at in ["node01", "node02"] {
        let mounts = sim.by_hand(&node(at), "findmnt", &["--json", "--types", "fuse.glusterfs"]);
        assert!(mounts.stdout.contains("\"target\": \"/srv/vol\""), "{}", mounts.stdout);
        let bricks = sim.by_hand(&node(at), "query-bricks", &["/glvol00/brick"]).stdout;
        let fields: Vec<&str> = bricks.trim_end().split('\t').collect();
        assert_eq!([fields[1], fields[2], fields[3], fields[5], fields[9]], ["dir", "/glvol00", "own", "0", "no"]);
    }
}

#[test]
fn the_same_seed_always_causes_the_same_trace() {
    let trace = |seed| {
        let sim = Simulated::new(new_machines(&["node01", "node02"])).with_faults(Schedule::seeded(seed, 400)).traced();
        for _ in 0..4 {
            deploy(&sim);
            sim.restart();
        }
        let world = sim.world().clone();
        (sim.trace(), world)
    };
    let (first, world) = trace(7);
    assert!(first.iter().any(|traced| !matches!(traced.outcome, TracedOutcome::Exit(_))), "the whole run had no fault");
    assert_eq!((first.clone(), world), trace(7));
    assert_ne!(first, trace(8).0);
}

#[test]
#[ignore = "a slow variation; `tests/gate` runs it"]
fn a_deployment_succeeds_after_the_last_fault() {
    for seed in 0..200 {
        let schedule = Schedule::seeded(seed, 300).until(40);
        let sim = Simulated::new(new_machines(&["node01", "node02"])).with_faults(schedule);
        for _ in 0..6 {
            deploy(&sim);
            sim.restart();
        }
        // If an interrupted command left a brick that blocks the creation of the volume, delete the brick and start
        // again.
        sim.advance(Duration::from_secs(300));
        if sim.world().volume("vol").is_none() {
            for node in sim.world().nodes.values_mut() {
                node.filesystem_mut("/glvol00/brick").unwrap().directories.remove("/glvol00/brick");
            }
            deploy(&sim);
        }
        sim.by_hand(&node("node01"), "gluster", &["volume", "start", "vol", "force"]);
        let status = sim.by_hand(&node("node01"), "gluster", &["volume", "status", "vol"]).stdout;
        assert_eq!(status.matches("<status>1</status>").count(), 4, "seed {seed}: {status}");
    }
}

#[test]
fn a_fault_in_a_schedule_affects_only_its_command() {
    let enable = || tool("systemctl", &["enable", "ssh"]).within(Duration::from_secs(20));
    let outcome = |fault| {
        let mut world = new_machines(&["node01"]);
        world.node_mut(&node("node01")).units.get_mut("ssh.service").unwrap().wanted_by = None;
        let sim = Simulated::new(world).with_faults(Schedule::none().and(1, fault));
        assert!(run(&sim, "node01", tool("systemctl", &["is-enabled", "ssh"])).is_ok());
        let outcome = run(&sim, "node01", enable());
        let done = sim.by_hand(&node("node01"), "systemctl", &["is-enabled", "ssh"]).success();
        (outcome.map(|output| output.status), done, sim.crashed())
    };
    let late = || Err(Failure::TimedOut(Duration::from_secs(20)));
    assert_eq!(outcome(Fault::TimeoutBefore), (late(), false, false));
    assert_eq!(outcome(Fault::TimeoutAfter), (late(), true, false));
    assert!(matches!(outcome(Fault::Lost), (Err(Failure::Lost(_)), true, false)));
    assert!(matches!(outcome(Fault::CrashBefore), (Err(Failure::Lost(_)), false, true)));
    assert!(matches!(outcome(Fault::CrashAfter), (Err(Failure::Lost(_)), true, true)));
    let unreachable = Fault::Unreachable { node: node("node01"), commands: 1 };
    assert!(matches!(outcome(unreachable), (Err(Failure::Unreachable(_)), false, false)));
    let power_cut = Fault::PowerCut { node: node("node01"), for_ms: 1000 };
    assert!(matches!(outcome(power_cut), (Err(Failure::Unreachable(_)), _, false)));
}

#[test]
fn commands_of_a_crashed_operator_have_no_effect() {
    let sim = Simulated::new(new_machines(&["node01"])).with_faults(Schedule::none().and(0, Fault::CrashBefore));
    _ = run(&sim, "node01", tool("systemctl", &["disable", "ssh"]));
    let before = sim.world().clone();
    assert!(matches!(run(&sim, "node01", tool("systemctl", &["disable", "ssh"])), Err(Failure::Lost(_))));
    assert_eq!(*sim.world(), before);
    block_on(sim.death());
    sim.restart();
    assert!(run(&sim, "node01", tool("systemctl", &["disable", "ssh"])).unwrap().success());
}

#[test]
fn only_the_operator_with_the_lease_can_change_a_node() {
    let first = Simulated::new(new_machines(&["node01"]));
    let second = first.second(Schedule::none());
    let lease = |owner: &str| Lease { owner: owner.to_owned(), ttl: Duration::from_secs(60) };
    let change = |sim: &Simulated, owner: &str| {
        block_on(sim.run(
            &NodeName::new("node01").unwrap(),
            &[tool("systemctl", &["enable", "ssh"])],
            Some(&lease(owner)),
        ))
        .remove(0)
    };
    assert_eq!(change(&first, "a"), Err(Failure::Leased("nobody".to_owned())));
    assert!(run(&first, "node01", script("lease", &["take", "a", "60"])).unwrap().success());
    assert!(change(&first, "a").is_ok());
    assert_eq!(change(&second, "b"), Err(Failure::Leased("a".to_owned())));
    assert_eq!(run(&second, "node01", script("lease", &["take", "b", "60"])).unwrap().stderr, "a\n");
    second.advance(Duration::from_secs(61));
    assert_eq!(run(&second, "node01", script("lease", &["take", "b", "60"])).unwrap().status, 0);
    assert_eq!(change(&first, "a"), Err(Failure::Leased("b".to_owned())));
}

#[test]
fn processes_share_a_cluster_in_a_file() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("world.json");
    let [first, second] = [(); 2].map(|()| Simulated::in_file(path.clone()));
    first.change(|world| *world = new_machines(&["node01", "node02"])).unwrap();
    let enable = |sim: &Simulated, on: &str| run(sim, on, tool("systemctl", &["enable", "ssh"])).map(|_| ());
    assert_eq!(enable(&second, "node02"), Ok(()));
    first.change(|world| world.cut_power(&node("node02"), None)).unwrap();
    assert!(matches!(enable(&second, "node02"), Err(Failure::Unreachable(_))));
    assert_eq!(enable(&second, "node01"), Ok(()));
    assert!(!first.change(|world| world.nodes[&node("node02")].is_on()).unwrap());
    let has_trace = super::lock(&second.operator).trace.is_some();
    assert!(!has_trace && second.world().nodes.is_empty(), "the cluster uses memory between commands");

    std::fs::write(&path, "{").unwrap();
    let Err(Failure::Unreachable(why)) = enable(&second, "node01") else { panic!("an invalid file was accepted") };
    assert!(why.contains("delete the file to start a new one"), "{why}");
}

#[test]
fn a_cluster_in_a_file_follows_real_time_even_if_several_processes_use_it() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("world.json");
    let [first, second] = [(); 2].map(|()| Simulated::in_file(path.clone()));
    let clock = |sim: &Simulated| sim.change(|world| world.clock_ms).unwrap();
    let pass = |time: Duration| {
        let file = std::fs::File::options().write(true).open(&path).unwrap();
        let changed = file.metadata().unwrap().modified().unwrap();
        file.set_modified(changed - time).unwrap();
    };
    let begin = clock(&first);
    pass(Duration::from_secs(30));
    let passed = clock(&second).max(clock(&first)) - begin;
    assert!((30_000..40_000).contains(&passed), "{passed} ms");
    // The cluster catches up with only ten minutes, because simulating a whole week would take too long.
    pass(Duration::from_secs(7 * 24 * 3600));
    let passed = clock(&first) - begin;
    assert!((630_000..650_000).contains(&passed), "{passed} ms");
}

#[test]
fn a_gluster_command_hangs_and_keeps_the_lock_while_a_peer_does_not_answer() {
    let sim = Simulated::new(new_machines(&["node01", "node02"]));
    for at in ["node01", "node02"] {
        sim.by_hand(&node(at), "install-packages", &["debian", "glusterfs-server"]);
        sim.by_hand(&node(at), "systemctl", &["start", "glusterd"]);
    }
    sim.advance(Duration::from_secs(1));
    sim.by_hand(&node("node01"), "gluster", &["peer", "probe", "node02"]);
    sim.advance(Duration::from_secs(1));
    sim.by_hand(&node("node01"), "gluster", &["volume", "create", "vol", "node01:/glvol00/brick"]);
    sim.by_hand(&node("node01"), "gluster", &["volume", "start", "vol"]);
    sim.world().cut_power(&node("node02"), None);
    let status = || tool("gluster", &["--xml", "volume", "status", "vol"]);
    let late = Err(Failure::TimedOut(Duration::from_secs(20)));
    assert_eq!(run(&sim, "node01", status().within(Duration::from_secs(20))), late);
    assert!(run(&sim, "node01", status()).unwrap().stdout.contains("Another transaction is in progress for vol."));
    sim.advance(Duration::from_secs(600));
    assert!(run(&sim, "node01", status()).unwrap().stdout.contains("<opRet>0</opRet>"));
}

#[test]
fn a_node_that_was_off_receives_missed_files_and_settings() {
    let sim = Simulated::new(new_machines(&["node01", "node02"]));
    deploy(&sim);
    sim.world().cut_power(&node("node02"), Some(60_000));
    sim.advance(Duration::from_secs(30));
    let set = tool("gluster", &["--xml", "volume", "set", "vol", "network.ping-timeout", "33"]);
    assert!(run(&sim, "node01", set).unwrap().stdout.contains("Set volume successful"));
    sim.world().write_files("vol", 200).unwrap();
    assert!(run(&sim, "node02", tool("cat", &["/etc/hosts"])).is_err());
    sim.advance(Duration::from_secs(31));
    let pending = |at: &str| {
        let bricks = sim.by_hand(&node(at), "query-bricks", &["/glvol00/brick"]).stdout;
        bricks.split('\t').nth(5).unwrap().to_owned()
    };
    assert_ne!(pending("node01"), "0");
    assert_eq!(pending("node02"), "0");
    sim.advance(Duration::from_secs(5));
    assert_eq!(pending("node01"), "0");
    let info = sim.by_hand(&node("node02"), "gluster", &["volume", "info", "vol"]).stdout;
    assert!(info.contains("<value>33</value>"), "{info}");
}
