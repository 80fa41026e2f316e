//! Finds network interfaces with ip(8), and bricks that no longer accept connections with ss(8).

use std::collections::BTreeSet;
use std::net::IpAddr;

use crate::model::{Command, Output, Program, Query, ReadError, Script, script};
use crate::tools::succeeded;

const QUERY_HUNG_BRICKS: Script = script!("query-hung-bricks", "query-hung-bricks.sh");

/// Finds the interfaces that have an address in `network`, such as `192.168.7.0/24`.
#[must_use]
pub fn interfaces(network: &str) -> Query<Vec<String>> {
    let args = ["-oneline", "address", "show", "to", network];
    Query { command: Command::reads(Program::Tool("ip"), args), read: read_interfaces }
}

/// Finds the addresses of a node in `network`.
#[must_use]
pub fn addresses(network: &str) -> Query<Vec<IpAddr>> {
    let read = |output: &Output| {
        let address = |line: &str| line.split_whitespace().nth(3)?.split('/').next()?.parse().ok();
        succeeded(output, "iproute2").map(|()| output.stdout.lines().filter_map(address).collect())
    };
    Query { command: interfaces(network).command, read }
}

fn read_interfaces(output: &Output) -> Result<Vec<String>, ReadError> {
    succeeded(output, "iproute2")?;
    // Example: `2: eth0    inet 192.168.7.11/24 brd … scope global eth0`. Virtual interfaces are listed as `eth0@if5`.
    let name = |line: &str| {
        let name = line.split_whitespace().nth(1)?;
        Some(name.split('@').next().unwrap_or(name).to_owned())
    };
    let mut names: Vec<String> = output.stdout.lines().filter_map(name).collect();
    names.sort();
    names.dedup();
    Ok(names)
}

/// Finds the interface whose network contains `address`. It reads the routing table in the same way as the resource
/// agent `IPaddr2` (`findif` in findif.sh of resource-agents).
#[must_use]
pub fn interfaces_to(address: IpAddr) -> Query<Vec<String>> {
    let (family, text) = (if address.is_ipv4() { "inet" } else { "inet6" }, address.to_string());
    let mut args = vec!["-oneline", "-family", family, "route", "list", "match", &text];
    if address.is_ipv4() {
        args.extend(["scope", "link"]);
    }
    Query { command: Command::reads(Program::Tool("ip"), args), read: read_routes }
}

fn read_routes(output: &Output) -> Result<Vec<String>, ReadError> {
    succeeded(output, "iproute2")?;
    // Example: `192.168.7.0/24 dev eth0 proto kernel scope link src 192.168.7.11`. The agent ignores routes without a
    // prefix length, such as `default`, and uses the smallest network.
    let route = |line: &str| {
        let (network, rest) = line.split_once(' ')?;
        let prefix: u8 = network.split_once('/')?.1.parse().ok()?;
        let mut words = rest.split_whitespace().skip_while(|word| *word != "dev");
        Some((prefix, words.nth(1)?.to_owned()))
    };
    Ok(output.stdout.lines().filter_map(route).max().map(|(_, interface)| interface).into_iter().collect())
}

/// Finds the brick processes that hang: they do not accept the TCP connections that wait for them.
///
/// Measured with a stopped glusterfsd (glusterfs 10.3): its clients disconnect after one ping-timeout and connect again
/// 3 s later. That connection is never accepted.
#[must_use]
pub fn unresponsive() -> Query<BTreeSet<u32>> {
    let read = |output: &Output| {
        succeeded(output, "iproute2").map(|()| output.stdout.lines().filter_map(|pid| pid.parse().ok()).collect())
    };
    Query { command: Command::reads(Program::Script(QUERY_HUNG_BRICKS), [""; 0]), read }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_interface_with_two_addresses_is_listed_once_and_without_its_peer() {
        let stdout = "1: lo    inet 127.0.0.1/8 scope host lo\\       valid_lft forever\n\
                      5: management@if6    inet 192.168.7.11/24 scope global management\n\
                      5: management@if6    inet 192.168.7.99/24 scope global secondary management\n";
        let output = Output { stdout: stdout.to_owned(), ..Output::default() };
        assert_eq!(read_interfaces(&output).unwrap(), ["lo", "management"]);
    }

    #[test]
    fn the_interface_of_the_smallest_network_is_used() {
        let stdout = "default via 192.168.7.1 dev eth9\n192.168.0.0/16 dev eth1 scope link\n\
                      192.168.7.0/24 dev eth0 proto kernel scope link src 192.168.7.11 \n";
        let output = Output { stdout: stdout.to_owned(), ..Output::default() };
        assert_eq!(read_routes(&output).unwrap(), ["eth0"]);
        assert_eq!(read_routes(&Output::default()).unwrap(), [""; 0]);
    }
}
