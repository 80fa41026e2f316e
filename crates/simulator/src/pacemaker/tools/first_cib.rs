//! Simulates bricklayer's scripts for the first CIB of a node.

use crate::pacemaker::cib::state::CibCopy;
use crate::pacemaker::cib::xml::Element;
use crate::program::{Call, failed, printed, silent};
use crate::systemd::names::PACEMAKER;
use crate::systemd::state::Active;
use crate::{NodeName, Output, World};

/// Simulates the script `query-cib-folder`, which prints whether the node already has a CIB on disk.
pub fn query_cib_folder(world: &mut World, at: &NodeName, _: &Call<'_>) -> Output {
    printed(if world.nodes[at].pacemaker.cib.is_some() { "used\n" } else { "empty\n" })
}

/// Simulates the script `seed-cib SECONDS`, which writes a node's first CIB with `dc-deadtime` set to `SECONDS`.
pub fn seed_cib(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [seconds] = call.args else { return failed(2, "seed-cib: SECONDS\n") };
    let node = world.node_mut(at);
    let stopped = node.units.get(PACEMAKER).is_none_or(|unit| matches!(unit.active, Active::Inactive | Active::Failed));
    if !stopped || node.pacemaker.cib.is_some() {
        return silent();
    }
    if !node.packages.contains_key("pacemaker") {
        return failed(127, "cibadmin: not found\n");
    }
    let id = "cib-bootstrap-options";
    let pair = Element::new("nvpair")
        .with("id", format!("{id}-dc-deadtime"))
        .with("name", "dc-deadtime")
        .with("value", format!("{seconds}s"));
    let mut cib = CibCopy::default();
    let set = Element::new("cluster_property_set").with("id", id).with_children([pair]);
    cib.configuration.child_mut("crm_config").children.push(set);
    node.pacemaker.cib = Some(cib);
    silent()
}
