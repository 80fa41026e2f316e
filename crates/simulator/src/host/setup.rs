//! Reports the ways in which a server differs from a prepared one: its firewall, kernel and package manager.

use super::state::Firewall;
use crate::program::{Call, printed};
use crate::{NodeName, Output, World};

/// Simulates the script `query-host`.
pub fn query_host(world: &mut World, at: &NodeName, _: &Call<'_>) -> Output {
    let node = &world.nodes[at];
    let host = &node.host;
    let firewall = match host.firewall {
        Firewall::Firewalld => "firewall\tfirewalld\n",
        Firewall::Ufw => "firewall\tufw\n",
        Firewall::Nftables => "chain\tinet filter input\n",
    };
    let lock = host.package_lock.as_ref().map(|(pid, name)| format!("locked\t{pid} {name}\n")).unwrap_or_default();
    let lines = [
        (!node.closed_ports.is_empty(), firewall),
        (host.lacks_fuse, "lacks\tfuse\n"),
        (host.enforces_selinux, "selinux\tenforcing\n"),
        (true, lock.as_str()),
        (host.lacks_repositories, "repository\thighavailability\nrepository\tgluster\n"),
    ];
    printed(lines.into_iter().filter_map(|(applies, line)| applies.then_some(line)).collect::<String>())
}
