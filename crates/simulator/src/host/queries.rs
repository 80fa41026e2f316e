//! Simulates the programs and scripts with which bricklayer reads the state of a node.
//!
//! The `README.md` beside each script describes its output.

use super::disk::LocalFilesystem;
use super::packages::is_held;
use super::state::RootFault;
use crate::gluster::address_family::resolves_in;
use crate::program::{Call, printed};
use crate::{NodeName, Output, World, rgmanager};

/// How long `query-ports` waits for a connection.
const CONNECT_TIMEOUT_MS: u64 = 2000;
/// The memory of every simulated machine.
const MEMORY_KIB: u64 = 8 * 1024 * 1024;

/// Simulates the script `query-node PACKAGE...`, which prints a node's OS, clock, memory and package versions.
pub fn query_node(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let node = &world.nodes[at];
    let clock = world.clock_of(node);
    let uptime = world.clock_ms - node.booted_ms;
    let hold = if is_held(node) { "yes" } else { "no" };
    let mut text = format!(
        "os\t{}\nfamily\t{}\nhostname\t{at}\nclock\t{}.{:03}000000\nuptime\t{}.{:02}\n\
         memory\t{MEMORY_KIB}\nhold\t{hold}\n",
        node.os,
        node.family,
        clock / 1000,
        clock % 1000,
        uptime / 1000,
        uptime % 1000 / 10,
    );
    if let Some(user) = &node.host.user {
        text.extend(["user\t", user, "\n"]);
    }
    if node.packages.contains_key(rgmanager::state::PACKAGE) {
        text += "rgmanager\tyes\n";
    }
    for package in call.args {
        let version = node.version_of(package).unwrap_or("-");
        text.extend(["package\t", package, "\t", version, "\n"]);
    }
    printed(text)
}

/// Simulates the script `query-filesystems`, which prints the room on the root disk.
pub fn query_filesystems(world: &mut World, at: &NodeName, _: &Call<'_>) -> Output {
    let node = &world.nodes[at];
    let (size, free) = node.filesystem("/").map_or((0, 0), |root| (root.size_kb, root.free_kb));
    let inodes = if node.host.root_fault == Some(RootFault::NoInodes) { 0 } else { 1_900_000 };
    let access = if node.host.root_fault == Some(RootFault::ReadOnly) { "ro" } else { "rw" };
    printed(format!("system\t/\t{size}\t{free}\t{inodes}\t{access}\n"))
}

/// Simulates the script `query-durability PATH...`, which prints the file system of each brick.
pub fn query_durability(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let node = &world.nodes[at];
    let line = |path: &&str| {
        let (at, directory) = (node.mount_of(path), node.directory(path));
        let (source, kind, dirsync) = match node.mounts.get(at) {
            Some(mount) => (mount.source.as_str(), &mount.fstype, mount.dirsync),
            None => ("/dev/vda", &node.root.kind, false),
        };
        let has_flag = directory.is_some_and(|it| it.has_dirsync_flag);
        let state = if dirsync {
            "dirsync"
        } else if has_flag {
            "flag"
        } else {
            "-"
        };
        let usage = if directory.is_some_and(|it| it.indexed) { "used" } else { "unused" };
        format!("{path}\t{at}\t{source}\t{kind}\t{state}\t{usage}\n")
    };
    printed(call.args.iter().map(line).collect::<String>())
}

/// Simulates the script `query-devices DEVICE...`, which prints each block device's file system type and mount point.
pub fn query_devices(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let node = &world.nodes[at];
    let line = |device: &&str| {
        let state = match node.devices.get(*device) {
            None => "absent",
            Some(None) => "blank",
            Some(Some(filesystem)) => &filesystem.kind,
        };
        format!("{device}\t{state}\t{}\n", node.mount_point(device).unwrap_or("-"))
    };
    printed(call.args.iter().map(line).collect::<String>())
}

/// Simulates the script `query-uuids DEVICE...`, which prints the names in `/dev/disk/by-uuid` with their devices.
pub fn query_uuids(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let mut text = String::new();
    for (device, filesystem) in &world.nodes[at].devices {
        let Some(name) = filesystem.as_ref().and_then(LocalFilesystem::by_uuid) else { continue };
        let same = call.args.iter().rfind(|arg| **arg == device || **arg == name);
        text.extend([&name, "\t", same.copied().unwrap_or("-"), "\n"]);
    }
    printed(text)
}

/// Simulates the script `query-names NAME...`, which resolves host names on a node.
pub fn query_names(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let line = |name: &&str| {
        let addresses = world.resolve(at, name).join(" ");
        format!("{name}\t{}\n", if addresses.is_empty() { "-" } else { &addresses })
    };
    printed(call.args.iter().map(line).collect::<String>())
}

/// Simulates `query-ports HOST:PORT...`.
pub fn query_ports(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let mut text = String::new();
    for target in call.args {
        let state = port_state(world, at, target);
        if state == "silent" {
            world.hang_ms = world.hang_ms.max(CONNECT_TIMEOUT_MS);
        }
        text += &[target, "\t", state, "\n"].concat();
    }
    printed(text)
}

pub(crate) fn port_state(world: &World, at: &NodeName, target: &str) -> &'static str {
    let (host, port) = target.rsplit_once(':').unwrap_or((target, ""));
    let host = host.trim_start_matches('[').trim_end_matches(']');
    if world.resolve(at, host).is_empty() {
        return "unresolved";
    }
    let network = world.network_of(at, host);
    let Some(name) = world.node_called(at, host).filter(|name| world.reaches_over(at, name, network)) else {
        return "silent";
    };
    let node = &world.nodes[name];
    let is_udp = port.ends_with("/udp");
    let is_closed = node.closed_ports.contains(&if is_udp { port.to_owned() } else { format!("{port}/tcp") });
    // Each link of Corosync binds to its own address and port.
    let mut links = node.corosync.iter().flat_map(|it| it.conf.nodes()).flat_map(|entry| &entry.addresses);
    let is_bound = |(number, address): (&usize, &String)| {
        port == format!("{}/udp", 5405 + number) && world.resolve(name, address) == world.resolve(at, host)
    };
    if is_closed || links.any(is_bound) {
        return "silent";
    }
    let open = match port.parse::<u16>() {
        Ok(22) => true,
        Ok(24007) => node.serves() && (node.glusterd.uses_ipv6 || resolves_in(world, at, host, false)),
        Ok(port) => node.processes().any(|(_, process)| process.port == port),
        Err(_) => false,
    };
    if open { "open" } else { "refused" }
}
