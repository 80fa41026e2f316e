//! Controls which bricks the service's client can reach.

use std::net::IpAddr;

use brick::GLUSTERD_PORT;
use rustix::net::netlink::NETFILTER;

use super::netlink::{self, Answers};
use crate::daemon::setup::{CGROUP_ROOT, control_group, group_name};
use crate::daemon::state::Reach;
use crate::error::Result;
use crate::system::commands::{Run, command, memory_file};
use crate::system::time::seconds;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rules {
    pub reach: Reach,
    /// The addresses of the only current replica.
    pub current: Vec<IpAddr>,
    /// Those of each brick without which the client can go on.
    pub spare: Vec<IpAddr>,
    pub has_detour: bool,
}

pub struct Firewall {
    table: String,
    /// The expression for the sockets of the client.
    client: String,
    loaded: Option<Rules>,
    /// The generation of nftables at which the table was last seen.
    checked: Option<Vec<u8>>,
}

fn address(direction: &str, address: &IpAddr) -> String {
    format!("{} {direction} {address}", if address.is_ipv4() { "ip" } else { "ip6" })
}

/// It rises with each transaction.
fn generation() -> Option<Vec<u8>> {
    const GET_GENERATION: u16 = 0x0A10;
    let answer = netlink::request(NETFILTER, GET_GENERATION, Answers::One, &[0; 4]).ok()?.pop()?;
    netlink::attribute(answer.get(4..)?, 1).map(<[u8]>::to_vec)
}

impl Firewall {
    pub fn new(volume: &str) -> Self {
        let group = control_group(volume).display().to_string();
        let client = format!("socket cgroupv2 level 1 \"{}\"", group.trim_start_matches(CGROUP_ROOT));
        Self { table: group_name(volume), client, loaded: None, checked: None }
    }

    /// Whether the kernel has these rules. Another program may have removed them.
    pub fn has(&mut self, rules: &Rules) -> bool {
        let now = generation();
        if self.loaded.is_some() && (now.is_none() || now != self.checked) {
            self.checked = now;
            if command!("nft", "list", "chain", "inet", &self.table, "output").run_within(seconds(10)).is_err() {
                self.loaded = None;
            }
        }
        self.loaded.as_ref() == Some(rules)
    }

    /// Changes the rules in one transaction.
    pub fn load(&mut self, rules: &Rules) -> Result<()> {
        self.loaded = None;
        command!("nft", "-f", "-").stdin(memory_file(&self.text(rules))?).run()?;
        self.loaded = Some(rules.clone());
        Ok(())
    }

    fn text(&self, rules: &Rules) -> String {
        let Self { table, client, .. } = self;
        let mut lines = vec![format!("table inet {table}\ndelete table inet {table}\ntable inet {table} {{")];
        // GlusterFS 11 keeps trying a wrong port of a brick until a connection to it succeeds. This leads the first
        // connection to each port to the glusterd of the same host, and the client asks that for the right port. It makes
        // the kernel track all connections, so it applies only after a pause in which the client has missed a brick.
        if rules.has_detour {
            let first = format!("tcp flags syn tcp dport != {{ 53, {GLUSTERD_PORT} }} tcp dport != @tried");
            lines.push("set tried { type inet_service; flags dynamic; }".to_owned());
            lines.push("chain detour { type nat hook output priority -100;".to_owned());
            lines.push(format!("{first} {client} add @tried {{ tcp dport }} dnat to :{GLUSTERD_PORT}\n}}"));
        }
        // If a connection closes, the client fails its requests at once. So it does not learn that a spare brick has closed
        // one. The brick then looks silent, which gives the daemon time to lower the count.
        lines.push("chain input { type filter hook input priority -10;".to_owned());
        if rules.reach != Reach::Current {
            let ends = format!("tcp flags & (fin | rst) != 0 tcp sport != {GLUSTERD_PORT}");
            lines.extend(rules.spare.iter().map(|it| format!("{ends} {} {client} drop", address("saddr", it))));
        }
        lines.push("}\nchain output { type filter hook output priority -10;".to_owned());
        if rules.reach != Reach::Both {
            lines.extend(rules.current.iter().map(|it| format!("{} accept", address("daddr", it))));
            lines.extend(
                ["ip daddr 127.0.0.1", "ip6 daddr ::1"].map(|it| format!("{it} tcp dport {GLUSTERD_PORT} accept")),
            );
            let verdict = if rules.reach == Reach::Held { "drop" } else { "reject with tcp reset" };
            lines.push(format!("tcp dport != 53 {client} {verdict}"));
        }
        lines.join("\n") + "\n}\n}\n"
    }
}
