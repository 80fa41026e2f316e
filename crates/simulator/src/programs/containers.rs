//! Simulates the scripts for containers. The registry has every image, and its tags move all the time.

use std::collections::BTreeSet;

use crate::program::{Call, failed, printed, silent};
use crate::systemd::state::Active;
use crate::world::node::Node;
use crate::{NodeName, Output, World};

fn path(name: &str) -> String {
    format!("/var/lib/containers/{name}")
}

/// Simulates `query-container-image NAME`.
pub fn query(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [name] = call.args else { return failed(2, "query-container-image: parameter not set\n") };
    printed(world.nodes[at].files.get(&path(name)).map_or("-\n", |file| &file.text))
}

/// Simulates `list-container-images REPOSITORY`.
pub fn list(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [repository] = call.args else { return failed(2, "list-container-images: parameter not set\n") };
    let (start, files) = (format!("{}:", path(repository)), world.nodes[at].files.iter());
    let lines =
        files.filter_map(|(path, file)| Some(format!("{repository}:{}\t{}", path.strip_prefix(&start)?, file.text)));
    printed(lines.collect::<String>())
}

/// Simulates `pull-container-image NAME SOURCE ID [OTHER...]`.
pub fn pull(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [name, source, _, ..] = call.args else { return failed(2, "pull-container-image: parameter not set\n") };
    if !world.nodes[at].packages.contains_key("podman") {
        return failed(127, "podman: not found\n");
    }
    let id = source.split_once("@sha256:").map_or_else(|| format!("{:064x}", world.clock_ms), |(_, id)| id.to_owned());
    world.node_mut(at).put(&path(name), &format!("{id}\tsha256:{id}\n"), "600");
    silent()
}

/// The program for applications and for the networks of containers.
pub const PROGRAM: &str = "/usr/local/lib/bricklayer/containers";

/// The settings that `unit` would start with, if it is that of an application.
pub(crate) fn settings<'a>(node: &'a Node, unit: &str) -> Option<&'a str> {
    let service = unit.strip_prefix("bricklayer-compose-")?.strip_suffix(".service")?;
    node.files.get(&format!("/etc/bricklayer/compose/{service}")).map(|file| file.text.as_str())
}

/// An application keeps a copy of the settings with which it runs.
pub(crate) fn load_settings(node: &mut Node, unit: &str) {
    if let Some(text) = settings(node, unit).map(str::to_owned) {
        node.put(&format!("/run/{}/settings", unit.trim_end_matches(".service")), &text, "600");
    }
}

/// Simulates `query-application FILE`.
pub fn query_application(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let running = call.args.first().and_then(|path| world.nodes[at].files.get(*path));
    let Some(running) = running else { return silent() };
    let [old, new] = [running.text.as_str(), call.stdin].map(|text| text.lines().collect::<BTreeSet<_>>());
    let changed: Vec<&str> =
        old.symmetric_difference(&new).filter_map(|line| Some(line.rsplit_once('\t')?.0)).collect();
    let key = |it: &&str| {
        let is_on_both_sides = changed.iter().filter(|other| *other == it).count() > 1;
        match it.strip_prefix("#\t").map(|it| it.split_once(' ')) {
            Some(Some(("executable", name))) if is_on_both_sides => Some(format!("{name}\tfile modes\n")),
            Some(Some(("folders", name))) if is_on_both_sides => Some(format!("{name}\tempty folders\n")),
            Some(_) => None,
            None => Some(format!("{it}\n")),
        }
    };
    printed(changed.iter().filter_map(key).collect::<BTreeSet<_>>().into_iter().collect::<String>())
}

/// Simulates `query-container-files`.
pub fn query_files(world: &mut World, at: &NodeName, _: &Call<'_>) -> Output {
    let is_listed = |path: &&String| {
        let unit = path.strip_prefix("/etc/systemd/system/bricklayer-").filter(|it| !it.contains('/'));
        ["/etc/bricklayer/compose/", "/etc/bricklayer/containers/", "/usr/local/lib/bricklayer/prepare-container-"]
            .iter()
            .any(|it| path.starts_with(it))
            || unit.is_some_and(|it| it.starts_with("compose-") || it.starts_with("container-"))
    };
    printed(world.nodes[at].files.keys().filter(is_listed).flat_map(|it| [it, "\n"]).collect::<String>())
}

/// Simulates `containers update SERVICE` and `containers restart SERVICE CONTAINER`.
pub fn update(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [task @ ("update" | "restart"), service, ..] = call.args else {
        return failed(2, "containers: the simulator runs only updates and restarts\n");
    };
    let (node, unit) = (world.node_mut(at), format!("bricklayer-compose-{service}.service"));
    if node.units.get(&unit).is_none_or(|it| it.active != Active::Active) {
        return failed(75, "the application does not run\n");
    }
    if *task == "update" {
        load_settings(node, &unit);
    }
    silent()
}

/// Simulates `query-forwarding`. A test gives a node a firewall by a file with that output.
pub fn query_forwarding(world: &mut World, at: &NodeName, _: &Call<'_>) -> Output {
    printed(world.nodes[at].files.get("/run/closed-chains").map_or("", |file| &file.text))
}
