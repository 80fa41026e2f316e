//! Programs that agents and scripts run, but that the packages of a cluster do not depend on.

use super::{Family, NodeFacts};

/// The packages that contain a program. bricklayer installs the first of its family, unless a node has another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Helper {
    debian: &'static [&'static str],
    red_hat: &'static [&'static str],
}

/// `ip` and `ss`.
pub const IPROUTE: Helper = Helper { debian: &["iproute2"], red_hat: &["iproute"] };
/// Debian's two packages conflict, so installing the first would remove the second.
pub const ARPING: Helper = Helper { debian: &["iputils-arping", "arping"], red_hat: &["iputils"] };
pub const PING: Helper = Helper { debian: &["iputils-ping", "inetutils-ping"], red_hat: &["iputils"] };
/// `nft`.
pub const NFTABLES: Helper = Helper { debian: &["nftables"], red_hat: &["nftables"] };
/// `getfattr` and `setfattr`.
pub const ATTR: Helper = Helper { debian: &["attr"], red_hat: &["attr"] };
pub const MODPROBE: Helper = Helper { debian: &["kmod"], red_hat: &["kmod"] };
/// In the Red Hat family, the package of each fence agent depends on this and on [`SNMP`].
pub const IPMITOOL: Helper = Helper { debian: &["ipmitool"], red_hat: &[] };
/// `snmpget`, `snmpset` and `snmpwalk`.
pub const SNMP: Helper = Helper { debian: &["snmp"], red_hat: &[] };
pub const SSH: Helper = Helper { debian: &["openssh-client"], red_hat: &[] };
/// `ssh` and `ssh-keygen`, also without a fence agent.
pub const SSH_TOOLS: Helper = Helper { debian: &["openssh-client"], red_hat: &["openssh-clients"] };
pub const TELNET: Helper = Helper { debian: &["telnet", "inetutils-telnet"], red_hat: &["telnet"] };
pub const GNUTLS: Helper = Helper { debian: &["gnutls-bin"], red_hat: &[] };
pub const AMTTOOL: Helper = Helper { debian: &["amtterm"], red_hat: &[] };
pub const POWERMAN: Helper = Helper { debian: &["powerman"], red_hat: &[] };
pub const AZURE: Helper = Helper { debian: &["python3-azure"], red_hat: &[] };
pub const NOVA: Helper = Helper { debian: &["python3-novaclient"], red_hat: &[] };
pub const KEYSTONE: Helper = Helper { debian: &["python3-keystoneclient"], red_hat: &[] };
pub const OPENSHIFT: Helper = Helper { debian: &["python3-openshift"], red_hat: &[] };
pub const OPENSSL: Helper = Helper { debian: &["openssl"], red_hat: &["openssl"] };
/// `chattr` and `lsattr`.
pub const CHATTR: Helper = Helper { debian: &["e2fsprogs"], red_hat: &["e2fsprogs"] };
/// Debian 12 has all of Samba's VFS modules in this package. Later releases have them in `samba`.
pub const SAMBA_MODULES: Helper = Helper { debian: &["samba-vfs-modules"], red_hat: &[] };
pub const SMBCLIENT: Helper = Helper { debian: &["smbclient"], red_hat: &["samba-client"] };
pub const RSYNC: Helper = Helper { debian: &["rsync"], red_hat: &["rsync"] };
pub const XFS: Helper = Helper { debian: &["xfsprogs"], red_hat: &["xfsprogs"] };
pub const BTRFS: Helper = Helper { debian: &["btrfs-progs"], red_hat: &[] };
/// The Red Hat family has this and the next two in EPEL.
pub const PGBACKREST: Helper = Helper { debian: &["pgbackrest"], red_hat: &["pgbackrest"] };
pub const RESTIC: Helper = Helper { debian: &["restic"], red_hat: &["restic"] };
pub const SSHFS: Helper = Helper { debian: &["sshfs"], red_hat: &["fuse-sshfs"] };
pub const CERTIFICATES: Helper = Helper { debian: &["ca-certificates"], red_hat: &[] };
/// The resource agents that call the API of a cloud.
pub const CLOUD_AGENTS: Helper = Helper { debian: &[], red_hat: &["resource-agents-cloud"] };

fn has_separate_modules(os: &str) -> bool {
    ["debian 11", "debian 12", "ubuntu 22.04", "ubuntu 24.04"].contains(&os)
}

impl Helper {
    /// The package that `node` has or needs for this program.
    #[must_use]
    pub fn package(self, node: &NodeFacts) -> Option<&'static str> {
        let choices = match node.family {
            Family::Debian if self == SAMBA_MODULES && !has_separate_modules(&node.os) => &[],
            Family::Debian => self.debian,
            Family::RedHat => self.red_hat,
            Family::Other => &[],
        };
        choices.iter().find(|package| node.packages.contains_key(**package)).or(choices.first()).copied()
    }

    /// All packages that can contain this program, whatever the distribution is.
    pub fn candidates(self) -> impl Iterator<Item = &'static str> {
        self.debian.iter().chain(self.red_hat).copied()
    }
}
