//! Compares the platform of a database with the `version` of the spec and the newest glibc of its nodes.

use super::conversion::{Conversion, blocked_step};
use super::obstacles::UpgradeCheck;
use super::platform::{self, Platform, StoredDatabase};
use super::{placement, program};
use crate::desired::conditions;
use crate::features::postgresql::server::ServerPrograms;
use crate::features::postgresql::state::Database;
use crate::model::{Difference, NodeName, Place, Request, Sentence, Step, Subject, SubjectKind, Verb};
use crate::observed::pacemaker::PacemakerState;
use crate::plan::planner::Assessment;

/// Whether the data directory may be missing, or have another database than the CIB expects.
pub(crate) fn is_converting(database: &Database<'_>) -> bool {
    PacemakerState::observed(database.cx).known().is_some_and(|it| Conversion::in_progress(database, it).is_some())
}

pub(crate) fn assess(database: &Database<'_>, found: &mut Assessment) {
    let Database { cx, name, .. } = database;
    report_packages(database, found);
    let (stored, pacemaker) = (StoredDatabase::observed(cx, name), PacemakerState::observed(cx));
    let Some(pacemaker) = pacemaker.known().filter(|it| it.cib.resource(&database.resource_id()).is_some()) else {
        return;
    };
    if let Some(conversion) = Conversion::in_progress(database, pacemaker) {
        return conversion.proceed(found);
    }
    let Some(stored @ StoredDatabase { platform: Some(current), .. }) = &stored else { return };
    placement::assess(database, pacemaker, current, found);
    if let Some(owner) = platform::owner(cx, name).filter(|_| !stored.has_record) {
        let step = record_libc(database, owner, current);
        match cx.intent.request {
            None => found.add_step(step),
            // After an update, the nodes may no longer show which glibc the database was written with.
            Some(Request::Update(_)) => {
                found.requested.insert(step.id.clone());
                found.add_step(step);
            }
            Some(_) => {}
        }
    }
    if cx.intent.request.is_some() {
        return;
    }
    let to = target(database, current);
    if to != *current {
        match (UpgradeCheck { database, pacemaker, stored, target: &to }).run().cloned() {
            Ok(node) => Conversion { database, pacemaker, node, from: current.clone(), to }.begin(found),
            Err(blocked) => found.add_step(blocked_step(database, &to, blocked)),
        }
    }
}

/// Without a `version` in the spec, a database keeps its own. So it does in the Red Hat family, which has one package.
pub(super) fn target(Database { cx, name, desired, nodes }: &Database<'_>, current: &Platform) -> Platform {
    let has_package = |version: &u32| {
        let programs = nodes.iter().find_map(|node| ServerPrograms::of(cx.node_facts(node).known()?, Some(*version)));
        programs.is_some_and(|programs| programs.version == Some(*version))
    };
    let version = desired.version.filter(has_package).unwrap_or(current.version);
    Platform { version, libc: platform::newest_libc(cx, name, current) }
}

/// The planner of the nodes reports only the package of the version in the spec.
fn report_packages(database: &Database<'_>, found: &mut Assessment) {
    for node in &database.nodes {
        if let (Some(facts), Some(programs)) = (database.cx.node_facts(node).known(), database.programs(node))
            && facts.packages.contains_key(programs.package)
        {
            found.met(conditions::package_installed(node, programs.package));
        }
    }
}

fn record_libc(database: &Database<'_>, owner: &NodeName, current: &Platform) -> Step {
    let data = &database.desired.data_dir;
    let subject = Subject::on(SubjectKind::File, format!("{data}/bricklayer-libc"), owner);
    let summary = Sentence::new("record the collations of the database").of_service(database.name);
    Step::run(&subject, Verb::Write, summary, Place::On(owner.clone()), program::record_libc(data))
        .because(Difference::new("glibc", &current.libc))
        .requires(conditions::database_made(database.name))
}
