//! The files that the supervisor needs on a node.

use std::sync::LazyLock;

use crate::tools::node::{Family, python};

pub(super) const PROGRAM_FILE: &str = "/usr/local/lib/bricklayer/supervisor";
pub(crate) const UNIT: &str = "bricklayer-supervisor.service";

const MODULES: [&str; 9] = [
    include_str!("supervisor/process.py"),
    include_str!("supervisor/storage_clock.py"),
    include_str!("supervisor/postgresql.py"),
    include_str!("supervisor/memory.py"),
    include_str!("supervisor/logs.py"),
    include_str!("supervisor/cluster.py"),
    include_str!("supervisor/probes.py"),
    include_str!("supervisor/checks.py"),
    include_str!("supervisor/__main__.py"),
];

pub(super) static PROGRAM: LazyLock<String> =
    LazyLock::new(|| python::single_file(include_str!("supervisor/__init__.py"), &MODULES));

/// The paths and texts of the files that systemd reads.
pub(super) const OF_SYSTEMD: [(&str, &str); 2] = [
    ("/etc/systemd/system/bricklayer-supervisor.service", include_str!("supervisor.service")),
    ("/etc/systemd/system/pacemaker.service.d/bricklayer.conf", include_str!("pacemaker.conf")),
];

/// The paths and texts of all files for a node of `family`.
pub(crate) fn all(family: Family) -> impl Iterator<Item = (&'static str, &'static str)> {
    let of_apt = (family == Family::Debian).then_some(("/etc/apt/apt.conf.d/60bricklayer", include_str!("apt.conf")));
    [(PROGRAM_FILE, PROGRAM.as_str())].into_iter().chain(OF_SYSTEMD).chain(of_apt)
}
