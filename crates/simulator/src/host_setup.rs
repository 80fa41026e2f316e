//! The ways in which a server can differ from a prepared one: its login, firewall, kernel and package manager.

use serde::{Deserialize, Serialize};

use super::call_and_output::{Call, printed};
use super::world::World;
use crate::{NodeName, Output};

/// The default is a server without obstacles.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct HostSetup {
    /// The user who runs the commands, unless it is root.
    pub user: Option<String>,
    /// The firewall that drops the node's closed ports, if it has any.
    pub firewall: Firewall,
    pub lacks_fuse: bool,
    pub enforces_selinux: bool,
    /// The ID and the name of the process that has the lock of dpkg.
    pub package_lock: Option<(u32, String)>,
    /// Whether the node uses only the default repositories of Rocky or Alma, which have no cluster packages.
    pub lacks_repositories: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Firewall {
    #[default]
    Firewalld,
    Ufw,
    Nftables,
}

impl HostSetup {
    pub(crate) fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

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
