//! Generates random Pacemaker clusters: specs, the specs before the last edit, and damage to the running cluster.

use std::time::Duration;

use serde_json::{Value, json};

use super::seeds::Rng;
use super::spec_gen::checked;
use crate::desired::Spec;
use crate::tools::corosync;
use crate::transport::simulated::{FenceMode, Machine, Simulated};

const FENCE_DEVICE: &str = "hypervisor";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum GeneratedState {
    /// The generated spec has no service, so systemd mounts the volume instead of Pacemaker.
    Missing,
    Stopped,
    Started,
}

/// The variable settings from which a test spec with Pacemaker is generated.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[allow(clippy::struct_excessive_bools, reason = "they are independent settings of the spec")]
pub struct SpecTemplate {
    nodes: usize,
    /// Whether bricklayer manages `/etc/hosts`.
    managed_hosts: bool,
    cluster: &'static str,
    token: &'static str,
    /// Whether nodes join the cluster only after their bricks have healed.
    start_after_heal: bool,
    has_pacemaker: bool,
    /// Whether the fence device has a password.
    has_secret: bool,
    service: GeneratedState,
    /// The failover domain, if there is one: whether it is restricted, and whether it is ordered.
    domain: Option<(bool, bool)>,
    work_mem: &'static str,
}

/// What a user has changed in the spec since it was last applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Edit {
    None,
    NodeAdded,
    Token,
    ClusterName,
    ClusterNameAndToken,
    /// Toggles whether nodes start Pacemaker at boot or only after their bricks have healed.
    StartCondition,
    ServiceAdded,
    PacemakerAdded,
    ServiceState,
    DatabaseSettings,
    /// Adds or removes the password of the fence device.
    FenceSecret,
    DomainAdded,
}

impl Edit {
    pub const ALL: [Self; 12] = [
        Self::None,
        Self::NodeAdded,
        Self::Token,
        Self::ClusterName,
        Self::ClusterNameAndToken,
        Self::StartCondition,
        Self::ServiceAdded,
        Self::PacemakerAdded,
        Self::ServiceState,
        Self::DatabaseSettings,
        Self::FenceSecret,
        Self::DomainAdded,
    ];
}

impl SpecTemplate {
    /// A random test spec that could result from a user making `edit` to an earlier spec.
    pub fn random(rng: &mut Rng, edit: Edit) -> Self {
        Self {
            nodes: if edit == Edit::NodeAdded { 3 } else { 2 + rng.below(2) },
            managed_hosts: rng.chance(25),
            cluster: "test",
            token: *rng.pick(&["2s", "3s", "10s"]),
            start_after_heal: rng.chance(25),
            has_pacemaker: true,
            has_secret: rng.chance(40),
            service: if rng.chance(15) { GeneratedState::Stopped } else { GeneratedState::Started },
            domain: (edit == Edit::DomainAdded || rng.chance(50)).then(|| (rng.chance(50), rng.chance(50))),
            work_mem: *rng.pick(&["4MB", "8MB"]),
        }
    }

    /// The test spec as it was before the user made `edit`.
    pub fn before(&self, edit: Edit) -> Self {
        let mut earlier = self.clone();
        match edit {
            Edit::None => {}
            Edit::NodeAdded => earlier.nodes = 2,
            Edit::Token => earlier.token = "4s",
            Edit::ClusterName => earlier.cluster = "former",
            Edit::ClusterNameAndToken => (earlier.cluster, earlier.token) = ("former", "4s"),
            Edit::StartCondition => earlier.start_after_heal = !earlier.start_after_heal,
            Edit::ServiceAdded => earlier.service = GeneratedState::Missing,
            Edit::PacemakerAdded => (earlier.has_pacemaker, earlier.service) = (false, GeneratedState::Missing),
            Edit::ServiceState => {
                earlier.service = if earlier.service == GeneratedState::Stopped {
                    GeneratedState::Started
                } else {
                    GeneratedState::Stopped
                };
            }
            Edit::DatabaseSettings => earlier.work_mem = "16MB",
            Edit::FenceSecret => earlier.has_secret = !earlier.has_secret,
            Edit::DomainAdded => earlier.domain = None,
        }
        earlier
    }

    pub fn spec(&self) -> Spec {
        let node = |n: usize| {
            let name = json!({ "name": format!("node{n:02}m"), "ip": format!("192.168.9.{}", 10 + n) });
            let addresses = if self.managed_hosts { json!({ "storage": name }) } else { json!({}) };
            (format!("node{n:02}"), json!({ "id": n, "addresses": addresses }))
        };
        let nodes: serde_json::Map<_, _> = (1..=self.nodes).map(node).collect();
        let bricks: Vec<String> = nodes.keys().map(|name| format!("{name}:/bricks/data/brick")).collect();
        let mut spec = json!({
            "apiVersion": "bricklayer/v1",
            "cluster": self.cluster,
            "transport": "simulated",
            "hosts": if self.managed_hosts { "managed" } else { "unmanaged" },
            "nodes": nodes,
            "volumes": { "data": { "replica": self.nodes, "bricks": bricks } },
            "mounts": { "data": { "volume": "data", "path": "/data", "image": false } },
        });
        if self.nodes == 2 && self.service == GeneratedState::Missing {
            spec["volumes"]["data"]["lockstep"] = json!(false);
        }
        if self.has_pacemaker {
            let start = if self.start_after_heal { "afterHeal" } else { "onBoot" };
            spec["corosync"] = json!({ "token": self.token, "start": start });
            spec["fenceDevices"] = json!({ FENCE_DEVICE: self.fence_device() });
        }
        if self.service != GeneratedState::Missing {
            self.add_service(&mut spec);
        }
        let mut spec =
            crate::spec::from_bytes("generated", spec.to_string().into_bytes()).spec.expect("the JSON is a spec");
        // These scenarios are about the heal gate.
        spec.volumes.values_mut().for_each(|volume| volume.lockstep_by_default = false);
        checked(spec)
    }

    fn fence_device(&self) -> Value {
        let plugs: serde_json::Map<_, _> =
            (1..=self.nodes).map(|n| (format!("node{n:02}"), json!(format!("vm{n}")))).collect();
        let secrets = if self.has_secret { json!({ "password": { "env": "PASSWORD" } }) } else { json!({}) };
        let options = json!({ "ip": "192.168.8.1", "username": "root" });
        json!({ "agent": "fence_virsh", "options": options, "plugs": plugs, "secrets": secrets })
    }

    fn add_service(&self, spec: &mut Value) {
        let settings = json!({ "work_mem": self.work_mem });
        spec["services"] = json!({ "db": { "resources": [
            { "ip": { "address": "192.168.7.99/24" } },
            { "mount": "data" },
            { "postgresql": {
                "dataDir": "/data/pgsql",
                "settings": settings,
                "roles": { "app": { "password": { "env": "PASSWORD" } } },
                "databases": { "app": { "owner": "app" } },
            } },
        ] } });
        if self.service == GeneratedState::Stopped {
            spec["services"]["db"]["state"] = json!("stopped");
        }
        if let Some((restricted, ordered)) = self.domain {
            let nodes = json!({ "node01": 1, "node02": 2 });
            spec["failoverDomains"] =
                json!({ "home": { "restricted": restricted, "ordered": ordered, "nodes": nodes } });
            spec["services"]["db"]["failoverDomain"] = json!("home");
        }
    }
}

/// A fault or a manual change of a running cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Damage {
    None,
    /// A node has lost power and was fenced.
    NodeLost,
    /// A node has lost power and is about to be fenced.
    NodeJustLost,
    /// A node has lost power and is back, or boots.
    NodeReturned,
    /// A node has lost power, and the cluster was restarted on the others.
    RestartedWithoutNode,
    MaintenanceMode,
    /// Pacemaker and Corosync are stopped on one node.
    StoppedOnOneNode,
    /// Pacemaker and Corosync are stopped on all nodes.
    StoppedOnAllNodes,
    /// Pacemaker is stopped on one node, but Corosync runs.
    PacemakerStopped,
    /// Pacemaker was stopped and removed on one node.
    PackageRemoved,
    /// The fence device has failed on all nodes. The cause is fixed, but the failure is still recorded.
    FenceDeviceFailed,
    /// The service has crashed, or cannot start.
    ServiceFailed,
    /// A file that bricklayer manages on a node was removed or edited by hand.
    FileChanged,
    CorosyncConfEdited,
    /// systemd is configured to start the database at boot.
    DatabaseEnabledAtBoot,
    /// A brick was offline while clients wrote.
    StaleReplica,
    /// The mount point of the volume is no longer protected against writes while nothing is mounted there.
    WritableMountPoint,
}

impl Damage {
    pub const ALL: [Self; 17] = [
        Self::None,
        Self::NodeLost,
        Self::NodeJustLost,
        Self::NodeReturned,
        Self::RestartedWithoutNode,
        Self::MaintenanceMode,
        Self::StoppedOnOneNode,
        Self::StoppedOnAllNodes,
        Self::PacemakerStopped,
        Self::PackageRemoved,
        Self::FenceDeviceFailed,
        Self::ServiceFailed,
        Self::FileChanged,
        Self::CorosyncConfEdited,
        Self::DatabaseEnabledAtBoot,
        Self::StaleReplica,
        Self::WritableMountPoint,
    ];
}

/// Damages a cluster that was created from `spec`. Sometimes there is a second, smaller damage before.
pub fn damage(rng: &mut Rng, sim: &Simulated, spec: &Spec, damage: Damage) {
    let nodes: Vec<Machine> = spec.nodes.keys().map(Machine::from).collect();
    let mut injector = DamageInjector { rng, sim, spec, nodes };
    if injector.rng.chance(30) {
        // None of these changes the token, because the time until a lost node is detected is calculated from the spec.
        let smaller =
            *injector.rng.pick(&[Damage::StaleReplica, Damage::DatabaseEnabledAtBoot, Damage::WritableMountPoint]);
        injector.inject(smaller);
    }
    injector.inject(damage);
    // The operator must start before the lost node is fenced.
    if damage != Damage::NodeJustLost {
        let seconds = *injector.rng.pick(&[0, 1, 30]);
        sim.advance(Duration::from_secs(seconds));
    }
}

struct DamageInjector<'a> {
    rng: &'a mut Rng,
    sim: &'a Simulated,
    spec: &'a Spec,
    nodes: Vec<Machine>,
}

impl DamageInjector<'_> {
    fn inject(&mut self, damage: Damage) {
        let node = self.rng.pick(&self.nodes).clone();
        match damage {
            Damage::None => {}
            Damage::NodeLost => self.lose_node(&node, Duration::from_secs(60)),
            Damage::NodeJustLost => self.lose_node(&node, Duration::from_secs(1)),
            Damage::NodeReturned => self.reboot_node(&node),
            Damage::RestartedWithoutNode => self.restart_without_node(&node),
            Damage::MaintenanceMode => self.enable_maintenance_mode(),
            Damage::StoppedOnOneNode => self.stop(&[node], &["pacemaker", "corosync"]),
            Damage::StoppedOnAllNodes => self.stop(&self.nodes.clone(), &["pacemaker", "corosync"]),
            Damage::PacemakerStopped => self.stop(&[node], &["pacemaker"]),
            Damage::PackageRemoved => self.remove_package(&node),
            Damage::FenceDeviceFailed => self.fail_fence_device(),
            Damage::ServiceFailed => self.fail_service(&node),
            Damage::FileChanged => self.change_file(&node),
            Damage::CorosyncConfEdited => self.edit_corosync_conf(&node),
            Damage::DatabaseEnabledAtBoot => _ = self.sim.by_hand(&node, "systemctl", &["enable", "postgresql"]),
            Damage::StaleReplica => self.make_replica_stale(&node),
            Damage::WritableMountPoint => _ = self.sim.world().node_mut(&node).sealed.remove("/data"),
        }
    }

    /// Cuts the power of a node, which stays off. Advances the time until the others detect the loss, plus `after`.
    fn lose_node(&self, node: &Machine, after: Duration) {
        self.sim.world().fence_modes.insert(FENCE_DEVICE.to_owned(), FenceMode::OnlyOff);
        self.sim.world().cut_power(node, None);
        self.sim.advance(self.spec.loss_detection_time() + after);
    }

    /// Turns `node` off and restarts Corosync and Pacemaker on the others. They then wait for all nodes before they
    /// have quorum.
    fn restart_without_node(&self, node: &Machine) {
        self.lose_node(node, Duration::from_secs(60));
        let others = || self.nodes.iter().filter(|other| *other != node);
        for verb in ["stop", "start"] {
            others().for_each(|other| drop(self.sim.by_hand(other, "systemctl", &[verb, "pacemaker", "corosync"])));
        }
    }

    fn remove_package(&mut self, node: &Machine) {
        self.stop(std::slice::from_ref(node), &["pacemaker", "corosync"]);
        let mut world = self.sim.world();
        let node = world.node_mut(node);
        node.packages.remove("pacemaker");
        node.units.remove("pacemaker.service");
    }

    fn reboot_node(&mut self, node: &Machine) {
        self.sim.world().cut_power(node, Some(40_000));
        let seconds = 45 + self.rng.below(40) as u64;
        self.sim.advance(Duration::from_secs(seconds));
    }

    fn enable_maintenance_mode(&self) {
        let set = "<cluster_property_set id=\"cib-bootstrap-options\">";
        let pair = "<nvpair id=\"by-hand\" name=\"maintenance-mode\" value=\"true\"/>";
        for node in &self.nodes {
            let cib = self.sim.by_hand(node, "cibadmin", &["-Q"]).stdout;
            let value = |name: &str| Some(cib.split_once(&format!(" {name}=\""))?.1.split_once('"')?.0.to_owned());
            let begin = cib.find("<configuration>");
            let end = cib.find("</configuration>").map(|at| at + "</configuration>".len());
            let (Some(begin), Some(end), Some(admin_epoch), Some(epoch)) =
                (begin, end, value("admin_epoch"), value("epoch"))
            else {
                continue;
            };
            let text = cib[begin..end].replacen(set, &format!("{set}{pair}"), 1);
            if self.sim.by_hand_with(node, "push-cib", &[&admin_epoch, &epoch], &text).success() {
                return;
            }
        }
    }

    /// Stops systemd units on simulated nodes, and sometimes also disables them.
    fn stop(&mut self, nodes: &[Machine], units: &[&str]) {
        let verb: &[&str] = if self.rng.chance(30) { &["disable", "--now"] } else { &["stop"] };
        for node in nodes {
            self.sim.by_hand(node, "systemctl", &[verb, units].concat());
        }
    }

    /// Makes the simulated fence device fail, then repairs it: every `apply` would retry a device that stayed broken.
    fn fail_fence_device(&mut self) {
        self.break_on_all_nodes(FENCE_DEVICE);
        self.restart(FENCE_DEVICE);
        self.fix_causes();
    }

    /// The database crashes, or cannot start on one node or on all.
    fn fail_service(&mut self, node: &Machine) {
        match self.rng.below(3) {
            0 => simulator::kill_resource(&mut self.sim.world(), node, "db-postgresql"),
            1 => {
                self.break_on_all_nodes("db-postgresql");
                self.restart("db");
            }
            _ => {
                let reason = "Can't start PostgreSQL.".to_owned();
                self.sim.world().node_mut(node).broken.insert("db-postgresql".to_owned(), reason);
                self.restart("db");
            }
        }
    }

    fn break_on_all_nodes(&self, resource: &str) {
        for node in &self.nodes {
            let reason = "simulated failure".to_owned();
            self.sim.world().node_mut(node).broken.insert(resource.to_owned(), reason);
        }
    }

    /// Restarts a resource. Sometimes the causes of failures are fixed afterwards.
    fn restart(&mut self, resource: &str) {
        for node in &self.nodes {
            if self.sim.by_hand(node, "crm_resource", &["--restart", "--resource", resource]).success() {
                break;
            }
        }
        self.sim.advance(Duration::from_secs(60));
        if self.rng.chance(60) {
            self.fix_causes();
        }
    }

    fn fix_causes(&self) {
        for node in &self.nodes {
            self.sim.world().node_mut(node).broken.clear();
        }
    }

    /// Removes or edits a managed file on a simulated node, sometimes after stopping Pacemaker and Corosync.
    fn change_file(&mut self, node: &Machine) {
        if self.rng.chance(60) {
            self.stop(std::slice::from_ref(node), &["pacemaker", "corosync"]);
        }
        let files: Vec<String> = self.sim.world().nodes[node].files.keys().cloned().collect();
        let is_managed = |path: &&String| {
            ["/etc/corosync/", "/etc/bricklayer/", "/etc/systemd/system/bricklayer"]
                .iter()
                .any(|prefix| path.starts_with(prefix))
        };
        let managed: Vec<&String> = files.iter().filter(is_managed).collect();
        let Some(path) = (!managed.is_empty()).then(|| (*self.rng.pick(&managed)).clone()) else { return };
        let mut world = self.sim.world();
        let files = &mut world.node_mut(node).files;
        let edited = if path == corosync::KEY { None } else { files.get_mut(&path).filter(|_| self.rng.chance(40)) };
        match edited {
            Some(file) => file.text += "# by hand\n",
            None => _ = files.remove(&path),
        }
    }

    /// Changes the token in `corosync.conf` on one node or on all. Sometimes Corosync reloads it.
    fn edit_corosync_conf(&mut self, node: &Machine) {
        let on_all_nodes = self.rng.chance(50);
        for name in self.nodes.iter().filter(|name| on_all_nodes || *name == node) {
            let mut world = self.sim.world();
            if let Some(file) = world.node_mut(name).files.get_mut(corosync::CONF) {
                file.text = file.text.replace("token: ", "token: 1");
            }
        }
        if self.rng.chance(50) {
            self.sim.by_hand(node, "corosync-cfgtool", &["-R"]);
        }
    }

    fn make_replica_stale(&mut self, node: &Machine) {
        let mut world = self.sim.world();
        world.kill_brick(node, "/bricks/data/brick");
        _ = world.write_files("data", 2000);
    }
}
