//! Simulates the programs and scripts with which bricklayer reads the state of bricks.

use super::state::BrickRef;
use crate::host::disk::{Process, is_below};
use crate::program::{Call, failed, printed, silent};
use crate::{NodeName, Output, World};

/// Simulates the script `query-bricks PATH...`, which prints the state of each brick directory.
pub fn query_bricks(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let mut output = silent();
    for path in call.args {
        match query_brick(world, at, path) {
            Ok(line) => output.stdout += &line,
            Err(reason) => return failed(127, reason),
        }
    }
    output
}

fn query_brick(world: &World, at: &NodeName, path: &str) -> Result<String, String> {
    let node = &world.nodes[at];
    let mount = node.mount_of(path);
    let partition = if node.is_on_root(path) { "root" } else { "own" };
    let (size, free) = node.filesystem(path).map_or((0, 0), |filesystem| (filesystem.size_kb, filesystem.free_kb));
    let (mut volume, mut pending, mut process, mut empty) = ("-".to_owned(), "-".to_owned(), "-".to_owned(), "-");
    let kind = match (node.files.contains_key(path), node.is_directory(path)) {
        (true, _) => "other",
        (_, true) => "dir",
        _ => "absent",
    };
    if kind == "dir" {
        if !node.packages.contains_key("attr") {
            return Err("getfattr is not installed\n".to_owned());
        }
        let directory = node.directory(path).cloned().unwrap_or_default();
        empty = if is_empty(world, at, path) && !directory.is_used() { "yes" } else { "no" };
        if directory.image.is_some() {
            empty = "image";
        }
        if directory.indexed {
            pending = directory.pending().to_string();
        }
        if let Some(id) = directory.volume_id {
            volume = id;
        }
        if let Some(running) = directory.process {
            process = running.pid.to_string();
        }
    }
    Ok(format!("{path}\t{kind}\t{mount}\t{partition}\t{volume}\t{pending}\t{process}\t{size}\t{free}\t{empty}\n"))
}

/// Simulates the script `query-contents BRICK`. Each simulated file has 4 KiB.
pub fn query_contents(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    match call.args.first().and_then(|path| world.nodes[at].directory(path)) {
        Some(directory) => printed(format!("{}\t{}\n", directory.files, directory.files * 4)),
        None => failed(2, "cd: can't cd to the brick\n"),
    }
}

fn is_empty(world: &World, at: &NodeName, path: &str) -> bool {
    let node = &world.nodes[at];
    let below = |other: &String| other != path && is_below(path, other);
    let directories = node.filesystem(path).is_some_and(|filesystem| filesystem.directories.keys().any(below));
    !directories && !node.files.keys().any(below) && !node.mounts.keys().any(below)
}

/// Simulates `getfattr --absolute-names -e hex -n trusted.ec.version -- PATH`.
///
/// The root directory of a dispersed brick gets this attribute with the first file. On a new brick, self-heal sets it
/// after the full crawl has listed all files that the brick lacks.
pub fn getfattr(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let ["--absolute-names", "-e", "hex", "-n", name @ "trusted.ec.version", "--", path] = call.args else {
        return failed(2, "getfattr: the simulation supports only trusted.ec.version\n");
    };
    let node = &world.nodes[at];
    let Some(directory) = node.directory(path) else {
        return failed(1, format!("getfattr: {path}: No such file or directory\n"));
    };
    let is_own = |brick: &BrickRef| brick.uuid == node.glusterd.uuid && brick.path == **path;
    let dispersed = node.glusterd.volumes.iter().filter(|volume| volume.disperse > 0);
    let set = dispersed.flat_map(|volume| volume.bricks.chunks(volume.set_size())).find(|set| set.iter().any(is_own));
    let has_files =
        |brick: &BrickRef| world.brick(&brick.uuid, &brick.path).is_some_and(|(_, directory)| directory.files > 0);
    if directory.crawl_ms.is_none() && set.is_some_and(|set| set.iter().any(has_files)) {
        printed(format!("# file: {path}\n{name}=0x00000000000000010000000000000001\n\n"))
    } else {
        failed(1, format!("{path}: {name}: No such attribute\n"))
    }
}

/// Simulates `query-hung-bricks`.
pub fn query_hung_bricks(world: &mut World, at: &NodeName, _: &Call<'_>) -> Output {
    let line = |(_, process): (&String, &Process)| process.hangs.then(|| format!("{}\n", process.pid));
    printed(world.nodes[at].processes().filter_map(line).collect::<String>())
}
