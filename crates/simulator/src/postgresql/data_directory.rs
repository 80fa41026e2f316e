//! Simulates the data directory of `PostgreSQL` on a volume, as seen through a mount and on the bricks.

use super::state::DataDirectory;
use crate::gluster::state::{BrickRef, Volume};
use crate::gluster::{self, bricks};
use crate::host::disk::{Directory, is_below};
use crate::lockstep::client::Access;
use crate::pacemaker::state::StartedResource;
use crate::program::{Call, failed, printed, silent};
use crate::systemd::state::Active;
use crate::world::timestamps;
use crate::{NodeName, Output, World, image, lockstep};

/// How long `make-database` takes. Measured: 7.8 s, including the sync to disk.
const MAKE_MS: u64 = 7800;
/// Output of `initdb` of `PostgreSQL` 15. `USER` and `BIN` are placeholders.
const INITDB: &str = include_str!("initdb.txt");
/// Number of files in a new database.
const FILES: u64 = 966;

/// The volume that is mounted above `path`, and the rest of the path. `None` if a client on `at` cannot read the
/// volume.
#[must_use]
pub(crate) fn volume_at(world: &World, at: &NodeName, path: &str) -> Option<(String, String)> {
    let node = &world.nodes[at];
    let path = &image::on_volume(node, path);
    let point = node.mount_of(path);
    let mount = node.mounts.get(point).filter(|mount| mount.fstype == "fuse.glusterfs")?;
    let name = mount.source.split_once(':')?.1.trim_start_matches('/').to_owned();
    let volume = world.volume(&name)?;
    let below = path.strip_prefix(point)?.trim_start_matches('/').to_owned();
    let has_quorum = match lockstep::client::client_access(world, at, &name) {
        Some(access) => access != Access::Fails,
        None => gluster::client::has_quorum(world, at, volume),
    };
    (volume.started() && has_quorum).then_some((name, below))
}

/// The database at `path`, read through the mount above it.
#[must_use]
pub(crate) fn database_at<'w>(world: &'w World, at: &NodeName, path: &str) -> Option<&'w DataDirectory> {
    let (volume, below) = volume_at(world, at, path)?;
    database_on(world, at, world.volume(&volume)?, &below)
}

/// The database as a client on `at` reads it: in each replica set, from a brick that no reachable brick marks as
/// stale.
pub(crate) fn database_on<'w>(
    world: &'w World,
    at: &NodeName,
    volume: &Volume,
    below: &str,
) -> Option<&'w DataDirectory> {
    volume.bricks.chunks(volume.set_size()).find_map(|set| {
        let up: Vec<&BrickRef> =
            set.iter().filter(|brick| gluster::client::brick_answers(world, at, &brick.uuid, &brick.path)).collect();
        let is_stale = |brick: &&&BrickRef| {
            let key = world.brick_key(&brick.uuid, &brick.path).unwrap_or_default();
            up.iter()
                .filter_map(|other| world.brick(&other.uuid, &other.path))
                .any(|(_, directory)| directory.blames.contains_key(&key))
        };
        let source = up.iter().find(|brick| !is_stale(brick)).or_else(|| up.first())?;
        world.brick(&source.uuid, &source.path)?.1.databases.get(below)
    })
}

/// Writes a database to each replica that a client on `at` can reach.
pub(crate) fn store_database(world: &mut World, at: &NodeName, volume: &Volume, below: &str, database: &DataDirectory) {
    let first_set = volume.bricks.iter().take(volume.set_size());
    let up: Vec<&BrickRef> =
        first_set.filter(|brick| gluster::client::brick_answers(world, at, &brick.uuid, &brick.path)).collect();
    for brick in up {
        bricks::on_brick(world, brick, |directory| {
            _ = directory.databases.insert(below.to_owned(), database.clone());
        });
    }
}

/// The major version of the installed `PostgreSQL`.
#[must_use]
pub(crate) fn postgresql(world: &World, at: &NodeName) -> Option<String> {
    world.nodes[at].packages.iter().find_map(|(name, version)| match name.strip_prefix("postgresql-")? {
        "server" => version.split('.').next().map(str::to_owned),
        number => number.parse::<u32>().is_ok().then(|| number.to_owned()),
    })
}

/// Simulates `query-database DIR...`. It reads the bricks themselves, not a mount.
pub fn query_database(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    printed(call.args.iter().map(|path| database_line(world, at, path)).collect::<String>())
}

/// The brick that contains `path`, and the rest of the path.
pub(crate) fn brick_above<'a>(world: &'a World, at: &NodeName, path: &'a str) -> Option<(&'a Directory, &'a str)> {
    let directories = &world.nodes[at].filesystem(path)?.directories;
    let bricks = directories.iter().filter(|(above, _)| is_below(above, path) && above.as_str() != path);
    let (above, directory) = bricks.max_by_key(|(above, _)| above.len())?;
    Some((directory, path.strip_prefix(above.as_str())?.trim_start_matches('/')))
}

fn database_line(world: &World, at: &NodeName, path: &str) -> String {
    let node = &world.nodes[at];
    let (brick, below) = brick_above(world, at, path).unzip();
    let get = |name: &str| brick.and_then(|directory| directory.databases.get(name));
    let unfinished = below.is_some_and(|below| get(&format!("{below}.new")).is_some());
    let unfinished = if unfinished { "yes" } else { "no" };
    match below.and_then(get) {
        Some(found) => format!("{path}\tpresent\t{}\t{}\t{unfinished}\n", found.version, found.identifier),
        None if node.files.contains_key(path) || node.directory(path).is_some_and(|own| own.files > 0) => {
            format!("{path}\tforeign\t-\t-\t{unfinished}\n")
        }
        None => format!("{path}\tabsent\t-\t-\t{unfinished}\n"),
    }
}

/// Simulates `query-control BIN DIR...`. Each file written to the brick advances the WAL position.
pub fn query_control(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let line = |path: &str| {
        let found = brick_above(world, at, path).filter(|(brick, below)| brick.databases.contains_key(*below));
        let Some((brick, _)) = found else { return format!("{path}\t-\t-\t-\n") };
        let written = timestamps::short(world, at, brick.written_ms).replace(' ', "T");
        format!("{path}\t0/{:X}\t{written}\t{written}\n", 0x0100_0000 + brick.files * 0x1000)
    };
    printed(call.args.iter().skip(1).map(|path| line(path)).collect::<String>())
}

/// Simulates `make-database VOLUME PATH BIN USER [image]`.
pub fn make_database(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [volume, path, bin, user, in_image @ ..] = call.args else {
        return failed(2, "make-database: VOLUME PATH BIN USER\n");
    };
    if let Some(Err(reason)) = in_image.first().map(|_| image::open(world, at, volume)) {
        return failed(1, reason + "\n");
    }
    let path = &format!("{}{path}", if in_image.is_empty() { "" } else { image::INSIDE });
    let named = bin.split('/').find(|part| world.nodes[at].has_postgresql(part)).map(str::to_owned);
    let Some(version) = named.or_else(|| postgresql(world, at)) else {
        return failed(127, format!("{bin}/initdb: No such file or directory\n"));
    };
    if !gluster::client::can_mount(world, at, &format!("localhost:/{volume}"), "") {
        return failed(1, "Mounting glusterfs on /run/bricklayer/make-database/volume failed.\n");
    }
    let Some(found) = world.volume(volume).cloned() else { return failed(1, "no such volume\n") };
    if database_on(world, at, &found, path).is_some() {
        return silent();
    }
    let identifier = (7_500_000_000_000_000_000_u64 + world.next_random() % 100_000_000_000_000_000).to_string();
    if world.write_files(volume, FILES).is_err() {
        return failed(1, "install: cannot create directory: Read-only file system\n");
    }
    let database = DataDirectory {
        version,
        identifier,
        config: call.stdin.to_owned(),
        libc: world.nodes[at].libc(),
        ..DataDirectory::default()
    };
    store_database(world, at, &found, path, &database);
    world.hang_ms += MAKE_MS;
    Output { stderr: INITDB.replace("USER", user).replace("BIN", bin), ..silent() }
}

/// Simulates `query-server USER BIN PORT DATADIR FILE...`.
pub fn query_server(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let [user, _bin, port, data, files @ ..] = call.args else {
        return failed(2, "query-server: USER BIN PORT DATADIR\n");
    };
    let node = &world.nodes[at];
    let parameter = |resource: &StartedResource, name: &str, default: &str| {
        resource.parameters.get(name).map_or(default, String::as_str).to_owned()
    };
    let ids = crate::programs::accounts::find(node, "passwd", user).map_or("-".to_owned(), |it| it[2..4].join(":"));
    let server = node.resources.values().find(|resource| {
        resource.agent == "pgsql" && resource.parameters.get("pgdata").is_some_and(|pgdata| pgdata == data)
    });
    let packaged = node.units.get("postgresql.service").is_some_and(|unit| unit.active == Active::Active);
    let same_port =
        |resource: &StartedResource| resource.agent == "pgsql" && parameter(resource, "pgport", "5432") == *port;
    let other = packaged || node.resources.values().any(same_port);
    let state = match server {
        Some(_) => "ours",
        None if other => "other",
        None => "off",
    };
    let written_ms = files.iter().filter_map(|file| node.files.get(*file)).map(|file| file.written_ms).max();
    let reload = match server {
        None => "-",
        Some(resource) if written_ms.is_some_and(|written| written > resource.read_ms) => "needed",
        Some(_) => "no",
    };
    printed(format!("user\t{ids}\nserver\t{state}\nreload\t{reload}\n"))
}

/// Simulates `runuser -u USER -- BIN/pg_ctl reload -D DATADIR`.
pub fn runuser(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let ["-u", _, "--", _, "reload", "-D", data] = call.args else {
        return failed(1, "runuser: the simulator supports only pg_ctl reload\n");
    };
    let (now, missing) = (world.clock_ms, database_at(world, at, data).is_none());
    let mut servers = world.node_mut(at).resources.values_mut().filter(|server| server.agent == "pgsql");
    match servers.find(|server| server.parameters.get("pgdata").is_some_and(|own| own == data)) {
        Some(server) => {
            server.read_ms = now;
            printed("server signaled\n")
        }
        None if missing => failed(1, format!("pg_ctl: directory \"{data}\" does not exist\n")),
        None => failed(1, format!("pg_ctl: PID file \"{data}/postmaster.pid\" does not exist\nIs server running?\n")),
    }
}
