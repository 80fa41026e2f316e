//! Starts and ends Pacemaker's daemons on a node, and keeps the node attributes in their memory.

use super::cib::state::CibCopy;
use super::cib::xml::Element;
use super::state::PacemakerDaemon;
use crate::systemd::names::PACEMAKER;
use crate::systemd::state::Active;
use crate::{NodeName, World, corosync};

/// Starts Pacemaker's daemons. Returns false if Corosync does not run.
pub(crate) fn start_pacemaker(world: &mut World, at: &NodeName) -> bool {
    let Some(corosync) = corosync::daemon::running_daemon(world, at) else { return false };
    let entries = corosync.conf.nodes().to_vec();
    let now = world.clock_ms;
    let node = world.node_mut(at);
    node.pacemaker.daemon =
        Some(PacemakerDaemon { started_ms: now, without_dc_since_ms: now, ..PacemakerDaemon::default() });
    let cib = node.pacemaker.cib.get_or_insert_with(CibCopy::default);
    for entry in entries {
        let nodes = cib.configuration.child_mut("nodes");
        if !nodes.children_named("node").any(|node| node.get("uname") == Some(&entry.name)) {
            nodes.children.push(Element::new("node").with("id", entry.id).with("uname", &entry.name));
            cib.record_config_change(now, at, "crmd", "hacluster");
        }
    }
    true
}

/// Ends Pacemaker's daemons without stopping any resource. Returns whether they ran.
pub(crate) fn end_pacemaker(world: &mut World, at: &NodeName) -> bool {
    let pacemaker = &mut world.node_mut(at).pacemaker;
    if let Some(cib) = &mut pacemaker.cib {
        cib.close();
    }
    pacemaker.daemon.take().is_some()
}

/// Pacemaker exits on a node that is notified of its own fencing, and leaves all resources running. systemd does
/// not restart it, because its unit has `RestartPreventExitStatus=100`.
pub(crate) fn exit_pacemaker(world: &mut World, at: &NodeName) {
    end_pacemaker(world, at);
    if let Some(unit) = world.node_mut(at).units.get_mut(PACEMAKER) {
        unit.active = Active::Failed;
    }
}

/// A node attribute in the memory of the node's own `pacemaker-attrd`.
pub(crate) fn attribute_of<'w>(world: &'w World, name: &NodeName, attribute: &str) -> Option<&'w str> {
    world.nodes[name].pacemaker.daemon.as_ref()?.attributes.get(attribute).map(String::as_str)
}

pub(crate) fn set_attribute(world: &mut World, name: &NodeName, attribute: &str, value: String) {
    if let Some(daemon) = &mut world.node_mut(name).pacemaker.daemon {
        daemon.attributes.insert(attribute.to_owned(), value);
    }
}
