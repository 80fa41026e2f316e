//! Writes and parses `corosync.conf`.
//!
//! Files are compared setting by setting, with the keys of the running Corosync's cmap, such as `totem.token`. There is
//! one exception: nodes are identified by name instead of by their position in the list. Otherwise, an added node could
//! look like a change of all nodes after it.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use crate::tools::MARK;

/// The settings of a `corosync.conf`, by key.
pub type Keys = BTreeMap<String, String>;

/// The content of a `corosync.conf` that bricklayer writes.
pub struct Conf<'a> {
    /// The object named in the file's `# bricklayer:` header comment, such as `cluster cluster01`.
    pub owner: &'a str,
    pub cluster: &'a str,
    /// The token timeout, in milliseconds.
    pub token: u64,
    /// The consensus timeout, in milliseconds. `None` for Corosync's default.
    pub consensus: Option<u64>,
    pub members: Vec<NodeListEntry<'a>>,
    pub device: Option<QuorumDeviceSection<'a>>,
}

/// A node in the node list.
pub struct NodeListEntry<'a> {
    pub name: &'a str,
    pub id: u32,
    /// The address of each link, preferred link first.
    pub links: Vec<&'a str>,
}

pub struct QuorumDeviceSection<'a> {
    /// The host of corosync-qnetd.
    pub host: &'a str,
    /// The algorithm of the quorum device: `ffsplit` or `lms`.
    pub algorithm: &'static str,
    /// The TLS mode for the connection to corosync-qnetd: `off`, `on` or `required`.
    pub tls: &'static str,
    /// The number of votes of the quorum device. `None` for Corosync's default.
    pub votes: Option<usize>,
}

impl Conf<'_> {
    /// The text of the file. Corosync uses its defaults for settings that are not included.
    #[must_use]
    pub fn text(&self) -> String {
        let Self { owner, cluster, token, consensus, members, device } = self;
        let consensus = consensus.map(|consensus| format!("\tconsensus: {consensus}\n")).unwrap_or_default();
        let mut text = format!(
            "{MARK} {owner}\ntotem {{\n\tversion: 2\n\tcluster_name: {cluster}\n\ttransport: knet\n\
             \tcrypto_cipher: aes256\n\tcrypto_hash: sha256\n\ttoken: {token}\n{consensus}}}\n\nnodelist {{\n"
        );
        for NodeListEntry { name, id, links } in members {
            let _ = write!(text, "\tnode {{\n\t\tname: {name}\n\t\tnodeid: {id}\n");
            for (number, address) in links.iter().enumerate() {
                let _ = writeln!(text, "\t\tring{number}_addr: {address}");
            }
            text += "\t}\n";
        }
        text += "}\n\nquorum {\n\tprovider: corosync_votequorum\n";
        if members.len() == 2 && device.is_none() {
            text += "\ttwo_node: 1\n";
        }
        if members.len() > 1 {
            text += "\twait_for_all: 1\n";
        }
        if let Some(device) = device {
            text += &device.text(members.len());
        }
        text + "}\n\nlogging {\n\tto_syslog: yes\n\tto_logfile: no\n\tto_stderr: no\n}\n"
    }
}

impl QuorumDeviceSection<'_> {
    /// The device's part of the section `quorum`.
    ///
    /// If `votes` is set, `expected_votes` must be set too. Otherwise Corosync expects only the votes of the nodes, and
    /// one node with the device is enough for `wait_for_all`. With Corosync 3.1.7, a node that came back alone after a
    /// power loss of both nodes had quorum.
    fn text(&self, members: usize) -> String {
        let Self { host, algorithm, tls, votes } = self;
        let expected = votes.map(|votes| format!("\texpected_votes: {}\n", members + votes)).unwrap_or_default();
        let votes = votes.map(|votes| format!("\t\tvotes: {votes}\n")).unwrap_or_default();
        format!(
            "{expected}\tdevice {{\n\t\tmodel: net\n{votes}\t\tnet {{\n\t\t\thost: {host}\n\
             \t\t\talgorithm: {algorithm}\n\t\t\ttls: {tls}\n\t\t}}\n\t}}\n"
        )
    }
}

/// Parses any `corosync.conf`. Lines that Corosync would reject are ignored.
#[must_use]
pub fn keys(text: &str) -> Keys {
    let mut settings = BTreeMap::new();
    let mut open_sections: Vec<String> = Vec::new();
    let mut nodes = 0;
    for line in text.lines().map(str::trim).filter(|line| !line.starts_with('#')) {
        if let Some((section, _)) = line.split_once('{') {
            let section = section.trim();
            if section == "node" && open_sections == ["nodelist"] {
                open_sections.push(format!("node.{nodes}"));
                nodes += 1;
            } else {
                open_sections.push(section.to_owned());
            }
        } else if line.starts_with('}') {
            open_sections.pop();
        } else if let Some((key, value)) = line.split_once(':') {
            let path = open_sections.iter().map(String::as_str).chain([key.trim()]).collect::<Vec<_>>().join(".");
            settings.insert(path, value.trim().to_owned());
        }
    }
    by_name(settings)
}

/// Replaces the index of each node in the keys with its name, if it has one: `nodelist.node.0.nodeid` becomes
/// `nodelist.node.node01.nodeid`. Its IPv6 addresses get their shortest spelling.
pub(super) fn by_name(settings: Keys) -> Keys {
    const NODE: &str = "nodelist.node.";
    let split =
        |key: &str| key.strip_prefix(NODE)?.split_once('.').map(|(index, rest)| (index.to_owned(), rest.to_owned()));
    let name_of = |(key, value): (&String, &String)| match split(key)? {
        (index, rest) if rest == "name" => Some((index, value.clone())),
        _ => None,
    };
    let names: BTreeMap<String, String> = settings.iter().filter_map(name_of).collect();
    let with_name = |(key, value): (String, String)| match split(&key) {
        Some((index, rest)) => {
            let value = value.parse().map_or(value, |ip: std::net::Ipv6Addr| ip.to_string());
            (format!("{NODE}{}.{rest}", names.get(&index).unwrap_or(&index)), value)
        }
        None => (key, value),
    };
    settings.into_iter().map(with_name).collect()
}

/// Whether `text` is the example `corosync.conf` from Debian's package, and not a user's configuration.
#[must_use]
pub fn is_packaged(text: &str) -> bool {
    is_example(&keys(text))
}

/// Whether these are the settings of that example.
#[must_use]
pub fn is_example(keys: &Keys) -> bool {
    let addresses = keys.iter().filter(|(key, _)| key.starts_with("nodelist.") && key.ends_with("_addr"));
    let addresses: BTreeSet<&str> = addresses.map(|(_, address)| address.as_str()).collect();
    keys.get("totem.cluster_name").is_some_and(|name| name == "debian") && addresses == BTreeSet::from(["127.0.0.1"])
}

#[cfg(test)]
mod tests {
    use super::*;

    fn conf(nodes: &[&'static str], device: Option<QuorumDeviceSection<'static>>) -> String {
        let member = |(index, name): (usize, &&'static str)| {
            let id = u32::try_from(index).unwrap() + 1;
            NodeListEntry { name, id, links: vec!["10.0.0.1", "10.0.1.1"] }
        };
        let members = nodes.iter().enumerate().map(member).collect();
        let consensus = (nodes.len() == 2).then_some(2_000);
        Conf { owner: "cluster c1", cluster: "c1", token: 20_000, consensus, members, device }.text()
    }

    #[test]
    fn the_written_file_has_the_expected_settings() {
        let text = conf(&["node01", "node02"], None);
        assert!(text.starts_with("# bricklayer: cluster c1\n"));
        let keys = keys(&text);
        let expected = [
            ("totem.token", "20000"),
            ("totem.consensus", "2000"),
            ("totem.crypto_cipher", "aes256"),
            ("totem.crypto_hash", "sha256"),
            ("nodelist.node.node02.nodeid", "2"),
            ("nodelist.node.node02.ring1_addr", "10.0.1.1"),
            ("quorum.provider", "corosync_votequorum"),
            ("quorum.two_node", "1"),
            ("quorum.wait_for_all", "1"),
        ];
        for (key, value) in expected {
            assert_eq!(keys.get(key).map(String::as_str), Some(value), "{key} in\n{text}");
        }
    }

    #[test]
    fn only_two_nodes_have_two_node_and_a_single_node_waits_for_nobody() {
        let three = keys(&conf(&["a", "b", "c"], None));
        assert_eq!((three.get("quorum.two_node"), three["quorum.wait_for_all"].as_str()), (None, "1"));
        assert_eq!(three.get("totem.consensus"), None, "Corosync uses its default");
        let one = keys(&conf(&["a"], None));
        assert_eq!((one.get("quorum.two_node"), one.get("quorum.wait_for_all")), (None, None));
    }

    #[test]
    fn two_nodes_with_a_device_expect_three_votes_and_wait_for_all() {
        let device = |votes| QuorumDeviceSection { host: "qd1", algorithm: "ffsplit", tls: "required", votes };
        let with_device = keys(&conf(&["a", "b"], Some(device(Some(1)))));
        assert_eq!(with_device.get("quorum.two_node"), None);
        assert_eq!((&*with_device["quorum.expected_votes"], &*with_device["quorum.wait_for_all"]), ("3", "1"));
        let expected = ["net", "1", "qd1", "ffsplit", "required"];
        let found = ["model", "votes", "net.host", "net.algorithm", "net.tls"];
        assert_eq!(found.map(|key| &with_device[&format!("quorum.device.{key}")]), expected);
        // If Corosync determines the votes of the device itself, it also calculates the sum.
        let default = keys(&conf(&["a", "b"], Some(device(None))));
        assert!(!default.contains_key("quorum.expected_votes") && !default.contains_key("quorum.device.votes"));
    }

    #[test]
    fn comments_blank_lines_and_spaces_are_ignored() {
        let text =
            "  # totem {\ntotem{\n\n token :  3000 \n #token: 1\n}\nnodelist {\n node {\n ring0_addr: fe80::1\n }\n}\n";
        let expected = [("totem.token", "3000"), ("nodelist.node.0.ring0_addr", "fe80::1")];
        let found = keys(text);
        let found: Vec<(&str, &str)> = found.iter().map(|(key, value)| (key.as_str(), value.as_str())).collect();
        assert_eq!(found.len(), 2);
        for pair in expected {
            assert!(found.contains(&pair), "{found:?}");
        }
    }

    #[test]
    fn an_added_node_changes_no_setting_of_the_others() {
        let (two, three) = (keys(&conf(&["b", "c"], None)), keys(&conf(&["b", "c", "a"], None)));
        let settings_of_b = |keys: &Keys| {
            keys.iter().filter(|(key, _)| key.contains(".b.")).map(|(k, v)| (k.clone(), v.clone())).collect::<Keys>()
        };
        assert_eq!(settings_of_b(&two), settings_of_b(&three));
    }

    #[test]
    fn recognises_the_example_file_from_debians_package() {
        let example = "totem {\n\tversion: 2\n\tcluster_name: debian\n}\nnodelist {\n\tnode {\n\t\tname: node1\n\t\tnodeid: 1\n\
                       \t\tring0_addr: 127.0.0.1\n\t}\n}\n";
        assert!(is_packaged(example));
        assert!(!is_packaged(&example.replace("127.0.0.1", "10.0.0.1")));
        assert!(!is_packaged(&example.replace("debian", "prod")));
        assert!(!is_packaged("totem {\n\tcluster_name: debian\n}\n"));
    }
}
