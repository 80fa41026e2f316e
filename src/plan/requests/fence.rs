//! Plans `fence test`: the fencing, and then saving how long it took.

use std::time::Duration;

use super::request::RequestPlanner;
use crate::desired::roles::Lockstep;
use crate::desired::timing;
use crate::model::{Blocked, Hazard, Lane, Next, NodeName, Place, Risk, Sentence, Step, Subject, SubjectKind, Verb};
use crate::observed::fence_checks::FenceChecks;
use crate::observed::roles::LockstepState;
use crate::plan::pacemaker::context::RunningCluster;
use crate::plan::pacemaker::stages::Stage;
use crate::plan::planner::Assessment;
use crate::plan::safety::Rule;
use crate::tools::pacemaker;

/// How long a fence test may take at least. Agents retry, and a machine has to boot.
const SHORTEST_FENCING_DEADLINE: Duration = Duration::from_secs(180);

/// The node, and the time of its last fencing before the test.
pub(super) struct FenceTest<'a>(pub(super) &'a NodeName, pub(super) Option<&'a str>);

impl RequestPlanner for FenceTest<'_> {
    fn in_pacemaker(&self, cluster: &RunningCluster<'_>, found: &mut Assessment) {
        fence(cluster, self.0, self.1, found);
    }
}

/// The node, and the milliseconds that its fencing took.
pub(super) struct SaveTime<'a>(pub(super) &'a NodeName, pub(super) u64);

impl RequestPlanner for SaveTime<'_> {
    fn in_pacemaker(&self, cluster: &RunningCluster<'_>, found: &mut Assessment) {
        save_fence_time(cluster, self.0, self.1, found);
    }
}

fn fence(cluster: &RunningCluster<'_>, node: &NodeName, since: Option<&str>, found: &mut Assessment) {
    let subject = Subject::new(SubjectKind::Fencing, node);
    let state = &cluster.pacemaker.state;
    let last = state.fenced.iter().find(|event| event.target == node.as_str() && event.status == "success");
    if last.and_then(|event| event.completed.as_deref()) != since && last.is_some() {
        if state.member(node.as_str()).is_none_or(|member| !member.online || member.pending) {
            found.add_step(cluster.wait(&subject, Verb::Return, format!("{node} to rejoin the cluster")));
        }
        return;
    }
    let summary = Sentence::new("fence").node(node);
    let other = state.members.iter().find(|member| member.online && member.name != node.as_str());
    let on = other.and_then(|member| cluster.cx.spec.nodes.keys().find(|name| name.as_str() == member.name));
    if let Some(blocked) = obstacle(cluster, node, on) {
        return found.add_step(blocked.step(&subject, Verb::Fence, summary));
    }
    let on = on.unwrap_or(&cluster.pacemaker.node);
    let spec = cluster.cx.spec;
    let devices = spec.fence_devices.values().filter(|device| device.targets().any(|target| target == node));
    let within: Duration = devices
        .map(|device| timing::reboot_timeout(spec, device))
        .chain(spec.watchdog_wait().map(|wait| wait * 2))
        .sum();
    let command = pacemaker::fence(node.as_str(), within.max(SHORTEST_FENCING_DEADLINE));
    let step = Step::run(&subject, Verb::Fence, summary, Place::On(on.clone()), command).in_lane(Lane::Cib);
    let mut step =
        step.endangers(Hazard::Cluster).at_risk(Risk::Disruptive, format!("{node} is switched off and on again"));
    let services = cluster.cx.spec.services.keys().filter(|name| state.owner(name.as_str()) == Some(node.as_str()));
    for name in services {
        step = step.at_risk(Risk::Disruptive, Sentence::about(name).words("moves to another node"));
    }
    found.add_step(step);
}

/// Why the test is not safe. `other` is the member that would fence the node.
fn obstacle(cluster: &RunningCluster<'_>, node: &NodeName, other: Option<&NodeName>) -> Option<Blocked> {
    let is_online = cluster.pacemaker.state.member(node.as_str()).is_some_and(|member| member.online);
    let only_replica = || {
        let volume = Lockstep.volume_depending_on(cluster.cx, node)?;
        let hint = format!(
            "run {}, which waits for the resync, then try again",
            cluster.cx.suggest(Next::Heal(volume.as_str()))
        );
        Rule::FenceOnlyReplica.block(format!("{node} has the only current replica of volume {volume}"), hint)
    };
    // A fencing that fails leaves the node off, or out of the cluster.
    let broken_device = || {
        let checks = FenceChecks::observed(cluster.cx, cluster.pacemaker);
        let (_, because) = checks.broken().find(|(path, _)| path.target == *node)?;
        Rule::FenceBrokenDevice
            .block(because, format!("fix the device, run {}, then try again", cluster.cx.suggest(Next::Apply)))
    };
    let because = format!("a fence test needs {node} and another member online");
    let hint = format!("{} shows the state of all members", cluster.cx.suggest(Next::Status));
    Rule::FenceWithoutMembers
        .block_if(!is_online || other.is_none(), because, hint)
        .or_else(only_replica)
        .or_else(broken_device)
}

/// Saves how long it took to fence a node, as a fence test measured it.
fn save_fence_time(cluster: &RunningCluster<'_>, node: &NodeName, ms: u64, found: &mut Assessment) {
    let configuration = &cluster.pacemaker.cib.configuration;
    let candidate = pacemaker::with_measured_times(configuration, &[(format!("fenced-{node}"), ms.to_string())].into());
    cluster.apply(&Stage::single(configuration, candidate), found);
}
