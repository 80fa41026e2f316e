//! Simulates bricklayer's scripts that convert a database. `src/features/postgresql/upgrade/scripts` describes them.

use super::data_directory::{brick_above, database_at, store_database, volume_at};
use super::state::DataDirectory;
use crate::gluster::bricks;
use crate::host::state::ConversionUnit;
use crate::lockstep::agent::hangs;
use crate::program::{Call, failed, printed, silent};
use crate::{NodeName, Output, World};

const CONVERT_MS: u64 = 40_000;
/// What `check-space` prints for a new database.
const NEEDED_MIB: u64 = 176;

fn failure_file(service: &str) -> String {
    format!("/var/lib/bricklayer/upgrade/{service}/failed")
}

/// The database at a path of a mount or of a brick.
fn find<'w>(world: &'w World, at: &NodeName, path: &'w str) -> Option<&'w DataDirectory> {
    database_at(world, at, path)
        .or_else(|| brick_above(world, at, path).and_then(|(it, below)| it.databases.get(below)))
}

fn store(world: &mut World, at: &NodeName, path: &str, database: &DataDirectory) -> Option<()> {
    let (volume, below) = volume_at(world, at, path)?;
    world.write_files(&volume, 1).ok()?;
    let volume = world.volume(&volume)?.clone();
    store_database(world, at, &volume, &below, database);
    Some(())
}

/// Simulates `query-upgrade SERVICE DIR`.
pub fn query(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [service, path] = call.args else { return failed(2, "query-upgrade: SERVICE DIR\n") };
    let node = &world.nodes[at];
    if node.host.conversions.contains_key(*service) {
        return printed("running\trunning pg_upgrade\n");
    }
    let mut lines = Vec::from_iter(node.files.get(&failure_file(service)).map(|it| format!("failed\t{}\n", it.text)));
    if let Some(found) = find(world, at, path) {
        lines.push(format!("version\t{}\nidentifier\t{}\n", found.version, found.identifier));
        lines.extend(found.libc.iter().map(|libc| format!("libc\t{libc}\n")));
        let kept = (10..20).filter(|version| find(world, at, &format!("{path}.upgrade/{version}")).is_some());
        lines.extend(kept.map(|version| format!("kept\t{version}\n")));
    }
    printed(lines.concat())
}

/// Simulates `record-libc USER DIR`.
pub fn record_libc(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [_, path] = call.args else { return failed(2, "record-libc: USER DIR\n") };
    let Some(mut database) = database_at(world, at, path).cloned() else { return failed(75, "") };
    database.libc = database.libc.or(world.nodes[at].libc());
    store(world, at, path, &database).map_or_else(|| failed(1, "Transport endpoint is not connected\n"), |()| silent())
}

/// Simulates `check-contents USER BIN PORT VERSION`.
pub fn check_contents(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [_, _, port, _] = call.args else { return failed(2, "check-contents: USER BIN PORT VERSION\n") };
    let server = world.nodes[at].resources.values().find(|it| it.parameters.get("pgport").is_some_and(|it| it == port));
    match server.and_then(|server| database_at(world, at, server.parameters.get("pgdata")?)) {
        Some(database) => printed(database.libraries.iter().flat_map(|it| ["library\t", it, "\n"]).collect::<String>()),
        None => failed(2, "psql: error: connection to server failed: No such file or directory\n"),
    }
}

/// Simulates `check-space DIR`.
pub fn check_space(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let path = call.args.first().copied().unwrap_or_default();
    let in_image = || crate::image::free_bytes(world, at, &volume_at(world, at, path)?.0);
    let free = world.nodes[at].filesystem(path).map(|it| it.free_kb * 1024).or_else(in_image);
    free.map_or_else(|| failed(1, "df: no such file\n"), |bytes| printed(format!("{NEEDED_MIB}\t{}\n", bytes >> 20)))
}

/// Simulates `convert-database SERVICE USER DATADIR CONFIG VERSION`.
pub fn start(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [service, _, data, _, version] = *call.args else { return failed(2, "convert-database: five arguments\n") };
    let runs = world.nodes[at].resources.values().any(|it| it.parameters.get("pgdata").is_some_and(|it| it == data));
    if runs || volume_at(world, at, data).is_none() {
        return failed(75, "");
    }
    let unit = ConversionUnit { data: data.into(), version: version.into(), ends_ms: world.clock_ms + CONVERT_MS };
    let node = world.node_mut(at);
    node.files.remove(&failure_file(service));
    node.host.conversions.entry(service.to_owned()).or_insert(unit);
    silent()
}

/// Ends the conversions that are due, and those whose node is off.
pub(crate) fn run_units(world: &mut World) {
    let all = world.nodes.iter().flat_map(|(at, node)| node.host.conversions.iter().map(move |it| (at, node, it)));
    let is_due = |at, unit: &ConversionUnit| unit.ends_ms <= world.clock_ms && !hangs(world, at, &unit.data);
    let ended = all.filter(|(at, node, (_, unit))| !node.is_on() || is_due(at, unit));
    for (at, service) in ended.map(|(at, _, (service, _))| (at.clone(), service.clone())).collect::<Vec<_>>() {
        if let Some(unit) = world.node_mut(&at).host.conversions.remove(&service)
            && world.nodes[&at].is_on()
            && let Err(why) = convert(world, &at, &unit)
        {
            world.node_mut(&at).put(&failure_file(&service), &format!("{}\t{why}", unit.version), "644");
        }
    }
}

fn convert(world: &mut World, at: &NodeName, unit: &ConversionUnit) -> Result<(), &'static str> {
    const UNMOUNTED: &str = "the volume is not mounted";
    let ConversionUnit { data, version, .. } = unit;
    let current = database_at(world, at, data).ok_or(UNMOUNTED)?.clone();
    let source = if *version < current.version { &format!("{data}.upgrade/{version}") } else { data };
    let mut new = database_at(world, at, source).ok_or("cannot open PG_VERSION: No such file")?.clone();
    if ![&new.version, version].iter().all(|it| world.nodes[at].has_postgresql(it)) {
        return Err("setpriv: failed to execute pg_ctl: No such file or directory");
    }
    if new.has_duplicate_keys {
        return Err("ERROR: could not create unique index");
    }
    if new.version != *version {
        new.identifier = (7_600_000_000_000_000_000 + world.next_random() % 100_000_000_000_000_000).to_string();
    }
    (new.version, new.libc) = (version.clone(), world.nodes[at].libc());
    if current.version != *version {
        new.predecessors = current.predecessors.iter().chain([&current.identifier]).cloned().collect();
        store(world, at, &format!("{data}.upgrade/{}", current.version), &current).ok_or(UNMOUNTED)?;
    }
    store(world, at, data, &new).ok_or(UNMOUNTED)?;
    let (volume, used) = volume_at(world, at, &format!("{data}.upgrade/{version}")).ok_or(UNMOUNTED)?;
    for brick in &world.volume(&volume).ok_or(UNMOUNTED)?.bricks.clone() {
        bricks::on_brick(world, brick, |directory| _ = directory.databases.remove(&used));
    }
    Ok(())
}
