//! Simulates the agent's rehearsal. A simulated node can lack only bricklayer's own files, and have closed ports.

use crate::host::queries::port_state;
use crate::pacemaker::cib::config::CibPrimitive;
use crate::pacemaker::partition;
use crate::program::{Call, failed, printed};
use crate::world::node::Node;
use crate::{NodeName, Output, World};

pub const PROGRAM: &str = "/usr/local/lib/bricklayer/rehearse";
const OWN_FILES: &str = "/usr/local/lib/bricklayer/";

pub fn run(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let node = &world.nodes[at];
    if let Some(path) = missing_file(node, PROGRAM) {
        return failed(127, format!("{PROGRAM}: 3: exec: {path}: not found\n"));
    }
    let lines: Vec<String> = match call.args {
        ["report"] => {
            let config = partition::config_of(world, at);
            let failures = config.resources.iter().filter(|it| it.group).filter_map(|service| {
                let path = service.members.iter().find_map(|it| missing_for(node, it))?;
                Some(format!("{}\t{path}: No such file or directory\n", service.id))
            });
            failures.collect()
        }
        ["reach", targets @ ..] => {
            targets.iter().filter(|it| port_state(world, at, it) == "silent").map(|it| format!("{it}\n")).collect()
        }
        _ => return failed(1, "usage: rehearse run|report|reach ADDRESS:PORT...\n"),
    };
    printed(lines.concat())
}

fn missing_for(node: &Node, resource: &CibPrimitive) -> Option<String> {
    let kind = resource.kind.trim_end_matches(".service");
    if resource.provider.as_deref() == Some("bricklayer") {
        return missing_file(node, &format!("/usr/lib/ocf/resource.d/bricklayer/{kind}"));
    }
    let unit =
        node.files.get(&format!("/etc/systemd/system/{kind}.service")).filter(|_| resource.class == "systemd")?;
    let commands =
        unit.text.lines().filter_map(|it| it.strip_prefix("ExecStartPre=").or(it.strip_prefix("ExecStart=")));
    let programs = commands.filter_map(|it| it.split(' ').next());
    programs.filter(|it| it.starts_with(OWN_FILES)).find_map(|it| missing_file(node, it))
}

/// Follows a script to the program of bricklayer that it becomes.
fn missing_file(node: &Node, path: &str) -> Option<String> {
    let Some(file) = node.files.get(path) else { return Some(path.to_owned()) };
    let next = file.text.lines().last()?.strip_prefix("exec ")?.split(' ').next()?;
    missing_file(node, Some(next).filter(|it| it.starts_with(OWN_FILES))?)
}
