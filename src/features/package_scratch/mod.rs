//! Lets Debian's packages be installed and updated if a service mounts a volume on their data directory.
//!
//! Otherwise, an installation would fill the mount point, and an update would fail on a standby node, where the mount
//! point is read-only. `dpkg.sh` says how.

use crate::desired::{Spec, conditions, subjects};
use crate::model::{NodeName, Verb};
use crate::observed::PlanContext;
use crate::plan::files::{ensure_absent, ensure_text};
use crate::plan::planner::Assessment;
use crate::tools::node::installation::{Installation, OwnFile};
use crate::tools::node::{self, Family};

const PROGRAM_FILE: &str = "/usr/local/lib/bricklayer/dpkg";
const SETTINGS_FILE: &str = "/etc/apt/apt.conf.d/61bricklayer";

pub(super) const INSTALLATION: Installation = Installation {
    purpose: "let apt update [packages with data below `/var`](programs.md#packages-with-data-below-var)",
    files: &[OwnFile::program(PROGRAM_FILE, include_str!("dpkg.sh"))],
    state: &[SETTINGS_FILE],
    ends_with_membership: true,
    ..Installation::NOTHING
};

pub(super) fn assess(cx: &PlanContext<'_>, found: &mut Assessment) {
    for name in cx.spec.nodes.keys().filter(|_| cx.spec.has_manager()) {
        let is_debian = || cx.node_facts(name).known().is_some_and(|facts| facts.family == Family::Debian);
        match settings(cx.spec, name) {
            Some(text) if is_debian() => install(cx, name, &text, found),
            Some(_) => {}
            None => ensure_absent(cx, (SETTINGS_FILE, name), found),
        }
    }
}

/// `None` if no package can have its data on a mount point. Packages leave `/srv` alone.
fn settings(spec: &Spec, node: &NodeName) -> Option<String> {
    let services = spec.present_services().map(|(_, service)| service).filter(|service| {
        service.resources.iter().any(|it| !it.settings().packages().is_empty())
            && spec.eligible_nodes(service).contains(&node)
    });
    let paths = services.flat_map(|service| service.mounts(&spec.mounts)).map(|(_, mount)| mount.path.as_str());
    let lines: String =
        paths.filter(|it| it.starts_with("/var/")).flat_map(|it| ["// mount point: ", it, "\n"]).collect();
    (!lines.is_empty()).then(|| format!("# bricklayer: mount points\n{lines}Dir::Bin::dpkg \"{PROGRAM_FILE}\";\n"))
}

fn install(cx: &PlanContext<'_>, name: &NodeName, settings: &str, found: &mut Assessment) {
    INSTALLATION.assess_files(cx, name, found);
    ensure_text(cx, (SETTINGS_FILE, name), settings, node::write, found);
    let [program, settings] = [PROGRAM_FILE, SETTINGS_FILE].map(|path| conditions::file_written(path, name));
    let installation = subjects::node(name).step_id(Verb::Install);
    found.delay(&program, |step| step.provides.contains(&settings) || step.id == installation);
    found.delay(&settings, |step| step.id == installation);
}
