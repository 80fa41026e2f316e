//! Clears a failed start that a missing brick may have caused, as the daemon does. Pacemaker would never try that node
//! again.

use lockstep::{Current, Facts, Link, Mode, Phase};

use super::state::LockstepState;
use crate::pacemaker::cib::state::OperationKind;
use crate::pacemaker::partition;
use crate::pacemaker::resources::cleanup;
use crate::{NodeName, World};

impl LockstepState {
    pub(super) fn forget_failed_start(&mut self, world: &mut World, facts: &Facts, gate: bool) {
        let state = &mut self.volatile;
        let resource = match facts.client {
            Phase::None => state.unmounted.clone().filter(|_| gate && state.disturbed),
            _ if !gate || lacks_needed_brick(facts) => {
                state.disturbed = true;
                None
            }
            Phase::Mounted if state.disturbed && has_failed_start(world, &self.setup.node) => {
                let mut resources = world.nodes[&self.setup.node].resources.iter();
                let mount = resources.find(|(_, it)| it.parameters.get("directory") == Some(&self.setup.mount_point));
                mount.map(|(id, _)| id.clone())
            }
            _ => None,
        };
        if let Some(resource) = resource {
            state.disturbed = !clean_up_starts(world, &self.setup.node, &resource);
        }
    }
}

fn has_failed_start(world: &World, at: &NodeName) -> bool {
    let state = partition::cib(world, at).and_then(|cib| cib.status.get(at));
    let counts_start = |name: &String| name.starts_with("fail-count-") && name.ends_with("#start_0");
    state.is_some_and(|state| state.attributes.keys().any(counts_start))
}

fn lacks_needed_brick(facts: &Facts) -> bool {
    match (facts.mode, facts.current) {
        (Mode::Alone, Current::Me) => facts.link != Link::Ok,
        (Mode::Alone, Current::Peer) => facts.peer_link != Link::Ok,
        _ => !facts.reaches_both(),
    }
}

/// Simulates `crm_resource --cleanup --operation start`, which covers the whole group. Returns whether it succeeds.
fn clean_up_starts(world: &mut World, at: &NodeName, resource: &str) -> bool {
    let Some(dc) = partition::dc_of(world, at) else { return false };
    let config = partition::config_of(world, &dc);
    let state = world.nodes[&dc].pacemaker.cib.as_ref().and_then(|cib| cib.status.get(at));
    let has_failed = |id: &str| {
        state.and_then(|state| state.history.get(id)?.failed()).is_some_and(|op| op.task == OperationKind::Start)
    };
    let group = config.resources.iter().filter(|group| group.members.iter().any(|member| member.id == resource));
    let failed: Vec<_> = group.flat_map(|group| &group.members).filter(|it| has_failed(&it.id)).cloned().collect();
    cleanup::clean_up_on(world, &dc, std::slice::from_ref(at), &failed);
    true
}
