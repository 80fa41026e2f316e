//! Checks the data directory on every brick, and creates the database only if it certainly does not exist.

use std::collections::BTreeSet;

use super::versions;
use crate::desired::{Brick, Mount, Volume, conditions, subjects};
use crate::features::postgresql::server::{self, DataDirContent, PortOwner, ServerPrograms, TunedSetting};
use crate::features::postgresql::state::{DataOnBricks, Database, data_on_bricks};
use crate::features::postgresql::upgrade::platform::owner;
use crate::model::{Cause, Difference, Hazard, NodeName, Observed, Place, Sentence, Step, UnknownReason, Verb};
use crate::observed::gluster::GlusterState;
use crate::observed::pacemaker::PacemakerState;
use crate::plan::planner::{Assessment, POLL};
use crate::tools::{gluster, pacemaker};

pub(super) fn assess(database: &Database<'_>, found: &mut Assessment) {
    let Some((mount, below)) = database.mount() else { return refuse_path(database, found) };
    let Some(volume) = database.cx.spec.volumes.get(&mount.volume) else { return };
    // All queries first, so that they need one round trip.
    let (data, saved) = (data_on_bricks(database.cx, mount, below), database.saved_identifier());
    let difference = versions::difference(database);
    let (data, saved) = match (data, saved) {
        (Some(data), Ok(saved)) => (data, saved),
        (_, Err(why)) if why != UnknownReason::NotAsked => {
            return found.unknown(conditions::database_made(database.name), &why);
        }
        _ => return,
    };
    let there: Vec<&server::DataDir> =
        data.dirs.iter().map(|(_, dir)| dir).filter(|dir| dir.content == DataDirContent::Database).collect();
    let obstacle = if there.is_empty() {
        obstacle_to_make(database, mount, volume, &data, saved.as_deref())
    } else {
        obstacle_to_serve(database, &there, saved.as_deref())
    };
    let hint = "update all nodes that may run it to the same version, one node at a time";
    let obstacle = obstacle.or_else(|| Some((difference?, hint)));
    if let Some((because, hint)) = obstacle {
        found.add_step(blocked(database, &because, hint));
    } else if !there.is_empty() {
        found.met(conditions::database_made(database.name));
    } else if let Some(why) = &data.unknown {
        found.unknown(conditions::database_made(database.name), why);
    } else {
        make(database, mount, volume, below, &data, found);
    }
}

fn blocked(database: &Database<'_>, because: &str, hint: &str) -> Step {
    let summary = format!("check the database of service {}", database.name);
    let step = Step::blocked(&subjects::database(database.name), Verb::Observe, summary, Cause::Refused, because, hint);
    step.provides(conditions::database_made(database.name))
}

fn refuse_path(database: &Database<'_>, found: &mut Assessment) {
    let because = format!("{} is not below the path of a mount in the spec", database.desired.data_dir);
    found.add_step(blocked(database, &because, "set `dataDir` to a directory below the path of a mount"));
}

/// Why a service cannot use its existing database.
fn obstacle_to_serve(
    database: &Database<'_>,
    there: &[&server::DataDir],
    saved: Option<&str>,
) -> Option<(String, &'static str)> {
    let identifiers: BTreeSet<&str> = there.iter().filter_map(|dir| dir.identifier.as_deref()).collect();
    let (data, name) = (&database.desired.data_dir, database.name);
    if identifiers.len() > 1 {
        let because = format!("the bricks below {data} have different databases");
        return Some((because, "find out which brick has the right one before you start anything"));
    }
    if let (Some(saved), Some(is)) = (saved, identifiers.first().filter(|is| Some(**is) != saved)) {
        let because = format!("{data} has database {is}, but service {name} had database {saved}");
        return Some((
            because,
            "restore the right one; to accept this one, remove the service (`state: absent`) and add it again",
        ));
    }
    let version = there.iter().find_map(|dir| dir.version.clone())?;
    let programs = database.own_programs()?.version?;
    (version != programs.to_string()).then(|| {
        let because =
            format!("the database of service {name} is from PostgreSQL {version}, but its nodes have {programs}");
        (because, "set `version` to that of the database first; an upgrade needs the programs of both versions")
    })
}

/// Why no database is created although no brick has one.
fn obstacle_to_make(
    database: &Database<'_>,
    mount: &Mount,
    volume: &Volume,
    data_on_bricks: &DataOnBricks,
    saved: Option<&str>,
) -> Option<(String, &'static str)> {
    let (data, name) = (&database.desired.data_dir, database.name);
    if let Some(saved) = saved {
        let because = format!("the database of service {name} is lost: no brick has database {saved} in {data}");
        return Some((
            because,
            "restore it from a replaced brick or a backup: bricklayer never replaces it with an empty one",
        ));
    }
    if let Some((node, _)) = data_on_bricks.dirs.iter().find(|(_, dir)| dir.content == DataDirContent::Other) {
        let because = format!("{data} has files that are not a database, on the brick of {node}");
        return Some((because, "move them away, or set another `dataDir`"));
    }
    if let Observed::Known(pacemaker) = PacemakerState::observed(database.cx)
        && pacemaker.cib.resource(&database.resource_id()).is_some()
    {
        let because = format!("service {name} is configured in Pacemaker, but no brick has its database");
        return Some((
            because,
            "restore it; to start with an empty one, remove the service (`state: absent`) and add it again",
        ));
    }
    let serves = |node: &&&NodeName| database.server(node).is_some_and(|server| server.runs == PortOwner::Ours);
    if let Some(node) = database.nodes.iter().find(serves) {
        let because = format!("a PostgreSQL server runs in {data} on {node}, but no brick has its files");
        return Some((because, "find out which files it uses"));
    }
    unknown_brick(database, mount, volume)
}

/// A reason and hint not to create a database if the volume has a brick outside the spec, which may already hold one.
fn unknown_brick(database: &Database<'_>, mount: &Mount, volume: &Volume) -> Option<(String, &'static str)> {
    let gluster = GlusterState::observed(database.cx);
    let there = gluster.volume(&mount.volume)?;
    let is_in_spec = |brick: &gluster::BrickInfo| {
        let is_brick =
            |desired: &Brick| desired.path.as_str() == brick.path && gluster.node_of(brick) == Some(&desired.node);
        volume.bricks.iter().any(is_brick)
    };
    (!there.bricks.iter().all(is_in_spec)).then(|| {
        let because = format!(
            "volume {} has bricks that are not in the spec, and one of them may have the database",
            mount.volume
        );
        (because, "add all of its bricks to the spec")
    })
}

fn make(
    database: &Database<'_>,
    mount: &Mount,
    volume: &Volume,
    below: &str,
    data: &DataOnBricks,
    found: &mut Assessment,
) {
    let subject = subjects::database(database.name);
    let summary = Sentence::new("create the database")
        .of_service(database.name)
        .words(format!("in {}", database.desired.data_dir));
    if data.dirs.iter().any(|(_, dir)| dir.busy) {
        let summary = format!("the database of service {} to be created", database.name);
        let wait = Step::wait(&subject, Verb::Make, summary, POLL);
        return found.add_step(wait.provides(conditions::database_made(database.name)));
    }
    let Some((node, programs)) = maker(database, volume) else { return };
    let settings = match database.tuning() {
        Ok(tuning) => tuning.settings(),
        Err(why) => return found.unknown(conditions::database_made(database.name), &why),
    };
    let gluster = GlusterState::observed(database.cx);
    let there = gluster.volume(&mount.volume);
    let started = there.is_some_and(|there| there.started);
    let command = server::make(mount, below, &programs, &settings);
    let version = programs.version.map_or_else(|| programs.package.to_owned(), |version| version.to_string());
    let mut step = Step::run(&subject, Verb::Make, summary, Place::On(node.clone()), command)
        .because(Difference::new("database", format!("PostgreSQL {version}")))
        .requires(conditions::package_installed(node, programs.package))
        .provides(conditions::database_made(database.name))
        .provisional_if(!started);
    let in_force = settings.iter().filter(|setting| !database.desired.sets(setting.name));
    step.why.extend(in_force.map(TunedSetting::difference));
    if mount.uses_image() {
        step = step.requires(conditions::image_ready(&mount.volume));
    }
    if started {
        step = step.endangers(Hazard::Once(mount.volume.clone()));
    }
    if data.dirs.iter().any(|(_, dir)| dir.unfinished) {
        step = step.because(Difference::removed("incomplete database", "from an interrupted run"));
    }
    step = volume.bricks.iter().fold(step, |step, brick| step.requires(conditions::brick_served(brick)));
    if let Observed::Pending(condition) = PacemakerState::observed(database.cx)
        && has_pacemaker_run(database)
    {
        // The identifier that Pacemaker's configuration keeps must be read first.
        step = step.requires(condition);
    }
    found.add_step(step);
}

/// Whether Pacemaker has ever run on a node that may serve the database, as far as that is known.
fn has_pacemaker_run(database: &Database<'_>) -> bool {
    let used = |node: &&NodeName| database.cx.query(node, &pacemaker::has_run()).known() == Some(&true);
    database.nodes.iter().filter(|node| used(node)).count() > 0
}

/// The node that creates the database, with a brick if possible. It is always the same node, so that it notices an
/// earlier run that is still in progress. But an image that the service has mounted is only on its node.
fn maker<'a>(database: &Database<'a>, volume: &Volume) -> Option<(&'a NodeName, ServerPrograms)> {
    let with_brick = database.nodes.iter().find(|node| volume.bricks.iter().any(|brick| brick.node == ***node));
    let holder = database.mount().filter(|(it, _)| it.uses_image()).and_then(|_| owner(database.cx, database.name));
    let node = *holder.as_ref().or(with_brick).or_else(|| database.nodes.first())?;
    Some((node, database.programs(node)?))
}
