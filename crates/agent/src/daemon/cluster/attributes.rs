//! Sets and queries the attributes of the nodes.

use crate::error::Result;
use crate::system::commands::{Run, command};
use crate::system::time::seconds;

pub fn set(name: &str, value: &str) -> Result<()> {
    command!("attrd_updater", "--name", name, "--update", value).run_within(seconds(5)).map(drop)
}

/// It stays out of the CIB, and so does not wake the scheduler.
pub fn set_private(name: &str, value: &str) -> Result<()> {
    command!("attrd_updater", "--name", name, "--update", value, "--private").run_within(seconds(5)).map(drop)
}

/// Without a `node`, it is that of this one.
pub fn query(name: &str, node: Option<&str>) -> Option<String> {
    let mut command = command!("attrd_updater", "--name", name, "--query");
    let text = command.args(node.iter().flat_map(|it| ["--node", it])).run_within(seconds(2)).ok()?;
    Some(text.split_once(" value=\"")?.1.split_once('"')?.0.to_owned())
}

/// Sets an attribute that outlasts a restart of Pacemaker, or deletes it.
pub fn set_permanent(name: &str, node: &str, value: Option<&str>) -> Result<()> {
    let mut command = command!("crm_attribute", "--name", name, "--lifetime", "forever", "--node", node);
    command.args(value.map_or(vec!["--delete"], |it| vec!["--update", it])).run_within(seconds(5)).map(drop)
}
