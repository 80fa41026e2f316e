//! Simulates bricklayer's scripts that query and change the settings, roles and databases of `PostgreSQL`.

use std::collections::BTreeMap;

use super::state::DataDirectory;
use super::{data_directory, hba, values};
use crate::pacemaker::cib::config::is_true;
use crate::pacemaker::state::StartedResource;
use crate::program::{Call, failed, printed, silent};
use crate::world::node::Node;
use crate::{NodeName, Output, World};

/// The settings of `PostgreSQL` 15 that need a restart to change, as its `initdb` leaves them.
const SETTINGS: &str = include_str!("postgresql.settings.tsv");
/// The `PostgreSQL` memory and WAL size settings that `query-catalog` reports, with their defaults.
const SIZES: [(&str, &str); 5] = [
    ("effective_cache_size", "4GB"),
    ("maintenance_work_mem", "64MB"),
    ("max_wal_size", "1GB"),
    ("min_wal_size", "80MB"),
    ("shared_buffers", "128MB"),
];

/// Simulates `query-catalog USER BIN PORT DATADIR FILE`.
pub fn query_catalog(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [_user, _bin, port, _data, file] = call.args else {
        return failed(2, "query-catalog: USER BIN PORT DATADIR FILE\n");
    };
    let Some(server) = server(world, at, port) else { return refused(port) };
    let text = world.nodes[at].files.get(*file).map_or("", |file| file.text.as_str());
    let database = server.parameters.get("pgdata").and_then(|data| data_directory::database_at(world, at, data));
    let included = database.map_or("", |database| &database.config);
    let [started, now] = [&server.config, text].map(|text| settings(&[included, text].concat()));
    let line = |(name, default): (&str, &str)| {
        let in_force = started.get(name).map_or(default, String::as_str);
        let waiting = match now.get(name).map(String::as_str) {
            Some(value) if value != in_force => value,
            None if in_force != default => "default",
            _ => "-",
        };
        format!("setting\t{name}\t{in_force}\t{waiting}\n")
    };
    let settings = SETTINGS.lines().filter_map(|line| line.split_once('\t')).map(line);
    let size = |(name, default): (&str, &str)| {
        let in_force = if name == "shared_buffers" { &started } else { &now };
        Some(format!("size\t{name}\t{}\n", megabytes(in_force.get(name).map_or(default, String::as_str))?))
    };
    let sizes = SIZES.into_iter().filter_map(size);
    let role = |(name, verifier): (&String, &String)| {
        let salt = verifier.split('$').nth(1).unwrap_or("-");
        format!("role\t{name}\t{salt}\n")
    };
    let roles = database.iter().flat_map(|database| &database.roles).map(role);
    let owner = |(name, owner): (&String, &String)| format!("database\t{name}\t{owner}\n");
    let databases = database.iter().flat_map(|database| &database.databases).map(owner);
    let groups = database.iter().flat_map(|database| &database.readers);
    let readers = groups.flat_map(|(group, roles)| roles.iter().map(move |role| format!("reader\t{group}\t{role}\n")));
    let managed = database.iter().flat_map(|database| &database.managed).map(|role| format!("managed\t{role}\n"));
    printed(settings.chain(sizes).chain(roles).chain(databases).chain(readers).chain(managed).collect::<String>())
}

fn megabytes(size: &str) -> Option<u64> {
    match size.strip_suffix("GB") {
        Some(gigabytes) => gigabytes.parse::<u64>().ok()?.checked_mul(1024),
        None => size.strip_suffix("MB")?.parse().ok(),
    }
}

/// Simulates `check-settings USER BIN`.
pub fn check_settings(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    printed(settings_error(&world.nodes[at], call.stdin).map(|error| error + "\n").unwrap_or_default())
}

/// The message with which the server exits on `node` if it has this `postgresql.conf`.
pub(super) fn fatal_error(node: &Node, text: &str) -> Option<String> {
    let all = settings(text);
    let no_file = |path| format!("could not load server certificate file \"{path}\": No such file or directory");
    values::error(node, &all).or_else(|| missing_certificate(node, &all).map(no_file))
}

/// The message with which the major `version` exits on `node` if it cannot load the `hba_file` of this
/// `postgresql.conf`.
pub(super) fn access_error(node: &Node, text: &str, version: u32) -> Option<String> {
    let path = settings(text).remove("hba_file")?;
    let folder = path.rsplit_once('/').map_or("", |(folder, _)| folder);
    let has_file = |name: &str| node.files.contains_key(name) || node.files.contains_key(&format!("{folder}/{name}"));
    let is_valid = node.files.get(&path).is_some_and(|file| hba::is_valid(&file.text, version, has_file));
    (!is_valid).then(|| format!("could not load {}", if version >= 16 { &path } else { "pg_hba.conf" }))
}

fn settings_error(node: &Node, text: &str) -> Option<String> {
    let all = settings(text);
    let no_file = |path| format!("ssl is on, but postgres cannot read the ssl_cert_file \"{path}\"");
    values::error(node, &all).or_else(|| missing_certificate(node, &all).map(no_file))
}

/// Simulated data directories have no certificates.
fn missing_certificate<'a>(node: &Node, all: &'a BTreeMap<String, String>) -> Option<&'a str> {
    let path = all.get("ssl_cert_file").map_or("server.crt", String::as_str);
    (all.get("ssl").is_some_and(|value| is_true(value)) && !node.files.contains_key(path)).then_some(path)
}

/// Simulates `check-password USER BIN PORT ROLE`.
pub fn check_password(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [_user, _bin, port, role] = call.args else { return failed(2, "check-password: USER BIN PORT ROLE\n") };
    let Some(server) = server(world, at, port) else { return refused(port) };
    let database = server.parameters.get("pgdata").and_then(|data| data_directory::database_at(world, at, data));
    let stored = database.and_then(|database| database.roles.get(*role));
    printed(if stored.map(String::as_str) == Some(call.stdin.trim_end()) { "same\n" } else { "differs\n" })
}

/// Simulates `set-role-password USER BIN PORT ROLE`.
pub fn set_role_password(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [_user, _bin, port, role] = call.args else { return failed(2, "set-role-password: USER BIN PORT ROLE\n") };
    let verifier = call.stdin.trim_end().to_owned();
    if !verifier.starts_with("SCRAM-SHA-256$") {
        return failed(1, "standard input is not a SCRAM-SHA-256 verifier\n");
    }
    change(world, at, port, |database| {
        database.roles.insert((*role).to_owned(), verifier);
        database.managed.insert((*role).to_owned());
    })
}

/// Simulates `mark-roles USER BIN PORT ROLE...`.
pub fn mark_roles(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [_user, _bin, port, roles @ ..] = call.args else { return failed(2, "mark-roles: parameter not set\n") };
    change(world, at, port, |data| {
        data.managed.extend(data.roles.keys().filter(|role| roles.contains(&role.as_str())).cloned());
    })
}

/// Simulates `lock-role USER BIN PORT ROLE`.
pub fn lock_role(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [_user, _bin, port, role] = call.args else { return failed(2, "lock-role: parameter not set\n") };
    change(world, at, port, |data| {
        data.roles.entry((*role).to_owned()).and_modify(String::clear);
        data.managed.remove(*role);
    })
}

/// Simulates `set-database-owner USER BIN PORT DATABASE OWNER [LOCALE]`.
pub fn set_database_owner(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [_user, _bin, port, name, owner, locale @ ..] = call.args else {
        return failed(2, "set-database-owner: USER BIN PORT DATABASE OWNER\n");
    };
    let data = server(world, at, port).and_then(|server| server.parameters.get("pgdata"));
    let database = data.and_then(|data| data_directory::database_at(world, at, data));
    if database.is_some_and(|database| !database.roles.contains_key(*owner)) {
        return failed(3, format!("ERROR:  role \"{owner}\" does not exist\n"));
    }
    change(world, at, port, |database| {
        if let (None, [locale]) = (database.databases.insert((*name).to_owned(), (*owner).to_owned()), locale) {
            database.locales.insert((*name).to_owned(), (*locale).to_owned());
        }
    })
}

/// Simulates `query-extensions USER BIN PORT DATABASE`.
pub fn query_extensions(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [_user, _bin, port, name] = call.args else { return failed(2, "query-extensions: parameter not set\n") };
    let data = server(world, at, port).and_then(|server| server.parameters.get("pgdata"));
    let Some(data) = data.and_then(|data| data_directory::database_at(world, at, data)) else { return refused(port) };
    let added: String = data.extensions.get(*name).into_iter().flatten().flat_map(|it| [it, "\n"]).collect();
    printed(format!("{}\nplpgsql\n{added}", data.locales.get(*name).map_or("C.UTF-8", String::as_str)))
}

/// Simulates `make-extension USER BIN PORT DATABASE EXTENSION`. Every extension is available.
pub fn make_extension(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [_user, _bin, port, name, added] = call.args else { return failed(2, "make-extension: parameter not set\n") };
    change(world, at, port, |data| {
        _ = data.extensions.entry((*name).to_owned()).or_default().insert((*added).to_owned());
    })
}

/// Simulates `query-grants USER BIN PORT DATABASE GROUP`. A database has no tables, and only the schema `public`.
pub fn query_grants(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [_user, _bin, port, name, group] = call.args else { return failed(2, "query-grants: parameter not set\n") };
    let Some(data) = served(world, at, port) else { return refused(port) };
    let Some(owner) = data.databases.get(*name) else { return no_database(name) };
    printed(data.default_privileges.get(*group).map_or("5\n", |it| if it == owner { "0\n" } else { "3\n" }))
}

/// Simulates `set-readers USER BIN PORT DATABASE GROUP [ROLE]...`.
pub fn set_readers(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [_user, _bin, port, name, group, roles @ ..] = call.args else {
        return failed(2, "set-readers: parameter not set\n");
    };
    let Some(data) = served(world, at, port) else { return refused(port) };
    if roles.is_empty() {
        return change(world, at, port, |data| _ = data.readers.remove(*group));
    }
    if let Some(role) = roles.iter().find(|role| !data.roles.contains_key(**role)) {
        return failed(3, format!("ERROR:  role \"{role}\" does not exist\n"));
    }
    let Some(owner) = data.databases.get(*name).cloned() else { return no_database(name) };
    change(world, at, port, |data| {
        data.readers.insert((*group).to_owned(), roles.iter().map(|role| (*role).to_owned()).collect());
        data.default_privileges.insert((*group).to_owned(), owner);
    })
}

fn served<'a>(world: &'a World, at: &NodeName, port: &str) -> Option<&'a DataDirectory> {
    data_directory::database_at(world, at, server(world, at, port)?.parameters.get("pgdata")?)
}

fn no_database(name: &str) -> Output {
    failed(2, format!("\\connect: connection to server failed: FATAL:  database \"{name}\" does not exist\n"))
}

/// Changes the database that is served on `port`. Writes to the volume only if `change` has changed something.
fn change(world: &mut World, at: &NodeName, port: &str, change: impl FnOnce(&mut DataDirectory)) -> Output {
    let data = server(world, at, port).and_then(|server| server.parameters.get("pgdata"));
    let location = data.and_then(|data| {
        Some((data_directory::volume_at(world, at, data)?, data_directory::database_at(world, at, data)?.clone()))
    });
    let Some(((name, below), before)) = location else { return refused(port) };
    let mut after = before.clone();
    change(&mut after);
    if after != before {
        let Some(volume) = world.volume(&name).cloned() else { return refused(port) };
        if world.write_files(&name, 1).is_err() {
            return failed(3, "ERROR:  could not write to file: Read-only file system\n");
        }
        data_directory::store_database(world, at, &volume, &below, &after);
    }
    silent()
}

/// The server that answers on `port` of a node.
fn server<'a>(world: &'a World, at: &NodeName, port: &str) -> Option<&'a StartedResource> {
    let listens = |resource: &&StartedResource| {
        resource.agent == "pgsql" && resource.parameters.get("pgport").map_or("5432", String::as_str) == port
    };
    let server = world.nodes[at].resources.values().find(listens)?;
    data_directory::volume_at(world, at, server.parameters.get("pgdata")?)?;
    Some(server)
}

fn refused(port: &str) -> Output {
    failed(
        2,
        format!(
            "psql: error: connection to server on socket \"/var/run/postgresql/.s.PGSQL.{port}\" failed: No such file or \
             directory\n\tIs the server running locally and accepting connections on that socket?\n"
        ),
    )
}

/// The settings in a `postgresql.conf`. If a setting occurs twice, the last line counts.
fn settings(text: &str) -> BTreeMap<String, String> {
    let setting = |line: &str| {
        let (name, value) = line.split_once(" = ")?;
        Some((name.to_ascii_lowercase(), value.trim_matches('\'').replace("''", "'")))
    };
    text.lines().filter_map(setting).collect()
}
