//! Simulates `ip address show to NETWORK`, which shows the interfaces that have an address in a network, and `ip route
//! list match ADDRESS`, which shows the route to the network of an address.

use crate::program::{Call, failed, printed};
use crate::world::node::Alias;
use crate::{NodeName, Output, World};

pub fn ip(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let network = match call.args {
        ["-oneline", "address", "show", "to", network] => network,
        ["-oneline", "-family", "inet", "route", "list", "match", address, "scope", "link"] => {
            return routes(world, at, address);
        }
        _ => return failed(255, "Command line is not complete. Try option \"help\"\n"),
    };
    let (network_ip, length) = network.rsplit_once('/').unwrap_or((network, "32"));
    let node = &world.nodes[at];
    let permanent = node.aliases.iter().enumerate().map(|(number, alias)| (number, alias.ip.as_str(), ""));
    // A floating address is a secondary address of the interface in the same network.
    let floating = node.resources.values().filter(|resource| resource.agent == "IPaddr2").filter_map(|resource| {
        let ip = resource.parameters.get("ip")?;
        let prefix = resource.parameters.get("cidr_netmask").map_or(PREFIX, String::as_str);
        let number = node.aliases.iter().position(|alias| is_within(&alias.ip, ip, prefix))?;
        Some((number, ip.as_str(), "secondary "))
    });
    let shown = permanent.chain(floating).filter(|(_, ip, _)| is_within(ip, network_ip, length));
    let format_line = |(number, ip, label): (usize, &str, &str)| {
        format!(
            "{}: eth{number}    inet {ip}/{length} scope global {label}eth{number}\\       valid_lft forever preferred_lft forever\n",
            number + 2
        )
    };
    printed(shown.map(format_line).collect::<Vec<_>>().concat())
}

/// All networks of simulated nodes have this prefix length.
const PREFIX: &str = "24";

fn routes(world: &World, at: &NodeName, address: &str) -> Output {
    let aliases = world.nodes[at].aliases.iter().enumerate().filter(|(_, alias)| is_within(&alias.ip, address, PREFIX));
    let format_line = |(number, alias): (usize, &Alias)| {
        let network = alias.ip.rsplit_once('.').map_or("", |(network, _)| network);
        format!("{network}.0/{PREFIX} dev eth{number} proto kernel scope link src {} \n", alias.ip)
    };
    printed(aliases.map(format_line).collect::<Vec<_>>().concat())
}

fn is_within(ip: &str, network: &str, length: &str) -> bool {
    let bits = |text: &str| text.parse::<std::net::Ipv4Addr>().ok().map(u32::from);
    let (Some(ip), Some(network), Ok(length)) = (bits(ip), bits(network), length.parse::<u32>()) else { return false };
    let shift = 32 - length.min(32);
    shift == 32 || ip >> shift == network >> shift
}
