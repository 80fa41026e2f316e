//! Reads the state of Pacemaker, and reads and changes its configuration, the CIB.
//!
//! Any node can answer queries for its whole partition, because the XML output of `cibadmin` and `crm_mon` is the same
//! on all of them. A new configuration is applied in one transaction with the script `push-cib`, which fails if the CIB
//! has changed since planning.

mod adopted;
mod agent_metadata;
pub mod bans;
mod cib;
mod compare;
mod crm_mon;
mod fence_levels;
mod first_cib;
pub mod gateway_rules;
pub mod grouping;
mod hold;
mod leaving;
mod leaving_groups;
mod meta;
mod push;
pub mod relations;
mod render;
#[cfg(test)]
mod tests;

pub use adopted::{
    has_failback, host_map, is_preference, needed_stickiness, pacemaker_duration, parse_plugs, plugs, preferences,
    preferred_to, stops_after_failures, timeout,
};
pub use agent_metadata::{Metadata, metadata, ocf_metadata};
pub use cib::{
    ADOPTED, Cib, DATABASE, MEASURED, OWNED, STOP_ALL, boolean, cib, excluded, has_created_resources, is_fence_device,
    meta, owned_resources, score,
};
pub use compare::{ObjectChange, changes};
pub use crm_mon::{FailedOperation, FencingRecord, MemberState, PartitionState, ResourceState, state};
pub use fence_levels::{MAX_LEVELS, level_id};
pub use first_cib::{has_run, seed};
pub use hold::{Hold, HoldReason};
pub use leaving::Leaving;
pub use meta::with_meta;
pub use push::{ActionKind, DryRun, PredictedAction, dry_run, provisional_push};
pub use render::{
    PROPERTIES, candidate, gate_id, link_attribute, location_id, with_measured_times, with_monitors, with_own_property,
    with_request, without_service,
};

use std::time::Duration;

use roxmltree::Document;

use super::{succeeded, xml};
use crate::model::{Command, Output, Program, ReadError};

/// What Pacemaker names in place of the fencing node if a user has confirmed that the target is off.
pub(crate) const CONFIRMED_BY: &str = "a human";

pub const DAEMON: &str = "pacemaker";
/// The exit status of Pacemaker's programs if the daemon is stopped or does not answer (`CRM_EX_DISCONNECT` in
/// `include/crm/common/results.h`).
const DISCONNECTED: i32 = 102;
/// How long Pacemaker's programs may take. They wait while the daemon elects a DC.
const DEADLINE: Duration = Duration::from_secs(15);

/// Turns a non-zero exit status of one of Pacemaker's programs into an error.
fn check_status(output: &Output) -> Result<(), ReadError> {
    match output.status {
        DISCONNECTED => Err(ReadError::Off(DAEMON)),
        _ => succeeded(output, DAEMON),
    }
}

/// Parses the XML output of one of Pacemaker's programs with `read`.
fn document<T>(output: &Output, read: impl FnOnce(&Document<'_>) -> Result<T, ReadError>) -> Result<T, ReadError> {
    check_status(output)?;
    let document = xml::parse(&output.stdout).map_err(ReadError::Garbled)?;
    read(&document)
}

/// Clears the failures of a resource, so that Pacemaker tries to start it again.
#[must_use]
pub fn cleanup(resource: &str) -> Command {
    Command::changes(Program::Tool("crm_resource"), ["--cleanup", "--resource", resource]).within(DEADLINE * 2)
}

/// Restarts a resource on its current node and waits until it is running again.
#[must_use]
pub fn restart(resource: &str, within: Duration) -> Command {
    let seconds = format!("{}s", within.as_secs());
    let args = ["--restart", "--resource", resource, "--timeout", &seconds];
    Command::changes(Program::Tool("crm_resource"), args).within(within + DEADLINE)
}

/// Confirms to Pacemaker that a node is off, after a user has checked it. This does not fence the node.
#[must_use]
pub fn confirm_off(node: &str) -> Command {
    Command::changes(Program::Tool("stonith_admin"), ["--confirm", node]).within(DEADLINE)
}

/// Enables or disables standby mode, in which a node runs no resources. The mode survives reboots.
#[must_use]
pub fn standby(node: &str, standby: bool) -> Command {
    let change = if standby { vec!["--update", "on"] } else { vec!["--delete"] };
    let args = ["--node", node, "--name", "standby"].into_iter().chain(change);
    Command::changes(Program::Tool("crm_attribute"), args).within(DEADLINE * 2)
}

/// Makes Pacemaker stop all resources, or lets it start them again. The setting survives reboots.
#[must_use]
pub fn stop_all_resources(stop: bool) -> Command {
    let change = if stop { vec!["--update", "true"] } else { vec!["--delete"] };
    Command::changes(Program::Tool("crm_attribute"), ["--name", STOP_ALL].into_iter().chain(change))
        .within(DEADLINE * 2)
}

/// Fences a node: its fence device reboots the machine.
#[must_use]
pub fn fence(node: &str, within: Duration) -> Command {
    let seconds = within.as_secs().to_string();
    let args = ["--reboot", node, "--timeout", &seconds];
    Command::changes(Program::Tool("stonith_admin"), args).within(within + DEADLINE)
}

/// Removes a node that has left the cluster for good. Otherwise, the next cold start waits until it is fenced.
#[must_use]
pub fn remove_node(node: &str) -> Command {
    Command::changes(Program::Tool("crm_node"), ["--force", "--remove", node]).within(DEADLINE * 2)
}
