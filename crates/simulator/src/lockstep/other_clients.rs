//! Simulates the query for the clients that keep a volume from moving to lockstep.

use crate::program::{Call, failed, printed};
use crate::{NodeName, Output, World};

/// Simulates `query-lockstep-clients VOLUME MOUNT_POINT HOST...`. A simulated volume has no clients on other machines.
pub fn query_clients(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [volume, own, ..] = call.args else { return failed(2, "query-lockstep-clients: VOLUME MOUNT_POINT HOST...\n") };
    let node = &world.nodes[at];
    let clients = node.mounts.iter().filter(|(_, mount)| mount.fstype == "fuse.glusterfs");
    let mounts = clients.filter(|(_, mount)| mount.source.rsplit([':', '/']).next() == Some(volume));
    printed(
        mounts
            .filter(|(path, _)| path != own)
            .flat_map(|(path, _)| ["mount ", path.as_str(), "\n"])
            .collect::<String>(),
    )
}
