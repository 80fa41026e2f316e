//! The kinds of clusters that the failover tests deploy.

use super::cluster::Cluster;
use crate::model::NodeFailure::{self, Crash, PulledPlug};

/// The nodes, their votes and their replicas.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Layout {
    Pair { lockstep: bool },
    PairWithQuorumDevice { lockstep: bool },
    ThreeReplicas,
    Arbiter,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fencing {
    Hypervisor,
    Controller,
    ControllerThenSwitch,
    Watchdog,
    ControllerThenWatchdog,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Shape(pub Layout, pub Fencing);

/// Each shape, with the failures that end in a failover while nothing is damaged.
pub const SHAPES: &[(Shape, &[NodeFailure])] = &[
    (Shape(Layout::Pair { lockstep: false }, Fencing::Hypervisor), &[Crash, PulledPlug]),
    (Shape(Layout::Pair { lockstep: true }, Fencing::Hypervisor), &[Crash, PulledPlug]),
    (Shape(Layout::Pair { lockstep: true }, Fencing::Controller), &[Crash]),
    (Shape(Layout::Pair { lockstep: true }, Fencing::ControllerThenSwitch), &[Crash, PulledPlug]),
    // The second level comes after the deadline of the heal gate.
    (Shape(Layout::Pair { lockstep: false }, Fencing::ControllerThenSwitch), &[Crash]),
    (Shape(Layout::PairWithQuorumDevice { lockstep: false }, Fencing::Controller), &[Crash]),
    (Shape(Layout::PairWithQuorumDevice { lockstep: true }, Fencing::Hypervisor), &[Crash, PulledPlug]),
    (Shape(Layout::ThreeReplicas, Fencing::Hypervisor), &[Crash, PulledPlug]),
    (Shape(Layout::ThreeReplicas, Fencing::ControllerThenSwitch), &[Crash, PulledPlug]),
    (Shape(Layout::Arbiter, Fencing::Controller), &[Crash]),
    (Shape(Layout::ThreeReplicas, Fencing::Watchdog), &[Crash, PulledPlug]),
    (Shape(Layout::Arbiter, Fencing::ControllerThenWatchdog), &[Crash, PulledPlug]),
    (Shape(Layout::PairWithQuorumDevice { lockstep: true }, Fencing::Watchdog), &[Crash, PulledPlug]),
];

pub const PAIR: Shape = Shape(Layout::Pair { lockstep: true }, Fencing::Hypervisor);
pub const BRICK: &str = "/bricks/data/brick";

const SERVICE: &str = "\
mounts:
  data: {volume: data, path: /data}
services:
  db:
    resources:
      - ip: {address: 192.168.7.99/24, interface: eth0}
      - mount: data
      - postgresql: {dataDir: /data/pgsql}
      - systemd: {unit: nginx, packages: [nginx]}
";

impl Shape {
    pub fn deployed(self) -> Cluster {
        Cluster::deployed(&self.text())
    }

    pub fn text(self) -> String {
        let nodes =
            self.each_node(|n| format!("node0{n}: {{id: {n}, addresses: {{storage: node0{n}m, cluster: node0{n}h}}}}"));
        let bricks = self.each_node(|n| format!("node0{n}:{BRICK}"));
        let (replicas, quorum_device) = match self.0 {
            Layout::Pair { lockstep } => (format!("replica: 2, lockstep: {lockstep}"), ""),
            Layout::PairWithQuorumDevice { lockstep } => {
                (format!("replica: 2, lockstep: {lockstep}"), "quorumDevice: {host: qd1, tls: off}\n")
            }
            Layout::ThreeReplicas => ("replica: 3".to_owned(), ""),
            Layout::Arbiter => ("replica: 3, arbiter: 1".to_owned(), ""),
        };
        let image = if replicas.starts_with("replica: 3") { "image: false, " } else { "" };
        let service = SERVICE.replace("{volume:", &format!("{{{image}volume:"));
        format!(
            "apiVersion: bricklayer/v1\ncluster: test\ntransport: simulated\nnodes: {{{nodes}}}\n{quorum_device}\
             volumes:\n  data: {{{replicas}, profile: postgresql, bricks: [{bricks}]}}\n{}{service}",
            self.fence_devices()
        )
    }

    fn fence_devices(self) -> String {
        let plugs = self.each_node(|n| format!("node0{n}: '{n}'"));
        let addresses = self.each_node(|n| format!("node0{n}: {{ip: 192.168.8.10{n}}}"));
        let controller = format!(
            "  ipmi:\n    agent: fence_ipmilan\n    options: {{username: admin}}\n    \
             secrets: {{password: {{file: ./ipmi.password}}}}\n    perNode: {{{addresses}}}\n"
        );
        let devices = match self.1 {
            Fencing::Hypervisor => format!(
                "  hv:\n    agent: fence_virsh\n    options: {{ip: 192.168.8.1, username: root}}\n    \
                 secrets: {{identity_file: {{file: ./fence_key}}}}\n    plugs: {{{plugs}}}\n"
            ),
            Fencing::Controller => controller,
            Fencing::Watchdog => return "watchdog: {}\n".to_owned(),
            Fencing::ControllerThenWatchdog => format!("{controller}watchdog: {{}}\n"),
            Fencing::ControllerThenSwitch => format!(
                "{controller}  pdu:\n    agent: fence_apc_snmp\n    options: {{ip: 192.168.8.2}}\n    \
                 secrets: {{community: {{file: ./community}}}}\n    plugs: {{{plugs}}}\nfenceLevels: {{{}}}\n",
                self.each_node(|n| format!("node0{n}: [[ipmi], [pdu]]"))
            ),
        };
        format!("fenceDevices:\n{devices}")
    }

    /// Joins one entry for each node number with commas.
    fn each_node(self, entry: impl Fn(usize) -> String) -> String {
        let count = if matches!(self.0, Layout::ThreeReplicas | Layout::Arbiter) { 3 } else { 2 };
        (1..=count).map(entry).collect::<Vec<_>>().join(", ")
    }
}
