//! Simulates `gluster volume rebalance`. A fix-layout finishes at once.

use super::transaction::{self, begin_failed, no_such_volume};
use super::transfer;
use super::xml::{accepted, answer, refused};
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

/// Simulates `volume rebalance VOLUME [fix-layout] start`.
pub fn start(world: &mut World, at: &NodeName, name: &str, is_layout_only: bool) -> Output {
    let (members, volume) = match begin(world, at, name) {
        Ok(begun) => begun,
        Err(output) => return output,
    };
    if !volume.started() {
        return refused_rebalance(&format!("Rebalance on volume {name} failed. Volume is not started."));
    }
    let op = if is_layout_only { 4 } else { 1 };
    let refuse = |error: String| answer(-1, 30800, &error, |xml| xml.element(OPERATION, |xml| xml.leaf("op", op)));
    match transfer::current(world, &members, &volume) {
        Some(task) if !task.leaving.is_empty() => {
            return refuse(format!(
                "A remove-brick task on volume {name} is not yet committed. Either commit or stop the remove-brick task."
            ));
        }
        Some(task) if task.result.is_none() => return refuse(format!("Rebalance on {name} is already started")),
        _ => {}
    }
    let task = if is_layout_only {
        let task = world.uuid();
        transaction::commit(world, &members, name, |copy| (copy.rebalance, copy.task) = (Some(task.clone()), None));
        task
    } else {
        transfer::start(world, &members, &volume, Vec::new())
    };
    accepted(|xml| {
        xml.element(OPERATION, |xml| {
            xml.leaf("task-id", &task);
            xml.leaf("op", op);
        });
    })
}

/// Simulates `volume rebalance VOLUME status`.
pub fn status(world: &mut World, at: &NodeName, name: &str) -> Output {
    let (members, volume) = match begin(world, at, name) {
        Ok(begun) => begun,
        Err(output) => return output,
    };
    let (id, state) = match (transfer::current(world, &members, &volume), volume.rebalance) {
        (Some(task), _) if task.leaving.is_empty() => {
            let state = (transfer::phase(&task), task.result.unwrap_or_default());
            (task.id, state)
        }
        (None, Some(id)) => (id, ((7, "fix-layout completed"), (0, 0))),
        _ => return refused_rebalance(&format!("Rebalance not started for volume {name}.")),
    };
    accepted(|xml| {
        xml.element(OPERATION, |xml| {
            xml.leaf("task-id", &id);
            xml.leaf("op", 3);
            transfer::progress(xml, (world, at), (&members, &volume.bricks), state);
        });
    })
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
