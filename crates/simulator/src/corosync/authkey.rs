//! Simulates bricklayer's scripts for Corosync's key.

use super::daemon::KEY;
use super::tools::cfgtool;
use crate::program::{Call, failed, printed, silent};
use crate::world::hash;
use crate::{NodeName, Output, World};

const NEXT_KEY: &str = "/etc/corosync/authkey.next";

/// Simulates the script `query-authkey`, which prints the hash, mode and owner of Corosync's key file.
pub fn query_authkey(world: &mut World, at: &NodeName, _: &Call<'_>) -> Output {
    let line = |path| {
        let file = world.nodes[at].files.get(path)?;
        Some(format!("{}\t{}\t{}\n", hash::digest(&file.text), file.mode, file.owner))
    };
    printed(line(KEY).map_or_else(|| "-\t-\t-\n".to_owned(), |key| key + &line(NEXT_KEY).unwrap_or_default()))
}

/// Simulates the script `make-authkey`, which creates Corosync's key unless the node has one.
pub fn make_authkey(world: &mut World, at: &NodeName, _: &Call<'_>) -> Output {
    make(world, at, KEY)
}

/// Simulates the script `rotate-authkey make|install|load`.
pub fn rotate_authkey(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    match (call.args, world.nodes[at].files.get(NEXT_KEY).cloned()) {
        (["make"], _) => return make(world, at, NEXT_KEY),
        (["install"], Some(next)) => world.node_mut(at).put(KEY, &next.text, "400"),
        (["load"], _) => {
            let reload =
                world.nodes[at].corosync.is_some().then(|| cfgtool(world, at, &Call { args: &["-R"], stdin: "" }));
            if let Some(failure) = reload.filter(|output| !output.success()) {
                return failure;
            }
            world.node_mut(at).files.remove(NEXT_KEY);
        }
        _ => return failed(2, format!("cannot open {NEXT_KEY}: No such file\n")),
    }
    silent()
}

fn make(world: &mut World, at: &NodeName, path: &str) -> Output {
    if !world.nodes[at].files.contains_key(path) {
        if !world.nodes[at].is_directory("/etc/corosync") {
            return failed(
                1,
                "mktemp: failed to create file via template '/etc/corosync/.authkey.XXXXXXXXXX': No such file or directory\n",
            );
        }
        let key = (0..32).fold(String::new(), |key, _| key + &format!("{:016x}", world.next_random()));
        world.node_mut(at).put(path, &key, "400");
    }
    silent()
}
