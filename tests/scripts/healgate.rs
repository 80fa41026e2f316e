//! Tests the resource agent that keeps services off stale replicas (the heal gate). It runs in a real `sh`, on two fake
//! nodes that share only Pacemaker's node attributes.

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::Duration;

use crate::scripts::catalog;
use bricklayer::model::Script;
use tempfile::TempDir;

use super::sandbox::Sandbox;

const SUCCESS: i32 = 0;
const UNIMPLEMENTED: i32 = 3;
const CONFIGURED: i32 = 6;
const STOPPED: i32 = 7;

/// A fake `attrd_updater` that stores each attribute in a file `NAME@NODE`.
const ATTRIBUTES: &str = r#"
name= node= value= ask=
while [ $# -gt 0 ]; do
  case $1 in
    -n) name=$2; shift ;;
    -N) node=$2; shift ;;
    -U) value=$2; shift ;;
    -d) shift ;;
    -Q) ask=1 ;;
  esac
  shift
done
file=ATTRIBUTES/$name@$node
if [ -z "$ask" ]; then printf %s "$value" >"$file"; exit; fi
if [ -f "$file" ]; then echo "name=\"$name\" host=\"$node\" value=\"$(cat "$file")\""; else exit 105; fi
"#;

/// Two fake nodes in temporary folders, each with one brick of a replicated volume.
struct SandboxPair {
    shared: TempDir,
    nodes: [Sandbox; 2],
    bricks: [Child; 2],
}

impl Drop for SandboxPair {
    fn drop(&mut self) {
        for brick in &mut self.bricks {
            let _ = brick.kill();
            let _ = brick.wait();
        }
    }
}

impl SandboxPair {
    fn new() -> Self {
        let shared = tempfile::tempdir().unwrap();
        let node = |name: &str| {
            let mut sandbox = Sandbox::new();
            let attributes = shared.path().to_str().unwrap();
            sandbox.fake_program("attrd_updater", &ATTRIBUTES.replace("ATTRIBUTES", attributes));
            sandbox.fake_program("crm_attribute", "");
            sandbox.fake_program("crm_resource", "echo 'resource service01-mount is NOT running'");
            sandbox.fake_program("ss", "");
            // The check for a stalled heal finds its lock taken, and ends at once.
            sandbox.fake_program("flock", "exit 1");
            sandbox.fake_program("unshare", "exit 1");
            sandbox.fake_program("crm_node", "echo 'node01 node02 '");
            // Short, but long enough for the uptime to differ between two checks.
            sandbox.fake_program("sleep", "exec /bin/sleep 0.02");
            let bricks = ["node01", "node02"].map(|name| format!("{name}:{attributes}/{name}"));
            sandbox.environment = vec![
                ("OCF_RESKEY_CRM_meta_on_node", name.to_owned()),
                ("OCF_RESKEY_CRM_meta_interval", "5000".to_owned()),
                ("OCF_RESKEY_volume", "data00".to_owned()),
                ("OCF_RESKEY_sets", bricks.join(",")),
                ("OCF_RESKEY_hosts", "node01=node01m node02=node02m".to_owned()),
                ("OCF_RESKEY_mounts", "service01-mount=/gldata00".to_owned()),
            ];
            let index = shared.path().join(name).join(".glusterfs/indices/xattrop");
            fs::create_dir_all(&index).unwrap();
            fs::write(index.join("xattrop-base"), "").unwrap();
            sandbox
        };
        let nodes = ["node01", "node02"].map(node);
        let folder = shared.path().to_str().unwrap();
        let bricks = [start_brick(&nodes[0], "node01", folder), start_brick(&nodes[1], "node02", folder)];
        Self { shared, nodes, bricks }
    }

    /// Two fake nodes whose `healgate` resource agents run and have exchanged the heal state of their replicas.
    fn started() -> Self {
        let cluster = Self::new();
        for name in ["node01", "node02"] {
            assert_eq!(cluster.run_agent(name, "start"), SUCCESS);
        }
        cluster.run_monitors(2);
        cluster
    }

    fn node(&self, name: &str) -> &Sandbox {
        &self.nodes[usize::from(name == "node02")]
    }

    fn run_agent(&self, name: &str, action: &str) -> i32 {
        self.node(name).status(catalog::script("healgate"), &[action], "")
    }

    /// Runs the monitor action on both nodes `count` times. The pause gives each report a new timestamp.
    fn run_monitors(&self, count: usize) {
        for _ in 0..count {
            for name in ["node01", "node02"] {
                sleep(Duration::from_millis(20));
                assert_eq!(self.run_agent(name, "monitor"), SUCCESS);
            }
        }
    }

    /// Simulates the loss of node01, which runs the service: its attributes are gone, and node02 is the only member.
    fn lose_active_node(&self) {
        for file in ["healview-data00-node02@node01", "healgate-data00@node01"] {
            fs::remove_file(self.shared.path().join(file)).unwrap();
        }
        self.node("node02").fake_program("crm_node", "echo 'node02 '");
        self.node("node02").fake_program("crm_resource", "echo 'resource service01-mount is running on: node01 '");
    }

    /// Runs the notify action on node02 for the instance that stops on node01. `moment` is `pre` or `post`; `key` is
    /// the operation that stops it: `stop`, or `stonith` if the node is fenced.
    fn notify_stop(&mut self, moment: &str, key: &str, patience: &str) {
        let variables = [
            ("OCF_RESKEY_patience", patience),
            ("OCF_RESKEY_CRM_meta_notify_type", moment),
            ("OCF_RESKEY_CRM_meta_notify_operation", "stop"),
            ("OCF_RESKEY_CRM_meta_notify_key_operation", key),
            ("OCF_RESKEY_CRM_meta_notify_key_type", moment),
            ("OCF_RESKEY_CRM_meta_notify_stop_uname", "node01 "),
        ];
        let environment = self.nodes[1].environment.clone();
        self.nodes[1].environment.extend(variables.map(|(name, value)| (name, value.to_owned())));
        assert_eq!(self.run_agent("node02", "notify"), SUCCESS);
        self.nodes[1].environment = environment;
    }

    /// Makes `/proc/mounts` appear to list the volume.
    fn mount(&self, name: &str) {
        self.node(name).fake_program("grep", "case $* in *fuse.glusterfs*) exit 0 ;; esac; exec /bin/grep \"$@\"");
    }

    /// Sets the connections to the other node's brick that `ss` lists, each as the client's PID and its TCP state.
    fn set_connections(&self, name: &str, connections: &[(u32, &str)]) {
        let ss = connections.iter().fold(String::new(), |ss, (pid, state)| {
            let owner = format!("0 0 192.168.9.11:49151 192.168.9.12:49152 users:((\"glusterfs\",pid={pid},fd=9))");
            let more = "send 1158400000bps lastsnd:900 rcv_space:14480";
            format!("{ss}{owner}\n\t cubic wscale:7,7 rto:204 {state} {more}\n")
        });
        self.node(name).fake_program("ss", &format!("cat <<'SS'\n{ss}SS"));
    }

    fn heal_index(&self, name: &str) -> std::path::PathBuf {
        self.shared.path().join(name).join(".glusterfs/indices/xattrop")
    }

    /// Simulates writes that reach the brick of `name` but not the other one.
    fn add_pending_heals(&self, name: &str, entries: usize) {
        for entry in 0..entries {
            fs::write(self.heal_index(name).join(format!("0000-{entry}")), "").unwrap();
        }
    }

    fn clear_pending_heals(&self, name: &str) {
        for entry in fs::read_dir(self.heal_index(name)).unwrap().flatten() {
            if !entry.file_name().to_str().unwrap().starts_with("xattrop-") {
                fs::remove_file(entry.path()).unwrap();
            }
        }
    }

    fn attribute(&self, name: &str, node: &str) -> Option<String> {
        let file = |shared: &Path| shared.join(format!("{name}@{node}"));
        fs::read_to_string(file(self.shared.path())).ok()
    }

    fn gates(&self) -> [Option<String>; 2] {
        ["node01", "node02"].map(|node| self.attribute("healgate-data00", node))
    }
}

/// Links a program under another name. A copy would not be safe: a concurrent test may fork while the copy is open for
/// writing, and an executable that is open for writing cannot run.
fn link_program(sandbox: &Sandbox, name: &str, program: &str) -> String {
    let path = sandbox.path(&format!("bin/{name}"));
    symlink(program, &path).unwrap();
    path
}

/// Starts a process that looks like a brick's server, and writes the PID file that glusterd would write.
fn start_brick(sandbox: &Sandbox, name: &str, folder: &str) -> Child {
    let program = link_program(sandbox, "glusterfsd", "/bin/sleep");
    let pids = sandbox.path("run/gluster/vols/data00");
    fs::create_dir_all(&pids).unwrap();
    let child = Command::new(program).arg("600").spawn().unwrap();
    fs::write(format!("{pids}/{name}m{}-{name}.pid", folder.replace('/', "-")), child.id().to_string()).unwrap();
    child
}

/// A process that looks like the `GlusterFS` client that has mounted the volume.
struct MountProcess(Child);

impl MountProcess {
    /// Starts a client that appears to belong to root.
    fn new(sandbox: &Sandbox) -> Self {
        sandbox.fake_root_ownership();
        Self::start(&mut Command::new(link_program(sandbox, "glusterfs", "/bin/sh")))
    }

    fn start(program: &mut Command) -> Self {
        Self(program.args(["-c", "read line", "/gldata00"]).stdin(Stdio::piped()).spawn().unwrap())
    }
}

impl Drop for MountProcess {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn values(gates: [&str; 2]) -> [Option<String>; 2] {
    gates.map(|gate| Some(gate.to_owned()))
}

#[test]
fn the_agent_describes_and_validates_its_parameters() {
    let mut sandbox = Sandbox::new();
    let metadata = sandbox.stdout(catalog::script("healgate"), &["meta-data"]);
    let metadata = roxmltree::Document::parse_with_options(
        &metadata,
        roxmltree::ParsingOptions { allow_dtd: true, ..roxmltree::ParsingOptions::default() },
    )
    .unwrap();
    let named = |tag: &'static str| {
        let all = metadata.descendants().filter(move |node| node.has_tag_name(tag));
        all.filter_map(|node| node.attribute("name")).collect::<Vec<_>>()
    };
    assert_eq!(named("action"), ["start", "stop", "monitor", "notify", "validate-all", "meta-data"]);
    assert_eq!(named("parameter"), ["volume", "sets", "hosts", "mounts", "quorum", "patience"]);
    assert_eq!(sandbox.status(catalog::script("healgate"), &["promote"], ""), UNIMPLEMENTED);
    assert_eq!(sandbox.status(catalog::script("healgate"), &["validate-all"], ""), CONFIGURED);
    let right = [("OCF_RESKEY_volume", "v"), ("OCF_RESKEY_sets", "n:/b"), ("OCF_RESKEY_hosts", "n=h")];
    sandbox.environment = right.map(|(name, value)| (name, value.to_owned())).into();
    assert_eq!(sandbox.status(catalog::script("healgate"), &["validate-all"], ""), SUCCESS);
    for (name, value) in [("OCF_RESKEY_quorum", "two"), ("OCF_RESKEY_patience", "6.4")] {
        sandbox.environment.push((name, value.to_owned()));
        assert_eq!(sandbox.status(catalog::script("healgate"), &["validate-all"], ""), CONFIGURED);
        sandbox.environment.pop();
    }
}

#[test]
fn stopping_the_agent_does_not_change_the_gate() {
    let cluster = SandboxPair::new();
    assert_eq!(cluster.run_agent("node01", "monitor"), STOPPED);
    for name in ["node01", "node02"] {
        for _ in 0..2 {
            assert_eq!(cluster.run_agent(name, "start"), SUCCESS);
        }
    }
    cluster.run_monitors(2);
    assert_eq!(cluster.gates(), values(["1", "1"]));
    for _ in 0..2 {
        assert_eq!(cluster.run_agent("node01", "stop"), SUCCESS);
    }
    assert_eq!(cluster.run_agent("node01", "monitor"), STOPPED);
    assert_eq!(cluster.gates(), values(["1", "1"]));
}

#[test]
fn a_gate_opens_only_after_a_recent_report_from_the_other_node() {
    let cluster = SandboxPair::new();
    // This report may come from an agent that stopped long ago.
    fs::write(cluster.shared.path().join("healview-data00-node01@node02"), "0@1.00").unwrap();
    assert_eq!(cluster.run_agent("node01", "start"), SUCCESS);
    assert_eq!(cluster.gates(), [Some("0".to_owned()), None]);
    assert_eq!(cluster.run_agent("node02", "start"), SUCCESS);
    cluster.run_monitors(2);
    assert_eq!(cluster.gates(), values(["1", "1"]));
}

#[test]
fn the_up_to_date_node_closes_the_gate_of_a_stale_replica_until_it_has_healed() {
    let cluster = SandboxPair::started();
    cluster.add_pending_heals("node02", 3);
    // node02 closes the gate of node01 even if the agent there does not run.
    assert_eq!(cluster.run_agent("node02", "monitor"), SUCCESS);
    assert_eq!(cluster.gates(), values(["0", "1"]));
    assert!(cluster.attribute("healview-data00-node01", "node02").unwrap().starts_with("3@"));
    cluster.run_monitors(2);
    assert_eq!(cluster.gates(), values(["0", "1"]));
    cluster.clear_pending_heals("node02");
    cluster.run_monitors(2);
    assert_eq!(cluster.gates(), values(["1", "1"]));

    // In a split-brain, neither replica is up to date.
    cluster.add_pending_heals("node01", 1);
    cluster.add_pending_heals("node02", 1);
    cluster.run_monitors(2);
    assert_eq!(cluster.gates(), values(["0", "0"]));
}

#[test]
fn missing_reports_change_no_gate_and_the_gate_of_the_active_node_stays_open() {
    let cluster = SandboxPair::started();
    // node02 is lost, and its attributes with it.
    for file in ["healview-data00-node01@node02", "healgate-data00@node02"] {
        fs::remove_file(cluster.shared.path().join(file)).unwrap();
    }
    for _ in 0..3 {
        assert_eq!(cluster.run_agent("node01", "monitor"), SUCCESS);
    }
    assert_eq!(cluster.gates(), [Some("1".to_owned()), None]);

    // node01 is stale now, but its service keeps running: it uses the replica on node02.
    cluster.add_pending_heals("node02", 2);
    cluster.node("node02").fake_program("crm_resource", "echo 'resource service01-mount is running on: node01 '");
    assert_eq!(cluster.run_agent("node02", "monitor"), SUCCESS);
    assert_eq!(cluster.gates()[0].as_deref(), Some("1"));
    // The gate also stays open if `crm_resource` fails.
    cluster.node("node02").fake_program("crm_resource", "exit 102");
    assert_eq!(cluster.run_agent("node02", "monitor"), SUCCESS);
    assert_eq!(cluster.gates()[0].as_deref(), Some("1"));
}

#[test]
fn in_a_split_brain_the_active_replica_stays_open_unless_it_was_stale_before() {
    for split_brain in [true, false] {
        let cluster = SandboxPair::started();
        cluster.mount("node02");
        cluster.run_monitors(1);
        if split_brain {
            // node02 wrote while node01 was offline, and node01 wrote while node02 was offline.
            cluster.add_pending_heals("node02", 2);
            cluster.run_monitors(2);
            cluster.add_pending_heals("node01", 1);
        } else {
            // node02's brick missed writes before node02 lost its connection to node01.
            cluster.add_pending_heals("node01", 1);
            cluster.run_monitors(2);
            cluster.add_pending_heals("node02", 2);
        }
        cluster.run_monitors(3);
        assert_eq!(cluster.gates()[1].as_deref(), Some(if split_brain { "1" } else { "0" }));
    }
}

#[test]
fn a_gate_closes_when_its_brick_stops_responding_and_before_the_client_writes_without_it() {
    const RESPONSIVE: &str = "rtt:0.1/0.1 lastack:20";
    const UNRESPONSIVE: &str = "backoff:2 rtt:0.1/0.1 lastack:2000 unacked:1";
    let mut cluster = SandboxPair::started();
    let client = MountProcess::new(cluster.node("node01"));
    let (mount_pid, other) = (client.0.id(), std::process::id());
    let gates_after = |cluster: &SandboxPair, connections: &[(u32, &str)]| {
        cluster.set_connections("node01", connections);
        cluster.run_monitors(2);
        cluster.gates()
    };
    assert_eq!(gates_after(&cluster, &[(mount_pid, UNRESPONSIVE)]), values(["1", "1"]), "the volume is not mounted");
    cluster.mount("node01");
    let responsive_states = [
        "rtt:0.1/0.1 lastack:99000 unacked:1",
        "backoff:1 lastack:99000 unacked:1",
        "backoff:5 lastack:1999 unacked:1",
        "backoff:5 lastack:99000",
    ];
    for state in responsive_states {
        assert_eq!(gates_after(&cluster, &[(other, UNRESPONSIVE), (mount_pid, state)]), values(["1", "1"]), "{state}");
    }
    // The client gets no acknowledgements or has lost its connection, so it will write without node02 soon.
    for connections in [&[(mount_pid, UNRESPONSIVE)][..], &[(other, RESPONSIVE)], &[]] {
        assert_eq!(gates_after(&cluster, connections), values(["1", "0"]));
        assert!(cluster.attribute("healview-data00-node02", "node01").unwrap().starts_with("-@"));
        assert_eq!(gates_after(&cluster, &[(mount_pid, RESPONSIVE)]), values(["1", "1"]), "no write was missed");
    }
    // It is unknown whether the client is connected.
    cluster.node("node01").fake_program("ss", "exit 1");
    cluster.run_monitors(2);
    assert_eq!(cluster.gates(), values(["1", "1"]));
    assert!(cluster.attribute("healview-data00-node02", "node01").unwrap().starts_with("-@"));
    // If node01's own brick is stopped, the client cannot write without node02, so node02's gate stays open.
    cluster.bricks[0].kill().unwrap();
    cluster.bricks[0].wait().unwrap();
    assert_eq!(gates_after(&cluster, &[(mount_pid, UNRESPONSIVE)]), values(["0", "1"]));
}

#[test]
#[ignore = "needs root"]
fn a_process_of_another_user_cannot_hide_an_unresponsive_brick() {
    let cluster = SandboxPair::started();
    let sandbox = cluster.node("node01");
    let program = link_program(sandbox, "glusterfs", "/bin/sh");
    for folder in ["", "bin"] {
        fs::set_permissions(sandbox.path(folder), fs::Permissions::from_mode(0o755)).unwrap();
    }
    let [client, other] = [0, 65534].map(|user| MountProcess::start(Command::new(&program).uid(user)));
    cluster.mount("node01");
    let silent = "backoff:2 rtt:0.1/0.1 lastack:2000 unacked:1";
    cluster.set_connections("node01", &[(client.0.id(), silent), (other.0.id(), "rtt:0.1/0.1 lastack:20")]);
    cluster.run_monitors(2);
    assert_eq!(cluster.gates(), values(["1", "0"]));
}

#[test]
fn a_probe_deletes_the_permanent_attribute_if_the_volume_is_no_longer_mounted() {
    let mut cluster = SandboxPair::started();
    cluster.mount("node01");
    cluster.run_monitors(1);
    let calls = |cluster: &SandboxPair, words: &str| cluster.node("node01").read("calls").matches(words).count();
    assert_eq!(calls(&cluster, "crm_attribute -N node01 -n healgate-data00 -l forever -v 1\n"), 1);
    let dropped = |cluster: &SandboxPair| calls(cluster, "crm_attribute -N node01 -n healgate-data00 -l forever -D\n");
    let before = dropped(&cluster);
    let probes = |cluster: &mut SandboxPair| {
        let interval =
            cluster.nodes[0].environment.iter_mut().find(|(name, _)| *name == "OCF_RESKEY_CRM_meta_interval");
        interval.unwrap().1 = "0".to_owned();
        assert_eq!(cluster.run_agent("node01", "monitor"), SUCCESS);
    };
    probes(&mut cluster);
    assert_eq!(dropped(&cluster), before, "the attribute was deleted while the volume is mounted");
    cluster.node("node01").fake_program("grep", "exec /bin/grep \"$@\"");
    probes(&mut cluster);
    assert_eq!(dropped(&cluster), before + 1);
}

#[test]
fn ipv6_addresses_are_passed_to_ss_in_brackets() {
    let mut cluster = SandboxPair::new();
    let hosts = cluster.nodes[0].environment.iter_mut().find(|(name, _)| *name == "OCF_RESKEY_hosts").unwrap();
    hosts.1 = "node01=fd00::11 node02=fd00::12".to_owned();
    cluster.mount("node01");
    assert_eq!(cluster.run_agent("node01", "start"), SUCCESS);
    assert!(cluster.node("node01").read("calls").contains("dst [fd00::12] dport"));
}

#[test]
fn a_gate_closes_if_the_brick_is_stopped_or_unreadable() {
    let mut cluster = SandboxPair::started();
    cluster.bricks[1].kill().unwrap();
    cluster.bricks[1].wait().unwrap();
    cluster.run_monitors(2);
    assert_eq!(cluster.gates(), values(["1", "0"]));
    fs::remove_dir_all(cluster.heal_index("node01")).unwrap();
    cluster.run_monitors(2);
    assert_eq!(cluster.gates(), values(["0", "0"]));
    assert!(cluster.attribute("healview-data00-node02", "node01").unwrap().starts_with("-@"));
}

#[test]
fn the_gate_of_an_unreplicated_brick_opens_without_reports_from_other_nodes() {
    let mut cluster = SandboxPair::new();
    let alone = format!("node01:{}/node01", cluster.shared.path().display());
    let sets = cluster.nodes[0].environment.iter_mut().find(|(name, _)| *name == "OCF_RESKEY_sets").unwrap();
    sets.1 = alone;
    assert_eq!(cluster.run_agent("node01", "start"), SUCCESS);
    assert_eq!(cluster.attribute("healgate-data00", "node01").as_deref(), Some("1"));
    cluster.bricks[0].kill().unwrap();
    cluster.bricks[0].wait().unwrap();
    assert_eq!(cluster.run_agent("node01", "monitor"), SUCCESS);
    assert_eq!(cluster.attribute("healgate-data00", "node01").as_deref(), Some("0"));
}

#[test]
fn after_fencing_connections_to_the_lost_node_are_closed_and_the_gate_opens() {
    let mut cluster = SandboxPair::started();
    cluster.lose_active_node();
    cluster.notify_stop("pre", "stop", "60000");
    assert_eq!(cluster.gates(), [None, Some("0".to_owned())], "node01 may continue to write until it is fenced");
    assert!(!cluster.node("node02").read("calls").contains("ss -tK"));
    cluster.notify_stop("post", "stonith", "60000");
    assert_eq!(cluster.gates(), [None, Some("1".to_owned())]);
    let calls = cluster.node("node02").read("calls");
    assert!(calls.contains("ss -tK dst node01m\n"));
    assert!(calls.contains("crm_attribute -N node01 -n healgate-data00 -l forever -D\n"));
}

#[test]
fn fencing_closes_the_gate_at_once_if_it_leaves_too_few_bricks_for_a_quorum() {
    for (quorum, gate) in [("1", "1"), ("2", "0")] {
        let mut cluster = SandboxPair::started();
        cluster.nodes[1].environment.push(("OCF_RESKEY_quorum", quorum.to_owned()));
        cluster.lose_active_node();
        cluster.notify_stop("post", "stonith", "");
        assert_eq!(cluster.gates(), [None, Some(gate.to_owned())], "quorum {quorum}");
    }
}

#[test]
fn a_monitor_that_runs_during_fencing_does_not_stop_the_service_that_starts_afterwards() {
    let mut cluster = SandboxPair::started();
    cluster.lose_active_node();
    cluster.notify_stop("pre", "stop", "60000");
    assert_eq!(cluster.run_agent("node02", "monitor"), SUCCESS);
    cluster.notify_stop("post", "stonith", "60000");
    cluster.mount("node02");
    for _ in 0..3 {
        assert_eq!(cluster.run_agent("node02", "monitor"), SUCCESS);
        assert_eq!(cluster.gates(), [None, Some("1".to_owned())]);
    }
}

/// Runs after the agent's text, with a fake clock in seconds. The active node is lost at 100, without a notification.
/// Prints the gate after the deadline, and the duration of the longest monitor.
const MONITORS_DURING_FENCING: &str = r#"
state=$FOLDER/state clock=$((100 + FIRST_MONITOR)) longest=0 value=1
echo 100000 >"$state.seen-node01"
uptime_now() { now=$clock.00; }
sleep() { clock=$((clock + 1)); }
is_off() { [ "$clock" -ge "$((100 + FENCED))" ]; }
is_member() { false; }
is_mounted() { false; }
may_serve() { true; }
membership_age() { :; }
get_attribute() { attribute=$value; }
gate() { value=$1; }
while [ "$clock" -lt 200 ]; do
  began=$clock
  follow_siblings
  if [ "$((clock - began))" -gt "$longest" ]; then longest=$((clock - began)); fi
  clock=$((clock + interval))
done
echo "$value $longest"
"#;

#[test]
fn without_notifications_short_monitors_open_the_gate_if_fencing_ends_before_the_deadline() {
    let script =
        Script { name: "monitors", text: [catalog::script("healgate").text, MONITORS_DURING_FENCING].concat().leak() };
    let run = |deadline: u32, first_monitor: u32, fenced: u32| {
        let mut sandbox = Sandbox::new();
        sandbox.environment = vec![
            ("OCF_RESKEY_CRM_meta_on_node", "node02".to_owned()),
            ("OCF_RESKEY_volume", "data00".to_owned()),
            ("OCF_RESKEY_sets", "node01:/brick,node02:/brick".to_owned()),
            ("OCF_RESKEY_hosts", "node01=node01m node02=node02m".to_owned()),
            ("OCF_RESKEY_patience", format!("{deadline}000")),
            ("FOLDER", sandbox.path("")),
            ("FIRST_MONITOR", first_monitor.to_string()),
            ("FENCED", fenced.to_string()),
        ];
        let output = sandbox.stdout(script, &["validate-all"]);
        let (gate, longest) = output.trim().split_once(' ').unwrap();
        assert!(longest.parse::<u32>().unwrap() <= 8, "a monitor delayed notifications for {longest} s");
        gate.to_owned()
    };
    for deadline in [7, 12, 18, 23, 36] {
        for first_monitor in 0..=5 {
            assert_eq!(run(deadline, first_monitor, deadline - 1), "1", "{deadline} s, {first_monitor} s");
        }
        assert_eq!(run(deadline, 0, deadline), "0", "{deadline} s");
    }
}

#[test]
fn the_gate_stays_closed_after_fencing_if_the_time_of_the_loss_is_damaged() {
    const NO_DEADLINE: &str = "99999999999";
    for (note, gate) in [("1 1\n", "1"), ("", "0"), ("1x 1\n", "0"), ("1\n", "0"), ("1 x\n", "0")] {
        let mut cluster = SandboxPair::started();
        cluster.lose_active_node();
        cluster.notify_stop("pre", "stop", NO_DEADLINE);
        cluster.node("node02").write("run/bricklayer/healgate-data00.lost-node01", note);
        cluster.notify_stop("post", "stonith", NO_DEADLINE);
        assert_eq!(cluster.gates(), [None, Some(gate.to_owned())], "{note:?}");
    }
}

#[test]
fn after_late_fencing_the_gate_stays_closed_until_the_fenced_node_reports_again() {
    let mut cluster = SandboxPair::started();
    cluster.lose_active_node();
    cluster.notify_stop("pre", "stop", "50");
    sleep(Duration::from_millis(60));
    // Pacemaker repeats the notification whenever it recalculates its actions.
    cluster.notify_stop("pre", "stop", "50");
    cluster.notify_stop("post", "stonith", "50");
    for _ in 0..2 {
        assert_eq!(cluster.run_agent("node02", "monitor"), SUCCESS);
        assert_eq!(cluster.gates(), [None, Some("0".to_owned())]);
    }
    // The fenced node is back and has writes that node02 missed.
    cluster.add_pending_heals("node01", 2);
    cluster.run_monitors(2);
    assert_eq!(cluster.gates(), values(["1", "0"]));
    cluster.clear_pending_heals("node01");
    cluster.run_monitors(2);
    assert_eq!(cluster.gates(), values(["1", "1"]));
}

#[test]
fn only_the_loss_of_a_node_that_may_run_the_service_closes_the_gate() {
    let mut cluster = SandboxPair::started();
    // The agent stops normally, and its node is still a member.
    cluster.node("node02").fake_program("crm_resource", "echo 'resource service01-mount is running on: node01 '");
    cluster.notify_stop("pre", "stop", "0");
    cluster.notify_stop("post", "stop", "0");
    assert_eq!(cluster.gates(), values(["1", "1"]));
    assert!(!cluster.node("node02").read("calls").contains("ss -tK"));

    cluster.lose_active_node();
    cluster.node("node02").fake_program("crm_resource", "echo 'resource service01-mount is NOT running'");
    cluster.notify_stop("pre", "stop", "0");
    cluster.notify_stop("post", "stonith", "0");
    assert_eq!(cluster.gates(), [None, Some("1".to_owned())]);
    assert!(cluster.node("node02").read("calls").contains("ss -tK dst node01m\n"));
}

#[test]
fn a_service_on_a_stale_local_replica_stops_when_the_up_to_date_one_is_lost() {
    let cluster = SandboxPair::started();
    cluster.mount("node02");
    cluster.add_pending_heals("node01", 1);
    let client = MountProcess::new(cluster.node("node02"));
    cluster.set_connections("node02", &[(client.0.id(), "rtt:0.1/0.1 lastack:20")]);
    cluster.run_monitors(3);
    assert_eq!(cluster.gates()[1].as_deref(), Some("1"), "the up-to-date replica is still reachable");
    fs::remove_file(cluster.shared.path().join("healview-data00-node02@node01")).unwrap();
    cluster.node("node02").fake_program("ss", "");
    for _ in 0..2 {
        assert_eq!(cluster.run_agent("node02", "monitor"), SUCCESS);
    }
    assert_eq!(cluster.gates()[1].as_deref(), Some("0"));
}

#[test]
fn a_brick_that_missed_writes_is_stale_after_its_process_returns() {
    let cluster = SandboxPair::started();
    cluster.mount("node02");
    let client = MountProcess::new(cluster.node("node02"));
    cluster.set_connections("node02", &[(client.0.id(), "rtt:0.1/0.1 lastack:20")]);
    cluster.run_monitors(1);
    // node02's brick is stopped for a while. node01 is lost before it reports which writes the brick has missed.
    let [pids, away] =
        ["run/gluster/vols/data00", "run/gluster/vols/away"].map(|path| cluster.node("node02").path(path));
    fs::rename(&pids, &away).unwrap();
    assert_eq!(cluster.run_agent("node02", "monitor"), SUCCESS);
    fs::rename(&away, &pids).unwrap();
    fs::remove_file(cluster.shared.path().join("healview-data00-node02@node01")).unwrap();
    cluster.node("node02").fake_program("ss", "");
    for _ in 0..2 {
        assert_eq!(cluster.run_agent("node02", "monitor"), SUCCESS);
    }
    assert_eq!(cluster.gates()[1].as_deref(), Some("0"));
}

#[test]
fn a_stalled_heal_is_restarted_at_doubling_intervals_while_the_sibling_can_be_reached() {
    let cluster = SandboxPair::new();
    assert_eq!(cluster.run_agent("node01", "start"), SUCCESS);
    let node = cluster.node("node01");
    // The lock is free, and each check runs in the foreground.
    let agent = Script {
        text: catalog::script("healgate").text.replace("resume_stalled_heal\n  ) &", "resume_stalled_heal\n  )").leak(),
        ..catalog::script("healgate")
    };
    node.fake_program("flock", "");
    let restarts_after = |rounds: usize| {
        for _ in 0..rounds {
            assert_eq!(node.status(agent, &["monitor"], ""), SUCCESS);
        }
        node.read("calls").matches("unshare --mount").count()
    };
    cluster.add_pending_heals("node01", 3);
    assert_eq!(restarts_after(4), 0, "the sibling is off");
    cluster.set_connections("node01", &[(1, "lastack:20")]);
    assert_eq!([2, 1, 1, 1, 3, 1].map(restarts_after), [0, 1, 1, 2, 2, 3]);
    for entries in [2, 1, 0, 0, 0] {
        cluster.clear_pending_heals("node01");
        cluster.add_pending_heals("node01", entries);
        assert_eq!(restarts_after(1), 3, "the heal makes progress, or has ended");
    }
}

#[test]
fn a_monitor_does_not_wait_for_the_restart_of_a_heal() {
    let cluster = SandboxPair::new();
    assert_eq!(["node01", "node02"].map(|name| cluster.run_agent(name, "start")), [SUCCESS; 2]);
    let node = cluster.node("node01");
    let hold = node.write("hold", "");
    node.fake_program("flock", "exec /usr/bin/flock \"$@\"");
    node.fake_program(
        "unshare",
        &format!("for _ in $(seq 600); do [ -e {hold} ] || break; /bin/sleep 0.05; done; exit 1"),
    );
    cluster.add_pending_heals("node01", 1);
    cluster.set_connections("node01", &[(1, "lastack:20")]);
    let restarts = || node.read("calls").matches("unshare --mount").count();
    for _ in 0..100 {
        if restarts() == 0 {
            cluster.run_monitors(1);
        }
    }
    cluster.run_monitors(6);
    assert_eq!(restarts(), 1, "no second restart begins while the first one hangs");
}
