//! Simulates `cibadmin`, and bricklayer's scripts that test and apply a configuration.

use super::errors::{DISCONNECTED, NOT_CONNECTED, TIMED_OUT};
use super::{crm_simulate, crm_verify};
use crate::corosync::quorum;
use crate::pacemaker::cib::document;
use crate::pacemaker::cib::state::CibCopy;
use crate::pacemaker::cib::status::ClusterState;
use crate::pacemaker::cib::xml::Element;
use crate::pacemaker::partition;
use crate::program::{Call, failed, printed, silent};
use crate::{NodeName, Output, World};

/// How long `cibadmin` waits for a DC.
const WAIT_MS: u64 = 30_000;

/// Simulates `cibadmin --query`.
pub fn cibadmin(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    if !matches!(call.args, ["-Q" | "--query"]) {
        return failed(64, "cibadmin: the simulator supports only queries\n");
    }
    match partition::cib(world, at) {
        Some(cib) => printed(document::document(world, at, cib)),
        None => failed(DISCONNECTED, NOT_CONNECTED),
    }
}

/// Simulates `check-cib`, with a configuration on standard input.
pub fn check_cib(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let Some(cib) = partition::cib(world, at) else { return failed(DISCONNECTED, NOT_CONNECTED) };
    let head = |verify: i32, simulate: i32| format!("{}\t{}\t{verify}\t{simulate}\n", cib.version.0, cib.version.1);
    let lines = |messages: &[String]| messages.iter().fold(String::new(), |text, line| text + "! " + line + "\n");
    let configuration = match Element::parse(call.stdin) {
        Ok(configuration) => configuration,
        Err(error) => {
            let messages = vec![
                format!("(log_xmllib_err) \terror: XML Error: :1: parser error : {error}"),
                "crm_verify: Errors found during check: config not valid".to_owned(),
            ];
            return printed(head(crm_verify::INVALID, 0) + &lines(&messages) + "--\n");
        }
    };
    let candidate = CibCopy { configuration: configuration.into(), ..cib.clone() };
    let config = candidate.configuration.config();
    let orphans = !ClusterState::from_cib(&candidate, &config, true, world.clock_ms).orphans.is_empty();
    let (mut status, messages) = crm_verify::verify(&config, call.stdin, orphans);
    if messages.iter().any(|line| line.contains("Warnings found")) {
        status = 0;
    }
    let mut text = head(status, 0) + &lines(&messages) + "--\n";
    if status == 0 {
        let dc = partition::dc_of(world, at);
        text += &crm_simulate::simulate(&candidate, quorum::has_votes(world, at), dc.as_ref(), world.clock_ms).print();
    }
    printed(text)
}

/// Simulates `push-cib ADMIN_EPOCH EPOCH`, with a configuration on standard input.
pub fn push_cib(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [admin_epoch, epoch] = call.args else { return failed(2, "push-cib: ADMIN_EPOCH EPOCH\n") };
    let Some(cib) = partition::cib(world, at) else { return failed(DISCONNECTED, NOT_CONNECTED) };
    let now = format!("{}.{}", cib.version.0, cib.version.1);
    let planned = format!("{admin_epoch}.{epoch}");
    if now != planned {
        return failed(75, format!("the CIB has changed: epoch {now}, planned {planned}\n"));
    }
    let Ok(configuration) = Element::parse(call.stdin) else { return failed(65, "Could not parse the XML\n") };
    if !crm_verify::schema(call.stdin).is_empty() {
        let mut refused = CibCopy { configuration: configuration.into(), ..cib.clone() };
        refused.record_patch(world.clock_ms, at);
        return Output {
            status: crm_verify::INVALID,
            stdout: document::document(world, at, &refused),
            stderr: "Call cib_apply_diff failed: Update does not conform to the configured schema\n".to_owned(),
        };
    }
    let Some(dc) = partition::dc_of(world, at) else {
        world.hang_ms = world.hang_ms.max(WAIT_MS);
        return failed(TIMED_OUT, "Call cib_apply_diff failed: Timer expired\n");
    };
    let now_ms = world.clock_ms;
    if let Some(cib) = &mut world.node_mut(&dc).pacemaker.cib {
        if configuration == *cib.configuration {
            // The patch raises the epoch even if the configuration is the same.
            cib.record_config_change(now_ms, at, "cibadmin", "root");
        } else {
            cib.configuration = configuration.into();
            cib.record_patch(now_ms, at);
        }
    }
    partition::replicate(world, &dc);
    silent()
}

/// Whether a configuration would stop, move or restart a running resource.
#[must_use]
pub fn would_disturb(world: &World, at: &NodeName, configuration: &str) -> bool {
    let (Some(cib), Ok(configuration)) = (partition::cib(world, at), Element::parse(configuration)) else {
        return false;
    };
    let candidate = CibCopy { configuration: configuration.into(), ..cib.clone() };
    let document = crm_simulate::simulate(&candidate, quorum::has_votes(world, at), None, world.clock_ms);
    let actions = document.child("actions").map(|actions| actions.children.as_slice()).unwrap_or_default();
    actions.iter().any(|action| action.get("action") != Some("start"))
}
