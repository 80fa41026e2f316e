//! Plans for a cluster that rgmanager runs. bricklayer changes nothing there, except for requests about services.

use std::time::Duration;

use super::state::{Rgmanager, node_called};
use crate::desired::subjects;
use crate::model::{Blocked, Cause, Lane, Next, NodeName, Place, Request, ServiceName, Step, Verb, Work};
use crate::observed::PlanContext;
use crate::plan::planner::Assessment;
use crate::tools::rgmanager::clustat::{
    self, Member, RgmanagerService, RgmanagerServiceState, RgmanagerState, ServiceAction,
};

/// How long until a service that starts or stops is observed again.
const POLL: Duration = Duration::from_secs(2);

/// Discards the steps of all planners, which assume Pacemaker, and plans for rgmanager instead.
pub(crate) fn assess(cx: &PlanContext<'_>, rgmanager: &Rgmanager<'_>, found: &mut Assessment) {
    found.steps.clear();
    let spec = cx.spec;
    let refuse = |summary: &str| {
        let because =
            format!("rgmanager is installed on {}, and Pacemaker must not run beside it", rgmanager.node_names());
        let hint = format!(
            "until you migrate the cluster, use {} and `bricklayer service`; after that, remove rgmanager from \
             all nodes",
            cx.suggest(Next::Status)
        );
        Step::blocked(&subjects::cluster(spec), Verb::Configure, summary, Cause::Refused, because, hint)
    };
    let step = match &cx.intent.request {
        None => Some(refuse("change the cluster")),
        Some(request) => match service_of(request) {
            Some(name) => requested(cx, rgmanager, name, request),
            None => Some(refuse("complete the request")),
        },
    };
    found.steps.extend(step);
}

/// The service that a user's request is about. `None` if rgmanager's `clusvcadm` does not support the request.
fn service_of(request: &Request) -> Option<&ServiceName> {
    match request {
        Request::Enable(name)
        | Request::Disable(name)
        | Request::Relocate(name, _)
        | Request::Restart(name)
        | Request::Freeze(name)
        | Request::Unfreeze(name) => Some(name),
        _ => None,
    }
}

/// The next step for a user's request, such as to relocate an rgmanager service. `None` if it is complete.
fn requested(cx: &PlanContext<'_>, rgmanager: &Rgmanager<'_>, name: &ServiceName, request: &Request) -> Option<Step> {
    let subject = subjects::service(name);
    let blocked = |cause, because: String, hint: &str| {
        Some(Step::blocked(&subject, Verb::Change, format!("change service {name}"), cause, because, hint))
    };
    if let Some(why) = rgmanager.why_unknown() {
        return blocked(Cause::Unknown, why, "run `clustat` on a node to see more");
    }
    let state = rgmanager.state.known()?;
    let Some(service) = state.services.iter().flatten().find(|service| service.name == name.as_str()) else {
        return blocked(Cause::Refused, format!("rgmanager has no service {name}"), "`clustat` on a node lists them");
    };
    let target = match request {
        Request::Relocate(_, to) => state.members.iter().find(|member| node_called(cx, &member.name) == Some(to)),
        _ => None,
    };
    let last_owner = service.last_owner.as_deref().unwrap_or("its last node");
    let (verb, action) = match next(service, request, target) {
        NextAction::Nothing => {
            // A failed service becomes disabled even if it could not be stopped.
            let why = cx.intent.retries_exhausted.get(&subject.step_id(Verb::Disable))?;
            let because = format!("service {name} is disabled, but parts of it may still run on {last_owner}: {why}");
            return blocked(Cause::Failed, because, &check_stopped_hint(last_owner, "before you enable the service"));
        }
        NextAction::Wait => {
            let summary = format!("rgmanager to start or stop service {name}");
            return Some(Step::wait(&subject, Verb::Settle, summary, POLL));
        }
        NextAction::CheckLastOwner => {
            let because = format!("service {name} failed to stop, so parts of it may still run on {last_owner}");
            let then = format!("and then run {}", cx.suggest(Next::Disable(name)));
            return blocked(Cause::Refused, because, &check_stopped_hint(last_owner, &then));
        }
        NextAction::RefuseUntil(because, next) => {
            let hint = format!("run {} first", cx.suggest(next(name)));
            return blocked(Cause::Refused, format!("service {name} {because}"), &hint);
        }
        NextAction::Refuse(because, hint) => return blocked(Cause::Refused, format!("service {name} {because}"), hint),
        NextAction::Run(verb, action) => (verb, action),
    };
    let nodes = members_for(cx, rgmanager, state, service);
    if service.state == RgmanagerServiceState::Failed && nodes.is_empty() {
        let because = format!("service {name} can be stopped only on {last_owner}, where rgmanager is not available");
        let hint = format!(
            "start rgmanager on {last_owner}; if {last_owner} has no power, run `clusvcadm -d {name}` on another node"
        );
        return blocked(Cause::Refused, because, &hint);
    }
    let place = Place::AnyOf(nodes);
    let command = clustat::control(name.as_str(), action);
    let mut step = Step::run(&subject, verb, summary(name, action), place, command).in_lane(Lane::Cib);
    if cx.intent.ran.contains(&step.id) {
        if verb == Verb::Restart {
            return None;
        }
        // rgmanager has tried all nodes, and each new try would interrupt the service again.
        let because = match &service.owner {
            Some(owner) => format!("rgmanager runs the service on {owner} instead"),
            None => "rgmanager could not do it on any node".to_owned(),
        };
        let hint = Some("/var/log/cluster/rgmanager.log on the nodes has the reason".to_owned());
        step.work = Work::Blocked(Blocked { cause: Cause::Failed, because, hint });
    }
    Some(step)
}

/// A hint to check that a service which failed to stop does not run anymore.
fn check_stopped_hint(node: &str, then: &str) -> String {
    format!("check on {node} that no process, mount or IP address of the service is left, {then}")
}

/// The next action for a service request on an rgmanager cluster.
enum NextAction<'a> {
    Nothing,
    Wait,
    Run(Verb, ServiceAction<'a>),
    /// The service failed to stop. A second instance could destroy its data, so a user has to check the last owner.
    CheckLastOwner,
    /// Refuses the request, with a reason (printed after `service NAME`) and a hint.
    Refuse(&'static str, &'static str),
    /// The reason, and the command that has to come first.
    RefuseUntil(&'static str, fn(&ServiceName) -> Next<'_>),
}

fn next<'a>(service: &RgmanagerService, request: &Request, target: Option<&'a Member>) -> NextAction<'a> {
    match (request, service.state) {
        (Request::Freeze(_), _) if service.frozen => NextAction::Nothing,
        (Request::Freeze(_), _) => NextAction::Run(Verb::Change, ServiceAction::Freeze),
        (Request::Unfreeze(_), _) if !service.frozen => NextAction::Nothing,
        (Request::Unfreeze(_), _) => NextAction::Run(Verb::Change, ServiceAction::Unfreeze),
        _ if service.frozen => NextAction::RefuseUntil("is frozen", |name| Next::Unfreeze(name)),
        (_, RgmanagerServiceState::Starting | RgmanagerServiceState::Stopping) => NextAction::Wait,
        (Request::Disable(_), RgmanagerServiceState::Disabled)
        | (Request::Enable(_), RgmanagerServiceState::Started) => NextAction::Nothing,
        (Request::Disable(_), _) => NextAction::Run(Verb::Disable, ServiceAction::Disable),
        (_, RgmanagerServiceState::Failed) => NextAction::CheckLastOwner,
        (Request::Enable(_), _) => NextAction::Run(Verb::Enable, ServiceAction::Enable),
        (_, RgmanagerServiceState::Stopped | RgmanagerServiceState::Disabled) => {
            NextAction::RefuseUntil("does not run", |name| Next::Enable(name))
        }
        (Request::Relocate(..), _) => match target {
            Some(member) if service.owner.as_deref() == Some(&member.name) => NextAction::Nothing,
            Some(member) if member.has_rgmanager => {
                NextAction::Run(Verb::Relocate, ServiceAction::Relocate(&member.name))
            }
            _ => NextAction::Refuse(
                "cannot move to a node on which rgmanager does not run",
                "start rgmanager there first",
            ),
        },
        _ => NextAction::Run(Verb::Restart, ServiceAction::Restart),
    }
}

fn summary(name: &ServiceName, action: ServiceAction<'_>) -> String {
    match action {
        ServiceAction::Enable => format!("start service {name}"),
        ServiceAction::Disable => format!("stop service {name}"),
        ServiceAction::Relocate(member) => format!("relocate service {name} to {member}"),
        ServiceAction::Restart => format!("restart service {name}"),
        ServiceAction::Freeze => format!("freeze service {name}"),
        ServiceAction::Unfreeze => format!("unfreeze service {name}"),
    }
}

/// The nodes that can run `clusvcadm`, best first: rgmanager starts a service on the node that runs the command. A
/// failed service is stopped only on that node, so it must be the last owner.
fn members_for(
    cx: &PlanContext<'_>,
    rgmanager: &Rgmanager<'_>,
    state: &RgmanagerState,
    service: &RgmanagerService,
) -> Vec<NodeName> {
    let last_owner = service.last_owner.as_ref().filter(|_| service.state == RgmanagerServiceState::Failed);
    let is_allowed = |node: &&NodeName| last_owner.is_none_or(|owner| cx.spec.is_called(node, owner));
    let runs_rgmanager = |node: &&NodeName| {
        let member = state.members.iter().find(|member| node_called(cx, &member.name) == Some(*node));
        member.is_some_and(|member| member.has_rgmanager)
    };
    let domain = cx.spec.services.get(service.name.as_str()).and_then(|service| cx.spec.domain_of(service));
    let rank = |node: &NodeName| domain.and_then(|domain| domain.nodes.get(node)).copied().unwrap_or(u32::MAX);
    let mut nodes: Vec<NodeName> =
        rgmanager.nodes.iter().copied().filter(runs_rgmanager).filter(is_allowed).cloned().collect();
    nodes.sort_by_key(rank);
    nodes
}
