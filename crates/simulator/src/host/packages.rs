//! Simulates the scripts that install packages.

use super::repositories::{PREINSTALLED, Package, TRIXIE, apt_repository, dnf_repository};
use crate::corosync::conf::DEBIAN_COROSYNC_CONF;
use crate::gluster::address_family;
use crate::gluster::cli::options::GROUPS;
use crate::program::{Call, failed, not_found, printed, silent};
use crate::programs::accounts;
use crate::systemd::state::{Active, Unit};
use crate::world::node::Node;
use crate::{NodeName, Output, World, postgresql};

/// While this script exists, Debian's packages do not start their services.
const POLICY: &str = "/usr/sbin/policy-rc.d";
/// This line marks a `policy-rc.d` that bricklayer has created.
const MARK: &str = "# bricklayer: hold";
/// How long `install-packages` waits for the lock of dpkg.
const LOCK_WAIT_MS: u64 = 120_000;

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
    accounts::drop_packaged(node);
    if is_held(node) {
        node.files.remove(POLICY);
    }
    printed(format!("{} newly installed\n", packages.len()))
}

/// Simulates the first lines of `apt-cache policy PACKAGE`.
pub fn apt_cache(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let node = &world.nodes[at];
    let ("debian", ["policy", package]) = (node.family.as_str(), call.args) else { return not_found("apt-cache") };
    let Some((_, candidate, _)) = apt_repository(node).into_iter().find(|(name, ..)| name == package) else {
        return silent();
    };
    let installed = node.version_of(package).unwrap_or("(none)");
    printed(format!("{package}:\n  Installed: {installed}\n  Candidate: {candidate}\n"))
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

    /// The upstream version of glibc.
    pub(crate) fn libc(&self) -> Option<String> {
        self.version_of("libc6").or(self.version_of("glibc"))?.split('-').next().map(str::to_owned)
    }

    pub(crate) fn has_postgresql(&self, major: &str) -> bool {
        self.packages.contains_key(&format!("postgresql-{major}"))
            || self.version_of("postgresql-server").is_some_and(|version| version.split('.').next() == Some(major))
    }

    /// Simulates `apt-get full-upgrade` from Debian 12 to 13. Packages that Debian 13 lacks stay installed.
    pub fn upgrade_to_trixie(&mut self) {
        "debian 13".clone_into(&mut self.os);
        for (name, ..) in TRIXIE {
            if self.version_of(name).is_some() {
                self.install(name, TRIXIE);
            }
        }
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
                if !self.files.contains_key(address_family::FILE) {
                    self.put(address_family::FILE, address_family::PACKAGED, "644");
                }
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
            "corosync-qnetd" => self.add_unit("corosync-qnetd.service"),
            "sbd" => self.add_unit("sbd.service"),
            "pacemaker" => self.add_unit("pacemaker.service"),
            "postgresql-server" => self.add_unit("postgresql.service"),
            "postgresql-common" => {
                self.add_unit("postgresql.service");
                postgresql::package::add_createcluster_conf(self);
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
