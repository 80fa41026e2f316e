//! Simulates the scripts for MariaDB. A server has no users, and only notes when it has read their files.

use crate::postgresql::data_directory::{brick_above, database_at, database_on, store_database};
use crate::postgresql::state::DataDirectory;
use crate::program::{Call, failed, printed, silent};
use crate::{NodeName, Output, World, image};

/// The number of files in a new database.
const FILES: u64 = 200;
/// Some settings that 10.11 accepts, and 11.8 rejects.
const REMOVED: [&str; 3] = ["innodb_change_buffer_max_size", "max_tmp_tables", "old_alter_table"];

/// Simulates `query-mariadb-data DIR`.
pub fn query_data(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [path] = call.args else { return failed(2, "query-mariadb-data: parameter not set\n") };
    let found = brick_above(world, at, path).and_then(|(brick, below)| brick.databases.get(below));
    found.map_or_else(silent, |it| printed(format!("{}\t{}\n", it.identifier, it.version)))
}

/// Simulates `make-mariadb VOLUME PATH`.
pub fn make(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [name, path] = call.args else { return failed(2, "make-mariadb: parameter not set\n") };
    let Some(package) = world.nodes[at].version_of("mariadb-server") else {
        return failed(1, "install: invalid user 'mysql'\n");
    };
    let version = package.trim_start_matches("1:").split(['.', '-']).take(2).collect::<Vec<_>>().join(".");
    if let Err(reason) = image::open(world, at, name) {
        return failed(1, reason + "\n");
    }
    let Some(volume) = world.volume(name).cloned() else { return failed(1, "no such volume\n") };
    let path = [image::INSIDE, path].concat();
    if database_on(world, at, &volume, &path).is_none() {
        if world.write_files(name, FILES).is_err() {
            return failed(1, "install: cannot create directory: Input/output error\n");
        }
        let data = DataDirectory { version, identifier: world.next_random().to_string(), ..DataDirectory::default() };
        store_database(world, at, &volume, &path, &data);
    }
    silent()
}

/// Simulates `check-mariadb-settings`. It accepts each name that does not begin with `no_`, and was not removed.
pub fn check_settings(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let is_newer = world.nodes[at].version_of("mariadb-server").is_some_and(|it| !it.contains("10.11"));
    let is_removed = |line: &str| is_newer && line.split_once('=').is_some_and(|(name, _)| REMOVED.contains(&name));
    let unknown = call.stdin.lines().find(|line| line.starts_with("no_") || is_removed(line));
    unknown.map_or_else(silent, |line| printed(format!("unknown variable '{}'\n", line.replace('"', ""))))
}

/// Simulates `control-mariadb SERVICE query|tables|update`.
pub fn control(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [service, action] = call.args else { return failed(2, "control-mariadb: parameter not set\n") };
    let (unit, folder) = (format!("bricklayer-mariadb-{service}"), format!("/etc/bricklayer/mariadb/{service}/"));
    if *action == "tables" {
        let settings = world.nodes[at].files.get(&format!("{folder}my.cnf"));
        let path = settings.and_then(|file| file.text.lines().find_map(|line| line.strip_prefix("datadir=")));
        let tables = path.and_then(|path| database_at(world, at, path)).into_iter().flat_map(|it| &it.unsafe_tables);
        return printed(tables.flat_map(|table| [table, "\n"]).collect::<String>());
    }
    let is_input = |path: &str| {
        path == "/etc/bricklayer/tls/mariadb.pem" || path.strip_prefix(&folder).is_some_and(|name| name != "my.cnf")
    };
    let (now, node) = (world.clock_ms, world.node_mut(at));
    let written_ms = node.files.iter().filter(|(path, _)| is_input(path)).map(|(_, file)| file.written_ms).max();
    match (*action, node.resources.values_mut().find(|resource| resource.agent == unit)) {
        ("update", None) => return failed(75, "the server has stopped in the meantime\n"),
        ("update", Some(server)) => server.read_ms = now,
        (_, Some(server)) if written_ms > Some(server.read_ms) => return printed("users\n"),
        _ => {}
    }
    silent()
}
