//! Finds out how recent each replica of a database is, for a user who has to choose one.

use super::server::replica_age::{self, ReplicaAge};
use super::state::Database;
use crate::desired::Brick;
use crate::model::VolumeName;

pub(super) fn age(database: &Database<'_>, volume: &VolumeName, brick: &Brick) -> Option<String> {
    let (mount, below) = database.mount().filter(|(mount, _)| mount.volume == *volume)?;
    let (programs, path) = (database.programs(&brick.node)?, mount.on_brick(&brick.path, below));
    let seen = database.cx.query(&brick.node, &replica_age::query(&programs, [path.clone()]));
    Some(match seen.known().and_then(|copies| describe_age(copies.get(&path)?)) {
        Some(age) => format!("the database of service {} on {}: {age}", database.name, brick.node),
        None => format!("the database of service {} on {} cannot be read", database.name, brick.node),
    })
}

fn describe_age(age: &ReplicaAge) -> Option<String> {
    let ReplicaAge { checkpoint, checkpoint_at, written_at } = age;
    let written = written_at.as_ref().map(|at| format!("WAL written until {at}"));
    let last = checkpoint.as_ref().zip(checkpoint_at.as_ref());
    let last = last.map(|(position, at)| format!("last checkpoint {position} of {at}"));
    let words: Vec<String> = written.into_iter().chain(last).collect();
    (!words.is_empty()).then(|| words.join(", "))
}
