//! Simulates bricklayer's scripts for Corosync's key.

use super::daemon::KEY;
use crate::program::{Call, failed, printed, silent};
use crate::world::hash;
use crate::{NodeName, Output, World};

/// Simulates the script `query-authkey`, which prints the hash, mode and owner of Corosync's key file.
pub fn query_authkey(world: &mut World, at: &NodeName, _: &Call<'_>) -> Output {
    printed(match world.nodes[at].files.get(KEY) {
        Some(file) => format!("{}\t{}\t{}\n", hash::digest(&file.text), file.mode, file.owner),
        None => "-\t-\t-\n".to_owned(),
    })
}

/// Simulates the script `make-authkey`, which creates Corosync's key unless the node has one.
pub fn make_authkey(world: &mut World, at: &NodeName, _: &Call<'_>) -> Output {
    if !world.nodes[at].files.contains_key(KEY) {
        if !world.nodes[at].is_directory("/etc/corosync") {
            return failed(
                1,
                "mktemp: failed to create file via template '/etc/corosync/.authkey.XXXXXXXXXX': No such file or directory\n",
            );
        }
        let key = (0..32).fold(String::new(), |key, _| key + &format!("{:016x}", world.next_random()));
        world.node_mut(at).put(KEY, &key, "400");
    }
    silent()
}
