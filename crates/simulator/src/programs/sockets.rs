//! Simulates the ports of Apache and of containers, and of the other programs that a test puts on a node.

use std::fmt::Write;

use crate::program::{Call, printed};
use crate::systemd::state::Active;
use crate::world::node::Node;
use crate::{NodeName, Output, World};

/// The sockets that a unit opens, as `ss` prints them: `tcp *:80`.
fn of_unit(node: &Node, unit: &str) -> Vec<String> {
    let text = |path: &str| node.files.get(path).map(|file| file.text.as_str());
    if let Some(program) = node.host.programs.get(unit).filter(|it| !it.sockets.is_empty()) {
        return program.sockets.clone();
    }
    if unit == "apache2.service" {
        let lines = text("/etc/apache2/ports.conf").unwrap_or("Listen 80").lines();
        let places = lines.filter_map(|line| line.strip_prefix("Listen ")?.split(' ').next());
        let places = places.filter(|place| place.rsplit(':').next().is_some_and(|it| it.parse::<u16>().is_ok()));
        let is_plain = |place: &&str| place.starts_with(|c: char| c.is_ascii_digit() || "[*".contains(c));
        return places
            .filter(is_plain)
            .map(|it| format!("tcp {}{it}", if it.contains(':') { "" } else { "*:" }))
            .collect();
    }
    // Podman then only forwards its ports.
    if text("/etc/containers/containers.conf.d/bricklayer.conf").is_some_and(|it| it.contains("reservation = false")) {
        return Vec::new();
    }
    let options = super::containers::settings(node, unit).or_else(|| text(&format!("/etc/systemd/system/{unit}")));
    let published = options.unwrap_or_default().split("\"--publish=").skip(1);
    let socket = |rest: &str| {
        let (ports, protocol) = rest.split_once('"')?.0.split_once('/')?;
        // Of a range, only the first port.
        Some(format!("{protocol} {}", ports.rsplit_once(':')?.0.split('-').next()?))
    };
    published.filter_map(socket).collect()
}

/// The units that run, including the programs of a test that have no unit file.
fn running(node: &Node) -> impl Iterator<Item = &String> {
    let units = node.units.iter().filter(|(_, unit)| unit.active == Active::Active).map(|(name, _)| name);
    units.chain(node.host.programs.keys().filter(|name| !node.units.contains_key(*name)))
}

/// The error of a unit whose port is taken.
#[must_use]
pub fn bind_error(node: &Node, unit: &str) -> Option<String> {
    let parts = |socket: &str| {
        let (protocol, place) = socket.split_once(' ')?;
        let (host, port) = place.rsplit_once(':')?;
        Some(((protocol.to_owned(), port.to_owned()), Some(host.to_owned()).filter(|it| it != "*" && it != "0.0.0.0")))
    };
    let is_taken = |socket: &String| {
        let others = running(node).filter(|it| *it != unit).flat_map(|it| of_unit(node, it));
        let mut pairs = others.filter_map(|other| parts(socket).zip(parts(&other)));
        pairs.any(|(one, other)| one.0 == other.0 && (one.1.is_none() || other.1.is_none() || one.1 == other.1))
    };
    Some(format!("listen {}: bind: address already in use", of_unit(node, unit).into_iter().find(is_taken)?))
}

/// Simulates `query-programs UNIT...`.
pub fn query(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let (node, mut text) = (&world.nodes[at], String::new());
    for unit in running(node) {
        for socket in of_unit(node, unit) {
            _ = writeln!(text, "listens\t{unit}\t{socket} {}", unit.trim_end_matches(".service"));
        }
        let Some(program) = node.host.programs.get(unit).filter(|_| call.args.contains(&unit.as_str())) else {
            continue;
        };
        _ = writeln!(text, "memory\t{unit}\t{}", program.memory);
        let is_replaced = |ms: &&u64| node.units.get(unit).is_some_and(|it| it.since_ms < **ms);
        for (path, _) in program.updates.iter().filter(|(_, ms)| is_replaced(ms)) {
            _ = writeln!(text, "replaced\t{unit}\t{path}");
        }
    }
    printed(text)
}

/// Simulates `supervisor connect HOST PORT...`. Each program answers, unless a firewall is in the way.
#[must_use]
pub fn connect(world: &World, at: &NodeName, host: &str, ports: &[&str]) -> Output {
    let has_address =
        |node: &Node| node.resources.values().any(|it| it.parameters.get("ip").is_some_and(|it| it == host));
    let is_open = |(name, node): (&NodeName, &Node)| {
        let is_closed = |port: &&str| {
            node.host.silent_ports.contains(*port) || (name != at && node.closed_ports.contains(&format!("{port}/tcp")))
        };
        node.is_on() && has_address(node) && !ports.iter().all(is_closed)
    };
    printed(if world.nodes.iter().any(is_open) { "passed\t-\n" } else { "failed\ttimed out\n" })
}
