//! Simulates how the resource agent `ocf:heartbeat:pgsql` starts a server.

use super::state::DataDirectory;
use super::{catalog, data_directory};
use crate::host::disk::is_below;
use crate::pacemaker::cib::config::CibPrimitive;
use crate::pacemaker::cib::state::rc;
use crate::pacemaker::state::{AgentResult, StartedResource};
use crate::systemd::state::Active;
use crate::world::node::Node;
use crate::{NodeName, World};

pub(crate) fn database(world: &mut World, at: &NodeName, primitive: &CibPrimitive) -> AgentResult {
    let get = |name: &str| primitive.parameters.get(name).cloned();
    let pgctl = get("pgctl").unwrap_or_else(|| "/usr/bin/pg_ctl".to_owned());
    let is_our_wrapper = pgctl.starts_with("/usr/local/");
    if data_directory::postgresql(world, at).is_none()
        || (is_our_wrapper && !world.nodes[at].files.contains_key(&pgctl))
    {
        return (rc::INSTALLED, format!("Setup problem: couldn't find command: {pgctl}"));
    }
    let data = get("pgdata").unwrap_or_else(|| "/var/lib/pgsql/data".to_owned());
    let Some(stored) = data_directory::database_at(world, at, &data) else {
        return (rc::INSTALLED, format!("Configuration file {data}/postgresql.conf doesn't exist"));
    };
    let version = stored.version.parse().unwrap_or_default();
    let misfit = misfit(&world.nodes[at], stored).filter(|_| is_our_wrapper);
    // PostgreSQL's packaged unit uses the same port.
    let node = world.node_mut(at);
    let is_port_taken = node.units.get("postgresql.service").is_some_and(|unit| unit.active == Active::Active);
    let config = get("config").map(|path| node.files.get(&path));
    let is_missing = config.is_some_and(|file| file.is_none());
    let fatal = config.flatten().and_then(|file| catalog::fatal_error(node, &file.text));
    let fatal = fatal.or_else(|| catalog::access_error(node, &config.flatten()?.text, version));
    let fatal = misfit.or(fatal).or_else(|| selinux_error(node, &data));
    // bricklayer's `pg_ctl` keeps the message of the server, which the agent discards.
    if let Some(path) = get("logfile").filter(|_| is_our_wrapper).map(|log| log + ".error") {
        node.files.remove(&path);
        if let Some(message) = &fatal {
            node.put(&path, &format!("{message}\n"), "644");
        }
    }
    if is_missing || is_port_taken || fatal.is_some() {
        return (rc::ERROR, "Can't start PostgreSQL.".to_owned());
    }
    (rc::OK, String::new())
}

/// Why bricklayer's `pg_ctl` does not start the database on this node.
fn misfit(node: &Node, stored: &DataDirectory) -> Option<String> {
    if let Some((libc, sorted)) = node.libc().zip(stored.libc.as_ref()).filter(|(libc, sorted)| libc != *sorted) {
        return Some(format!("this node sorts text with glibc {libc}, and the database with glibc {sorted}"));
    }
    (!node.has_postgresql(&stored.version)).then(|| "pg_ctl: not found".to_owned())
}

/// The policy has no rule that lets the server use a FUSE mount with its default label.
fn selinux_error(node: &Node, data: &str) -> Option<String> {
    let has_label = |mount: &StartedResource| {
        let get = |name: &str| mount.parameters.get(name);
        get("directory").is_some_and(|directory| is_below(directory, data))
            && get("options").is_some_and(|options| options.contains(":postgresql_db_t:"))
    };
    (node.host.enforces_selinux && !node.resources.values().any(has_label))
        .then(|| format!("could not read permissions of directory \"{data}\": Permission denied"))
}
