//! Simulates the scripts that install packages, and the package repositories of three distributions.

use super::call_and_output::{Call, failed, not_found, printed, silent};
use super::node_state::{Active, Node, Unit};
use super::world::World;
use crate::{NodeName, Output};

/// While this script exists, Debian's packages do not start their services.
const POLICY: &str = "/usr/sbin/policy-rc.d";
/// This line marks a `policy-rc.d` that bricklayer has created.
const MARK: &str = "# bricklayer: hold";
/// How long `install-packages` waits for the lock of dpkg.
const LOCK_WAIT_MS: u64 = 120_000;
/// A package in a repository: its name, its version, and the packages that are installed with it.
type Package = (&'static str, &'static str, &'static [&'static str]);
/// The simulated package repository of Debian 12.
const DEBIAN: &[Package] = &[
    ("attr", "1:2.5.1-4", &[]),
    ("glusterfs-cli", "10.3-5", &[]),
    ("glusterfs-client", "10.3-5", &["glusterfs-common"]),
    ("glusterfs-common", "10.3-5", &["attr", "e2fsprogs", "xfsprogs"]),
    ("glusterfs-server", "10.3-5", &["glusterfs-cli", "glusterfs-common", "glusterfs-client"]),
    ("e2fsprogs", "1.47.0-2", &[]),
    ("xfsprogs", "6.1.0-1", &[]),
    ("corosync", "3.1.7-1+deb12u2", &[]),
    ("corosync-qdevice", "3.0.3-1", &["corosync"]),
    ("fence-agents", "4.12.1-1", &[]),
    ("pacemaker", "2.1.5-1+deb12u1", &["corosync", "pacemaker-cli-utils", "resource-agents"]),
    ("pacemaker-cli-utils", "2.1.5-1+deb12u1", &[]),
    ("resource-agents", "1:4.12.0-2", &[]),
    ("psmisc", "23.6-1", &[]),
    ("sbd", "1.5.2-1", &[]),
    ("iputils-arping", "3:20221126-1+deb12u1", &[]),
    ("ipmitool", "1.8.19-4+deb12u2", &[]),
    ("inetutils-telnet", "2:2.4-2+deb12u1", &[]),
    ("telnet", "0.17+2.4-2+deb12u1", &["inetutils-telnet"]),
    ("snmp", "5.9.3+dfsg-2", &[]),
    ("postgresql-15", "15.18-0+deb12u1", &["postgresql-client-15", "postgresql-common"]),
    ("postgresql-client-15", "15.18-0+deb12u1", &[]),
    ("postgresql-common", "248+deb12u1", &[]),
];
/// The packages in which Ubuntu 24.04 differs from Debian 12.
const UBUNTU: &[Package] = &[
    ("fence-agents-base", "4.12.1-2~exp1ubuntu4", &[]),
    ("fence-agents-extra", "4.12.1-2~exp1ubuntu4", &[]),
    ("pacemaker", "2.1.6-5ubuntu2", &["corosync", "pacemaker-cli-utils"]),
    ("resource-agents-base", "1:4.13.0-1ubuntu4", &[]),
    ("resource-agents-extra", "1:4.13.0-1ubuntu4", &["resource-agents-base"]),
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
    ("xfsprogs", "6.3.0-1.el9", &[]),
    ("corosync", "3.1.8-2.el9", &[]),
    ("corosync-qdevice", "3.0.3-1.el9", &["corosync"]),
    ("fence-agents-all", "4.10.0-62.el9", &["fence-agents-virsh"]),
    ("fence-agents-virsh", "4.10.0-62.el9", &[]),
    ("pacemaker", "2.1.8-3.el9", &["corosync", "pacemaker-cli", "resource-agents"]),
    ("pacemaker-cli", "2.1.8-3.el9", &[]),
    ("resource-agents", "4.10.0-52.el9", &[]),
    ("psmisc", "23.4-3.el9", &[]),
    ("sbd", "1.5.2-1.el9", &[]),
    ("perl-POSIX", "1.94-481.el9", &[]),
    ("postgresql-server", "13.20-1.el9", &["postgresql"]),
    ("postgresql", "13.20-1.el9", &[]),
];
/// The packages that the installer of each family puts on every machine, with their versions.
const PREINSTALLED: &[(&str, &str, &str)] = &[
    ("debian", "iproute2", "6.1.0-3"),
    ("debian", "kmod", "30+20221128-1"),
    ("debian", "nftables", "1.0.6-2+deb12u2"),
    ("debian", "openssh-client", "1:9.2p1-2+deb12u7"),
    ("redhat", "iproute", "6.2.0-6.el9"),
    ("redhat", "iputils", "20210202-9.el9"),
    ("redhat", "kmod", "28-9.el9"),
    ("redhat", "nftables", "1.0.9-1.el9"),
];
/// The `corosync.conf` in Debian's package: a cluster with one node.
const DEBIAN_COROSYNC_CONF: &str = include_str!("cluster/debian.corosync.conf");
/// The file with the settings by which Debian's `PostgreSQL` packages create the first database.
const CREATECLUSTER: &str = "/etc/postgresql-common/createcluster.conf";
/// The files with option groups in the package of glusterd, for `gluster volume set VOLUME group GROUP`.
const GROUPS: [(&str, &str); 2] =
    [("db-workload", include_str!("gluster/db-workload.group")), ("virt", include_str!("gluster/virt.group"))];

/// Simulates `install-packages FAMILY PACKAGE...`.
pub fn install(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let Some((family, packages)) = call.args.split_first() else { return failed(2, "install-packages: FAMILY\n") };
    if let Some((pid, _)) = world.nodes[at].host.package_lock {
        world.hang_ms += LOCK_WAIT_MS;
        return failed(1, format!("dpkg: error: dpkg frontend lock was locked by another process with pid {pid}\n"));
    }
    let offered = world.packages.clone();
    let node = world.node_mut(at);
    let (manager, repository) = match *family {
        "debian" => ("apt-get", apt_repository(node)),
        "redhat" => ("dnf", dnf_repository(node)),
        other => {
            let packages = packages.join(" ");
            return failed(
                1,
                format!("packages of the family {other} cannot be installed from here; install by hand: {packages}\n"),
            );
        }
    };
    if node.family != *family {
        return not_found(manager);
    }
    let is_known =
        |requested: &&&str| repository.iter().any(|(name, ..)| name == *requested) || offered.contains_key(**requested);
    if let Some(missing) = packages.iter().find(|requested| !is_known(requested)) {
        return match *family {
            "debian" => failed(100, format!("E: Unable to locate package {missing}\n")),
            _ => failed(1, format!("Error: Unable to find a match: {missing}\n")),
        };
    }
    for package in packages {
        node.install(package, &repository);
        if let Some(units) = offered.get(*package) {
            node.packages.entry((*package).to_owned()).or_insert_with(|| "1.0-1".to_owned());
            for unit in units {
                node.add_unit(unit);
            }
        }
    }
    if is_held(node) {
        node.files.remove(POLICY);
    }
    printed(format!("{} newly installed\n", packages.len()))
}

fn apt_repository(node: &Node) -> Vec<Package> {
    if node.os != "ubuntu 24.04" {
        return DEBIAN.to_vec();
    }
    // The first package with a name counts.
    UBUNTU.iter().chain(DEBIAN).filter(|(name, ..)| !NOT_IN_UBUNTU.contains(name)).copied().collect()
}

fn dnf_repository(node: &Node) -> Vec<Package> {
    let is_additional = |name: &str| {
        ["corosync", "corosync-qdevice", "glusterfs-server", "pacemaker", "resource-agents"].contains(&name)
    };
    REDHAT.iter().filter(|(name, ..)| !node.host.lacks_repositories || !is_additional(name)).copied().collect()
}

/// Simulates `release-hold`: removes bricklayer's `policy-rc.d`, so that packages can start their services again.
pub fn release_hold(world: &mut World, at: &NodeName, _: &Call<'_>) -> Output {
    let node = world.node_mut(at);
    if is_held(node) {
        node.files.remove(POLICY);
    }
    silent()
}

/// Whether bricklayer's `policy-rc.d` prevents packages from starting their services.
pub fn is_held(node: &Node) -> bool {
    node.files.get(POLICY).is_some_and(|file| file.text.lines().any(|line| line == MARK))
}

impl Node {
    /// The version of a package, if it is installed.
    pub(crate) fn version_of(&self, package: &str) -> Option<&str> {
        let preinstalled = || PREINSTALLED.iter().find(|(family, name, _)| *family == self.family && *name == package);
        self.packages.get(package).map(String::as_str).or_else(|| Some(preinstalled()?.2))
    }

    fn install(&mut self, package: &str, repository: &[Package]) {
        let Some((name, version, dependencies)) = repository.iter().find(|(name, ..)| *name == package) else { return };
        self.packages.insert((*name).to_owned(), (*version).to_owned());
        for dependency in *dependencies {
            self.install(dependency, repository);
        }
        match *name {
            "glusterfs-server" => {
                self.add_unit("glusterd.service");
                for (group, text) in GROUPS {
                    self.put(&format!("/var/lib/glusterd/groups/{group}"), text, "644");
                }
            }
            "corosync" => {
                self.add_unit("corosync.service");
                self.make_directories("/etc/corosync");
                if self.family == "debian" && !self.files.contains_key("/etc/corosync/corosync.conf") {
                    self.put("/etc/corosync/corosync.conf", DEBIAN_COROSYNC_CONF, "644");
                }
            }
            "corosync-qdevice" => self.add_unit("corosync-qdevice.service"),
            "sbd" => self.add_unit("sbd.service"),
            "pacemaker" => self.add_unit("pacemaker.service"),
            "postgresql-server" => self.add_unit("postgresql.service"),
            "postgresql-common" => {
                self.add_unit("postgresql.service");
                self.make_directories("/etc/postgresql-common");
                // The package keeps a file that an administrator has created before.
                if !self.files.contains_key(CREATECLUSTER) {
                    self.put(CREATECLUSTER, include_str!("cluster/debian.createcluster.conf"), "644");
                }
            }
            _ => {}
        }
    }

    /// Adds the unit of a package, unless it exists already. `install-packages` leaves it disabled.
    fn add_unit(&mut self, unit: &str) {
        let state = Unit { wanted_by: None, active: Active::Inactive, read: None, pid: 0, since_ms: 0 };
        self.units.entry(unit.to_owned()).or_insert(state);
    }
}
