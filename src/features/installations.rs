//! All that bricklayer puts on a node.
//!
//! Retiring a node, removing a cluster, the overview of a plan and the table in the manual follow
//! from this list. The scripts, and so the simulator, get it as their input.

use std::sync::LazyLock;

use super::{
    backups, containers, controls, dependencies, directories, fence_agents, file_history, images, lockstep, mariadb,
    nfs, notify, package_scratch, postgresql, program_files, proxy, rehearsal, removed_services, samba, supervisor,
    tls, verify, watchdog, witness,
};
use crate::drill;
use crate::tools::corosync::join_unit;
use crate::tools::node::host;
use crate::tools::node::installation::{Installation, owned};
use crate::tools::node::runtime::Runtime;
use crate::tools::{guard, heal_gate};

const SHARED: Installation = Installation {
    purpose: "these folders, with the agent and the Python package that the programs share; the lease; the last update with its log",
    state: &[
        "/usr/lib/ocf/resource.d/bricklayer",
        "/usr/local/lib/bricklayer",
        Runtime::Agent.folder(),
        Runtime::Python.folder(),
        "/var/lib/bricklayer/update",
        "/run/bricklayer/*",
        "/run/bricklayer-fence-checks",
    ],
    ..Installation::NOTHING
};

const ALL: &[Installation] = &[
    lockstep::program::INSTALLATION,
    heal_gate::INSTALLATION,
    guard::INSTALLATION,
    join_unit::INSTALLATION,
    images::program::INSTALLATION,
    directories::INSTALLATION,
    dependencies::INSTALLATION,
    supervisor::files::INSTALLATION,
    rehearsal::INSTALLATION,
    postgresql::server::INSTALLATION,
    mariadb::INSTALLATION,
    samba::INSTALLATION,
    nfs::INSTALLATION,
    program_files::former_secrets::INSTALLATION,
    containers::INSTALLATION,
    proxy::INSTALLATION,
    removed_services::INSTALLATION,
    verify::program::INSTALLATION,
    backups::program::INSTALLATION,
    file_history::program::INSTALLATION,
    notify::program::INSTALLATION,
    controls::program::WATCH,
    controls::program::INSTALLATION,
    fence_agents::INSTALLATION,
    tls::program::INSTALLATION,
    watchdog::INSTALLATION,
    witness::program::INSTALLATION,
    drill::INSTALLATION,
    package_scratch::INSTALLATION,
    host::NEEDRESTART,
    SHARED,
];

/// Those that keep the settings and secrets of the user's spec. A plan names each of these files.
const WITH_SETTINGS: &[Installation] = &[
    supervisor::files::INSTALLATION,
    postgresql::server::INSTALLATION,
    mariadb::INSTALLATION,
    samba::INSTALLATION,
    nfs::INSTALLATION,
    containers::INSTALLATION,
    proxy::INSTALLATION,
    backups::program::INSTALLATION,
    notify::program::INSTALLATION,
    watchdog::INSTALLATION,
];

/// What the removal of a cluster deletes.
pub(super) static OF_CLUSTER: LazyLock<String> = LazyLock::new(|| owned(ALL));

/// What a retired node loses.
pub(super) static OF_MEMBER: LazyLock<String> =
    LazyLock::new(|| owned(&ALL.iter().map(Installation::of_retired_node).collect::<Vec<_>>()));

/// Whether the text of this file depends on the release of bricklayer.
fn is_of_release(path: &str) -> bool {
    let is_fixed = ALL.iter().flat_map(|it| it.files).any(|file| file.path == path);
    is_fixed
        || [guard::UNIT_FILE, nfs::config::ADDRESSES_FILE].contains(&path)
        || path.starts_with("/usr/local/lib/bricklayer/")
}

/// Whether a file belongs to bricklayer itself. The unit of a container has the user's image, ports and variables.
pub(super) fn is_own_file(path: &str) -> bool {
    let has_settings = WITH_SETTINGS.iter().any(|it| it.keeps(path)) || containers::INSTALLATION.has_unit(path);
    is_of_release(path) || (!has_settings && ALL.iter().any(|it| it.keeps(path) || it.has_unit(path)))
}

#[cfg(test)]
mod tests {
    use std::{env, fs};

    use super::*;
    use crate::tools::node::installation::UNITS;

    fn row(it: &Installation) -> String {
        let paths = it.files.iter().map(|file| &file.path).chain(it.units).chain(it.state).chain(it.secrets);
        let short = |path: &&str| {
            let path = path.replace("/usr/lib/ocf/resource.d/bricklayer/", "ocf:bricklayer:");
            format!("`{}`", path.trim_start_matches("/usr/local/lib/bricklayer/").trim_start_matches(UNITS))
        };
        format!("| {} | {} |\n", paths.map(short).collect::<Vec<_>>().join(", "), it.purpose)
    }

    #[test]
    fn the_manual_lists_all_that_a_node_gets() {
        const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/docs/how-it-works.md");
        const HEAD: &str = "| programs, units, settings and state | purpose |\n|---|---|\n";
        let page = fs::read_to_string(PAGE).unwrap();
        let (before, table) = page.split_once(HEAD).unwrap();
        let rows: String = ALL.iter().map(row).collect();
        let renewed = format!("{before}{HEAD}{rows}\n{}", table.split_once("\n\n").unwrap().1);
        if env::var_os("RENEW_DOCS").is_some() {
            return fs::write(PAGE, renewed).unwrap();
        }
        assert!(page == renewed, "run: RENEW_DOCS=1 cargo test --lib installations");
    }

    #[test]
    fn own_files_are_those_of_an_installation_without_the_settings_of_the_user() {
        for (path, is_own) in [
            ("/usr/local/lib/bricklayer/prepare-samba", true),
            ("/etc/apt/apt.conf.d/60bricklayer", true),
            ("/etc/systemd/system/bricklayer-lockstep-data.service", true),
            ("/var/lib/bricklayer/lockstep/data", true),
            ("/var/lib/bricklayer/lockstep2", false),
            ("/etc/systemd/system/bricklayer-lockstep-data.service.d/mine.conf", false),
            ("/etc/systemd/system/bricklayer-container-site.service", false),
            ("/etc/bricklayer/samba/passwords/ann", false),
            ("/etc/bricklayer/notify/admins.json", false),
            ("/etc/apache2/ports.conf", false),
        ] {
            assert_eq!(is_own_file(path), is_own, "{path}");
        }
    }

    /// The scripts expand the patterns as root, and delete what they find.
    #[test]
    fn each_pattern_has_the_name_of_bricklayer_and_no_space() {
        for line in OF_CLUSTER.lines() {
            let (_, pattern) = line.split_once(' ').unwrap();
            let is_shared = ["/etc/bricklayer", "/var/lib/bricklayer", "/etc/bricklayer/secrets"].contains(&pattern);
            assert!(pattern.contains("bricklayer") && !pattern.contains(' ') && !is_shared, "{line}");
        }
    }
}
