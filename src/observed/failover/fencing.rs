//! The failures after which the node of a service can be fenced.

use super::takeover::{Gaps, Takeover};
use crate::model::NodeFailure;
use crate::observed::fence_checks::{self, FenceChecks, PathState};
use crate::observed::gates::has_rule;
use crate::tools::fencing::{self, ConfiguredDevice, DeviceKind};
use crate::tools::heal_gate;

pub(super) fn covered_failures(takeover: &Takeover<'_>, gaps: &mut Gaps) -> Vec<NodeFailure> {
    let Takeover { cx, pacemaker, from, to, .. } = *takeover;
    if !fence_checks::is_enabled(pacemaker) {
        return NodeFailure::ALL.into();
    }
    let checks = FenceChecks::observed(cx, pacemaker);
    let devices = fencing::devices(&pacemaker.cib);
    let levels = fencing::levels(&pacemaker.cib, &devices, from.as_str());
    if let Some(level) = levels.iter().find(|level| level.iter().all(|device| device.kind() == DeviceKind::Harmless)) {
        gaps.on_node.push(format!("{} switches nothing off, so {from} could still write", level[0].agent));
        return Vec::new();
    }
    // Pacemaker chooses the member that runs the agent, and goes to the next level if it fails there.
    let state = |device: &&ConfiguredDevice<'_>| {
        let mut on_all = cx.spec.nodes.keys().filter_map(|member| checks.get(device.id, member, from));
        let on_target = checks.get(device.id, to, from)?;
        Some(on_all.find(|state| matches!(state, PathState::Broken(_))).unwrap_or(on_target))
    };
    let works = |level: &&Vec<&ConfiguredDevice<'_>>| {
        let mut switches = level.iter().filter(|device| device.kind().switches_off()).peekable();
        switches.peek().is_some() && switches.all(|device| state(device) == Some(&PathState::Works))
    };
    let in_time = &levels[..if has_deadline(takeover) { levels.len().min(1) } else { levels.len() }];
    if !in_time.iter().any(|level| works(&level)) {
        let states: Vec<&PathState> = in_time.iter().flatten().filter_map(state).collect();
        for state in &states {
            match state {
                PathState::Works => {}
                PathState::Broken(why) => gaps.in_cluster.push(why.clone()),
                PathState::Unknown(why) => gaps.unknown.push(why.to_string()),
            }
        }
        let is_certain = !states.iter().any(|state| matches!(state, PathState::Unknown(_)));
        if is_certain && levels.iter().any(|level| works(&level)) {
            gaps.on_node.push(format!(
                "only a later fence level can switch {from} off, too late for two replicas without lockstep"
            ));
        } else if states.iter().all(|state| **state == PathState::Works) {
            gaps.on_node.push(format!("no fence device can switch {from} off"));
        }
        return Vec::new();
    }
    let survives = in_time.iter().filter(works).any(|level| level.iter().all(|it| it.kind().works_without_power()));
    if survives { NodeFailure::ALL.into() } else { vec![NodeFailure::Crash] }
}

/// Two replicas without lockstep keep the service down if fencing takes long, as it does if the first level fails.
fn has_deadline(Takeover { cx, pacemaker, name, service, .. }: &Takeover<'_>) -> bool {
    let mut volumes = crate::desired::heal_gates::strict_volumes(cx.spec, service);
    volumes.any(|(volume, it)| it.may_diverge() && has_rule(pacemaker, name, &heal_gate::attribute(volume.as_str())))
}
