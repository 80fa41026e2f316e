//! Simulates the scripts for the files of a program.

use super::accounts;
use crate::host::files::write_file;
use crate::pacemaker::tools::crm_resource::crm_resource;
use crate::program::{Call, failed, printed, silent};
use crate::systemd::systemctl::systemctl;
use crate::world::node::Node;
use crate::{NodeName, Output, World};

fn note(resource: &str, action: &str) -> String {
    format!("/run/bricklayer/changed/{resource}.{action}")
}

fn current_run(node: &Node, resource: &str) -> Option<String> {
    node.resources.get(resource).map(|started| started.since_ms.to_string())
}

/// Simulates `query-secret-files PATH...`.
pub fn query_secrets(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let is_password = |path: &str| {
        let names: Vec<&str> = path.strip_prefix("/etc/bricklayer/").unwrap_or_default().split('/').collect();
        matches!(names[..], ["mariadb", _, "passwords", _] | ["samba", "passwords", _] | ["proxy", "certificates", _])
    };
    let paths = world.nodes[at].files.keys().filter(|path| is_password(path) || call.args.contains(&path.as_str()));
    printed(paths.flat_map(|path| [path, "\n"]).collect::<String>())
}

/// Simulates `check-program-file PATH MODE OWNER public|secret`.
pub fn check(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [path, mode, owner, kind] = call.args else { return failed(2, "check-program-file: parameter not set\n") };
    let node = &world.nodes[at];
    let Some(file) = node.files.get(*path) else {
        return printed(if node.is_directory(path) { "other\n" } else { "absent\n" });
    };
    let has_owner = accounts::resolve(node, owner).as_ref() == Some(&file.owner);
    if has_owner && file.mode == mode.trim_start_matches('0') && file.text == call.stdin {
        return printed("same\n");
    }
    let is_shown = *kind == "public" && file.mode.ends_with(['4', '5', '6', '7']);
    printed(format!("differs\n{}", if is_shown { &file.text } else { "" }))
}

/// Simulates `change-program-file RESOURCE UNIT ACTION PATH [MODE OWNER]`.
pub fn change(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [resource, _, action, path, permissions @ ..] = call.args else {
        return failed(2, "change-program-file: parameter not set\n");
    };
    let node = world.node_mut(at);
    if let Some(run) = current_run(node, resource) {
        node.put(&note(resource, action), &run, "644");
    }
    if let [mode, owner] = permissions {
        let Some(owner) = accounts::resolve(node, owner) else {
            return failed(1, format!("chown: invalid spec: '{owner}'\n"));
        };
        let output = write_file(world, at, &Call { args: &[path, mode], stdin: call.stdin });
        let Some(file) = world.node_mut(at).files.get_mut(*path) else { return output };
        file.owner = owner;
    } else {
        node.files.remove(*path);
    }
    if path.contains("/systemd/system/") {
        return systemctl(world, at, &Call { args: &["daemon-reload"], stdin: "" });
    }
    silent()
}

/// Simulates `query-changes RESOURCE UNIT`.
pub fn query_changes(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let (node, resource) = (&world.nodes[at], call.args.first().unwrap_or(&""));
    let run = current_run(node, resource);
    let is_needed =
        |action: &&str| node.files.get(&note(resource, action)).is_some_and(|it| Some(&it.text) == run.as_ref());
    printed(format!("{}\n", ["restart", "reload"].into_iter().find(is_needed).unwrap_or("nothing")))
}

/// Simulates `reload-program RESOURCE UNIT`. A program that could not start cannot reload either.
pub fn reload(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [resource, unit, ..] = call.args else { return failed(2, "reload-program: parameter not set\n") };
    let node = world.node_mut(at);
    if current_run(node, resource).is_none() {
        return failed(75, format!("{unit} has stopped in the meantime\n"));
    }
    if let Some(reason) = node.broken.get(*resource) {
        return failed(1, format!("{reason}\n"));
    }
    node.files.remove(&note(resource, "reload"));
    silent()
}

/// Simulates `restart-program RESOURCE NODE SECONDS`.
pub fn restart(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [resource, _, seconds] = call.args else { return failed(2, "restart-program: parameter not set\n") };
    let args = ["--restart", "--resource", resource, "--timeout", &format!("{seconds}s")];
    crm_resource(world, at, &Call { args: &args, stdin: "" })
}
