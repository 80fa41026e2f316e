//! The files that Debian's packages of `PostgreSQL` install.

use crate::world::node::Node;

/// The file with the settings by which Debian's `PostgreSQL` packages create the first database.
const CREATECLUSTER: &str = "/etc/postgresql-common/createcluster.conf";

pub(crate) fn add_createcluster_conf(node: &mut Node) {
    node.make_directories("/etc/postgresql-common");
    // The package keeps a file that an administrator has created before.
    if !node.files.contains_key(CREATECLUSTER) {
        node.put(CREATECLUSTER, include_str!("debian.createcluster.conf"), "644");
    }
}
