//! Corosync's links: their addresses in a configuration, and whether they are connected.

use std::collections::BTreeMap;
use std::fmt::Write;

use super::{DAEMON, Keys};
use crate::model::{Command, Output, Program, Query, ReadError};
use crate::tools::succeeded;

/// The address of each node, by its name.
pub type Link = BTreeMap<String, String>;
/// The links by their number.
pub type Links = BTreeMap<u8, Link>;

#[must_use]
pub fn of(keys: &Keys) -> Links {
    let address = |key: &str| {
        let (node, number) = key.strip_prefix("nodelist.node.")?.strip_suffix("_addr")?.rsplit_once(".ring")?;
        Some((node.to_owned(), number.parse::<u8>().ok()?))
    };
    let mut links = Links::new();
    for (key, value) in keys {
        if let Some((node, number)) = address(key) {
            links.entry(number).or_default().insert(node, value.clone());
        }
    }
    links
}

/// Replaces the links in a `corosync.conf` that bricklayer has written.
#[must_use]
pub fn replace(conf: &str, links: &Links) -> String {
    let (mut text, mut node) = (String::new(), "");
    for line in conf.lines().filter(|line| !line.starts_with("\t\tring")) {
        text.extend([line, "\n"]);
        node = line.strip_prefix("\t\tname: ").unwrap_or(node);
        for (number, link) in links.iter().filter(|_| line.starts_with("\t\tnodeid: ")) {
            let _ = link.get(node).map(|address| writeln!(text, "\t\tring{number}_addr: {address}"));
        }
    }
    text
}

/// Whether each link of the node is connected to all other nodes.
#[must_use]
pub fn connected() -> Query<BTreeMap<u8, bool>> {
    Query { command: Command::reads(Program::Tool("corosync-cfgtool"), ["-s"]), read: read_connected }
}

fn read_connected(output: &Output) -> Result<BTreeMap<u8, bool>, ReadError> {
    succeeded(output, DAEMON)?;
    let link = |text: &str| {
        let number = text.split_whitespace().next().and_then(|word| word.parse().ok());
        let nodes = text.lines().filter(|line| line.trim_start().starts_with("nodeid"));
        let states: Vec<&str> = nodes.filter_map(|line| line.split_whitespace().last()).collect();
        let is_connected = !states.is_empty() && states.iter().all(|it| ["localhost", "connected"].contains(it));
        Ok((number.ok_or_else(|| ReadError::Garbled("a link without a number".to_owned()))?, is_connected))
    };
    output.stdout.split("LINK ID ").skip(1).map(link).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_is_connected_only_if_it_reaches_all_nodes() {
        let link = |number: u8, third: &str| {
            format!(
                "LINK ID {number} udp\n\taddr\t= 192.168.9.11\n\tstatus:\n\t\tnodeid:          1:\tlocalhost\n\
                 \t\tnodeid:          2:\tconnected\n\t\tnodeid:          3:\t{third}\n"
            )
        };
        let stdout = format!("Local node ID 1, transport knet\n{}{}", link(0, "connected"), link(2, "disconnected"));
        assert_eq!(read_connected(&Output { stdout, ..Output::default() }), Ok([(0, true), (2, false)].into()));
    }
}
