//! The files that the supervisor needs on a node.

use crate::tools::node::Family;
use crate::tools::node::installation::{Installation, OwnFile};
use crate::tools::node::runtime::launcher;

pub(crate) const UNIT: &str = "bricklayer-supervisor.service";
pub(super) const CHECKS_FILE: &str = "/etc/bricklayer/checks.json";

pub(crate) const PROGRAM: OwnFile = OwnFile::program("/usr/local/lib/bricklayer/supervisor", launcher!("supervisor"));
pub(super) const OF_SYSTEMD: [OwnFile; 2] = [
    OwnFile::plain("/etc/systemd/system/bricklayer-supervisor.service", include_str!("supervisor.service")),
    OwnFile::plain("/etc/systemd/system/pacemaker.service.d/bricklayer.conf", include_str!("pacemaker.conf")),
];
const OF_APT: OwnFile = OwnFile::plain("/etc/apt/apt.conf.d/60bricklayer", include_str!("apt.conf"));

pub(crate) const INSTALLATION: Installation = Installation {
    purpose: "run [checks](programs.md#a-check), limit [logs](#logs), and handle \
              [a database that hangs](failures.md#postgresql-hangs), \
              [a lack of memory](failures.md#a-node-runs-out-of-memory), \
              [a shutdown](maintenance.md#a-shutdown-without-cluster-stop) and \
              [package updates](maintenance.md#updates-without-bricklayer). An adopted cluster gets these only on \
              the nodes of a `postgresql` resource or of a resource with a check.",
    files: &[PROGRAM, OF_SYSTEMD[0], OF_SYSTEMD[1], OF_APT],
    state: &[CHECKS_FILE],
    ends_with_membership: true,
    ..Installation::NOTHING
};

pub(crate) fn all(family: Family) -> impl Iterator<Item = &'static OwnFile> {
    INSTALLATION.files.iter().filter(move |file| family == Family::Debian || file.path != OF_APT.path)
}
