//! Simulates `stonith_admin`.

use super::fencer::{self, FenceError};
use crate::pacemaker::cib::xml::Element;
use crate::pacemaker::partition;
use crate::pacemaker::tools::crm_mon;
use crate::pacemaker::tools::errors::{DISCONNECTED, NO_SUCH};
use crate::program::{Call, failed, silent};
use crate::{NodeName, Output, World};

/// Simulates `stonith_admin --reboot NODE --timeout SECONDS`, `--confirm NODE` and `--history NODE --output-as=xml`.
pub fn stonith_admin(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let value = |name: &str| call.args.iter().skip_while(|arg| **arg != name).nth(1).copied();
    let request = ["stonith_admin"].iter().chain(call.args).copied().collect::<Vec<_>>().join(" ");
    let root = Element::new("pacemaker-result").with("api-version", "2.25").with("request", request);
    let xml = |root: Element, status: i32| Output { status, stdout: root.print(), stderr: String::new() };
    let Some(cib) = partition::cib(world, at) else {
        if let Some(target) = value("--reboot") {
            return not_fenced(DISCONNECTED, target, "Transport endpoint is not connected");
        }
        let error = "Could not connect to fencer: Transport endpoint is not connected";
        return xml(root.with_children([crm_mon::status(DISCONNECTED, "Not connected", &[error])]), DISCONNECTED);
    };
    if value("--history").is_some() {
        let list = crm_mon::fencings(world, at, &cib.fencing, true);
        let history =
            Element::new("list").with("name", "fencing history").with("count", list.len()).with_children(list);
        return xml(root.with_children([history, crm_mon::status(0, "OK", &[])]), 0);
    }
    if let Some(target) = value("--confirm").map(NodeName::from) {
        fencer::confirm_off(world, at, &target);
        return silent();
    }
    let Some(target) = value("--reboot").map(NodeName::from) else {
        return failed(64, "stonith_admin: the simulator supports only --reboot, --confirm and --history\n");
    };
    match fencer::fence_on_request(world, at, &target) {
        Ok(takes_ms) => {
            world.hang_ms += takes_ms;
            silent()
        }
        Err(FenceError::NoDevice) => not_fenced(NO_SUCH, target.as_str(), "No such device"),
        Err(FenceError::NoAgent(reason)) => {
            not_fenced(NO_SUCH, target.as_str(), &format!("No such file or directory ({reason})"))
        }
        Err(FenceError::Refused(reason)) => not_fenced(1, target.as_str(), &reason),
    }
}

fn not_fenced(status: i32, target: &str, reason: &str) -> Output {
    failed(status, format!("stonith_admin: Couldn't fence {target}: {reason}\n"))
}
