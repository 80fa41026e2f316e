//! Simulates bricklayer's program that compares and repairs replicas. A job takes no time.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use crate::gluster::client::brick_answers;
use crate::gluster::state::{BrickRef, Volume};
use crate::lockstep::state::Holder;
use crate::program::{Call, failed, printed, silent};
use crate::world::timestamps;
use crate::{File, NodeName, Output, World};

pub(crate) const PROGRAM: &str = "/usr/local/lib/bricklayer/verify";
const STORED: &str = "/var/lib/bricklayer/verify/";
const VOLATILE: &str = "/run/bricklayer/verify-";
const SHARD: &str = "/.shard/5f0c2b1e-7d43-4a9e-8c16-3b9a64e0d2f7.6";
const TICK_MS: u64 = 300_000;

impl World {
    /// Changes the contents of a file in each brick of a node, behind the back of `GlusterFS`.
    pub fn corrupt_bricks(&mut self, at: &NodeName) {
        let glusterd = self.nodes[at].glusterd.clone();
        for brick in glusterd.volumes.iter().flat_map(|volume| &volume.bricks).filter(|it| it.uuid == glusterd.uuid) {
            set_corrupt(self, brick, true);
        }
    }
}

fn set_corrupt(world: &mut World, brick: &BrickRef, is_corrupt: bool) {
    let Some(node) = world.node_with(&brick.uuid).cloned() else { return };
    if let Some(directory) = world.node_mut(&node).directory_mut(&brick.path) {
        directory.has_corrupt_file = is_corrupt;
    }
}

fn timer_file(volume: &str) -> String {
    format!("/etc/systemd/system/bricklayer-verify-{volume}.timer")
}

/// Simulates `verify start` and `verify schedule`.
pub(crate) fn program(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    match call.args {
        ["start", volume, depth, _, repair @ ..] => run_job(world, at, volume, *depth == "full", repair),
        ["schedule", volume, settings @ ..] => {
            store(world, at, &format!("{STORED}{volume}/schedule"), &settings.join(" "));
            store(world, at, &timer_file(volume), "[Timer]\n");
        }
        _ => return failed(1, "usage: verify start | schedule\n"),
    }
    silent()
}

fn store(world: &mut World, at: &NodeName, path: &str, text: &str) {
    let mut file = File::new(text, "600");
    file.written_ms = world.clock_ms;
    world.node_mut(at).files.insert(path.to_owned(), file);
}

fn run_job(world: &mut World, at: &NodeName, name: &str, is_full: bool, repair: &[&str]) {
    let last = world.nodes[at].files.get(&format!("{STORED}{name}/result"));
    let last: Value = last.and_then(|file| serde_json::from_str(&file.text).ok()).unwrap_or_default();
    let contents = is_full || (last["contents"] == true && last["different"] != 0);
    let mut job = json!({"phase": "done", "entries": 0, "bytes": 0});
    match (settled(world, at, name), repair) {
        (Err(failure), _) => (job["phase"], job["failure"]) = ("comparing".into(), failure.into()),
        (Ok(volume), []) => compare(world, at, &volume, contents),
        (Ok(volume), [action, rest @ ..]) => {
            for groups in differences(world, &volume, contents) {
                let source = groups.iter().find(|group| group.iter().any(|brick| rest.contains(&brick.host.as_str())));
                let repairs = source.is_some_and(|source| match intact(&groups) {
                    [] => *action == "overwrite",
                    intact => intact == source.as_slice(),
                });
                if repairs {
                    groups.iter().flatten().for_each(|brick| set_corrupt(world, brick, false));
                }
                if repairs || *action == "save" {
                    job["saved"] = format!("{}/{name}-20261124-k3v9x2qa", rest.first().unwrap_or(&"")).into();
                }
            }
        }
    }
    store(world, at, &format!("{VOLATILE}{name}/job"), &job.to_string());
}

/// The volume, if its replicas should be equal now.
fn settled(world: &World, at: &NodeName, name: &str) -> Result<Volume, String> {
    let volume = world.nodes[at].volume(name).ok_or("the volume does not exist")?;
    if let Some(brick) = volume.bricks.iter().find(|brick| !brick_answers(world, at, &brick.uuid, &brick.path)) {
        return Err(format!("brick {}:{} does not answer", brick.host, brick.path));
    }
    for (node, directory) in volume.bricks.iter().filter_map(|brick| world.brick(&brick.uuid, &brick.path)) {
        let lockstep = world.nodes[node].lockstep.get(name);
        if directory.pending() > 0 || lockstep.is_some_and(|state| *state.holder() != Holder::Both) {
            return Err(format!("a {} is due or under way", if lockstep.is_some() { "resync" } else { "heal" }));
        }
    }
    Ok(volume.clone())
}

/// For each set that differs: its bricks with data, in groups that agree.
fn differences<'a>(world: &World, volume: &'a Volume, contents: bool) -> Vec<Vec<Vec<&'a BrickRef>>> {
    let is_corrupt = |brick: &&BrickRef| world.brick(&brick.uuid, &brick.path).is_some_and(|it| it.1.has_corrupt_file);
    let groups = |set: &'a [BrickRef]| {
        let (corrupt, intact): (Vec<_>, Vec<_>) = set.iter().take(set.len() - volume.arbiter).partition(is_corrupt);
        let all = [intact].into_iter().chain(corrupt.into_iter().map(|brick| vec![brick]));
        all.filter(|group| !group.is_empty()).collect::<Vec<_>>()
    };
    volume.bricks.chunks(volume.set_size()).map(groups).filter(|groups| contents && groups.len() > 1).collect()
}

/// The bricks that are more than half of those with data, and agree.
fn intact<'a, 'b>(groups: &'a [Vec<&'b BrickRef>]) -> &'a [&'b BrickRef] {
    groups.iter().find(|group| 2 * group.len() > groups.iter().flatten().count()).map_or(&[], Vec::as_slice)
}

fn compare(world: &mut World, at: &NodeName, volume: &Volume, contents: bool) {
    let listed = |groups: &Vec<Vec<&BrickRef>>| {
        let hosts: Vec<Vec<_>> = groups.iter().map(|group| group.iter().map(|brick| &brick.host).collect()).collect();
        let intact: Vec<_> = intact(groups).iter().map(|brick| &brick.host).collect();
        let has_image = world.brick(&groups[0][0].uuid, &groups[0][0].path).is_some_and(|it| it.1.image.is_some());
        let (path, ranges) =
            if has_image { (SHARD, json!([[83_894_272, 83_898_368]])) } else { ("/example", json!([])) };
        json!({"path": path, "kind": "contents", "nodes": hosts, "intact": intact, "imageRanges": ranges})
    };
    let differences: Vec<Value> = differences(world, volume, contents).iter().map(listed).collect();
    let firsts = volume.bricks.iter().step_by(volume.set_size()).filter_map(|it| world.brick(&it.uuid, &it.path));
    let entries: u64 = firsts.map(|(_, directory)| directory.files + 1).sum();
    let result = json!({
        "formatVersion": 1, "ended": timestamps::short(world, at, world.clock_ms).replace(' ', "T"),
        "contents": contents, "entries": entries, "bytes": if contents { entries * 8192 } else { 0 },
        "busy": 0, "different": differences.len(), "differences": differences,
    });
    store(world, at, &format!("{STORED}{}/result", volume.name), &result.to_string());
    if contents {
        store(world, at, &format!("{STORED}{}/last-full", volume.name), "{}");
    }
}

fn stored_volumes(world: &World, at: &NodeName) -> BTreeSet<String> {
    world.nodes[at].files.keys().filter_map(|path| Some(path.strip_prefix(STORED)?.split_once('/')?.0.into())).collect()
}

pub(crate) fn run_timers(world: &mut World, before_ms: u64) {
    if before_ms / TICK_MS == world.clock_ms / TICK_MS {
        return;
    }
    let nodes: Vec<NodeName> = world.nodes.iter().filter(|(_, node)| node.is_on()).map(|(at, _)| at.clone()).collect();
    for at in &nodes {
        for volume in stored_volumes(world, at) {
            let files = &world.nodes[at].files;
            let file = |name| files.get(&format!("{STORED}{volume}/{name}"));
            let schedule = file("schedule").filter(|_| files.contains_key(&timer_file(&volume)));
            let numbers: Vec<i64> = schedule.iter().flat_map(|it| it.text.split(' ').flat_map(str::parse)).collect();
            let [period @ (1..), offset, _] = numbers[..] else { continue };
            let turn = |ms| timestamps::turn(timestamps::seconds(world, at, ms) - offset, period);
            if file("last-full").is_none_or(|it| turn(it.written_ms) != turn(world.clock_ms)) {
                run_job(world, at, &volume, true, &[]);
            }
        }
    }
}

/// Simulates `query-verify`.
pub(crate) fn query(world: &mut World, at: &NodeName, _: &Call<'_>) -> Output {
    let node = &world.nodes[at];
    let mut text = String::new();
    let mut line = |kind: &str, volume: &str, value: &str| text.extend([kind, "\t", volume, "\t", value, "\n"]);
    for (path, file) in &node.files {
        if let Some(volume) = path.strip_prefix(VOLATILE).and_then(|rest| rest.strip_suffix("/job")) {
            line("job", volume, &file.text);
        }
    }
    for volume in &stored_volumes(world, at) {
        let file = |name| node.files.get(&format!("{STORED}{volume}/{name}"));
        line("stored", volume, "-");
        for name in ["result", "schedule"] {
            if let Some(file) = file(name) {
                line(name, volume, &file.text);
            }
        }
        if let Some(schedule) = file("schedule").filter(|_| node.files.contains_key(&timer_file(volume))) {
            let age_ms = world.clock_ms - file("last-full").unwrap_or(schedule).written_ms;
            line("timer", volume, &(age_ms / 1000).to_string());
        }
    }
    printed(text)
}

/// Simulates `remove-verify VOLUME schedule|all`.
pub(crate) fn remove(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [volume, extent] = call.args else { return failed(2, "remove-verify: VOLUME schedule|all\n") };
    let file = if *extent == "all" { "" } else { "schedule" };
    let own = [timer_file(volume), format!("{STORED}{volume}/{file}"), format!("{VOLATILE}{volume}/{file}")];
    world.node_mut(at).files.retain(|path, _| !own.iter().any(|own| path.starts_with(own)));
    silent()
}
