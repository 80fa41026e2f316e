//! Simulates the scripts for the images of containers. The registry has every image, and its tags move all the time.

use crate::program::{Call, failed, printed, silent};
use crate::{NodeName, Output, World};

fn path(name: &str) -> String {
    format!("/var/lib/containers/{name}")
}

/// Simulates `query-container-image NAME`.
pub fn query(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [name] = call.args else { return failed(2, "query-container-image: parameter not set\n") };
    printed(world.nodes[at].files.get(&path(name)).map_or("-\n", |file| &file.text))
}

/// Simulates `pull-container-image NAME SOURCE ID`.
pub fn pull(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [name, source, _] = call.args else { return failed(2, "pull-container-image: parameter not set\n") };
    if !world.nodes[at].packages.contains_key("podman") {
        return failed(127, "podman: not found\n");
    }
    let id = source.split_once("@sha256:").map_or_else(|| format!("{:064x}", world.clock_ms), |(_, id)| id.to_owned());
    world.node_mut(at).put(&path(name), &format!("{id}\tsha256:{id}\n"), "600");
    silent()
}
