//! Simulates `gluster volume heal`, which starts a self-heal or lists the entries that are pending.
//!
//! To list them, the real command runs `glfsheal`, a client that connects to the bricks. When it starts a self-heal,
//! the command ignores `--xml` and prints text.

use super::staging::shown_name;
use super::transaction::{self, BeginError, no_such_volume};
use super::xml::Xml;
use crate::gluster::state::{BrickRef, Volume};
use crate::gluster::{self, bricks};
use crate::program::{failed, printed};
use crate::{NodeName, Output, World};

/// How long `glfsheal` tries to connect to a brick.
const CONNECT_TIMEOUT_MS: u64 = 3000;
const NOT_CONNECTED: &str = "Transport endpoint is not connected";

/// Simulates `volume heal VOLUME [full]`.
///
/// Self-heal also runs without this command, but skips the pending heals in [`World::left_behind`].
pub fn launch(world: &mut World, at: &NodeName, name: &str, kind: &str) -> Output {
    let operation = format!("Launching heal operation to perform {kind} self heal on volume {name} has been");
    let refused = |why: &str| failed(1, format!("{operation} unsuccessful:\n{why}\n"));
    let Some(volume) = world.nodes[at].volume(name).cloned() else { return refused(&no_such_volume(name)) };
    if !volume.started() {
        return refused(&format!("Volume {name} is not started."));
    }
    if !volume.heals() {
        return refused(&format!("Volume {name} is not of type replicate or disperse"));
    }
    if !volume.has_self_heal_daemon() {
        return refused(&format!("Self-heal-daemon is disabled. Heal will not be triggered on volume {name}"));
    }
    match transaction::begin(world, at, name) {
        Err(BeginError::TimedOut) => failed(1, "Error : Request timed out\n"),
        Err(BeginError::Busy) => {
            refused(&format!("Another transaction is in progress for {name}. Please try again after some time."))
        }
        Ok(_) => {
            if let Some(down) = volume.bricks.iter().find(|brick| !world.brick_is_up(&brick.uuid, &brick.path)) {
                return refused(&brick_down_error(world, at, down));
            }
            world.left_behind.remove(name);
            world.crawled.insert(name.to_owned(), world.clock_ms);
            printed(format!("{operation} successful \nUse heal info commands to check status.\n"))
        }
    }
}

fn brick_down_error(world: &World, at: &NodeName, down: &BrickRef) -> String {
    match world.node_with(&down.uuid).filter(|node| *node != at) {
        Some(node) => format!("Commit failed on {}. Please check log file for details.", shown_name(world, at, node)),
        None => "Glusterd Syncop Mgmt brick op 'Heal' failed. Please check glustershd log file for details.".to_owned(),
    }
}

/// Simulates `volume heal VOLUME info [summary]`.
pub fn info(world: &mut World, at: &NodeName, name: &str, summary: bool) -> Output {
    let Some(volume) = world.nodes[at].volume(name).cloned() else { return info_failed(254, 2, &no_such_volume(name)) };
    if !volume.started() {
        return info_failed(251, 5, &format!("{name}: Not able to fetch volfile from glusterd"));
    }
    if !volume.heals() {
        let error = format!(
            "This command is supported for only volumes of replicate/disperse type. Volume {name} is not of type \
             replicate/disperse"
        );
        return info_failed(234, 22, &error);
    }
    if volume.bricks.iter().any(|brick| !gluster::client::brick_answers(world, at, &brick.uuid, &brick.path)) {
        world.hang_ms = world.hang_ms.max(CONNECT_TIMEOUT_MS);
    }
    let stdout = Xml::document(|xml| {
        xml.element("healInfo", |xml| {
            xml.element("bricks", |xml| {
                for brick in &volume.bricks {
                    describe(world, at, &volume, brick, summary, xml);
                }
            });
        });
        xml.op_result(0, 0, "");
    });
    printed(stdout)
}

fn info_failed(status: i32, errno: i32, error: &str) -> Output {
    let stdout = Xml::document(|xml| {
        xml.element("healInfo", |xml| xml.line("<bricks/>"));
        xml.op_result(-1, errno, error);
    });
    Output { status, stdout, stderr: String::new() }
}

fn describe(world: &World, at: &NodeName, volume: &Volume, brick: &BrickRef, summary: bool, xml: &mut Xml) {
    let up = gluster::client::brick_answers(world, at, &brick.uuid, &brick.path);
    let uuid = if up { brick.uuid.as_str() } else { "-" };
    xml.element_with("brick", &format!(" hostUuid=\"{uuid}\""), |xml| {
        xml.leaf("name", format!("{}:{}", brick.host, brick.path));
        match (up, summary) {
            (true, true) => write_summary(world, volume, brick, xml),
            (true, false) => write_entries(world, brick, xml),
            // The real program also prints the name and value of the next field as part of the status.
            (false, true) => {
                xml.leaf(
                    "status",
                    format!("Failed to process entries completely. ({NOT_CONNECTED})totalNumberOfEntries0"),
                );
            }
            (false, false) => {
                xml.leaf("status", NOT_CONNECTED);
                xml.leaf("numberOfEntries", "-");
            }
        }
    });
}

fn write_summary(world: &World, volume: &Volume, brick: &BrickRef, xml: &mut Xml) {
    let directory = world.brick(&brick.uuid, &brick.path).map(|(_, directory)| directory.clone()).unwrap_or_default();
    let total = directory.pending();
    let stale = total - directory.split_brain;
    let healing = stale > 0 && volume.bricks.iter().any(|target| bricks::heals_now(world, brick, target).is_some());
    xml.leaf("status", "Connected");
    xml.leaf("totalNumberOfEntries", total);
    xml.leaf("numberOfEntriesInHealPending", stale - u64::from(healing));
    xml.leaf("numberOfEntriesInSplitBrain", directory.split_brain);
    xml.leaf("numberOfEntriesPossiblyHealing", u64::from(healing));
}

fn write_entries(world: &World, brick: &BrickRef, xml: &mut Xml) {
    let total = world.brick(&brick.uuid, &brick.path).map_or(0, |(_, directory)| directory.pending());
    for number in 0..total {
        let (gfid, path) = match number {
            0 => ("00000000-0000-0000-0000-000000000001".to_owned(), "/".to_owned()),
            _ => (format!("00000000-0000-4000-8000-{number:012x}"), format!("/file{number}")),
        };
        xml.leaf_with("file", &format!(" gfid=\"{gfid}\""), path);
    }
    xml.leaf("status", "Connected");
    xml.leaf("numberOfEntries", total);
}
