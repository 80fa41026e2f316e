//! Generates random valid specs of small clusters, with every setting of nodes, volumes, bricks and mounts.

use std::collections::{BTreeMap, BTreeSet};

use super::seeds::Rng;
use crate::desired::{
    Addresses, Brick, Filesystem, Hosts, Mount, MountState, NetworkAddress, Node, Profile, Spec, TransportSpec, Volume,
    VolumeState, check_all,
};
use crate::model::{AbsPath, Address, ClusterName, MountName, NodeName, VolumeName};

pub fn spec(rng: &mut Rng) -> Spec {
    let count = [1, 2, 2, 3, 3, 4][rng.below(6)];
    let hosts = if rng.chance(25) { Hosts::Managed } else { Hosts::Unmanaged };
    let extra_networks = rng.below(3);
    let mut spec = Spec {
        hosts,
        nodes: (1..=count).map(|number| node(number, hosts, extra_networks)).collect(),
        ..Spec::new(ClusterName::new("test").unwrap(), TransportSpec::Simulated)
    };
    for number in 0..[0, 1, 1, 1, 1, 2, 2, 3][rng.below(8)] {
        let name = VolumeName::new(format!("vol{number}")).unwrap();
        let volume = volume(rng, &spec, &name);
        if rng.chance(60) {
            let (mount_name, mount) = mount(rng, &spec, &name, &volume);
            spec.mounts.insert(mount_name, mount);
        }
        spec.volumes.insert(name, volume);
    }
    checked(spec)
}

/// Returns the spec after checking that it is valid. A test of an invalid spec would prove nothing.
pub fn checked(spec: Spec) -> Spec {
    let findings = check_all(&spec);
    assert!(!findings.has_errors(), "{findings:#?}");
    spec
}

/// A node with addresses in up to two networks besides the management network: storage and cluster.
fn node(number: usize, hosts: Hosts, extra_networks: usize) -> (NodeName, Node) {
    let name = NodeName::new(format!("node{number:02}")).unwrap();
    let address = |name: String, ip: Option<String>| {
        Some(NetworkAddress { name: Address::new(name).unwrap(), ip: ip.map(|ip| ip.parse().unwrap()) })
    };
    let storage = match (hosts, extra_networks) {
        (Hosts::Managed, _) => address(format!("{name}m"), Some(format!("192.168.9.{}", 10 + number))),
        (Hosts::Unmanaged, 0) => None,
        (Hosts::Unmanaged, _) => address(format!("{name}m"), None),
    };
    let cluster =
        if extra_networks == 2 && hosts == Hosts::Unmanaged { address(format!("{name}h"), None) } else { None };
    (name, Node { id: None, disk: None, addresses: Addresses { management: None, cluster, storage } })
}

/// How a volume combines its bricks to sets.
#[derive(Clone, Copy)]
struct SetLayout {
    /// The number of bricks in each set.
    size: usize,
    replica: Option<u32>,
    arbiter: Option<u32>,
    disperse: Option<u32>,
}

const SET_LAYOUTS: [SetLayout; 6] = [
    SetLayout { size: 1, replica: None, arbiter: None, disperse: None },
    SetLayout { size: 2, replica: Some(2), arbiter: None, disperse: None },
    SetLayout { size: 3, replica: Some(3), arbiter: None, disperse: None },
    SetLayout { size: 3, replica: Some(3), arbiter: Some(1), disperse: None },
    SetLayout { size: 3, replica: None, arbiter: None, disperse: Some(3) },
    SetLayout { size: 4, replica: None, arbiter: None, disperse: Some(4) },
];

fn volume(rng: &mut Rng, spec: &Spec, name: &VolumeName) -> Volume {
    let nodes: Vec<NodeName> = spec.nodes.keys().cloned().collect();
    let possible: Vec<SetLayout> = SET_LAYOUTS.into_iter().filter(|layout| layout.size <= nodes.len()).collect();
    let layout = *rng.pick(&possible);
    let storage = BrickStorage::random(rng);
    let sets = 1 + rng.below(2);
    let bricks = (0..sets).flat_map(|set| brick_set(rng, &nodes, layout.size, name, set, storage)).collect();
    let state = match rng.below(100) {
        0..74 => VolumeState::Started,
        74..87 => VolumeState::Stopped,
        _ => VolumeState::Absent,
    };
    Volume {
        profile_by_default: None,
        replica: layout.replica,
        arbiter: layout.arbiter,
        disperse: layout.disperse,
        redundancy: layout.disperse.filter(|_| rng.chance(50)).map(|_| 1),
        bricks,
        absent_bricks: Vec::new(),
        migration: None,
        profile: profile(rng),
        options: options(rng, 35),
        quota: BTreeMap::new(),
        lockstep: None,
        lockstep_by_default: false,
        clients: None,
        verify: None,
        allow_root_partition: storage == BrickStorage::Root,
        state,
    }
}

/// The kind of file system on which the bricks of a volume are.
#[derive(Clone, Copy, PartialEq, Eq)]
enum BrickStorage {
    /// A separate file system that the user has mounted.
    Separate,
    Root,
    /// A device that bricklayer formats and mounts.
    Device(Filesystem),
}

impl BrickStorage {
    fn random(rng: &mut Rng) -> Self {
        match rng.below(10) {
            0..5 => Self::Separate,
            5..7 => Self::Root,
            7..9 => Self::Device(Filesystem::Xfs),
            _ => Self::Device(Filesystem::Ext4),
        }
    }

    fn of(volume: &Volume) -> Self {
        match volume.bricks.first().and_then(|brick| brick.filesystem) {
            _ if volume.allow_root_partition => Self::Root,
            Some(filesystem) => Self::Device(filesystem),
            None => Self::Separate,
        }
    }
}

fn brick_set(
    rng: &mut Rng,
    nodes: &[NodeName],
    size: usize,
    volume: &VolumeName,
    set: usize,
    storage: BrickStorage,
) -> Vec<Brick> {
    let first = rng.below(nodes.len());
    (0..size).map(|at| brick(&nodes[(first + at) % nodes.len()], volume, set, storage)).collect()
}

fn brick(node: &NodeName, volume: &VolumeName, set: usize, storage: BrickStorage) -> Brick {
    let path = match storage {
        BrickStorage::Root => format!("/srv/{volume}-{set}/brick"),
        BrickStorage::Separate | BrickStorage::Device(_) => format!("/bricks/{volume}-{set}/brick"),
    };
    let (device, filesystem) = match storage {
        BrickStorage::Device(filesystem) => {
            (Some(AbsPath::new(format!("/dev/{volume}-{set}")).unwrap()), Some(filesystem))
        }
        BrickStorage::Separate | BrickStorage::Root => (None, None),
    };
    Brick { node: node.clone(), path: AbsPath::new(path).unwrap(), device, filesystem }
}

fn profile(rng: &mut Rng) -> Option<Profile> {
    match rng.below(10) {
        0 => Some(Profile::DbWorkload),
        1 => Some(Profile::Virt),
        _ => None,
    }
}

/// Volume options for generated specs, each with three valid values. Some values are synonyms.
const OPTIONS: [(&str, [&str; 3]); 6] = [
    ("network.ping-timeout", ["10", "20", "42"]),
    ("performance.cache-size", ["64MB", "1GB", "1024MB"]),
    ("performance.io-cache", ["on", "off", "enable"]),
    ("performance.read-ahead", ["off", "no", "on"]),
    ("cluster.lookup-optimize", ["on", "enable", "true"]),
    ("user.purpose", ["tests", "simulation", "both of them"]),
];

pub fn options(rng: &mut Rng, percent: usize) -> BTreeMap<String, String> {
    let chosen = rng.subset(percent, &OPTIONS);
    chosen.into_iter().map(|(name, values)| (name.to_owned(), (*rng.pick(&values)).to_owned())).collect()
}

fn mount(rng: &mut Rng, spec: &Spec, name: &VolumeName, volume: &Volume) -> (MountName, Mount) {
    let nodes: Vec<NodeName> = spec.nodes.keys().cloned().collect();
    let subset: BTreeSet<NodeName> = rng.subset(60, &nodes).into_iter().collect();
    let state =
        if volume.state == VolumeState::Started && rng.chance(85) { MountState::Mounted } else { MountState::Absent };
    let options = if rng.chance(40) { vec!["log-level=WARNING".to_owned()] } else { Vec::new() };
    let path = AbsPath::new(format!("/gl/{name}")).unwrap();
    let nodes = Some(subset).filter(|subset| !subset.is_empty());
    (MountName::new(format!("gl-{name}")).unwrap(), Mount { nodes, state, ..Mount::new(name.clone(), path, options) })
}

/// Whether the volume is started and has enough bricks that a test can create it smaller and have it expanded.
pub fn may_have_grown(volume: &Volume) -> bool {
    let size = volume.replica.or(volume.disperse).map_or(1, |size| size as usize);
    volume.state == VolumeState::Started && (volume.bricks.len() > size || volume.replica == Some(3))
}

/// The spec after a random edit: settings are changed, volumes are expanded, stopped or removed, or a node is added.
pub fn edited(rng: &mut Rng, spec: &Spec) -> Spec {
    let mut next = spec.clone();
    if rng.chance(15) && next.nodes.len() < 4 {
        let has_cluster_network = next.nodes.values().any(|node| node.addresses.cluster.is_some());
        let extra_networks = if has_cluster_network {
            2
        } else {
            usize::from(next.nodes.values().any(|n| n.addresses.storage.is_some()))
        };
        next.nodes.extend([node(next.nodes.len() + 1, next.hosts, extra_networks)]);
    }
    let nodes: Vec<NodeName> = next.nodes.keys().cloned().collect();
    let names: Vec<VolumeName> = next.volumes.keys().cloned().collect();
    for name in names {
        let volume = next.volumes.get_mut(&name).expect("the name is from the map");
        match rng.below(9) {
            // The bricks of a deleted volume keep their marks, so it cannot be created there again.
            _ if volume.state == VolumeState::Absent => {}
            0 | 1 => volume.options = options(rng, 35),
            2 => volume.profile = profile(rng),
            3 | 4 if volume.state == VolumeState::Started => expand(rng, volume, &name, &nodes),
            5 => volume.state = VolumeState::Stopped,
            6 => volume.state = VolumeState::Absent,
            7 => volume.state = VolumeState::Started,
            _ => {}
        }
        let state = volume.state;
        for mount in next.mounts.values_mut().filter(|mount| mount.volume == name) {
            match state {
                VolumeState::Started if rng.chance(20) => mount.state = MountState::Absent,
                VolumeState::Started if rng.chance(20) => mount.state = MountState::Mounted,
                VolumeState::Started => {}
                VolumeState::Stopped | VolumeState::Absent => mount.state = MountState::Absent,
            }
        }
    }
    checked(next)
}

/// Adds a brick set to a volume, or a third brick to each replica set of two.
fn expand(rng: &mut Rng, volume: &mut Volume, name: &VolumeName, nodes: &[NodeName]) {
    let storage = BrickStorage::of(volume);
    let size = volume.replica.or(volume.disperse).map_or(1, |size| size as usize);
    let sets = volume.bricks.len() / size;
    if volume.replica == Some(2) && nodes.len() > 2 && rng.chance(60) {
        volume.replica = Some(3);
        volume.arbiter = rng.chance(50).then_some(1);
        let expanded = volume.bricks.chunks(2).enumerate().flat_map(|(set, bricks)| {
            let third = nodes.iter().find(|node| bricks.iter().all(|brick| brick.node != **node));
            bricks.iter().cloned().chain(third.map(|node| brick(node, name, set, storage)))
        });
        volume.bricks = expanded.collect();
    } else if sets < 3 {
        let new_set = brick_set(rng, nodes, size, name, sets, storage);
        volume.bricks.extend(new_set);
    }
}
