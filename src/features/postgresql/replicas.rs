//! Finds out how recent each replica of a database is, for a user who has to choose one.

use std::collections::BTreeSet;

use super::server;
use super::server::replica_age::{self, ReplicaAge};
use super::state::Database;
use crate::desired::{Brick, Resource, Spec, Volume};
use crate::model::VolumeName;
use crate::observed::PlanContext;

/// A message about how recent each replica of a database on `bricks` of `volume` is, for a user who has to choose one
/// after a split-brain. This queries every brick, so call it only if there is a choice.
pub(super) fn ages(cx: &PlanContext<'_>, volume: &VolumeName, bricks: &[&Brick]) -> Vec<String> {
    let mut messages = Vec::new();
    for database in Database::all(cx) {
        let Some((_, below)) = database.mount().filter(|(mount, _)| mount.volume == *volume) else { continue };
        for brick in bricks {
            let Some(programs) = database.programs(&brick.node) else { continue };
            let path = format!("{}/{below}", brick.path);
            let seen = cx.query(&brick.node, &replica_age::query(&programs, [path.clone()]));
            let age = seen.known().and_then(|copies| describe_age(copies.get(&path)?));
            messages.push(match age {
                Some(age) => format!("the database of service {} on {}: {age}", database.name, brick.node),
                None => format!("the database of service {} on {} cannot be read", database.name, brick.node),
            });
        }
    }
    messages
}

fn describe_age(age: &ReplicaAge) -> Option<String> {
    let ReplicaAge { checkpoint, checkpoint_at, written_at } = age;
    let written = written_at.as_ref().map(|at| format!("WAL written until {at}"));
    let last = checkpoint.as_ref().zip(checkpoint_at.as_ref());
    let last = last.map(|(position, at)| format!("last checkpoint {position} of {at}"));
    let words: Vec<String> = written.into_iter().chain(last).collect();
    (!words.is_empty()).then(|| words.join(", "))
}

/// The commands that show, on each brick, how recent its replica of a database is.
pub(super) fn age_commands(spec: &Spec, volume: &Volume) -> BTreeSet<String> {
    let mounts = spec.mounts.values().filter(|mount| spec.volumes.get(&mount.volume) == Some(volume));
    let resources = || spec.services.values().flat_map(|service| &service.resources);
    let data = mounts.flat_map(|mount| {
        resources().filter_map(move |resource| match resource {
            Resource::Postgresql(database) => database.data_dir.as_str().strip_prefix(mount.path.as_str()),
            _ => None,
        })
    });
    let on_bricks = data.flat_map(|below| volume.bricks.iter().map(move |brick| format!("{}{below}", brick.path)));
    on_bricks.map(|data_dir| format!("{} {data_dir}", server::program_for("pg_controldata", &data_dir))).collect()
}
