//! Simulates `gluster volume rebalance VOLUME fix-layout start` and `status`. The task finishes at once.

use super::staging;
use super::transaction::{self, begin_failed, no_such_volume};
use super::xml::{Xml, accepted, answer, refused};
use crate::gluster::state::Volume;
use crate::{NodeName, Output, World};

const OPERATION: &str = "volRebalance";

/// Begins a transaction on a distributed volume. Returns the members that take part and the volume, or the output of
/// `gluster` if it refuses.
fn begin(world: &mut World, at: &NodeName, name: &str) -> Result<(Vec<NodeName>, Volume), Output> {
    let members = transaction::begin(world, at, name).map_err(|reason| begin_failed(reason, Some(name), None))?;
    let volume = world.nodes[at].volume(name).cloned().ok_or_else(|| refused(&no_such_volume(name)))?;
    if volume.bricks.len() == volume.set_size() { Err(not_distributed(name)) } else { Ok((members, volume)) }
}

/// Simulates `volume rebalance VOLUME fix-layout start`.
pub fn fix_layout(world: &mut World, at: &NodeName, name: &str) -> Output {
    let (members, volume) = match begin(world, at, name) {
        Ok(begun) => begun,
        Err(output) => return output,
    };
    if !volume.started() {
        return refused_rebalance(&format!("Rebalance on volume {name} failed. Volume is not started."));
    }
    let task = world.uuid();
    transaction::commit(world, &members, name, |copy| copy.rebalance = Some(task.clone()));
    accepted(|xml| {
        xml.element(OPERATION, |xml| {
            xml.leaf("task-id", &task);
            xml.leaf("op", 4);
        });
    })
}

/// Simulates `volume rebalance VOLUME status`.
pub fn status(world: &mut World, at: &NodeName, name: &str) -> Output {
    let (members, volume) = match begin(world, at, name) {
        Ok(begun) => begun,
        Err(output) => return output,
    };
    let Some(task) = &volume.rebalance else {
        return refused_rebalance(&format!("Rebalance not started for volume {name}."));
    };
    let nodes: Vec<(String, String)> = members.iter().map(|member| name_and_uuid(world, at, member)).collect();
    accepted(|xml| {
        xml.element(OPERATION, |xml| {
            xml.leaf("task-id", task);
            xml.leaf("op", 3);
            xml.leaf("nodeCount", nodes.len());
            for (name, id) in &nodes {
                xml.element("node", |xml| {
                    xml.leaf("nodeName", name);
                    xml.leaf("id", id);
                    progress(xml);
                });
            }
            xml.element("aggregate", progress);
        });
    })
}

fn progress(xml: &mut Xml) {
    for count in ["files", "size", "lookups", "failures", "skipped"] {
        xml.leaf(count, 0);
    }
    xml.leaf("status", 7);
    xml.leaf("statusStr", "fix-layout completed");
    xml.leaf("runtime", "0.00");
}

fn name_and_uuid(world: &World, at: &NodeName, member: &NodeName) -> (String, String) {
    let id = world.nodes[member].glusterd.uuid.clone();
    let name = if member == at { "localhost".to_owned() } else { staging::shown_name(world, at, member) };
    (name, id)
}

fn not_distributed(name: &str) -> Output {
    refused_rebalance(&format!(
        "Volume {name} is not a distribute volume or contains only 1 brick.\nNot performing rebalance"
    ))
}

fn refused_rebalance(error: &str) -> Output {
    let output = answer(-1, 30800, error, |xml| {
        xml.leaf("cliOp", OPERATION);
        xml.leaf("output", error);
    });
    Output { status: 1, ..output }
}
