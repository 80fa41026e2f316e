//! Creates the database, but only if it has certainly never existed.

use super::commands;
use super::config::PACKAGE;
use super::state::MariadbServer;
use crate::desired::{conditions, subjects};
use crate::model::{Cause, Difference, Hazard, NodeName, Observed, Place, Sentence, Step, UnknownReason, Verb};
use crate::observed::gluster::GlusterState;
use crate::observed::pacemaker::PacemakerState;
use crate::plan::planner::Assessment;
use crate::tools::pacemaker;

pub(super) fn assess(server: &MariadbServer<'_>, found: &mut Assessment) {
    let (made, exists) = (conditions::database_made(server.name), !server.replicas().is_empty());
    let of_brick = |data| match data {
        Observed::Known(_) => None,
        Observed::Pending(condition) => Some(UnknownReason::Unavailable(format!("not yet: {condition}"))),
        Observed::Unknown(why) => Some(why),
    };
    let unknown = match PacemakerState::observed(server.cx) {
        Observed::Unknown(why) => Some(why),
        _ => server.on_bricks().into_iter().find_map(of_brick).filter(|_| !exists),
    };
    match (unknown, obstacle(server)) {
        (Some(UnknownReason::NotAsked), _) => {}
        (Some(why), _) => found.unknown(made, &why),
        (None, Some((because, hint))) => {
            let summary = format!("check the database of service {}", server.name);
            let step = Step::blocked(&made.subject, Verb::Observe, summary, Cause::Refused, because, hint);
            found.add_step(step.provides(made));
        }
        (None, None) if exists => found.met(made),
        (None, None) => found.steps.extend(make(server).map(|step| step.provides(made))),
    }
}

fn obstacle(server: &MariadbServer<'_>) -> Option<(String, &'static str)> {
    let MariadbServer { cx, name, entry, desired } = server;
    let (data, replicas, identifier) = (&desired.data_dir, server.replicas(), server.identifier());
    if !replicas.is_empty() {
        let hint = "restore the right one; to accept this one, remove the service (`state: absent`) and add it again";
        // A replica that has missed a restore still has the former identifier.
        let is_own = replicas.iter().any(|it| Some(&it.identifier) == identifier.as_ref());
        return (!is_own).then(|| (format!("{data} has another database than service {name} had"), hint));
    }
    if identifier.is_some()
        || PacemakerState::observed(cx).known().is_some_and(|it| it.cib.resource(&entry.id()).is_some())
    {
        let hint = "correct `dataDir`, or restore it from a backup: bricklayer never replaces it with an empty one";
        return Some((format!("the database of service {name} is lost: no brick has it in {data}"), hint));
    }
    let (mount, _) = cx.spec.data_mount(data)?;
    let because = format!("the files of volume {} have not moved into its image yet", mount.volume);
    (!mount.uses_image()).then_some((because, "apply the spec without `mariadb` first"))
}

fn make(server: &MariadbServer<'_>) -> Option<Step> {
    let MariadbServer { cx, name, desired, .. } = *server;
    let (mount, below) = cx.spec.data_mount(&desired.data_dir)?;
    let (nodes, cluster) = (server.nodes(), PacemakerState::observed(cx));
    let bricks = &cx.spec.volumes.get(&mount.volume)?.bricks;
    // An image that the service has mounted is only on its node.
    let owner = cluster.known().and_then(|it| it.state.owner(name.as_str()));
    let node = nodes
        .iter()
        .copied()
        .min_by_key(|node| (Some(node.as_str()) != owner, !bricks.iter().any(|brick| brick.node == **node)))?;
    let is_started = GlusterState::observed(cx).volume(&mount.volume).is_some_and(|volume| volume.started);
    let summary = Sentence::new("create the database").of_service(name).words(format!("in {}", desired.data_dir));
    let command = commands::make(&mount.volume, below);
    let mut step = Step::run(&subjects::database(name), Verb::Make, summary, Place::On(node.clone()), command)
        .because(Difference::new("database", "MariaDB"))
        .requires(conditions::package_installed(node, PACKAGE))
        .requires(conditions::image_ready(&mount.volume))
        .provisional_if(!is_started);
    step.requires.extend(bricks.iter().map(conditions::brick_served));
    let has_run = |node: &&&NodeName| cx.query(node, &pacemaker::has_run()).known() != Some(&false);
    if let Observed::Pending(answers) = cluster
        && nodes.iter().filter(has_run).count() > 0
    {
        // The CIB can have the identifier of a lost database.
        step = step.requires(answers);
    }
    Some(if is_started { step.endangers(Hazard::Once(mount.volume.clone())) } else { step })
}
