//! Simulates the script `lease`, with which one bricklayer process reserves a node for its changes.

use crate::program::{Call, failed, printed, silent};
use crate::{NodeName, Output, World};

const FILE: &str = "/run/bricklayer/lease";

/// Simulates `lease take OWNER TTL` and `lease release OWNER`.
pub fn lease(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let holder = lease_holder(world, at);
    let now = uptime_seconds(world, at);
    let node = world.node_mut(at);
    let is_last_owner = node.files.get(FILE).and_then(|file| file.text.split('\t').next()) == call.args.get(1).copied();
    match call.args {
        ["take", _, _] if node.host.user.is_some() => {
            failed(1, "mkdir: cannot create directory '/run/bricklayer': Permission denied\n")
        }
        ["take", owner, ttl] => {
            let Ok(ttl) = ttl.parse::<u64>() else { return failed(2, format!("lease: bad number: {ttl}\n")) };
            if let Some(other) = holder.filter(|holder| holder != owner) {
                return failed(75, format!("{other}\n"));
            }
            node.put(FILE, &format!("{owner}\t{}\n", now + ttl), "644");
            if is_last_owner { printed("kept\n") } else { silent() }
        }
        ["release", _] => {
            if is_last_owner {
                node.files.remove(FILE);
            }
            silent()
        }
        ["take" | "release", ..] => failed(2, "lease: parameter not set\n"),
        _ => failed(1, format!("{} is neither take nor release\n", call.args.first().unwrap_or(&""))),
    }
}

/// The owner of a node's lease, unless it has expired. The expiry counts in seconds of the node's uptime.
#[must_use]
pub fn lease_holder(world: &World, at: &NodeName) -> Option<String> {
    let (owner, expiry) = world.nodes[at].files.get(FILE)?.text.trim_end().split_once('\t')?;
    let expiry: u64 = expiry.parse().ok()?;
    (expiry > uptime_seconds(world, at)).then(|| owner.to_owned())
}

fn uptime_seconds(world: &World, at: &NodeName) -> u64 {
    (world.clock_ms - world.nodes[at].booted_ms) / 1000
}
