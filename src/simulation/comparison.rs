//! Compares simulated clusters by what their users can notice.
//!
//! Each run draws new identities, ports and process ids and takes a different time, so the states of two clusters are
//! never equal as data.

use std::collections::{BTreeMap, BTreeSet};

use crate::desired::{MountState, Spec, VolumeState};
use crate::model::AbsPath;
use crate::tools::gluster::LAYOUT;
use crate::tools::gluster_options;
use crate::tools::systemd::mount_unit_name;
use crate::transport::simulated::{Active, Directory, LocalFilesystem, Machine, Node, Volume, World};

/// The state of a cluster as text lines, without what differs between equivalent clusters.
pub type NormalizedState = BTreeSet<String>;

/// The persistent state of a simulated cluster, as text lines that can be compared.
pub fn normalize(world: &World, spec: &Spec) -> NormalizedState {
    let normalizer = StateNormalizer { world, spec };
    let resources = world.nodes.values().filter(|node| node.is_on()).flat_map(|node| node.resources.keys());
    let resources = resources.map(|id| format!("the cluster runs {id}"));
    world
        .nodes
        .iter()
        .flat_map(|(name, node)| {
            let lines = normalizer.node(node).into_iter().map(move |line| format!("{name} {line}"));
            lines.chain(file_lines(name, node))
        })
        .chain(resources)
        .collect()
}

/// Whether two states of one cluster are the same, including their transient parts. `changed` is the node that most
/// likely differs. It is compared first, which saves time.
pub fn is_same<'a>(before: &'a World, after: &'a World, spec: &'a Spec, changed: &Machine) -> bool {
    let (old, new) = (&before.nodes[changed], &after.nodes[changed]);
    let is_same_in = |lines: fn(&StateNormalizer<'a>, &Node) -> Vec<String>| {
        lines(&StateNormalizer { world: before, spec }, old) == lines(&StateNormalizer { world: after, spec }, new)
    };
    // Most commands change one part of the node. Formatting only the parts whose data differs finds that part quickly.
    persistent_files(old).eq(persistent_files(new))
        && old.journal.files == new.journal.files
        && (old.glusterd == new.glusterd || is_same_in(StateNormalizer::glusterd))
        && (old.packages == new.packages && old.units == new.units || is_same_in(StateNormalizer::software))
        && (old.root == new.root && old.devices == new.devices || is_same_in(StateNormalizer::storage))
        && (old.pacemaker.cib == new.pacemaker.cib || cib_lines(old).eq(cib_lines(new)))
        && is_same_in(StateNormalizer::node)
        && normalize(before, spec) == normalize(after, spec)
        && transient_state(before) == transient_state(after)
}

/// The short-lived state of a simulated cluster that commands can change: Pacemaker's recorded failures, files that
/// daemons have not reloaded yet, and self-heal crawls.
fn transient_state(world: &World) -> NormalizedState {
    let crawl = |(volume, start_ms): (&String, &u64)| format!("a heal crawl of {volume} started at {start_ms}");
    let mut lines: NormalizedState = world.crawled.iter().map(crawl).collect();
    for (name, node) in &world.nodes {
        for (member, state) in node.pacemaker.cib.iter().flat_map(|cib| &cib.status) {
            let fail_counts = state.attributes.keys().filter(|key| key.starts_with("fail-count-"));
            lines.extend(fail_counts.map(|attribute| format!("{name} has {attribute} for {member}")));
            let failed = state.history.iter().filter(|(_, history)| history.failed().is_some());
            lines.extend(failed.map(|(id, _)| format!("{name} has recorded that {id} failed on {member}")));
        }
        lines.extend(node.files.contains_key("/run/bricklayer/tls-switch").then(|| format!("{name} is switching TLS")));
        let reloads = node.files.keys().filter(|path| path.starts_with("/run/bricklayer/changed/"));
        lines.extend(reloads.map(|path| format!("{name} has the note {path}")));
        for (path, file) in &node.files {
            let servers = node
                .resources
                .iter()
                .filter(|(_, resource)| resource.agent == "pgsql" && file.written_ms > resource.read_ms);
            lines.extend(servers.map(|(id, _)| format!("{name} {id} has not read {path}")));
            let unit = path.strip_prefix("/etc/systemd/system/");
            let drop_in = unit.and_then(|unit| unit.strip_suffix(".d/bricklayer.conf"));
            let unit = drop_in.or(unit).and_then(|unit| Some((unit, node.units.get(unit)?)));
            // systemd may have read the unit before its drop-in file existed.
            let is_unread = |read: Option<&String>| read.map_or(drop_in.is_some(), |read| *read != file.text);
            if let Some((unit, _)) = unit.filter(|(_, unit)| is_unread(unit.read.as_ref())) {
                lines.insert(format!("{name} systemd has not read {unit}"));
            }
        }
    }
    lines
}

/// The lasting state of what `spec` configures, without the remains of earlier specs.
pub fn normalize_configured(world: &World, spec: &Spec) -> NormalizedState {
    let present = spec.volumes.values().filter(|volume| volume.state != VolumeState::Absent);
    let bricks: Vec<&AbsPath> = present.flat_map(|volume| &volume.bricks).map(|brick| &brick.path).collect();
    let mounted = spec.mounts.values().filter(|mount| mount.state == MountState::Mounted);
    let mounts: Vec<AbsPath> = mounted.map(|mount| mount.path.clone()).collect();
    let brick_mounts = bricks.iter().filter_map(|brick| brick.parent());
    let mount_points: BTreeSet<String> = brick_mounts.chain(mounts).map(|path| path.to_string()).collect();
    let units: BTreeSet<String> =
        mount_points.iter().filter_map(|path| Some(mount_unit_name(&AbsPath::new(path).ok()?))).collect();
    let is_configured = |line: &String| {
        let mut words = line.split(' ').skip(1);
        let (kind, name) = (words.next().unwrap_or_default(), words.next().unwrap_or_default());
        match kind {
            "directory" => bricks.iter().any(|brick| brick.as_str() == name),
            "mount" => mount_points.contains(name),
            "unit" => units.contains(name) || name == "glusterd.service",
            "file" => name == "/etc/hosts",
            // Only volumes that were expanded have been rebalanced. Roles are created while a service runs, and stay
            // when it is stopped.
            "device" | "rebalanced" | "roles" => false,
            _ => true,
        }
    };
    normalize(world, spec).into_iter().filter(is_configured).map(|line| without_history(&line)).collect()
}

/// Removes the traces of earlier specs from a line of normalized state: whether a brick was ever started, the spelling
/// of option values, `user.*` options (glusterd cannot reset them), sharding (it stays enabled), and timeouts that are
/// set to their defaults.
fn without_history(line: &str) -> String {
    let is_default = |word: &str| ["network.ping-timeout=42", "client.tcp-user-timeout=0"].contains(&word);
    let has_history =
        |word: &str| ["indexed=", "dirsync=", "user.", "features.shard="].iter().any(|start| word.starts_with(start));
    let is_relevant = |word: &&str| !has_history(word) && !is_default(word);
    let normalize_value = |word: &str| match word.split_once('=') {
        Some((name, "1GB")) => format!("{name}=1024MB"),
        Some((name, value)) => match gluster_options::parse_boolean(value) {
            Some(true) => format!("{name}=on"),
            Some(false) => format!("{name}=off"),
            None => word.to_owned(),
        },
        None => word.to_owned(),
    };
    line.split(' ').filter(is_relevant).map(normalize_value).collect::<Vec<_>>().join(" ")
}

/// The lines that are only in `a` (`-`) and only in `b` (`+`).
pub fn diff(a: &NormalizedState, b: &NormalizedState) -> String {
    let only_in = |sign: &str, a: &NormalizedState, b: &NormalizedState| {
        a.difference(b).fold(String::new(), |text, line| text + sign + &line.replace('\n', "\\n") + "\n")
    };
    only_in("- ", a, b) + &only_in("+ ", b, a)
}

/// The path and text of each file that survives a reboot. Corosync's key is random, so only its mode is compared.
fn persistent_files(node: &Node) -> impl Iterator<Item = (&String, &String)> {
    let files = node.files.iter().filter(|(path, _)| !path.starts_with("/run/"));
    files.map(|(path, file)| (path, if path == "/etc/corosync/authkey" { &file.mode } else { &file.text }))
}

/// The files and the CIB of a node, which are the largest part of its state.
fn file_lines(name: &Machine, node: &Node) -> Vec<String> {
    let files = persistent_files(node).map(|(path, content)| {
        // A certificate has a random key and the time of its creation before its names.
        let is_certificate = path.starts_with("/etc/bricklayer/tls/") && content.starts_with("simulated ");
        let content = content.rsplit_once(' ').filter(|_| is_certificate).map_or(content.as_str(), |(_, names)| names);
        format!("{name} file {path} {content}")
    });
    files.chain(cib_lines(node).map(|line| format!("{name} cib {line}"))).collect()
}

/// The configuration in the CIB of a node, without the identifiers of databases. They differ with each creation.
fn cib_lines(node: &Node) -> impl Iterator<Item = &str> {
    let cib = node.pacemaker.cib.as_ref().map_or("", |cib| cib.configuration.printed());
    cib.lines().filter(|line| !line.contains("bricklayer-database"))
}

struct StateNormalizer<'a> {
    world: &'a World,
    spec: &'a Spec,
}

impl StateNormalizer<'_> {
    /// The state of a node without its [`file_lines`].
    fn node(&self, node: &Node) -> Vec<String> {
        [Self::software, Self::storage, Self::glusterd].iter().flat_map(|part| part(self, node)).collect()
    }

    /// The power, packages, units and Corosync settings of a node.
    fn software(&self, node: &Node) -> Vec<String> {
        let foreign = self.foreign_mount_units(node);
        let mut lines = Vec::new();
        let mut line = |text: String| lines.push(text);
        line(format!("power {}", node.is_on()));
        node.packages.keys().for_each(|package| line(format!("package {package}")));
        // If the spec has no volumes, bricklayer does not manage glusterd.
        let is_managed = |unit: &str| !self.spec.volumes.is_empty() || unit != "glusterd.service";
        for (unit, state) in node.units.iter().filter(|(unit, _)| !foreign.contains_key(*unit) && is_managed(unit)) {
            let at_boot = state.wanted_by.as_deref().unwrap_or("off");
            let active = if state.active == Active::Failed { Active::Inactive } else { state.active };
            line(format!("unit {unit} {at_boot} {active:?}"));
        }
        if let Some(corosync) = node.corosync.as_ref().map(|corosync| &corosync.conf) {
            corosync.keys.iter().for_each(|(key, value)| line(format!("corosync {key}={value}")));
        }
        lines
    }

    /// The mounts, devices and directories of a node.
    fn storage(&self, node: &Node) -> Vec<String> {
        let foreign = self.foreign_mount_units(node);
        let mut lines = Vec::new();
        let mut line = |text: String| lines.push(text);
        node.sealed.iter().for_each(|path| line(format!("sealed {path}")));
        // Pacemaker chooses the node of a service, so its mounts may be on any node.
        let service_mounts = node.resources.values().filter_map(|resource| resource.parameters.get("directory"));
        let service_mounts: Vec<&String> = service_mounts.collect();
        let is_ignored = |path: &String| foreign.values().any(|at| at == path) || service_mounts.contains(&path);
        for (path, mount) in node.mounts.iter().filter(|(path, _)| !is_ignored(path)) {
            line(format!("mount {path} {} {}", mount.source, mount.fstype));
        }
        let devices = node.devices.iter().map(|(device, filesystem)| (device.as_str(), filesystem.as_ref()));
        for (device, filesystem) in devices.chain([("root", Some(&node.root))]) {
            line(format!("device {device} {}", filesystem.map_or("blank", |filesystem| &filesystem.kind)));
            if let Some(filesystem) = filesystem {
                self.directories(filesystem).into_iter().for_each(&mut line);
            }
        }
        lines
    }

    /// Mount units that bricklayer did not write, with their mount points. They may or may not be enabled at boot, so
    /// their state after a reboot is not compared.
    fn foreign_mount_units(&self, node: &Node) -> BTreeMap<String, String> {
        let mounts = self.spec.mounts.values().map(|mount| (mount_unit_name(&mount.path), mount.path.to_string()));
        let is_foreign = |unit: &String| {
            let file = node.files.get(&format!("/etc/systemd/system/{unit}"));
            file.is_some_and(|file| !file.text.starts_with("# bricklayer"))
        };
        mounts.filter(|(unit, _)| is_foreign(unit)).collect()
    }

    fn directories(&self, filesystem: &LocalFilesystem) -> Vec<String> {
        let line = |(path, directory): (&String, &Directory)| {
            let Directory {
                volume_id,
                indexed,
                files,
                blames,
                has_corrupt_file: _,
                split_brain,
                crawl_ms,
                process,
                databases,
                written_ms: _,
                indexed_ms: _,
                image: _,
                syncs_shards: _,
                reserved_bytes: _,
                has_dirsync_flag,
            } = directory;
            let volume = volume_id.as_ref().map_or("none", |id| self.volume_name(id));
            format!(
                "directory {path} volume={volume} indexed={indexed} files={files} blames={blames:?} \
                 split={split_brain} dirsync={has_dirsync_flag} crawl={} online={} databases={:?}",
                crawl_ms.is_some(),
                process.is_some() && self.should_run(volume),
                databases.iter().map(|(path, database)| (path, &database.version)).collect::<Vec<_>>()
            )
        };
        let databases = filesystem.directories.iter().flat_map(|(path, brick)| {
            brick.databases.values().map(move |all| format!("roles {path} {:?} {:?}", all.roles, all.databases))
        });
        filesystem.directories.iter().map(line).chain(databases).collect()
    }

    /// Whether the spec wants a volume to run. If it does not, but stopping the volume is not allowed, nothing restarts
    /// the bricks of the volume that fail.
    fn should_run(&self, volume: &str) -> bool {
        self.spec.volumes.get(volume).is_some_and(|volume| volume.state == VolumeState::Started)
    }

    fn volume_name(&self, id: &str) -> &str {
        let volumes = self.world.nodes.values().flat_map(|node| &node.glusterd.volumes);
        volumes.filter(|volume| volume.id == id).map(|volume| volume.name.as_str()).next().unwrap_or("unknown")
    }

    /// The peers, by their storage names, and the volumes that a node's glusterd has.
    fn glusterd(&self, node: &Node) -> Vec<String> {
        let rebalanced = node.glusterd.volumes.iter().filter(|volume| volume.rebalance.is_some());
        let rebalanced = rebalanced.map(|volume| format!("rebalanced {}", volume.name));
        let peer = |peer: &crate::transport::simulated::Peer| {
            let name = self.world.node_with(&peer.uuid)?;
            let configured = self.spec.nodes.get_key_value(name.as_str());
            let storage_name = configured.map_or(name.as_str(), |(name, node)| node.storage(name));
            let has_storage_name = peer.names.iter().any(|known| known == storage_name);
            Some(format!("peer {name} rejected={} named={has_storage_name}", peer.rejected))
        };
        node.glusterd
            .peers
            .iter()
            .filter_map(peer)
            .chain(node.glusterd.volumes.iter().map(volume))
            .chain(rebalanced)
            .collect()
    }
}

fn volume(volume: &Volume) -> String {
    let Volume { name, replica, arbiter, disperse, redundancy, bricks, options, .. } = volume;
    let bricks: Vec<String> = bricks.iter().map(|brick| format!("{}:{}", brick.host, brick.path)).collect();
    // A volume whose layout was fixed after an expansion is as good as one that never needed it.
    let is_compared = |(name, value): &&(String, String)| name != LAYOUT || value != "done";
    let options: BTreeMap<&String, &String> =
        options.iter().filter(is_compared).map(|(name, value)| (name, value)).collect();
    let append = |text, (name, value): (&&String, &&String)| format!("{text} {name}={}", value.replace(' ', "_"));
    let options = options.iter().fold(String::new(), append);
    let shape = format!("{replica}/{arbiter}/{disperse}/{redundancy}");
    format!("volume {name} started={} {shape} {}{options}", volume.started(), bricks.join(","))
}
