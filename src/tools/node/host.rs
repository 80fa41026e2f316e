//! Reads what can keep a new node from working, and formats the commands that open ports in its firewall.

use std::collections::BTreeSet;
use std::fmt;

use super::installation::{Installation, OwnFile};
use crate::model::{Command, Output, Program, Query, ReadError, Script, script};
use crate::tools::{rows, succeeded};

/// Reports what can keep a new node from working: its firewall, its kernel and its package manager.
const QUERY_HOST: Script = script!("query-host", "kernel.sh", "query-host.sh");

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HostSetup {
    pub firewall: Option<Firewall>,
    pub lacks: BTreeSet<KernelFeature>,
    pub enforces_selinux: bool,
    /// The ID and the name of the process that has the lock of dpkg.
    pub package_lock: Option<(u32, String)>,
    pub disabled_repositories: BTreeSet<Repository>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Firewall {
    Firewalld,
    Ufw,
    /// The chains that filter incoming packets, each with its family and table: `inet filter input`.
    Nftables(Vec<String>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum KernelFeature {
    Fuse,
    /// `ss --kill`, which closes the connections to a fenced node.
    SocketDestroy,
}

/// A repository of Rocky or Alma that a default installation does not use.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Repository {
    HighAvailability,
    Gluster,
}

/// One port, or a range of ports.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Ports {
    pub first: u16,
    pub last: u16,
    pub is_udp: bool,
}

impl Ports {
    /// glusterd's port (`GF_DEFAULT_BASE_PORT` in glusterfs).
    pub const GLUSTERD: Self = Self::tcp(24007);
    /// `base-port` and `max-port` in glusterd.vol.
    pub const BRICKS: Self = Self { last: 60999, ..Self::tcp(49152) };

    #[must_use]
    pub const fn tcp(port: u16) -> Self {
        Self { first: port, last: port, is_udp: false }
    }

    /// The port of Corosync's link with this number (`mcastport` in corosync.conf(5)).
    #[must_use]
    pub const fn corosync(link: u16) -> Self {
        Self { is_udp: true, ..Self::tcp(5405 + link) }
    }

    /// The first of the ports on `host`, as [`node::ports`](super::ports) takes it.
    #[must_use]
    pub fn on(self, host: &str) -> String {
        let (port, protocol) = (self.first, if self.is_udp { "/udp" } else { "" });
        if host.contains(':') { format!("[{host}]:{port}{protocol}") } else { format!("{host}:{port}{protocol}") }
    }

    fn protocol(self) -> &'static str {
        if self.is_udp { "udp" } else { "tcp" }
    }

    fn range(self, separator: char) -> String {
        if self.first == self.last { self.first.to_string() } else { format!("{}{separator}{}", self.first, self.last) }
    }
}

impl fmt::Display for Ports {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.range('-'), self.protocol())
    }
}

impl Firewall {
    /// The shell command that opens the ports. With nftables, that lasts until the rules are loaded again.
    #[must_use]
    pub fn open(&self, ports: &BTreeSet<Ports>) -> String {
        let each = |command: &dyn Fn(&Ports) -> String| ports.iter().map(command).collect::<Vec<_>>();
        match self {
            Self::Firewalld => {
                let options = each(&|ports| format!("--add-port={ports}")).join(" ");
                format!("firewall-cmd --permanent {options} && firewall-cmd --reload")
            }
            Self::Ufw => each(&|ports| format!("ufw allow {}/{}", ports.range(':'), ports.protocol())).join(" && "),
            Self::Nftables(chains) => {
                let rules = |chain| {
                    each(&|ports| {
                        format!("nft insert rule {chain} {} dport {} accept", ports.protocol(), ports.range('-'))
                    })
                };
                chains.iter().flat_map(rules).collect::<Vec<_>>().join(" && ")
            }
        }
    }
}

#[must_use]
pub fn setup() -> Query<HostSetup> {
    Query { command: Command::reads(Program::Script(QUERY_HOST), [""; 0]), read }
}

fn read(output: &Output) -> Result<HostSetup, ReadError> {
    succeeded(output, "sh")?;
    let (mut setup, mut chains) = (HostSetup::default(), Vec::new());
    for row in rows(&output.stdout)? {
        match row {
            ["firewall", "firewalld"] => setup.firewall = Some(Firewall::Firewalld),
            ["firewall", "ufw"] => setup.firewall = Some(Firewall::Ufw),
            // The name becomes part of a command that people paste.
            ["chain", chain] if chain.bytes().all(|b| b.is_ascii_alphanumeric() || b" _-".contains(&b)) => {
                chains.push(chain.to_owned());
            }
            ["chain", _] => {}
            ["lacks", "fuse"] => _ = setup.lacks.insert(KernelFeature::Fuse),
            ["lacks", "socket-destroy"] => _ = setup.lacks.insert(KernelFeature::SocketDestroy),
            ["selinux", "enforcing"] => setup.enforces_selinux = true,
            ["locked", process] => {
                let process = process.split_once(' ');
                setup.package_lock = process.and_then(|(pid, name)| Some((pid.parse().ok()?, name.to_owned())));
            }
            ["repository", "highavailability"] => _ = setup.disabled_repositories.insert(Repository::HighAvailability),
            ["repository", "gluster"] => _ = setup.disabled_repositories.insert(Repository::Gluster),
            [key, value] => return Err(ReadError::Garbled(format!("`{key} {value}`"))),
        }
    }
    if !chains.is_empty() {
        setup.firewall = Some(Firewall::Nftables(chains));
    }
    Ok(setup)
}

/// The configuration of needrestart, which restarts services after unattended upgrades on Ubuntu.
pub const NEEDRESTART_FILE: &str = "/etc/needrestart/conf.d/bricklayer.conf";
pub(crate) const NEEDRESTART: Installation = Installation {
    purpose: "keeps needrestart, if it is installed, from restarting the cluster's daemons",
    files: &[OwnFile::plain(NEEDRESTART_FILE, include_str!("needrestart.conf"))],
    ..Installation::NOTHING
};

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_firewall_gets_its_own_syntax() {
        let ports = [Ports::corosync(0), Ports::BRICKS].into();
        assert_eq!(
            Firewall::Firewalld.open(&ports),
            "firewall-cmd --permanent --add-port=5405/udp --add-port=49152-60999/tcp && firewall-cmd --reload"
        );
        assert_eq!(Firewall::Ufw.open(&ports), "ufw allow 5405/udp && ufw allow 49152:60999/tcp");
        assert_eq!(
            Firewall::Nftables(vec!["inet filter input".to_owned()]).open(&ports),
            "nft insert rule inet filter input udp dport 5405 accept && \
             nft insert rule inet filter input tcp dport 49152-60999 accept"
        );
    }
}
