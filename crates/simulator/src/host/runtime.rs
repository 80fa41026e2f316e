//! Simulates the installation of bricklayer's agent and Python package. One file stands for each version.

use crate::program::{Call, failed, printed, silent};
use crate::world::node::Node;
use crate::{File, NodeName, Output, World};

const PROGRAMS: &str = "/usr/local/lib/bricklayer/";
const MANIFEST: &str = "/SHA256SUMS";
const AGENT: &str = "/bricklayer-agent";
/// With this file, a test gives a node a real processor, which needs a real build of the agent.
const MACHINE: &str = "/proc/sys/kernel/arch";

/// Simulates `query-runtime FOLDER`.
pub fn query(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [folder] = call.args else { return failed(2, "query-runtime: FOLDER\n") };
    let is_complete = world.nodes[at].files.get(&[folder, MANIFEST].concat()).is_some_and(|it| it.text == *folder);
    if is_complete { printed("complete\n") } else { silent() }
}

/// Simulates `install-runtime FOLDER`.
pub fn install(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [folder] = call.args else { return failed(2, "install-runtime: FOLDER\n") };
    let node = world.node_mut(at);
    // Python comes with either package.
    if !["pacemaker", "glusterfs-server"].iter().any(|it| node.packages.contains_key(*it)) {
        return failed(127, "python3 is not installed\n");
    }
    prune_versions(node, MANIFEST);
    node.files.insert([folder, MANIFEST].concat(), File::new(folder, "644"));
    silent()
}

/// Simulates `query-node-agent FOLDER`.
pub fn query_agent(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [folder] = call.args else { return failed(2, "query-node-agent: FOLDER\n") };
    let files = &world.nodes[at].files;
    let machine = files.get(MACHINE).map_or("simulated", |it| it.text.trim());
    let is_complete = files.get(&[folder, AGENT].concat()).is_some_and(|it| it.text == *folder);
    printed(format!("machine\t{machine}\n{}", if is_complete { "complete\n" } else { "" }))
}

/// Simulates `install-node-agent FOLDER`.
pub fn install_agent(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [folder] = call.args else { return failed(2, "install-node-agent: FOLDER\n") };
    let node = world.node_mut(at);
    prune_versions(node, AGENT);
    node.files.insert([folder, AGENT].concat(), File::new(folder, "755"));
    silent()
}

/// Removes the versions that no installed program names.
pub(super) fn prune(node: &mut Node) {
    prune_versions(node, AGENT);
    prune_versions(node, MANIFEST);
}

/// `name` is that of the file that stands for a version.
fn prune_versions(node: &mut Node, name: &str) {
    let own = || node.files.iter().filter(|(path, _)| path.starts_with(PROGRAMS));
    let is_named = |folder: &str| own().any(|(path, file)| !path.ends_with(name) && file.text.contains(folder));
    let unused = own().map(|(path, _)| path).filter(|path| path.strip_suffix(name).is_some_and(|it| !is_named(it)));
    for path in unused.cloned().collect::<Vec<_>>() {
        node.files.remove(&path);
    }
}
