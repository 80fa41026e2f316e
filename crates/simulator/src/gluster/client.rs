//! Decides whether a client can mount and use a Gluster volume.

use super::address_family::resolves_in;
use super::state::{BrickRef, Volume};
use crate::host::disk::ActiveMount;
use crate::program::{Call, printed};
use crate::tls::handshake::is_admitted;
use crate::{NodeName, Output, World};

/// Simulates `query-clients [VOLUME PATH]...`.
pub fn query_clients(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let line = |pair: &[&str]| {
        let [volume, path] = pair else { return String::new() };
        let timeout = world.nodes[at].mounts.get(*path).map(|mount| client_timeout(world, volume, mount));
        format!("{path}\t{}\n", timeout.map_or("-".to_owned(), |seconds| seconds.to_string()))
    };
    printed(call.args.chunks(2).map(line).collect::<String>())
}

/// How long the client of a mount waits for a silent brick, in seconds.
pub(crate) fn client_timeout(world: &World, volume: &str, mount: &ActiveMount) -> u64 {
    let ping = seconds(world, volume, "network.ping-timeout").unwrap_or(42);
    mount.tcp_timeout.filter(|tcp| *tcp > 0).map_or(ping, |tcp| tcp.min(ping))
}

/// The `client.tcp-user-timeout` that a new mount of `HOST:/VOLUME` gets.
pub(crate) fn tcp_timeout(world: &World, source: &str) -> Option<u64> {
    seconds(world, source.split_once(":/")?.1, "client.tcp-user-timeout")
}

/// The value of a volume option in seconds, if it is set.
fn seconds(world: &World, volume: &str, option: &str) -> Option<u64> {
    let options = &world.volume(volume)?.options;
    options.iter().find(|(name, _)| name == option)?.1.parse().ok()
}

/// Whether `mount` or `mount.glusterfs` accepts an option. The list has one option in each line, with `=` if it needs a
/// value.
fn is_mount_option(option: &str) -> bool {
    let name = option.split_inclusive('=').next().unwrap_or_default();
    name.to_ascii_lowercase().starts_with("x-") || include_str!("mount_options.txt").lines().any(|known| known == name)
}

/// Whether `at` can mount `HOST:/VOLUME`. This requires a reachable glusterd that has started the volume, and a
/// quorum of bricks.
#[must_use]
pub fn can_mount(world: &World, at: &NodeName, source: &str, options: &str) -> bool {
    let Some((host, volume)) = source.split_once(':') else { return false };
    let client_packages = ["glusterfs-client", "glusterfs-fuse"];
    if world.nodes[at].host.lacks_fuse
        || !options.split_terminator(',').all(is_mount_option)
        || !client_packages.iter().any(|package| world.nodes[at].packages.contains_key(*package))
    {
        return false;
    }
    let backups = options.split(',').find_map(|option| option.strip_prefix("backup-volfile-servers="));
    // The client looks up a name only in one family.
    let is_ipv6 = options.split(',').any(|option| option == "xlator-option=transport.address-family=inet6");
    let is_usable = |host: &&str| host.contains(':') || resolves_in(world, at, host, is_ipv6);
    let hosts = std::iter::once(host).chain(backups.into_iter().flat_map(backup_servers).filter(is_usable));
    let servers = hosts.filter_map(|host| world.node_called(at, host));
    let volume = volume.trim_start_matches('/');
    servers
        .filter(|server| world.reaches(at, server) && world.nodes[*server].serves())
        .filter_map(|server| world.nodes[server].volume(volume))
        .any(|volume| {
            volume.started() && has_quorum_of(world, at, volume, |brick| is_admitted(world, at, volume, brick))
        })
}

/// Splits a list of servers at each colon outside of brackets, as `mount.glusterfs` does.
fn backup_servers(list: &str) -> impl Iterator<Item = &str> {
    let mut is_inside = false;
    let is_separator = move |c: char| {
        is_inside = c == '[' || (is_inside && c != ']');
        c == ':' && !is_inside
    };
    list.split(is_separator).map(|server| server.trim_matches(['[', ']']))
}

/// Whether `at` can reach a quorum of bricks in every set of a volume.
#[must_use]
pub(crate) fn has_quorum(world: &World, at: &NodeName, volume: &Volume) -> bool {
    has_quorum_of(world, at, volume, |_| true)
}

fn has_quorum_of(world: &World, at: &NodeName, volume: &Volume, admits: impl Fn(&BrickRef) -> bool) -> bool {
    volume.bricks.chunks(volume.set_size()).all(|set| {
        let up = set.iter().filter(|brick| brick_answers(world, at, &brick.uuid, &brick.path) && admits(brick)).count();
        let needed = match (volume.disperse, set.len()) {
            (0, 0..=2) => 1,
            (0, len) => len / 2 + 1,
            (len, _) => len - volume.redundancy,
        };
        up >= needed
    })
}

/// Whether clients on `at` can use a brick.
#[must_use]
pub fn brick_answers(world: &World, at: &NodeName, uuid: &str, path: &str) -> bool {
    let is_reachable = world.node_with(uuid).is_some_and(|node| world.reaches(at, node));
    is_reachable && world.brick_is_up(uuid, path)
}
