//! Whether the resources of a service can start on a node: their programs, files and networks.

use std::collections::{BTreeMap, BTreeSet};

use super::takeover::{Gaps, Takeover};
use crate::desired::database::DatabaseFiles;
use crate::desired::rules::services::ServiceResource;
use crate::desired::{Ip, Resource, Service, Spec, packages};
use crate::model::{Next, NodeName, ServiceName};
use crate::observed::pacemaker::PacemakerState;
use crate::observed::roles::StateRoles;
use crate::observed::{PlanContext, agent_secrets, programs, systemd_units};
use crate::tools::node::{self, network};
use crate::tools::pacemaker::link_attribute;
use crate::tools::systemd;

pub(super) fn check(takeover: &Takeover<'_>, gaps: &mut Gaps) {
    let Takeover { cx, name, service, to, .. } = *takeover;
    check_installation(takeover, gaps);
    for unit in managed_units(name, service) {
        if gaps.need(&cx.query(to, &systemd::managed_unit(&unit))).is_some_and(|unit| !unit.exists) {
            gaps.on_node.push(format!("{to} has no unit {unit}"));
        }
    }
    for resource in &service.resources {
        if let Some((unit, conflict)) = systemd_units::port_conflict(cx, to, resource) {
            gaps.on_node.push(format!("{conflict}: if nothing needs it, run `systemctl disable --now {unit}` there"));
        }
        if let Resource::Ip(ip) = resource {
            check_network(takeover, ip, gaps);
        }
    }
    for feature in StateRoles::get().takeover_checks {
        feature.check_takeover(takeover, gaps);
    }
}

/// The systemd units that Pacemaker starts for `service`, including those that systemd generates for init scripts.
pub(crate) fn managed_units<'a>(name: &'a ServiceName, service: &'a Service) -> impl Iterator<Item = String> {
    ServiceResource::all(name, service).filter_map(|entry| programs::unit(&entry))
}

/// Whether `node` also starts `unit` when it boots. Pacemaker then finds it on two nodes, and restarts the service.
pub(crate) fn started_at_boot(cx: &PlanContext<'_>, node: &NodeName, unit: &str) -> bool {
    cx.query(node, &systemd::managed_unit(unit)).known().is_some_and(|unit| unit.starts_at_boot)
}

/// Checks what `apply` installs.
fn check_installation(takeover: &Takeover<'_>, gaps: &mut Gaps) {
    let Takeover { cx, pacemaker, name, service, to, .. } = *takeover;
    let mut missing = outdated_secrets(cx, to);
    let facts = cx.node_facts(to);
    // An adopted service may have got its programs in another way.
    if let Some(facts) = gaps.need(&facts).filter(|_| !pacemaker.cib.is_adopted(name.as_str())) {
        let lacking = packages::of_service(cx.spec, service, facts).filter(|it| !facts.packages.contains_key(*it));
        missing.extend(lacking.map(|package| format!("the package {package}")));
    }
    let files = database_files(cx.spec, name);
    missing.extend(files.filter(|path| gaps.need(&cx.query(to, &node::text_of(path))) == Some(&None)));
    if !missing.is_empty() {
        gaps.on_node.push(format!("{to} lacks {}: run {apply}", missing.join(", "), apply = cx.suggest(Next::Apply)));
    }
}

fn database_files(spec: &Spec, service: &ServiceName) -> impl Iterator<Item = String> {
    spec.database::<dyn DatabaseFiles>(service).into_iter().flat_map(|database| database.files(service))
}

fn outdated_secrets(cx: &PlanContext<'_>, node: &NodeName) -> Vec<String> {
    agent_secrets::outdated_on(cx, node).into_iter().map(|path| format!("the current secret in {path}")).collect()
}

/// A sentence for each node that runs a service, but could not start it again. No takeover covers that node.
pub(crate) fn missing_on_owners(cx: &PlanContext<'_>, pacemaker: &PacemakerState) -> Vec<String> {
    let mut by_node: BTreeMap<&NodeName, BTreeSet<String>> = BTreeMap::new();
    for (name, _) in cx.spec.present_services().filter(|(name, _)| !pacemaker.cib.is_adopted(name.as_str())) {
        let owner = pacemaker.state.owner(name.as_str());
        let Some(node) = cx.spec.nodes.keys().find(|node| Some(node.as_str()) == owner) else { continue };
        let files = database_files(cx.spec, name);
        let files = files.filter(|path| cx.query(node, &node::text_of(path)).known() == Some(&None));
        by_node.entry(node).or_insert_with(|| outdated_secrets(cx, node).into_iter().collect()).extend(files);
    }
    let describe = |(node, missing): (&NodeName, BTreeSet<String>)| {
        format!("{node} lacks {}: run {}", Vec::from_iter(missing).join(", "), cx.suggest(Next::Apply))
    };
    by_node.into_iter().filter(|(_, missing)| !missing.is_empty()).map(describe).collect()
}

/// `IPaddr2` chooses the interface by its route. Some networks need none, and then the active node has none either.
fn check_network(Takeover { cx, pacemaker, from, to, .. }: &Takeover<'_>, ip: &Ip, gaps: &mut Gaps) {
    let query = network::interfaces_to(ip.address.address);
    let routed = || cx.query(to, &query).known()?.first().cloned();
    if let Some(interface) = ip.interface.as_ref().map(ToString::to_string).or_else(routed) {
        // Pacemaker starts the service on a node without a link if no other is left, but no client reaches it there.
        let link = pacemaker.cib.attributes.get(to.as_str()).and_then(|all| all.get(&link_attribute(&interface)));
        if link.is_some_and(|link| link == "0") {
            gaps.on_node.push(format!("{interface} has no link on {to}"));
        }
        return;
    }
    let has_route = |node| cx.query(node, &query).known().map(|interfaces| !interfaces.is_empty());
    if (has_route(from), has_route(to)) == (Some(true), Some(false)) {
        gaps.on_node.push(format!("{to} has no interface in the network of {}", ip.address.address));
    }
}
