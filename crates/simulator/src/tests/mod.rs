//! Compares the output of the fake programs with recorded output of the real ones.

mod cluster;

use std::cell::{RefCell, RefMut};
use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use super::{NodeName, Output, World};

/// A simulated cluster that tests can change through a shared reference.
pub struct TestWorld(RefCell<World>);

impl TestWorld {
    pub fn new(world: World) -> Self {
        Self(RefCell::new(world))
    }

    pub fn world(&self) -> RefMut<'_, World> {
        self.0.borrow_mut()
    }

    pub fn advance(&self, time: Duration) {
        self.world().advance(u64::try_from(time.as_millis()).unwrap());
    }

    pub fn by_hand(&self, node: &NodeName, program: &str, args: &[&str]) -> Output {
        self.by_hand_with(node, program, args, "")
    }

    pub fn by_hand_with(&self, node: &NodeName, program: &str, args: &[&str], stdin: &str) -> Output {
        let mut world = self.world();
        let (output, _) = world.run(node, program, args, stdin);
        world.catch_up();
        output
    }
}

pub fn node(name: &str) -> NodeName {
    NodeName::from(name)
}

/// Reads a sample: a command on a real node, with its recorded output.
pub fn recorded(name: &str) -> String {
    let samples = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/samples");
    let path = samples.join(format!("{name}.txt"));
    std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// Simulated nodes without packages, modelled on those where the real programs' output was recorded.
fn blank_nodes(names: &[&str]) -> World {
    let mut world = World::empty(names.iter().map(|name| {
        let number = &name[name.len() - 1..];
        let addresses = vec![(*name).to_owned(), format!("{name}m"), format!("192.168.8.1{number}")];
        (node(name), addresses)
    }));
    for name in names {
        let name = node(name);
        // The node's name resolves to its management address.
        let aliases = &mut world.node_mut(&name).aliases;
        let ip = aliases.pop().unwrap().ip;
        aliases[0].ip.clone_from(&ip);
        world.dns.insert(name.to_string(), ip);
        world.give_storage(&name, "/dev/vdb", "/glvol00");
    }
    world
}

/// Simulated nodes with `GlusterFS`, as when the real output was recorded. glusterd runs on all but `node09`.
fn gluster_nodes(names: &[&str]) -> TestWorld {
    let sim = TestWorld::new(blank_nodes(names));
    for name in names {
        assert!(sim.by_hand(&node(name), "install-packages", &["debian", "glusterfs-server"]).success());
        if *name != "node09" {
            assert!(sim.by_hand(&node(name), "systemctl", &["start", "glusterd"]).success());
        }
    }
    sim.advance(Duration::from_secs(1));
    sim
}

/// A recorded command with its output.
struct Recording {
    command: Vec<String>,
    output: Output,
}

fn sample(name: &str) -> Recording {
    let text = recorded(name);
    let (head, rest) = text.split_once("\n# exit ").unwrap();
    let (status, rest) = rest.split_once("\n# stdout\n").unwrap();
    let (stdout, stderr) = if let Some(stderr) = rest.strip_prefix("# stderr\n") {
        ("", stderr)
    } else {
        rest.split_once("\n# stderr\n").unwrap()
    };
    let stdout = if stdout.is_empty() { String::new() } else { format!("{stdout}\n") };
    let command = split_words(head.strip_prefix("$ LC_ALL=C ").unwrap());
    Recording { command, output: Output { status: status.parse().unwrap(), stdout, stderr: stderr.to_owned() } }
}

/// Splits a command into words. Samples use only single quotes.
fn split_words(line: &str) -> Vec<String> {
    let mut words = vec![String::new()];
    for (index, part) in line.split('\'').enumerate() {
        let is_quoted = index % 2 == 1;
        if is_quoted {
            words.last_mut().unwrap().push_str(part);
        } else {
            let mut pieces = part.split(' ');
            words.last_mut().unwrap().push_str(pieces.next().unwrap());
            words.extend(pieces.map(str::to_owned));
        }
    }
    words
}

/// Replaces values that differ in each run: UUIDs, ports and process IDs.
///
/// UUIDs are numbered, so that different ones stay different.
fn normalize(text: &str) -> String {
    let mut uuids = BTreeMap::new();
    let mut lines = String::new();
    for line in text.lines() {
        let mut line = line.to_owned();
        for at in (0..line.len().saturating_sub(35)).rev() {
            let uuid = line.get(at..at + 36).filter(|word| is_uuid(word)).map(str::to_owned);
            if let Some(uuid) = uuid {
                let number = uuids.len();
                let name = format!("uuid-{}", uuids.entry(uuid).or_insert(number));
                line.replace_range(at..at + 36, &name);
            }
        }
        for tag in ["port", "tcp", "pid"] {
            let number = line.trim().strip_prefix(&format!("<{tag}>")).and_then(|rest| rest.split('<').next());
            if number.is_some_and(|number| number.parse::<u32>().is_ok()) {
                line = format!("<{tag}>N</{tag}>");
            }
        }
        lines += line.trim_end();
        lines.push('\n');
    }
    lines
}

fn is_uuid(word: &str) -> bool {
    word.bytes().enumerate().all(|(at, b)| match at {
        8 | 13 | 18 | 23 => b == b'-',
        _ => b.is_ascii_hexdigit(),
    })
}

/// Replays recorded commands from the folder `state` in the simulator, and asserts that the output is the same.
fn replay(sim: &TestWorld, state: &str, names: &[&str]) {
    for name in names {
        let Recording { command, output: recorded } = sample(&format!("{state}/{name}"));
        let at = if name.starts_with("node0") { node(&name[..6]) } else { node("node01") };
        let args: Vec<&str> = command[1..].iter().map(String::as_str).collect();
        let simulated = sim.by_hand(&at, &command[0], &args);
        let text = |output: &Output| {
            format!("{}\n{}--\n{}", output.status, normalize(&output.stdout), normalize(&output.stderr))
        };
        assert_eq!(text(&simulated), text(&recorded), "{state}/{name}");
    }
}

/// Removes directories that a refused `volume create` left behind. This was also done between the recordings.
fn remove_bricks(sim: &TestWorld) {
    for node in sim.world().nodes.values_mut() {
        for path in ["/glvol00/brick", "/glvol00/brick2"] {
            node.filesystem_mut(path).unwrap().directories.remove(path);
        }
    }
}

const ALL_QUERIES: [&str; 6] = [
    "peer-status",
    "pool-list",
    "volume-info",
    "volume-status-vol",
    "volume-heal-vol-info-summary",
    "volume-heal-vol-info",
];

#[test]
fn gluster_prints_the_same_as_recorded_commands() {
    let sim = gluster_nodes(&["node01", "node02", "node09"]);
    replay(&sim, "11-alone", &["peer-status", "pool-list", "volume-info", "volume-status", "volume-status-vol"]);
    replay(&sim, "11-alone", &["volume-info-vol", "volume-heal-vol-info", "volume-get-vol-all", "volume-start-vol"]);
    replay(&sim, "11-alone", &["volume-stop-vol", "volume-delete-vol", "volume-set-vol-performance.io-thread-count-8"]);
    replay(&sim, "11-alone", &["volume-create", "volume-create-after-failed-create"]);
    remove_bricks(&sim);
    replay(&sim, "12-probe", &["peer-probe-unresolvable", "peer-probe-unreachable", "peer-probe-self"]);
    replay(&sim, "12-probe", &["peer-probe-node02", "pool-list-at-once", "node02.pool-list-at-once"]);
    replay(&sim, "13-probed", &["peer-status", "node02.peer-status", "peer-probe-again", "peer-probe-address"]);
    replay(&sim, "13-probed", &["peer-detach-stranger", "node02.peer-probe-back", "peer-status-after"]);
    replay(&sim, "13-probed", &["node02.peer-status-after", "node02.pool-list-after"]);
    replay(&sim, "14-probed-aliases", &["volume-create-unknown-alias"]);
    remove_bricks(&sim);
    replay(&sim, "14-probed-aliases", &["peer-probe-alias", "volume-create-half-known-alias"]);
    replay(&sim, "14-probed-aliases", &["node02.peer-probe-alias", "peer-status-after", "node02.peer-status-after"]);
    remove_bricks(&sim);
    replay(&sim, "20-create", &["volume-create-bad-replica"]);
    remove_bricks(&sim);
    replay(
        &sim,
        "20-create",
        &["volume-create-same-node", "volume-create-root-partition", "volume-create-mount-point"],
    );
    replay(&sim, "20-create", &["volume-create-no-parent", "volume-create-bad-name", "volume-create"]);
    replay(&sim, "20-create", &["volume-create-exists", "volume-create-brick-in-use", "volume-create-inside-brick"]);
    replay(&sim, "21-created", &ALL_QUERIES);
    replay(&sim, "21-created", &["volume-stop-vol", "node02.volume-info"]);
    replay(&sim, "22-started", &["volume-start-vol"]);
    replay(&sim, "22-started", &ALL_QUERIES);
    replay(&sim, "22-started", &["node02.volume-status-vol", "volume-start-again", "volume-delete-vol"]);
    replay(&sim, "22-started", &["volume-get-vol-all"]);
    replay_options(&sim);
    replay_failures(&sim);
}

fn replay_options(sim: &TestWorld) {
    replay(sim, "30-options", &["volume-set-vol-network.ping-timeout-10", "volume-set-same-again"]);
    replay(sim, "30-options", &["volume-set-unknown", "volume-set-bad-number", "volume-set-bad-bool"]);
    replay(sim, "30-options", &["volume-set-out-of-range", "volume-set-user", "volume-set-several"]);
    replay(
        sim,
        "30-options",
        &["volume-set-several-one-bad", "volume-set-bool", "volume-set-size", "volume-set-group"],
    );
    replay(sim, "30-options", &["volume-info", "volume-set-user-none", "volume-set-user-empty", "volume-reset"]);
    replay(sim, "30-options", &["volume-reset-unset", "volume-reset-unknown", "volume-info-after"]);
    replay(sim, "30-options", &["group-db-workload", "group-virt", "volume-reset-all", "volume-info-after-reset-all"]);
    for busy in ["volume-set-busy", "volume-status-busy"] {
        sim.world().busy = true;
        replay(sim, "31-busy", &[busy]);
    }
}

fn replay_failures(sim: &TestWorld) {
    sim.world().kill_brick(&node("node02"), "/glvol00/brick");
    replay(sim, "40-brick-killed", &ALL_QUERIES);
    sim.world().write_files("vol", 20).unwrap();
    replay(sim, "41-written-while-brick-down", &["volume-heal-vol-info-summary", "volume-status-vol"]);
    replay(sim, "42-healing", &["volume-start-force", "volume-heal"]);
    sim.advance(Duration::from_secs(2));
    replay(sim, "42-healing", &ALL_QUERIES);
    sim.by_hand(&node("node02"), "systemctl", &["stop", "glusterd"]);
    replay(sim, "43-peer-glusterd-stopped", &["peer-status", "pool-list", "volume-info", "volume-status-vol"]);
    replay(sim, "43-peer-glusterd-stopped", &["volume-heal-vol-info-summary", "volume-heal-vol-info"]);
    replay(sim, "43-peer-glusterd-stopped", &["volume-create", "peer-probe-node02", "peer-detach"]);
}

#[test]
fn a_stopped_glusterd_and_a_missing_package_cause_different_errors() {
    let sim = gluster_nodes(&["node01"]);
    sim.by_hand(&node("node01"), "systemctl", &["stop", "glusterd"]);
    replay(&sim, "10-glusterd-not-running", &["peer-status", "volume-info", "volume-create", "volume-heal-vol-info"]);
    let blank = TestWorld::new(blank_nodes(&["node01"]));
    assert_eq!(blank.by_hand(&node("node01"), "gluster", &["peer", "status"]).status, 127);
    assert_eq!(blank.by_hand(&node("node01"), "no-such-program", &[]).status, 127);
}

#[test]
fn systemctl_and_findmnt_print_the_same_as_recorded_commands() {
    let sim = gluster_nodes(&["node01"]);
    sim.by_hand(&node("node01"), "systemctl", &["stop", "glusterd"]);
    replay(&sim, "01-system", &["findmnt-none"]);
    replay(&sim, "02-units", &["systemctl-show-glusterd.service", "systemctl-is-enabled-glusterd.service"]);
    replay(&sim, "02-units", &["systemctl-show-glvol00.mount", "systemctl-is-enabled-glvol00.mount"]);
    replay(&sim, "02-units", &["systemctl-show-nosuch.service", "systemctl-is-enabled-nosuch.service"]);
    replay(&sim, "02-units", &["systemctl-show-ssh.service", "systemctl-start-nosuch"]);
    let write_mount_unit = |server: &str| {
        let text = format!(
            "[Mount]\nWhat={server}:/vol\nWhere=/mnt/bad\nType=glusterfs\n[Install]\nWantedBy=multi-user.target\n"
        );
        sim.world().node_mut(&node("node01")).put("/etc/systemd/system/mnt-bad.mount", &text, "644");
    };
    write_mount_unit("nosuch-server");
    replay(&sim, "02-units", &["systemctl-show-stale-mnt-bad.mount", "systemctl-start-failing-mount"]);
    replay(&sim, "02-units", &["systemctl-show-failed-mnt-bad.mount"]);
    write_mount_unit("another-server");
    replay(&sim, "02-units", &["systemctl-show-changed-mnt-bad.mount", "systemctl-enable-mnt-bad.mount"]);
    replay(&sim, "02-units", &["systemctl-disable-mnt-bad.mount"]);
}

#[test]
fn a_new_brick_has_pending_entries_until_all_files_are_healed() {
    let sim = gluster_nodes(&["node01", "node02", "node03"]);
    for host in ["node02", "node03"] {
        sim.by_hand(&node("node01"), "gluster", &["peer", "probe", host]);
    }
    sim.advance(Duration::from_secs(1));
    let create = ["volume", "create", "vol", "replica", "2", "node01:/glvol00/brick", "node02:/glvol00/brick"];
    sim.by_hand(&node("node01"), "gluster", &create);
    sim.by_hand(&node("node01"), "gluster", &["volume", "start", "vol"]);
    sim.world().write_files("vol", 500).unwrap();
    let add = ["volume", "add-brick", "vol", "replica", "3", "arbiter", "1", "node03:/glvol00/brick"];
    assert!(sim.by_hand(&node("node01"), "gluster", &add).stdout.contains("Add Brick successful"));
    let pending = || {
        let state = sim.by_hand(&node("node01"), "query-bricks", &["/glvol00/brick"]).stdout;
        state.split('\t').nth(5).unwrap().parse::<u64>().unwrap()
    };
    assert_eq!(pending(), 1);
    sim.advance(Duration::from_millis(600));
    assert!(pending() > 400);
    while pending() > 0 {
        assert!(sim.world().nodes[&node("node03")].directory("/glvol00/brick").unwrap().files < 500);
        sim.advance(Duration::from_secs(1));
    }
    assert_eq!(sim.world().nodes[&node("node03")].directory("/glvol00/brick").unwrap().files, 500);
}

#[test]
fn reset_brick_heals_an_empty_brick_only_after_a_restart_of_glusterd() {
    let sim = gluster_nodes(&["node01", "node02"]);
    let gluster = |at: &str, args: &[&str]| {
        sim.by_hand(&node(at), "gluster", &[&["--mode=script", "--xml"], args].concat()).stdout
    };
    gluster("node01", &["peer", "probe", "node02m"]);
    sim.advance(Duration::from_secs(1));
    gluster(
        "node01",
        &["volume", "create", "data00", "replica", "2", "node01m:/glvol00/brick", "node02m:/glvol00/brick"],
    );
    gluster("node01", &["volume", "start", "data00"]);
    sim.world().write_files("data00", 100).unwrap();
    let uuid = |at: &str| sim.world().nodes[&node(at)].glusterd.uuid.clone();
    let (lost_uuid, peer_uuid) = (uuid("node02"), uuid("node01"));
    {
        let mut world = sim.world();
        world.reinstall(&node("node02"));
        world.give_storage(&node("node02"), "/dev/vdb", "/glvol00");
    }
    let run_on_new_node =
        |program: &str, args: &[&str]| assert!(sim.by_hand(&node("node02"), program, args).success(), "{program}");
    run_on_new_node("install-packages", &["debian", "glusterfs-server"]);
    run_on_new_node("systemctl", &["start", "glusterd"]);
    sim.advance(Duration::from_secs(1));
    assert!(gluster("node01", &["pool", "list"]).contains("<connected>0</connected>"));
    assert!(gluster("node01", &["peer", "probe", "node02m"]).contains("Host node02m port 24007 already in peer list"));
    run_on_new_node("adopt-peer", &[&lost_uuid, &format!("{peer_uuid}=node01m")]);
    run_on_new_node("make-brick", &["/glvol00/brick", "/glvol00"]);
    sim.advance(Duration::from_secs(2));
    let reset = || {
        let brick = "node02m:/glvol00/brick";
        gluster("node01", &["volume", "reset-brick", "data00", brick, brick, "commit", "force"])
    };
    assert!(reset().contains("Pre Validation failed on node02m. When destination brick is new, please use"));
    run_on_new_node("systemctl", &["restart", "glusterd"]);
    sim.advance(Duration::from_secs(1));
    assert!(reset().contains("reset-brick commit force operation successful"));
    assert!(reset().contains("Source brick must be stopped."));
    sim.advance(Duration::from_secs(10));
    assert_eq!(sim.world().nodes[&node("node02")].directory("/glvol00/brick").unwrap().files, 100);
}
