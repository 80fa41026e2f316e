//! The resources that watch a network interface for `monitorLink`.

use std::collections::BTreeMap;
use std::time::Duration;

use super::context::RunningCluster;
use crate::desired::{Ip, Resource, Service, conditions, pacemaker_ids};
use crate::model::{
    Agent, Cause, Difference, Lane, Observed, Operation, Primitive, ServiceName, SpecPath, Step, Subject, SubjectKind,
    Verb,
};
use crate::observed::pacemaker::PacemakerState;
use crate::observed::{PlanContext, gates};
use crate::plan::planner::Assessment;
use crate::tools::node::{helpers, network};
use crate::tools::pacemaker;
use crate::tools::pacemaker::link_attribute;

/// The network interfaces to watch with ethmonitor, for the service's IP addresses that have `monitorLink`.
pub(super) fn interfaces(
    cx: &PlanContext<'_>,
    pacemaker: Option<&PacemakerState>,
    name: &ServiceName,
    service: &Service,
    found: &mut Assessment,
) -> Vec<String> {
    let watched = |(index, resource): (usize, &Resource)| match resource {
        Resource::Ip(ip) if ip.monitor_link => Some((index, ip.clone())),
        _ => None,
    };
    let watched = service.resources.iter().enumerate().filter_map(watched);
    let deployed = pacemaker.map(|it| deployed_interfaces(it, name)).unwrap_or_default();
    let mut links = Vec::new();
    for (index, ip) in watched {
        match interface(cx, service, &ip) {
            Ok(Some(interface)) => links.push(interface),
            // A node can lose its addresses with its link. That must not end the rule that keeps the service off it.
            _ if !deployed.is_empty() => links.extend(deployed.iter().cloned()),
            Ok(None) => {}
            Err(because) => found.findings.warn(
                SpecPath::of(["services", name.as_str(), "resources", &index.to_string()]),
                "link-not-watched",
                because,
                "set its `interface`, which needs the same name on all nodes, or write `monitorLink: false`",
            ),
        }
    }
    links
}

/// The interfaces whose links Pacemaker watches for a service now.
fn deployed_interfaces(pacemaker: &PacemakerState, service: &ServiceName) -> Vec<String> {
    let cib = &pacemaker.cib;
    let clones = cib.configuration.child("resources").into_iter().flat_map(|all| all.each("clone"));
    let interfaces = clones.flat_map(|it| it.each("primitive")).filter_map(|it| cib.parameter(it.id(), "interface"));
    interfaces.filter(|it| gates::has_rule(pacemaker, service, &link_attribute(it))).map(str::to_owned).collect()
}

/// The interface of an address: that of the spec, or else the one that is in the same network on every node. None while
/// that is unknown.
fn interface(cx: &PlanContext<'_>, service: &Service, ip: &Ip) -> Result<Option<String>, String> {
    if let Some(interface) = &ip.interface {
        return Ok(Some(interface.to_string()));
    }
    let mut common: Option<String> = None;
    // `IPaddr2` also chooses by the route, which an address with the prefix length 32 has too.
    let query = network::interfaces_to(ip.address.address);
    for node in cx.spec.eligible_nodes(service) {
        let Observed::Known(interfaces) = cx.query(node, &query) else { continue };
        let [one] = &interfaces[..] else {
            return Err(format!(
                "the link of {} cannot be monitored: {node} does not have exactly one interface in its network",
                ip.address.address
            ));
        };
        match &common {
            Some(other) if other != one => {
                return Err(format!(
                    "the link of {} cannot be monitored: its interface is {other} on one node and {one} on {node}",
                    ip.address.address
                ));
            }
            _ => common = Some(one.clone()),
        }
    }
    Ok(common)
}

pub(super) fn resource(interface: &str) -> Primitive {
    Primitive {
        id: pacemaker_ids::link(interface),
        agent: agent(),
        parameters: BTreeMap::from([
            ("interface".to_owned(), interface.to_owned()),
            ("link_status_only".to_owned(), "true".to_owned()),
            ("name".to_owned(), link_attribute(interface)),
            // The agent's defaults wait 40 s. A link that is only renegotiated returns within 10 s.
            ("repeat_count".to_owned(), "3".to_owned()),
            ("repeat_interval".to_owned(), "5".to_owned()),
        ]),
        meta: BTreeMap::new(),
        operations: Operation::for_monitor(Duration::from_secs(10), Duration::from_secs(60)),
    }
}

fn agent() -> Agent {
    Agent::Ocf("heartbeat".to_owned(), "ethmonitor".to_owned())
}

/// Retries the link monitors among `watchers` that found a program missing, once per run. Pacemaker keeps such a
/// resource off the node without listing a failure, also after the program is installed.
pub(super) fn retry_not_installed(cluster: &RunningCluster<'_>, watchers: &[Primitive], found: &mut Assessment) {
    let monitors = watchers.iter().filter(|watcher| watcher.agent == agent());
    monitors.filter_map(|monitor| next_step(cluster, &monitor.id)).for_each(|step| found.add_step(step));
}

fn next_step(cluster: &RunningCluster<'_>, id: &str) -> Option<Step> {
    let RunningCluster { cx, pacemaker } = *cluster;
    let state = &pacemaker.state;
    let is_online = |node: &str| state.member(node).is_some_and(|member| member.online);
    let missing = pacemaker.cib.not_installed.iter().find(|probe| probe.resource == id && is_online(&probe.node));
    let subject = Subject::new(SubjectKind::LinkMonitor, id);
    let summary = format!("retry link monitor {id}");
    let retry = Step::run(&subject, Verb::Cleanup, summary, cluster.place(), pacemaker::cleanup(id));
    match (missing, cx.intent.ran.contains(&retry.id)) {
        _ if state.maintenance => None,
        (None, false) => None,
        (Some(probe), false) => {
            let arping = |node| {
                let package = helpers::ARPING.package(cx.node_facts(node).known()?)?;
                Some(conditions::package_installed(node, package))
            };
            let why = Difference::changed(format!("{id} on {}", probe.node), "not installed", "started");
            let retry = retry.in_lane(Lane::Cib).because(why);
            Some(cx.spec.nodes.keys().filter_map(arping).fold(retry, Step::requires))
        }
        (None, true) => {
            let runs_on = |node: &String| state.resources.iter().any(|it| it.id == id && it.on.contains(node));
            let mut nodes = state.members.iter().filter(|member| member.takes_services() && !member.maintenance);
            let wait = cluster.wait(&subject, Verb::Start, format!("link monitor {id} to start"));
            nodes.any(|member| !runs_on(&member.name)).then_some(wait)
        }
        (Some(probe), true) => {
            let because = format!("it cannot run on {}: {}", probe.node, probe.reason);
            let hint = "install the missing program: without the monitor, a lost link moves no service";
            Some(Step::blocked(&subject, Verb::Start, format!("start link monitor {id}"), Cause::Failed, because, hint))
        }
    }
}
