//! Simulates which address families glusterd and its bricks use, and the script that reads that.

use crate::program::{Call, printed};
use crate::tls::handshake::reaches_glusterd;
use crate::world::node::Node;
use crate::{NodeName, Output, World};

pub(crate) const FILE: &str = "/etc/glusterfs/glusterd.vol";
pub(crate) const OPTION: &str = "transport.address-family";
/// The relevant lines of the file in the package.
pub(crate) const PACKAGED: &str =
    "volume management\n    type mgmt/glusterd\n#   option transport.address-family inet6\nend-volume\n";

fn family_in(line: &str) -> Option<&str> {
    match line.split_whitespace().collect::<Vec<_>>()[..] {
        ["option", OPTION, family] => Some(family),
        _ => None,
    }
}

pub(crate) fn is_configured_for_ipv6(node: &Node) -> bool {
    node.files.get(FILE).is_some_and(|file| file.text.lines().rev().find_map(family_in) == Some("inet6"))
}

pub(crate) fn name(is_ipv6: bool) -> &'static str {
    if is_ipv6 { "inet6" } else { "inet" }
}

/// Whether `at` resolves `host` to an address of this family.
pub(crate) fn resolves_in(world: &World, at: &NodeName, host: &str, is_ipv6: bool) -> bool {
    world.resolve(at, host).iter().any(|address| address.contains(':') == is_ipv6)
}

/// Whether the glusterd of `at` can connect to the one of `other` as `host`. It uses only its own family.
pub(crate) fn can_connect(world: &World, at: &NodeName, other: &NodeName, host: &str) -> bool {
    let is_ipv6 = world.nodes[at].glusterd.uses_ipv6;
    resolves_in(world, at, host, is_ipv6)
        && (!is_ipv6 || world.nodes[other].glusterd.uses_ipv6)
        && reaches_glusterd(world, at, other)
}

/// Simulates `query-family`.
pub(crate) fn query(world: &mut World, at: &NodeName, _: &Call<'_>) -> Output {
    let node = &world.nodes[at];
    if !node.packages.contains_key("glusterfs-server") {
        return printed("-\t-\n");
    }
    let running = if node.serves() { name(node.glusterd.uses_ipv6) } else { "-" };
    printed(format!("{}\t{running}\n", name(is_configured_for_ipv6(node))))
}

pub(crate) fn configure_ipv6(node: &mut Node) {
    // The simulated clusters of earlier releases lack the file.
    let old = node.files.get(FILE).map_or(PACKAGED, |file| &file.text);
    let kept: Vec<&str> = old.lines().filter(|line| family_in(line).is_none()).collect();
    let text = kept.join("\n").replace("end-volume", &format!("    option {OPTION} inet6\nend-volume")) + "\n";
    node.put(FILE, &text, "644");
}
