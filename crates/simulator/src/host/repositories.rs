//! The package repositories of the distributions.

use crate::world::node::Node;

/// The simulated package repository of Debian 12.
const DEBIAN: &[Package] = &[
    ("attr", "1:2.5.1-4", &[]),
    ("glusterfs-cli", "10.3-5", &[]),
    ("glusterfs-client", "10.3-5", &["glusterfs-common"]),
    ("glusterfs-common", "10.3-5", &["attr", "e2fsprogs", "xfsprogs"]),
    ("glusterfs-server", "10.3-5", &["glusterfs-cli", "glusterfs-common", "glusterfs-client"]),
    ("e2fsprogs", "1.47.0-2", &[]),
    ("rsync", "3.2.7-1+deb12u2", &[]),
    ("xfsprogs", "6.1.0-1", &[]),
    ("btrfs-progs", "6.2-1+deb12u2", &[]),
    ("corosync", "3.1.7-1+deb12u2", &[]),
    ("corosync-qdevice", "3.0.3-1", &["corosync"]),
    ("corosync-qnetd", "3.0.3-1", &[]),
    ("fence-agents", "4.12.1-1", &[]),
    ("fence-virt", "4.12.1-1", &[]),
    ("pacemaker", "2.1.5-1+deb12u1", &["corosync", "pacemaker-cli-utils", "resource-agents"]),
    ("pacemaker-cli-utils", "2.1.5-1+deb12u1", &[]),
    ("resource-agents", "1:4.12.0-2", &[]),
    ("psmisc", "23.6-1", &[]),
    ("sbd", "1.5.2-1", &[]),
    ("iputils-arping", "3:20221126-1+deb12u1", &[]),
    ("iputils-ping", "3:20221126-1+deb12u1", &[]),
    ("ipmitool", "1.8.19-4+deb12u2", &[]),
    ("inetutils-telnet", "2:2.4-2+deb12u1", &[]),
    ("telnet", "0.17+2.4-2+deb12u1", &["inetutils-telnet"]),
    ("snmp", "5.9.3+dfsg-2", &[]),
    ("ca-certificates", "20230311+deb12u1", &[]),
    ("openssl", "3.0.17-1~deb12u2", &[]),
    ("jq", "1.6-2.1+deb12u1", &[]),
    ("pgbackrest", "2.45-1", &["postgresql-common"]),
    ("aardvark-dns", "1.4.0-3", &[]),
    ("conntrack", "1:1.4.7-1+b2", &[]),
    ("cifs-utils", "2:7.0-2", &[]),
    ("nfs-common", "1:2.6.2-4+deb12u1", &[]),
    ("restic", "0.14.0-1+b5", &[]),
    ("samba-vfs-modules", "2:4.17.12+dfsg-0+deb12u4", &[]),
    ("smbclient", "2:4.17.12+dfsg-0+deb12u4", &[]),
    ("sshfs", "3.7.3-1.1", &[]),
    ("mariadb-backup", "1:10.11.14-0+deb12u2", &[]),
    ("mariadb-server", "1:10.11.14-0+deb12u2", &[]),
    ("postgresql-15", "15.18-0+deb12u1", &["postgresql-client-15", "postgresql-common"]),
    ("postgresql-client-15", "15.18-0+deb12u1", &[]),
    ("postgresql-common", "248+deb12u1", &[]),
];
/// The packages in which Debian 13 differs from Debian 12 for an upgrade. The fake programs stay those of Debian 12.
pub(super) const TRIXIE: &[Package] = &[
    ("libc6", "2.41-12", &[]),
    ("glusterfs-server", "11.1-6", &["glusterfs-cli", "glusterfs-common", "glusterfs-client"]),
    ("fence-agents", "4.16.0-3", &["fence-agents-ipmilan", "fence-agents-virsh"]),
    ("fence-agents-common", "4.16.0-3", &[]),
    ("fence-agents-ipmilan", "4.16.0-3", &[]),
    ("fence-agents-virsh", "4.16.0-3", &[]),
    ("pgbackrest", "2.55.1-1", &["postgresql-common"]),
    ("mariadb-backup", "1:11.8.9-0+deb13u1", &[]),
    ("mariadb-server", "1:11.8.9-0+deb13u1", &[]),
    ("postgresql-17", "17.12-0+deb13u1", &["postgresql-common"]),
];
/// The packages in which Ubuntu 24.04 differs from Debian 12.
const UBUNTU: &[Package] = &[
    ("fence-agents-base", "4.12.1-2~exp1ubuntu4", &[]),
    ("fence-agents-extra", "4.12.1-2~exp1ubuntu4", &[]),
    ("pacemaker", "2.1.6-5ubuntu2", &["corosync", "pacemaker-cli-utils"]),
    ("resource-agents-base", "1:4.13.0-1ubuntu4", &[]),
    ("resource-agents-extra", "1:4.13.0-1ubuntu4", &["resource-agents-base"]),
    ("pgbackrest", "2.50-1build2", &["postgresql-common"]),
    ("postgresql-16", "16.2-1ubuntu4", &["postgresql-common"]),
];
/// The packages of Debian 12 that Ubuntu 24.04 lacks.
const NOT_IN_UBUNTU: [&str; 3] = ["postgresql-15", "postgresql-client-15", "resource-agents"];
/// The simulated package repository of Enterprise Linux 9, including the `CentOS` Storage SIG.
const REDHAT: &[Package] = &[
    ("attr", "2.5.1-3.el9", &[]),
    ("glusterfs", "10.3-1.el9s", &[]),
    ("glusterfs-cli", "10.3-1.el9s", &["glusterfs"]),
    ("glusterfs-fuse", "10.3-1.el9s", &["glusterfs"]),
    ("glusterfs-server", "10.3-1.el9s", &["glusterfs-cli", "glusterfs-fuse", "attr"]),
    ("e2fsprogs", "1.46.5-5.el9", &[]),
    ("openssl", "1:3.0.7-27.el9", &[]),
    ("rsync", "3.2.5-3.el9", &[]),
    ("xfsprogs", "6.3.0-1.el9", &[]),
    ("corosync", "3.1.8-2.el9", &[]),
    ("corosync-qdevice", "3.0.3-1.el9", &["corosync"]),
    ("fence-agents-all", "4.10.0-62.el9", &["fence-agents-virsh"]),
    ("fence-agents-common", "4.10.0-62.el9", &[]),
    ("fence-agents-virsh", "4.10.0-62.el9", &[]),
    ("pacemaker", "2.1.8-3.el9", &["corosync", "pacemaker-cli", "resource-agents"]),
    ("pacemaker-cli", "2.1.8-3.el9", &[]),
    ("resource-agents", "4.10.0-52.el9", &[]),
    ("psmisc", "23.4-3.el9", &[]),
    ("aardvark-dns", "2:1.12.2-1.el9_5", &[]),
    ("conntrack-tools", "1.4.7-2.el9", &[]),
    ("cifs-utils", "7.0-5.el9", &[]),
    ("nfs-utils", "1:2.5.4-27.el9", &[]),
    ("samba-client", "4.20.2-2.el9", &[]),
    ("sbd", "1.5.2-1.el9", &[]),
    ("postgresql-server", "13.20-1.el9", &["postgresql"]),
    ("postgresql", "13.20-1.el9", &[]),
];
/// The packages that the installer of each family puts on every machine, with their versions.
pub(super) const PREINSTALLED: &[(&str, &str, &str)] = &[
    ("debian", "iproute2", "6.1.0-3"),
    ("debian", "kmod", "30+20221128-1"),
    ("debian", "libc6", "2.36-9+deb12u13"),
    ("debian", "nftables", "1.0.6-2+deb12u2"),
    ("debian", "openssh-client", "1:9.2p1-2+deb12u7"),
    ("redhat", "iproute", "6.2.0-6.el9"),
    ("redhat", "iputils", "20210202-9.el9"),
    ("redhat", "kmod", "28-9.el9"),
    ("redhat", "nftables", "1.0.9-1.el9"),
];

/// A package in a repository: its name, its version, and the packages that are installed with it.
pub(super) type Package = (&'static str, &'static str, &'static [&'static str]);

pub(super) fn apt_repository(node: &Node) -> Vec<Package> {
    if node.os == "debian 13" {
        return TRIXIE.iter().chain(DEBIAN).filter(|(name, ..)| !name.ends_with("-15")).copied().collect();
    }
    if node.os != "ubuntu 24.04" {
        return DEBIAN.to_vec();
    }
    // The first package with a name counts.
    UBUNTU.iter().chain(DEBIAN).filter(|(name, ..)| !NOT_IN_UBUNTU.contains(name)).copied().collect()
}

pub(super) fn dnf_repository(node: &Node) -> Vec<Package> {
    let is_additional = |name: &str| {
        ["corosync", "corosync-qdevice", "glusterfs-server", "pacemaker", "resource-agents"].contains(&name)
    };
    REDHAT.iter().filter(|(name, ..)| !node.host.lacks_repositories || !is_additional(name)).copied().collect()
}
