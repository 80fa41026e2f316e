//! Simulates `ip address show to NETWORK`, which shows the interfaces that have an address in a network, and `ip route
//! list match ADDRESS`, which shows the route to the network of an address.

use std::net::{IpAddr, Ipv6Addr};

use crate::program::{Call, failed, printed};
use crate::world::node::Alias;
use crate::{NodeName, Output, World};

pub fn ip(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let network = match call.args {
        ["-oneline", "address", "show", "to", network] => network,
        ["-oneline", "-family", "inet", "route", "list", "match", address, "scope", "link"]
        | ["-oneline", "-family", "inet6", "route", "list", "match", address] => {
            return routes(world, at, address);
        }
        _ => return failed(255, "Command line is not complete. Try option \"help\"\n"),
    };
    let (network_ip, length) = network.rsplit_once('/').unwrap_or((network, "128"));
    let node = &world.nodes[at];
    let permanent = node.aliases.iter().enumerate().map(|(number, alias)| (number, alias.ip.as_str(), ""));
    // A floating address is a secondary address of the interface in the same network.
    let floating = node.resources.values().filter(|resource| resource.agent == "IPaddr2").filter_map(|resource| {
        let ip = resource.parameters.get("ip")?;
        let prefix = resource.parameters.get("cidr_netmask").map_or(prefix_of(ip), String::as_str);
        let number = node.aliases.iter().position(|alias| is_within(&alias.ip, ip, prefix))?;
        Some((number, ip.as_str(), "secondary "))
    });
    let shown = permanent.chain(floating).filter(|(_, ip, _)| is_within(ip, network_ip, length));
    let format_line = |(number, ip, label): (usize, &str, &str)| {
        let (family, label) =
            if ip.contains(':') { ("inet6", String::new()) } else { ("inet", format!("{label}eth{number}")) };
        format!(
            "{}: eth{number}    {family} {ip}/{length} scope global {label}\\       valid_lft forever preferred_lft forever\n",
            number + 2
        )
    };
    printed(shown.map(format_line).collect::<Vec<_>>().concat())
}

/// The prefix length that all networks of this address's family have on simulated nodes.
fn prefix_of(address: &str) -> &'static str {
    if address.contains(':') { "64" } else { "24" }
}

fn routes(world: &World, at: &NodeName, address: &str) -> Output {
    let prefix = prefix_of(address);
    let is_near = |alias: &Alias| is_within(&alias.ip, address, prefix);
    let format_line = |number: usize, own: &str| {
        if let Ok(ip) = own.parse::<Ipv6Addr>() {
            let network = Ipv6Addr::from_bits(ip.to_bits() >> 64 << 64);
            return format!("{network}/{prefix} dev eth{number} proto kernel metric 256 pref medium\n");
        }
        let network = own.rsplit_once('.').map_or("", |(network, _)| network);
        format!("{network}.0/{prefix} dev eth{number} proto kernel scope link src {own} \n")
    };
    // A simulated service runs with any address, so the first interface reaches each network that no node is in.
    if !world.nodes.values().flat_map(|node| &node.aliases).any(is_near) {
        return printed(format_line(0, address));
    }
    let aliases = world.nodes[at].aliases.iter().enumerate().filter(|(_, alias)| is_near(alias));
    printed(aliases.map(|(number, alias)| format_line(number, &alias.ip)).collect::<Vec<_>>().concat())
}

fn is_within(ip: &str, network: &str, length: &str) -> bool {
    let common_bits = match (ip.parse(), network.parse()) {
        (Ok(IpAddr::V4(ip)), Ok(IpAddr::V4(network))) if ip == network => u32::MAX,
        (Ok(IpAddr::V4(ip)), Ok(IpAddr::V4(network))) => (ip.to_bits() ^ network.to_bits()).leading_zeros(),
        (Ok(IpAddr::V6(ip)), Ok(IpAddr::V6(network))) => (ip.to_bits() ^ network.to_bits()).leading_zeros(),
        _ => return false,
    };
    length.parse().is_ok_and(|length: u32| common_bits >= length)
}
