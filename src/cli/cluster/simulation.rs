//! Prepares the simulated cluster of a spec, so that `apply` finds what an administrator would have prepared.
//!
//! The nodes are new Debian machines whose names all resolve. Each brick has a mounted file system, unless the spec
//! gives it a device or allows the root file system. The cluster is saved in the state folder.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::path::Path;

use crate::desired::{Brick, FenceDevice, Node, Resource, Spec, Witness};
use crate::model::NodeName;
use crate::transport::simulated::{Alias, LocalFilesystem, Machine, Simulated, World, WorldFileError};

/// Loads or creates the simulated cluster in `state_folder`, and adds nodes and disks that are new in the spec.
pub(crate) fn open(spec: &Spec, state_folder: &Path) -> Result<Simulated, WorldFileError> {
    let simulated = Simulated::in_file(state_folder.join("world.json"));
    simulated.change(|world| {
        let new = World::empty(spec.nodes.iter().map(|(name, node)| (name.into(), addresses(name, node))));
        for (name, ip) in new.dns {
            world.dns.entry(name).or_insert(ip);
        }
        for (name, node) in new.nodes {
            world.nodes.entry(name).or_insert(node);
        }
        set_ip_addresses(world, spec);
        for volume in spec.volumes.values().filter(|volume| !volume.allow_root_partition) {
            for brick in &volume.bricks {
                add_disk(world, brick);
            }
        }
        make_room(world, spec);
        add_shared_storage(world, spec);
        add_fence_keys(world, spec);
        add_service_networks(world, spec);
        offer_packages(world, spec);
        if let Some(witness) = &spec.witness {
            world.add_machine(&(&Witness::machine()).into(), witness.host.as_str());
        }
    })?;
    Ok(simulated)
}

/// Gives the simulated nodes the IP addresses from the spec, which `hosts: managed` writes to `/etc/hosts`.
fn set_ip_addresses(world: &mut World, spec: &Spec) {
    for (name, node) in &spec.nodes {
        for address in [&node.addresses.storage, &node.addresses.cluster].into_iter().flatten() {
            if let Some(ip) = address.ip {
                world.set_ip(&name.into(), address.name.as_str(), ip);
            }
        }
    }
}

/// Gives each disk four times the size of all images: a restore or an upgrade also needs room beside them.
fn make_room(world: &mut World, spec: &Spec) {
    let images_kb: u64 = spec.mounts.values().filter_map(|mount| mount.image).map(|it| it.size.bytes() / 1024).sum();
    for node in world.nodes.values_mut().filter(|_| images_kb > 0) {
        node.grow_disks(4 * images_kb);
    }
}

/// Gives all nodes the disks and network shares that `Filesystem` resources mount, except GlusterFS volumes.
fn add_shared_storage(world: &mut World, spec: &Spec) {
    for resource in spec.services.values().flat_map(|service| &service.resources) {
        let Resource::Ocf(ocf) = resource else { continue };
        let kind = ocf.parameters.get("fstype").map_or("xfs", String::as_str);
        let Some(device) = ocf.parameters.get("device").filter(|_| ocf.is_filesystem() && kind != "glusterfs") else {
            continue;
        };
        for node in world.nodes.values_mut() {
            node.devices.entry(device.clone()).or_default().get_or_insert_with(|| LocalFilesystem::new(kind));
        }
    }
}

/// Creates the files that options of fence devices refer to. An administrator has to place them on real nodes.
fn add_fence_keys(world: &mut World, spec: &Spec) {
    let key_files = |device: &FenceDevice| {
        let files = ["identity_file", "password_script"].map(|option| device.options.get(option).cloned());
        files.into_iter().flatten().collect::<Vec<_>>()
    };
    for path in spec.fence_devices.values().flat_map(key_files) {
        for node in world.nodes.values_mut().filter(|node| !node.files.contains_key(&path)) {
            node.put(&path, "a simulated key\n", "600");
        }
    }
}

/// Adds the packages of services to the simulated repositories. The first package of a resource contains its unit.
fn offer_packages(world: &mut World, spec: &Spec) {
    for resource in spec.services.values().flat_map(|service| &service.resources) {
        for package in resource.settings().packages() {
            world.packages.entry(package.to_string()).or_default();
        }
        if let (Resource::Systemd(systemd), Some(package)) = (resource, resource.settings().packages().first()) {
            world.packages.entry(package.to_string()).or_default().insert(systemd.full_name());
        }
    }
}

/// Gives each simulated node an address in the network of each floating IP, with the numbers 11, 12, and so on.
fn add_service_networks(world: &mut World, spec: &Spec) {
    for resource in spec.services.values().flat_map(|service| &service.resources) {
        let Resource::Ip(service_ip) = resource else { continue };
        for (number, node) in (11_u32..).zip(world.nodes.values_mut()) {
            let ip = match service_ip.address.address {
                IpAddr::V4(address) => Ipv4Addr::from_bits(address.to_bits() & !0xff | number).to_string(),
                IpAddr::V6(address) => {
                    Ipv6Addr::from_bits(address.to_bits() & !0xffff | u128::from(number)).to_string()
                }
            };
            if !node.aliases.iter().any(|alias| alias.ip == ip) {
                node.aliases.push(Alias { name: None, ip });
            }
        }
    }
}

/// The names and addresses of a node on all networks.
fn addresses(name: &NodeName, node: &Node) -> Vec<String> {
    let networks = [&node.addresses.storage, &node.addresses.cluster].into_iter().flatten();
    std::iter::once(node.management(name).to_owned()).chain(networks.map(|at| at.name.to_string())).collect()
}

/// Adds the disk of a brick: a blank device if the spec names one, or else a file system that is mounted on the parent
/// folder of the brick.
fn add_disk(world: &mut World, brick: &Brick) {
    let machine = Machine::from(&brick.node);
    let Some(node) = world.nodes.get_mut(&machine) else { return };
    if let Some(device) = &brick.device {
        node.devices.entry(device.to_string()).or_insert(None);
        return;
    }
    let Some(mount_point) = brick.path.parent() else { return };
    let device = format!("/dev/mapper/bricks{}", mount_point.as_str().replace('/', "-"));
    // A `plan` for another disk must not hide the bricks that the node has there.
    if !node.devices.contains_key(&device) && !node.mounts.contains_key(mount_point.as_str()) {
        world.give_storage(&machine, &device, mount_point.as_str());
    }
}
