//! The two clusters that the conformance tests compare: simulated and real nodes, in the same initial state.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command as Process;
use std::time::Duration;

use bricklayer::model::{Command, Lease, NodeName, Outcome, Output, Program};
use bricklayer::transport::simulated::{Machine, Node, Schedule, Simulated, World};
use bricklayer::transport::{Login, Ssh, Transport, WithSecrets};
use pollster::block_on;

use super::command_list::{ManualAction, node_name};

/// The packages that the lab's nodes have, as far as the commands depend on them.
const PACKAGES: [&str; 6] =
    ["glusterfs-server", "corosync", "pacemaker", "fence-agents", "resource-agents", "postgresql-15"];
/// Units that the lab does not start at boot.
const STOPPED: [&str; 3] = ["corosync.service", "pacemaker.service", "postgresql.service"];
/// The path of the fence device's SSH key on the nodes.
const FENCE_KEY: &str = "/etc/cluster/fence_virsh_key";
/// The Pacemaker resource of the service's database.
const DATABASE: &str = "service01-postgresql";
pub const LAB: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/lab/lab");

/// A simulated or real cluster. Conformance tests run the same commands on both and compare the results.
pub trait ComparedCluster {
    /// Runs commands in sequence.
    fn run(&self, node: &NodeName, commands: &[Command], lease: Option<&Lease>) -> Vec<Outcome>;
    fn perform(&self, action: &ManualAction);
    fn pause(&self, time: Duration);
}

pub struct SimulatedCluster {
    cluster: Simulated,
    transport: WithSecrets,
}

impl SimulatedCluster {
    /// Creates nodes in the same state as the lab's nodes.
    pub fn new(names: &[&str]) -> Self {
        // The last network is for floating addresses.
        let address = |network: u8, number: usize| format!("192.168.{network}.{}", number + 10);
        let nodes = names.iter().zip(1..).map(|(node, number)| {
            (Machine::from(*node), [8, 9, 10, 7].map(|network| address(network, number)).to_vec())
        });
        let mut world = World::empty(nodes);
        // The lab has no DNS, and its `/etc/hosts` also lists a node that does not exist.
        world.dns.clear();
        let mut hosts = "127.0.0.1 localhost\n::1 localhost ip6-localhost ip6-loopback\n192.168.8.1 admin\n".to_owned();
        for number in 1..=4 {
            for (network, suffix) in [(8, ""), (9, "m"), (10, "h")] {
                hosts += &[&address(network, number), " node0", &number.to_string(), suffix, "\n"].concat();
            }
        }
        for node in names.iter().copied().map(Machine::from) {
            world.give_storage(&node, "/dev/vdb", "/glvol00");
            let node = world.nodes.get_mut(&node).unwrap();
            node.devices.insert("/dev/vdc".to_owned(), None);
            node.files.get_mut("/etc/hosts").unwrap().text.clone_from(&hosts);
        }
        let cluster = Simulated::new(world);
        for node in names.iter().copied().map(Machine::from) {
            let packages = ["debian"].into_iter().chain(PACKAGES).collect::<Vec<_>>();
            assert!(cluster.by_hand(&node, "install-packages", &packages).success());
            disable_services(cluster.world().nodes.get_mut(&node).unwrap());
        }
        let transport = WithSecrets::new(Box::new(cluster.second(Schedule::none())), ".");
        Self { cluster, transport }
    }
}

/// Reverts what the installation of packages configures: `corosync.conf`, and services that start at boot.
fn disable_services(node: &mut Node) {
    node.files.remove("/etc/corosync/corosync.conf");
    for unit in STOPPED {
        node.units.get_mut(unit).unwrap().wanted_by = None;
    }
}

impl ComparedCluster for SimulatedCluster {
    fn run(&self, node: &NodeName, commands: &[Command], lease: Option<&Lease>) -> Vec<Outcome> {
        block_on(self.transport.run(node, commands, lease))
    }

    fn perform(&self, action: &ManualAction) {
        let mut world = self.cluster.world();
        match action {
            ManualAction::KillBrick { node, path, .. } => world.kill_brick(&node.into(), path),
            ManualAction::Write { count, .. } => world.write_files("vol", *count).unwrap(),
            ManualAction::Cut(node) => world.cut_power(&node.into(), None),
            ManualAction::Boot(node) => world.boot(&node.into()),
            ManualAction::PlaceFenceKey(node) => world.node_mut(&node.into()).put(FENCE_KEY, "the key\n", "600"),
            ManualAction::KillDatabase(node) => simulator::kill_resource(&mut world, &node.into(), DATABASE),
        }
    }

    fn pause(&self, time: Duration) {
        self.cluster.advance(time);
    }
}

/// The real programs in a running lab. This works only on the lab's admin host.
pub struct LabCluster {
    transport: WithSecrets,
    keys: PathBuf,
    runtime: tokio::runtime::Runtime,
}

impl LabCluster {
    pub fn new(lab: &Path, names: &[&str]) -> Self {
        let keys = lab.join("ssh");
        let login = Login {
            user: Some("root".to_owned()),
            identity_file: Some(keys.join("id_ed25519")),
            known_hosts: Some(keys.join("known_hosts")),
            ..Login::default()
        };
        let addresses: BTreeMap<NodeName, String> =
            names.iter().map(|node| (node_name(node), (*node).to_owned())).collect();
        let transport = WithSecrets::new(Box::new(Ssh::new(login, addresses).unwrap()), keys.clone());
        Self { transport, keys, runtime: tokio::runtime::Runtime::new().unwrap() }
    }

    fn sh(&self, node: &NodeName, script: &'static str, args: &[&str]) {
        let words = ["-c", script, "sh"].into_iter().chain(args.iter().copied());
        let outcome = self.run(node, &[Command::changes(Program::Tool("sh"), words)], None).remove(0);
        assert!(outcome.as_ref().is_ok_and(Output::success), "{node}: {script}: {outcome:?}");
    }

    /// The simulator's disks lose nothing in a power cut, so a real node syncs before it can be cut or fenced.
    fn sync(&self, node: &NodeName) {
        self.sh(node, "sync --file-system /etc /var/lib /glvol00", &[]);
    }
}

impl ComparedCluster for LabCluster {
    fn run(&self, node: &NodeName, commands: &[Command], lease: Option<&Lease>) -> Vec<Outcome> {
        let outcomes = self.runtime.block_on(self.transport.run(node, commands, lease));
        // A list of commands disables the units of a node before another node fences it.
        if commands.iter().any(|command| command.args.first().is_some_and(|verb| verb == "disable")) {
            self.sync(node);
        }
        outcomes
    }

    fn perform(&self, action: &ManualAction) {
        match action {
            ManualAction::KillBrick { node, host, path } => {
                let file = format!("/run/gluster/vols/vol/{host}{}.pid", path.replace('/', "-"));
                self.sh(node, r#"kill -9 "$(cat "$1")""#, &[&file]);
            }
            ManualAction::Write { node, count } => {
                let script = r#"for _ in $(seq "$1"); do echo text >"$(mktemp /gldata00/XXXXXXXX)" || exit; done"#;
                self.sh(node, script, &[&count.to_string()]);
            }
            ManualAction::Cut(node) => {
                self.sync(node);
                run_lab(&["cut", node.as_str()]);
            }
            ManualAction::Boot(node) => run_lab(&["boot", node.as_str()]),
            ManualAction::PlaceFenceKey(node) => {
                let key = std::fs::read_to_string(self.keys.join("fence_key")).unwrap();
                let script = r#"umask 077 && mkdir -p "${1%/*}" && printf %s "$2" >"$1""#;
                self.sh(node, script, &[FENCE_KEY, &key]);
            }
            ManualAction::KillDatabase(node) => {
                self.sh(node, "kill -9 \"$(head -n 1 /gldata00/pgsql/postmaster.pid)\"", &[]);
            }
        }
    }

    fn pause(&self, time: Duration) {
        std::thread::sleep(time);
    }
}

/// Runs the lab's script and asserts that it succeeds.
fn run_lab(args: &[&str]) {
    assert!(Process::new(LAB).args(args).status().unwrap().success(), "lab {}", args.join(" "));
}
