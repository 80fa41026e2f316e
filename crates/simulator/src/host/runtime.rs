//! Simulates the installation of bricklayer's Python package. One file stands for each version.

use crate::program::{Call, failed, printed, silent};
use crate::world::node::Node;
use crate::{File, NodeName, Output, World};

const PROGRAMS: &str = "/usr/local/lib/bricklayer/";
const MANIFEST: &str = "/SHA256SUMS";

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
    prune(node);
    node.files.insert([folder, MANIFEST].concat(), File::new(folder, "644"));
    silent()
}

/// Removes the versions that no installed program names.
pub(super) fn prune(node: &mut Node) {
    let own = || node.files.iter().filter(|(path, _)| path.starts_with(PROGRAMS));
    let is_named = |folder: &str| own().any(|(path, file)| !path.ends_with(MANIFEST) && file.text.contains(folder));
    let unused = own().map(|(path, _)| path).filter(|path| path.strip_suffix(MANIFEST).is_some_and(|it| !is_named(it)));
    for path in unused.cloned().collect::<Vec<_>>() {
        node.files.remove(&path);
    }
}
