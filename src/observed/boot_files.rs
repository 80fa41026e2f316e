//! The files of bricklayer that a node lacks although its daemons or Pacemaker rely on them.
//!
//! Running programs do not notice that their file is gone, so only the next boot would show it. A file counts only if
//! the node already uses it: before the first `apply`, an adopted cluster has none of them and works.

use std::collections::BTreeSet;

use super::pacemaker::PacemakerState;
use super::{PlanContext, systemd_units};
use crate::desired::lockstep::{self, AGENT_FILE, SCRIPT_FILE, unit_file, unit_name};
use crate::desired::resources::container;
use crate::desired::resources::nfs::CHECK_FILE;
use crate::desired::resources::proxy;
use crate::desired::resources::samba::PREPARE_FILE;
use crate::desired::roles::Lockstep;
use crate::desired::sections::mounts::MOUNT_MONITOR_FILE;
use crate::desired::{Hosts, Resource, heal_gates, pacemaker_ids};
use crate::model::NodeName;
use crate::observed::roles::LockstepState;
use crate::tools::corosync::join_unit;
use crate::tools::node::runtime::{Runtime, RuntimeState};
use crate::tools::{guard, heal_gate, node};

pub(crate) struct MissingFile<'a> {
    pub(crate) node: &'a NodeName,
    pub(crate) name: String,
    /// What happens after a boot without it.
    pub(crate) effect: &'static str,
}

pub(crate) fn missing<'a>(cx: &PlanContext<'a>) -> Vec<MissingFile<'a>> {
    let agents = agents(cx);
    let mut all = Vec::new();
    for node in cx.spec.nodes.keys() {
        let needed = of_units(cx, node).into_iter().chain(agents.iter().cloned());
        let missing = needed.filter(|(path, _)| exists(cx, node, path) == Some(false));
        all.extend(missing.map(|(name, effect)| MissingFile { node, name, effect }));
        for runtime in Runtime::ALL {
            let effect = without_runtime(cx, node, runtime);
            all.extend(effect.map(|effect| MissingFile { node, name: runtime.folder().into(), effect }));
        }
        let names = unresolved_names(cx, node);
        if !names.is_empty() {
            let name = format!("the lines for {} in /etc/hosts", names.join(", "));
            all.push(MissingFile { node, name, effect: "it would not reach these addresses" });
        }
    }
    all
}

fn exists(cx: &PlanContext<'_>, node: &NodeName, path: &str) -> Option<bool> {
    cx.query(node, &node::text_of(path)).known().map(Option::is_some)
}

/// What fails because `runtime` is missing or damaged. Images have a check of their own.
fn without_runtime(cx: &PlanContext<'_>, node: &NodeName, runtime: Runtime) -> Option<&'static str> {
    let has_lockstep = lockstep::volumes_on(cx.spec, node).next().is_some();
    let has = |is_type: fn(&Resource) -> bool| cx.spec.services.values().flat_map(|it| &it.resources).any(is_type);
    let of_agent = [has_lockstep.then_some((SCRIPT_FILE, "its lockstep daemon would not start"))];
    let of_python = [
        has(|it| matches!(it, Resource::Nfs(_))).then_some((CHECK_FILE, "its NFS server would not start")),
        has(|it| matches!(it, Resource::Compose(_))).then_some((container::PROGRAM, "its containers would not start")),
        has(|it| matches!(it, Resource::Samba(_))).then_some((PREPARE_FILE, "its Samba would not start")),
        has(|it| matches!(it, Resource::Proxy(_))).then_some((proxy::PROGRAM, "its proxy would not start")),
    ];
    let programs = if runtime == Runtime::Agent { &of_agent[..] } else { &of_python };
    programs.iter().flatten().find_map(|&(path, effect)| {
        let (program, report) = (cx.query(node, &node::text_of(path)), cx.query(node, &runtime.query()));
        let needs_it = program.known()?.as_deref().and_then(Runtime::used_by) == Some(runtime);
        (needs_it && report.known()?.state == RuntimeState::Unusable).then_some(effect)
    })
}

/// The files of the units that `node` runs or starts at boot.
fn of_units(cx: &PlanContext<'_>, node: &NodeName) -> Vec<(String, &'static str)> {
    let units = systemd_units::of_node(cx, node);
    let Some(units) = units.known() else { return Vec::new() };
    let is_used = |unit: &str| units.get(unit).is_some_and(|unit| unit.enabled || unit.active());
    let is_enabled = |unit: &str| units.get(unit).is_some_and(|unit| unit.enabled);
    let mut files = Vec::new();
    if is_enabled(join_unit::UNIT) && !is_enabled(systemd_units::PACEMAKER) {
        let paths = [join_unit::UNIT_FILE, join_unit::SCRIPT_FILE];
        files.extend(paths.map(|path| (path.to_owned(), "it would not join the cluster")));
    }
    let mut daemons: Vec<String> = lockstep::volumes_on(cx.spec, node)
        .filter(|volume| is_used(&unit_name(volume.as_str())))
        .map(|volume| unit_file(volume.as_str()))
        .collect();
    if !daemons.is_empty() {
        daemons.push(SCRIPT_FILE.to_owned());
    }
    files.extend(daemons.into_iter().map(|path| (path, "its lockstep daemon would not start")));
    // The script and the drop-in are installed together, and never removed.
    if exists(cx, node, guard::UNIT_FILE) == Some(true) {
        files.push((guard::SCRIPT_FILE.to_owned(), "glusterd would not start"));
    } else if exists(cx, node, guard::SCRIPT_FILE) == Some(true) {
        files.push((guard::UNIT_FILE.to_owned(), "nothing would protect its bricks from a split-brain or a crash"));
    }
    files
}

/// bricklayer's resource agents that the CIB uses. Pacemaker runs them on every node.
fn agents(cx: &PlanContext<'_>) -> Vec<(String, &'static str)> {
    if !cx.spec.has_manager() {
        return Vec::new();
    }
    let pacemaker = PacemakerState::observed(cx);
    let Some(PacemakerState { cib, .. }) = pacemaker.known() else { return Vec::new() };
    let mut files = Vec::new();
    if heal_gates::volumes(cx.spec).into_keys().any(|volume| cib.resource(&pacemaker_ids::gate(volume)).is_some()) {
        files.push((heal_gate::AGENT_FILE.to_owned(), "its heal gate would not start"));
    }
    if lockstep::volumes(cx.spec).any(|(volume, _)| Lockstep.has_agent(cib, volume)) {
        files.push((AGENT_FILE.to_owned(), "it could not mount a volume in lockstep"));
    }
    if cx.spec.needed_mounts().into_iter().any(|mount| cib.resource(&pacemaker_ids::mounted(mount)).is_some()) {
        files.push((MOUNT_MONITOR_FILE.to_owned(), "it would run no service with `needsMounts`"));
    }
    files
}

/// The names that bricklayer keeps in `/etc/hosts`, and that `node` no longer resolves. Open connections hide that.
pub(crate) fn unresolved_names<'a>(cx: &PlanContext<'a>, node: &NodeName) -> Vec<&'a str> {
    if cx.spec.hosts == Hosts::Unmanaged {
        return Vec::new();
    }
    let (units, hosts) = (systemd_units::of_node(cx, node), cx.query(node, &node::hosts_file()));
    let is_set_up = units.known().is_some_and(|units| units.values().any(|unit| unit.enabled));
    let Some(hosts) = hosts.known().filter(|_| is_set_up) else { return Vec::new() };
    let listed: BTreeSet<&str> = hosts.split_whitespace().collect();
    let addresses = cx.spec.nodes.values().flat_map(|it| [&it.addresses.cluster, &it.addresses.storage]).flatten();
    let names = addresses.filter(|address| address.ip.is_some()).map(|address| address.name.as_str());
    let mut names: Vec<&str> = names.filter(|name| !listed.contains(name)).collect();
    if !names.is_empty() {
        let resolved = cx.query(node, &node::names(names.iter().copied()));
        names.retain(|name| resolved.known().and_then(|all| all.get(*name)).is_some_and(Vec::is_empty));
    }
    names
}
