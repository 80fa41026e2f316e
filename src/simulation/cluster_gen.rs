//! Generates random clusters for a spec, from blank machines to clusters with manual changes and faults.

use std::collections::BTreeMap;
use std::time::Duration;

use super::seeds::Rng;
use crate::desired::{Brick, Hosts, Mount, Node, Spec, Volume, VolumeState, Witness};
use crate::model::NodeName;
use crate::tools::systemd::mount_unit_name;
use crate::transport::simulated::{ActiveMount, LocalFilesystem, Machine, Simulated, World};

/// Blank machines with the disks that the bricks in `specs` need.
pub fn blank<'a>(specs: impl IntoIterator<Item = &'a Spec>) -> World {
    let mut nodes: BTreeMap<Machine, Vec<String>> = BTreeMap::new();
    let specs: Vec<&Spec> = specs.into_iter().collect();
    for spec in &specs {
        nodes.extend(spec.nodes.iter().map(|(name, node)| (name.into(), addresses(spec, name, node))));
    }
    let mut world = World::empty(nodes);
    for (volume, brick) in specs.iter().flat_map(|spec| all_bricks(spec)) {
        add_disk(&mut world, volume, brick);
    }
    for witness in specs.iter().filter_map(|spec| spec.witness.as_ref()) {
        world.add_machine(&(&Witness::machine()).into(), witness.host.as_str());
    }
    world
}

fn addresses(spec: &Spec, name: &NodeName, node: &Node) -> Vec<String> {
    let networks = [&node.addresses.storage, &node.addresses.cluster].into_iter().flatten();
    // DNS does not know the names that bricklayer writes into /etc/hosts.
    let name_or_ip = |address: &crate::desired::NetworkAddress| match (spec.hosts, address.ip) {
        (Hosts::Managed, Some(ip)) => ip.to_string(),
        _ => address.name.to_string(),
    };
    std::iter::once(node.management(name).to_owned()).chain(networks.map(name_or_ip)).collect()
}

fn all_bricks(spec: &Spec) -> impl Iterator<Item = (&Volume, &Brick)> {
    spec.volumes.values().flat_map(|volume| volume.bricks.iter().map(move |brick| (volume, brick)))
}

fn machine_of(brick: &Brick) -> Machine {
    Machine::from(&brick.node)
}

fn mount_point(brick: &Brick) -> String {
    brick.path.parent().map_or_else(|| "/".to_owned(), |parent| parent.to_string())
}

fn device_of(brick: &Brick) -> String {
    brick
        .device
        .as_ref()
        .map_or_else(|| format!("/dev/mapper{}", mount_point(brick).replace('/', "-")), ToString::to_string)
}

/// Adds the disk of a brick. It is blank if the spec has bricklayer format it.
fn add_disk(world: &mut World, volume: &Volume, brick: &Brick) {
    if volume.allow_root_partition {
        return;
    }
    if brick.device.is_some() {
        world.node_mut(&machine_of(brick)).devices.entry(device_of(brick)).or_insert(None);
    } else if !world.nodes[&machine_of(brick)].mounts.contains_key(&mount_point(brick)) {
        world.give_storage(&machine_of(brick), &device_of(brick), &mount_point(brick));
    }
}

/// A cluster in which parts of `spec` may exist already, perhaps with other settings.
pub fn world(rng: &mut Rng, spec: &Spec) -> World {
    // Each stage builds on the earlier ones.
    let stage = rng.below(5);
    ManualSetup { sim: Simulated::new(blank([spec])), spec, rng, fault_factor: 1 }.build(stage)
}

/// Generates a simulated cluster in which nearly all of `spec` was set up, and then damaged by many random faults.
pub fn damaged(rng: &mut Rng, spec: &Spec) -> World {
    ManualSetup { sim: Simulated::new(blank([spec])), spec, rng, fault_factor: 3 }.build(4)
}

/// Builds a cluster with commands and mistakes like those of a user who works on the nodes by hand.
struct ManualSetup<'a> {
    sim: Simulated,
    spec: &'a Spec,
    rng: &'a mut Rng,
    /// The multiplier for the probability of faults. Above 1, nearly all of the spec is set up before it is damaged.
    fault_factor: usize,
}

impl ManualSetup<'_> {
    fn build(mut self, stage: usize) -> World {
        let spec = self.spec;
        if stage > 0 {
            self.install_packages();
        }
        if stage > 1 {
            self.write_hosts();
            self.create_pool();
        }
        if stage > 2 {
            for (name, volume) in &spec.volumes {
                if self.is_done(75) {
                    self.create_volume(name.as_str(), volume);
                }
            }
            for mount in spec.mounts.values() {
                self.mount(mount);
            }
        }
        self.leave_remains();
        self.cause_outage();
        self.sim.world().clone()
    }

    /// Decides at random whether the simulated user did a setup step: with `percent`, or 90 % in a damaged cluster.
    fn is_done(&mut self, percent: usize) -> bool {
        self.rng.chance(if self.fault_factor > 1 { 90 } else { percent })
    }

    /// Decides at random whether to add a fault. `percent` is the usual probability.
    fn has_fault(&mut self, percent: usize) -> bool {
        self.rng.chance((percent * self.fault_factor).min(80))
    }

    fn nodes(&self) -> Vec<Machine> {
        self.spec.nodes.keys().map(Machine::from).collect()
    }

    fn runs_glusterd(&self, node: &Machine) -> bool {
        self.sim.world().nodes[node].serves()
    }

    fn gluster(&self, node: &Machine, args: &[&str]) -> bool {
        let output = self.sim.by_hand(node, "gluster", &[&["--mode=script", "--xml"], args].concat());
        self.sim.advance(Duration::from_secs(1));
        output.success() && output.stdout.contains("<opRet>0</opRet>")
    }

    fn install_packages(&mut self) {
        let (family, client) = if self.fault_factor > 1 && self.rng.chance(25) {
            ("redhat", "glusterfs-fuse")
        } else {
            ("debian", "glusterfs-client")
        };
        for node in self.nodes() {
            family.clone_into(&mut self.sim.world().node_mut(&node).family);
            match self.rng.below(10) {
                0 if self.fault_factor == 1 => {}
                1 if self.fault_factor == 1 => _ = self.sim.by_hand(&node, "install-packages", &[family, client]),
                _ => _ = self.sim.by_hand(&node, "install-packages", &[family, "glusterfs-server"]),
            }
            if self.is_done(80) {
                self.sim.by_hand(&node, "systemctl", &["start", "glusterd"]);
            }
            if self.rng.chance(70) {
                self.sim.by_hand(&node, "systemctl", &["enable", "glusterd"]);
            }
        }
        self.sim.advance(Duration::from_secs(1));
    }

    /// For a damaged cluster, writes `/etc/hosts` as an earlier `apply` would have. Later faults remove some entries.
    fn write_hosts(&mut self) {
        if self.fault_factor < 2 || self.spec.hosts == Hosts::Unmanaged {
            return;
        }
        let addresses = self.spec.nodes.values().filter_map(|node| node.addresses.storage.as_ref());
        let lines: String =
            addresses.filter_map(|address| Some(format!("{}\t{}\n", address.ip?, address.name))).collect();
        let block = format!("127.0.0.1\tlocalhost\n# bricklayer test: begin\n{lines}# bricklayer test: end\n");
        for node in self.nodes() {
            self.sim.world().node_mut(&node).put("/etc/hosts", &block, "644");
        }
    }

    fn storage_name(&self, node: &Machine) -> String {
        let (name, configured) = self.spec.nodes.get_key_value(node.as_str()).expect("the node is in the spec");
        configured.storage(name).to_owned()
    }

    /// All names and addresses by which a user may add a node to the pool.
    fn names(&self, node: &Machine) -> Vec<String> {
        let mut names = vec![node.to_string(), self.storage_name(node)];
        names.extend(self.sim.world().nodes[node].aliases.iter().map(|alias| alias.ip.clone()));
        names
    }

    fn create_pool(&mut self) {
        let nodes = self.nodes();
        let first = self.rng.pick(&nodes).clone();
        for other in nodes.iter().filter(|node| **node != first) {
            let names = self.names(other);
            if self.is_done(80) {
                let by_storage_name = self.fault_factor > 1 && self.is_done(0);
                let name = if by_storage_name { self.storage_name(other) } else { self.rng.pick(&names).clone() };
                self.gluster(&first, &["peer", "probe", &name]);
            }
            if self.rng.chance(30) {
                let names = self.names(&first);
                let name = self.rng.pick(&names).clone();
                self.gluster(other, &["peer", "probe", &name]);
            }
        }
    }

    /// Creates a volume: as configured, or smaller as before an expansion, or with its bricks in another order.
    fn create_volume(&mut self, name: &str, configured: &Volume) {
        let running: Vec<Machine> = self.nodes().into_iter().filter(|node| self.runs_glusterd(node)).collect();
        let Some(node) = (!running.is_empty()).then(|| self.rng.pick(&running).clone()) else { return };
        let mut size = configured.replica.or(configured.disperse).map_or(1, |size| size as usize);
        let mut bricks: Vec<&Brick> = configured.bricks.iter().collect();
        let (mut replica, mut arbiter) = (configured.replica, configured.arbiter);
        if size < bricks.len() && self.has_fault(30) {
            bricks.truncate(size);
        }
        if replica == Some(3) && self.has_fault(35) {
            bricks = bricks.chunks(3).flat_map(|set| &set[..2]).copied().collect();
            (size, replica, arbiter) = (2, Some(2), None);
        }
        if bricks.len() > size && self.has_fault(5) {
            bricks.rotate_left(1);
        }
        let mut args: Vec<String> = ["volume", "create", name].map(str::to_owned).into();
        let count = |word: &str, count: u32| [word.to_owned(), count.to_string()];
        args.extend(replica.into_iter().flat_map(|n| count("replica", n)));
        args.extend(arbiter.into_iter().flat_map(|n| count("arbiter", n)));
        args.extend(configured.disperse.into_iter().flat_map(|n| count("disperse", n)));
        for brick in &bricks {
            self.prepare_disk(configured, brick);
            let names = if self.is_done(60) {
                vec![self.storage_name(&machine_of(brick))]
            } else {
                self.names(&machine_of(brick))
            };
            args.push(format!("{}:{}", self.rng.pick(&names), brick.path));
        }
        args.push("force".to_owned());
        let args: Vec<&str> = args.iter().map(String::as_str).collect();
        if self.gluster(&node, &args) {
            self.use_volume(&node, name, configured, &bricks);
        }
    }

    /// Creates the parent directory of a brick: mounts the disk that bricklayer would mount, or uses the root
    /// partition.
    fn prepare_disk(&mut self, volume: &Volume, brick: &Brick) {
        let mount_point = mount_point(brick);
        let mut world = self.sim.world();
        if brick.device.is_some() && !world.nodes[&machine_of(brick)].mounts.contains_key(&mount_point) {
            world.give_storage(&machine_of(brick), &device_of(brick), &mount_point);
        } else if volume.allow_root_partition {
            world.node_mut(&machine_of(brick)).make_directories(&mount_point);
        }
    }

    /// Sets options of a new volume, starts it, and lets clients write. `node` runs the commands.
    fn use_volume(&mut self, node: &Machine, name: &str, configured: &Volume, bricks: &[&Brick]) {
        let set =
            |setup: &Self, option: &str, value: &str| setup.gluster(node, &["volume", "set", name, option, value]);
        for (option, value) in super::spec_gen::options(self.rng, 25) {
            set(self, &option, &value);
        }
        if self.has_fault(25) {
            // An option that an earlier spec contained, with bricklayer's list of the options that it manages.
            set(self, "performance.quick-read", "off");
            let managed = configured.options.keys().cloned().chain(["performance.quick-read".to_owned()]);
            set(self, "user.bricklayer.options", &managed.collect::<Vec<_>>().join(";"));
        }
        if self.rng.chance(80) {
            self.gluster(node, &["volume", "start", name]);
            self.write_data(node, name, configured.replica.is_some(), bricks);
            if self.has_fault(15) {
                self.gluster(node, &["volume", "stop", name]);
            }
        }
        let victim = *self.rng.pick(bricks);
        if self.has_fault(6) {
            self.lose_brick(victim);
        }
    }

    /// Lets clients write, sometimes while a brick is offline. `node` runs the commands.
    fn write_data(&mut self, node: &Machine, name: &str, is_replicated: bool, bricks: &[&Brick]) {
        let victim = *self.rng.pick(bricks);
        // It does not matter if too few bricks are online to write.
        let write = |setup: &mut Self, most: usize| {
            let count = 1 + setup.rng.below(most) as u64;
            _ = setup.sim.world().write_files(name, count);
        };
        if self.rng.chance(70) {
            write(self, 300);
        }
        if self.fault_factor > 1 && is_replicated && self.has_fault(5) {
            // A split-brain.
            self.sim.world().cause_split_brain(&machine_of(victim), victim.path.as_str());
        }
        if self.has_fault(30) {
            self.sim.world().kill_brick(&machine_of(victim), victim.path.as_str());
            if self.rng.chance(70) {
                write(self, 300);
            }
            // A copy of the generator decides, so that this does not change the choices that follow.
            if self.rng.clone().chance(30) {
                // The next heal crawl skips some files, and the one after it comes too late for the test.
                self.sim.world().left_behind.insert(name.to_owned(), 5);
            }
            if self.rng.chance(40) {
                self.gluster(node, &["volume", "start", name, "force"]);
            }
        }
    }

    /// Unmounts the file system of a brick and removes its mount unit, or deletes the directory of the brick.
    fn lose_brick(&mut self, brick: &Brick) {
        let mount_point = mount_point(brick);
        let mut world = self.sim.world();
        world.kill_brick(&machine_of(brick), brick.path.as_str());
        let unit = brick.path.parent().map(|parent| mount_unit_name(&parent)).unwrap_or_default();
        let node = world.node_mut(&machine_of(brick));
        if self.rng.chance(50) && node.mounts.remove(&mount_point).is_some() {
            node.units.remove(&unit);
            node.files.remove(&format!("/etc/systemd/system/{unit}"));
        } else if let Some(filesystem) = node.filesystem_mut(brick.path.as_str()) {
            filesystem.directories.remove(brick.path.as_str());
        }
    }

    /// Mounts a volume on some of its nodes, in one of several ways.
    fn mount(&mut self, mount: &Mount) {
        let path = mount.path.as_str();
        let unit = mount_unit_name(&mount.path);
        for node in self.spec.nodes.keys().filter(|node| mount.is_on(node)).map(Machine::from) {
            let source = format!("localhost:/{}", mount.volume);
            let text = |header: &str, options: &str| {
                format!(
                    "{header}[Mount]\nWhat={source}\nWhere={path}\nType=glusterfs\nOptions={options}\n\n[Install]\n\
                     WantedBy=multi-user.target\n"
                )
            };
            let file = format!("/etc/systemd/system/{unit}");
            match self.rng.below(10 / self.fault_factor) {
                // With `mount`, without a unit.
                0 if simulator::can_mount(&self.sim.world(), &node, &source, "") => {
                    let active =
                        ActiveMount { source, fstype: "fuse.glusterfs".to_owned(), tcp_timeout: None, dirsync: false };
                    let mut world = self.sim.world();
                    world.node_mut(&node).make_directories(path);
                    world.node_mut(&node).mounts.insert(path.to_owned(), active);
                }
                // With a unit that a user wrote.
                1 => self.sim.world().node_mut(&node).put(&file, &text("", "log-level=INFO"), "644"),
                // With a unit from an earlier spec: enabled and started, only started, or only enabled.
                number @ 2..5 => {
                    let text = text("# bricklayer: mount of cluster test\n", "log-level=ERROR");
                    self.sim.world().node_mut(&node).put(&file, &text, "644");
                    let verb: &[&str] = [&["enable", "--now"][..], &["start"], &["enable"]][number - 2];
                    self.sim.by_hand(&node, "systemctl", &[verb, &[&unit]].concat());
                }
                _ => {}
            }
        }
    }

    /// Randomly alters brick devices and directories, as interrupted `apply` runs and deleted volumes would leave them.
    fn leave_remains(&mut self) {
        for (volume, brick) in all_bricks(self.spec) {
            let is_present = volume.state != VolumeState::Absent;
            if is_present && brick.device.is_some() && self.has_fault(15) {
                self.change_device(brick);
            }
            let mut world = self.sim.world();
            let node = world.node_mut(&machine_of(brick));
            let is_mounted = volume.allow_root_partition || node.mounts.contains_key(&mount_point(brick));
            if !is_mounted || node.is_directory(brick.path.as_str()) {
                continue;
            }
            let has_volume_id = self.rng.chance(12);
            if has_volume_id || self.rng.chance(10) {
                node.make_directories(brick.path.as_str());
                let is_used = self.rng.chance(15);
                if let Some(directory) = node.directory_mut(brick.path.as_str()).filter(|_| has_volume_id) {
                    directory.volume_id = Some("11111111-2222-4333-8444-555555555555".to_owned());
                    directory.indexed = is_used;
                }
            }
        }
        for node in self.nodes() {
            if self.fault_factor > 1 && self.spec.hosts == Hosts::Managed && self.has_fault(15) {
                self.sim.world().node_mut(&node).put("/etc/hosts", "127.0.0.1\tlocalhost\n", "644");
            }
            if self.rng.chance(8) {
                let policy = "#!/bin/sh\n# bricklayer: hold\nexit 101\n";
                self.sim.world().node_mut(&node).put("/usr/sbin/policy-rc.d", policy, "755");
            }
            if self.rng.chance(5) {
                let hosts = "127.0.0.1\tlocalhost\n# bricklayer test: begin\n10.9.9.9\told\n# bricklayer test: end\n";
                self.sim.world().node_mut(&node).put("/etc/hosts", hosts, "644");
            }
        }
    }

    /// Removes a blank device, or puts a file system on it.
    fn change_device(&mut self, brick: &Brick) {
        let kind = ["xfs", "ext4", ""][self.rng.below(3)];
        let mut world = self.sim.world();
        let node = world.node_mut(&machine_of(brick));
        let device = device_of(brick);
        if node.devices.get(&device).is_some_and(Option::is_none) {
            match kind {
                "" => _ = node.devices.remove(&device),
                kind => _ = node.devices.insert(device, Some(LocalFilesystem::new(kind))),
            }
        }
    }

    fn disable_glusterd(&self, node: &Machine) {
        self.sim.by_hand(node, "systemctl", &["disable", "--now", "glusterd"]);
    }

    /// Sometimes takes down a simulated node, glusterd or link, so that bricklayer starts during an outage.
    fn cause_outage(&mut self) {
        let nodes = self.nodes();
        let node = self.rng.pick(&nodes).clone();
        let other = self.rng.pick(&nodes).clone();
        match self.rng.below(20 / self.fault_factor.min(2)) {
            0 | 1 => self.sim.world().cut_power(&node, None),
            2 => self.sim.world().kill_glusterd(&node),
            3 => self.disable_glusterd(&node),
            8.. if self.fault_factor > 1 => self.disable_glusterd(&node),
            4 if node != other => {
                // The operator can observe that a link is down only after glusterd has noticed it.
                self.sim.world().cut_link(&node, &other, Some(90_000));
                self.sim.advance(Duration::from_secs(30));
            }
            5 => {
                for node in &nodes {
                    self.sim.by_hand(node, "systemctl", &["stop", "glusterd"]);
                }
            }
            _ => {}
        }
        // After 60 seconds, the other nodes have noticed the outage. After 0 or 1, they have not.
        let seconds = [0, 1, 60][self.rng.below(3)];
        self.sim.advance(Duration::from_secs(seconds));
    }
}
