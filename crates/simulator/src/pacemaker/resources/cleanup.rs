//! Deletes the failures of resources from the CIB.

use super::probes;
use crate::pacemaker::cib::config::CibPrimitive;
use crate::pacemaker::{cib, partition};
use crate::world::timestamps;
use crate::{NodeName, World};

/// Deletes the failures of resources on all nodes and probes these resources again. Returns the number of failures.
pub(crate) fn clean_up(world: &mut World, at: &NodeName, primitives: &[CibPrimitive]) -> usize {
    let Some(dc) = partition::dc_of(world, at) else { return 0 };
    clean_up_on(world, &dc, &partition::pacemaker_peers(world, &dc), primitives)
}

pub(crate) fn clean_up_on(world: &mut World, dc: &NodeName, nodes: &[NodeName], primitives: &[CibPrimitive]) -> usize {
    let mut count = 0;
    for name in nodes {
        for primitive in primitives {
            let Some(cib) = &mut world.node_mut(dc).pacemaker.cib else { return count };
            let state = cib.status.entry(name.clone()).or_default();
            let is_of_resource = |key: &String| {
                let rest = key.strip_prefix("fail-count-").or_else(|| key.strip_prefix("last-failure-"));
                rest.and_then(|rest| rest.strip_prefix(&primitive.id)).is_some_and(|rest| rest.starts_with('#'))
            };
            state.attributes.retain(|key, _| !is_of_resource(key));
            let failed = state.history.get(&primitive.id).is_some_and(|history| history.failed().is_some());
            if failed {
                state.history.remove(&primitive.id);
            }
            cib.record_status_change();
            if failed {
                count += 1;
                record_refresh(world, dc, name);
                let history = probes::probe(world, name, primitive, None);
                if let Some(cib) = &mut world.node_mut(dc).pacemaker.cib {
                    cib.status.entry(name.clone()).or_default().history.insert(primitive.id.clone(), history);
                }
            }
        }
    }
    partition::replicate(world, dc);
    count
}

/// Sets `last-lrm-refresh`, as a node's controller does after it has deleted operations from the history.
fn record_refresh(world: &mut World, dc: &NodeName, name: &NodeName) {
    let (now_ms, seconds) = (world.clock_ms, timestamps::seconds(world, name, world.clock_ms));
    if let Some(cib) = &mut world.node_mut(dc).pacemaker.cib {
        cib::state::set_option(cib, "last-lrm-refresh", &seconds.to_string());
        cib.record_config_change(now_ms, name, "crmd", "hacluster");
    }
}
