//! Refuses fencing that would not work. A cluster that already has it only gets the warnings of `validate` and `status`.

use std::collections::BTreeSet;

use super::obstacle::obstacle;
use crate::desired::{fence_choices, fence_coverage, fence_ids, packages, subjects};
use crate::model::{Cause, FenceDeviceName, NodeName, Observed, Step, Subject, SubjectKind, Verb};
use crate::observed::PlanContext;
use crate::observed::pacemaker::{PacemakerState, is_new_cluster};
use crate::observed::systemd_units::{self, SBD};
use crate::tools::fencing::{DeviceKind, catalog};
use crate::tools::node::{self, NodeFacts};

pub(super) fn obstacles(cx: &PlanContext<'_>) -> Vec<Step> {
    let spec = cx.spec;
    let ineffective: BTreeSet<&FenceDeviceName> =
        spec.nodes.keys().filter_map(|node| fence_coverage::ineffective_device(spec, node)).collect();
    let refuse = |name: &FenceDeviceName| {
        let (because, hint) = fence_coverage::why_ineffective(spec, name);
        let subject = Subject::new(SubjectKind::FenceDevice, name);
        Step::blocked(&subject, Verb::Check, format!("add fence device {name}"), Cause::Refused, because, hint)
    };
    let ineffective = ineffective.into_iter().filter(|name| is_new_device(cx, name)).map(refuse);
    ineffective.chain(without_agent(cx)).chain(without_daemon(cx)).chain(no_fencing(cx)).collect()
}

fn is_new_device(cx: &PlanContext<'_>, name: &FenceDeviceName) -> bool {
    let device = &cx.spec.fence_devices[name];
    let Observed::Known(pacemaker) = PacemakerState::observed(cx) else { return is_new_cluster(cx) };
    let has_agent =
        |id: &String| pacemaker.cib.resource(id).and_then(|it| it.get("type")) == Some(device.agent.as_str());
    !fence_ids::resource_ids(name, device).iter().any(has_agent)
}

/// Refuses a new device whose agent is not on a node, and is in no package that `apply` would install there.
fn without_agent(cx: &PlanContext<'_>) -> Vec<Step> {
    let mut steps = Vec::new();
    for (name, device) in &cx.spec.fence_devices {
        let agent = device.agent.as_str();
        let is_brought = cx.spec.fence_devices.values().any(|it| it.agent == device.agent && it.program.is_some());
        if catalog::is_known(agent) || is_brought || !is_new_device(cx, name) {
            continue;
        }
        let query = node::has_file(&catalog::path(agent));
        let lacks_agent = |node: &&_| {
            cx.node_facts(node).known().is_some_and(|facts| !may_get_agent(cx, agent, facts))
                && cx.query(node, &query).known() == Some(&false)
        };
        let nodes: Vec<&str> = cx.spec.nodes.keys().filter(lacks_agent).map(NodeName::as_str).collect();
        if !nodes.is_empty() {
            let nodes = nodes.join(", ");
            let because = format!("{agent} is not installed on {nodes}");
            let hint = format!(
                "Debian has no {agent}: put it beside the spec and add `program: ./{agent}` to the device, or remove the \
                 device from `fenceDevices` and `fenceLevels`"
            );
            let (subject, summary) = (Subject::new(SubjectKind::FenceDevice, name), format!("add fence device {name}"));
            steps.push(Step::blocked(&subject, Verb::Check, summary, Cause::Refused, because, hint).part("agent"));
        }
    }
    steps
}

/// Whether a package that is not installed yet can contain an `agent` that the catalog lacks.
fn may_get_agent(cx: &PlanContext<'_>, agent: &str, facts: &NodeFacts) -> bool {
    let of_distribution =
        (!catalog::is_complete_for(&facts.os)).then(|| catalog::package(agent, facts.family, &facts.os));
    of_distribution.into_iter().chain(packages::listed_in(cx.spec)).any(|package| !facts.packages.contains_key(package))
}

/// The agents of SBD only wait for the daemon on the lost node.
fn without_daemon(cx: &PlanContext<'_>) -> Vec<Step> {
    let mut devices = cx.spec.fence_devices.iter();
    let needs_daemon =
        devices.find(|(name, it)| DeviceKind::of(it.agent.as_str()) == DeviceKind::Sbd && is_new_device(cx, name));
    let Some((_, device)) = needs_daemon else { return Vec::new() };
    let lacks_daemon = |node: &&_| {
        let units = systemd_units::of_node(cx, node);
        units.known().is_some_and(|units| units.get(SBD).is_none_or(|unit| !unit.enabled && !unit.active()))
    };
    let refuse = |node| {
        let because = format!("{} needs the sbd daemon, which is not enabled on {node}", device.agent);
        let hint = format!(
            "replace the device with `watchdog: {{}}`, which sets up sbd without a disk; or configure sbd on {node}, and \
             run `systemctl enable sbd` there"
        );
        obstacle(node, "sbd daemon", because, hint)
    };
    device.targets().filter(lacks_daemon).map(refuse).collect()
}

/// A spec without services, or with the exception `no-fencing`, leaves fencing as it is. A new Pacemaker has it turned
/// on, and so rejects every configuration without a fence device.
fn no_fencing(cx: &PlanContext<'_>) -> Option<Step> {
    let spec = cx.spec;
    let is_undecided = !spec.has_fencing() && spec.fencing.is_none() && spec.has_manager();
    (is_undecided && is_new_cluster(cx)).then(|| {
        let because = "the spec has no fence devices, and a new cluster starts no service without fencing";
        let hint = fence_choices::IN_ONE_LINE;
        Step::blocked(&subjects::cluster(spec), Verb::Check, "set up fencing", Cause::Refused, because, hint)
            .part("fencing")
    })
}
