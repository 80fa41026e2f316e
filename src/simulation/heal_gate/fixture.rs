//! Creates the test cluster: two nodes, a replicated volume, and a database with a preferred node.

use std::sync::OnceLock;

use crate::desired::timing;
use crate::desired::{Spec, Volume};
use crate::model::{Verdict, VolumeName};
use crate::simulation::{cluster_gen, harness};
use crate::transport::simulated::{Simulated, World};

const SPEC: &str = "\
apiVersion: bricklayer/v1
cluster: test
transport: simulated
nodes:
  node01: {id: 1, addresses: {cluster: node01h, storage: node01m}}
  node02: {id: 2, addresses: {cluster: node02h, storage: node02m}}
corosync: {token: 3s}
volumes:
  data: {replica: 2, lockstep: false, bricks: [node01:/bricks/data/brick, node02:/bricks/data/brick]}
mounts:
  data: {volume: data, path: /data}
fenceDevices:
  hypervisor:
    agent: fence_virsh
    options: {ip: 192.168.8.1, username: root}
    plugs: {node01: vm1, node02: vm2}
failoverDomains:
  home: {ordered: true, failback: true, nodes: {node01: 1, node02: 2}}
services:
  db:
    failoverDomain: home
    resources: [{ip: {address: 192.168.7.99/24}}, {mount: data}, {postgresql: {dataDir: /data/pgsql}}]
";
/// A replacement in the spec that removes the heal gate.
const WITHOUT_GATE: (&str, &str) =
    ("    resources:", "    healGate: off\n    acceptDataLoss: the test must detect it\n    resources:");

/// The nodes. The service prefers the first one.
pub const NODES: [&str; 2] = ["node01", "node02"];
pub const VOLUME: &str = "data";
/// The name of the heal gate's resource, and of the node attribute that it sets.
pub const GATE: &str = "healgate-data";
/// The path of the brick on each node.
pub const BRICK: &str = "/bricks/data/brick";
pub const MOUNT_POINT: &str = "/data";
pub const FENCE_DEVICE: &str = "hypervisor";
/// The index of the storage network among the addresses of a node.
pub const STORAGE_NETWORK: usize = 1;
pub const CLUSTER_NETWORK: usize = 2;

/// A spec and the cluster that was created from it, with its service running.
pub struct Fixture {
    pub spec: Spec,
    pub world: World,
}

impl Fixture {
    pub fn with_gate() -> &'static Self {
        static FIXTURE: OnceLock<Fixture> = OnceLock::new();
        FIXTURE.get_or_init(|| Self::create(SPEC.to_owned()))
    }

    pub fn in_lockstep() -> &'static Self {
        static FIXTURE: OnceLock<Fixture> = OnceLock::new();
        FIXTURE.get_or_init(|| Self::create(SPEC.replacen("lockstep: false", "lockstep: true", 1)))
    }

    /// The service without a heal gate. It also has no automatic failback, because a spec with both is invalid.
    pub fn without_gate() -> &'static Self {
        static FIXTURE: OnceLock<Fixture> = OnceLock::new();
        let spec = || SPEC.replacen(WITHOUT_GATE.0, WITHOUT_GATE.1, 1).replace(", failback: true", "");
        FIXTURE.get_or_init(|| Self::create(spec()))
    }

    /// The service with a heal gate and a short ping-timeout, which leaves no reserve for slow fencing.
    pub fn with_short_ping_timeout() -> Self {
        let (volume, options) = ("  data: {replica: 2, ", "  data: {replica: 2, options: {network.ping-timeout: 12}, ");
        Self::create(SPEC.replacen(volume, options, 1))
    }

    fn create(text: String) -> Self {
        let spec = crate::spec::from_bytes("test.yaml", text.into_bytes()).spec.expect("the spec is valid");
        let sim = Simulated::new(cluster_gen::blank([&spec])).follow_time().taking_time();
        let report = harness::run(&sim, &spec, None).expect("there are no faults");
        assert_eq!(report.verdict, Verdict::UpToDate, "{report:?}");
        let world = sim.world().clone();
        Self { spec, world }
    }

    /// The cluster with which the run of a seed begins.
    pub fn world_for(&self, seed: u64) -> World {
        World { overloaded: seed % 4 == 3, ..self.world.clone() }
    }

    /// How long a client waits for a brick that does not answer, in seconds.
    pub fn ping_timeout_s(&self) -> u64 {
        timing::ping_timeout(&self.spec, self.volume(), &timing::FenceTimes::new()).as_secs()
    }

    /// How long fencing may take, in milliseconds. After that, the Gluster client on the isolated node may stop waiting
    /// for the remote brick and write only to its own, which risks a split-brain.
    pub fn fencing_deadline_ms(&self) -> u64 {
        let deadline = timing::fencing_deadline(&self.spec, self.volume(), &timing::FenceTimes::new(), None)
            .expect("the nodes are fenced");
        u64::try_from(deadline.as_millis()).expect("the deadline is short")
    }

    fn volume(&self) -> &Volume {
        &self.spec.volumes[&VolumeName::new(VOLUME).expect("a valid name")]
    }
}

pub fn other(name: &str) -> &'static str {
    if name == NODES[0] { NODES[1] } else { NODES[0] }
}
