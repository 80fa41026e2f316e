//! Creates the log files of services in advance, so that a node with a full root disk can take them over.
//!
//! A mount and a database run although they cannot write to their logs. But they do not start if they cannot create
//! them.

use std::collections::{BTreeMap, BTreeSet};

use super::planner::{Assessment, Planner};
use crate::desired::{conditions, subjects};
use crate::model::{Difference, NodeName, Place, Sentence, Step, Verb};
use crate::observed::pacemaker::adopted_mounts;
use crate::observed::{PlanContext, database};
use crate::tools::logs::files::{self, LogFile};

pub(super) struct ServiceLogs;

impl Planner for ServiceLogs {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        for (node, mut logs) in by_node(cx) {
            let missing = cx.query(node, &files::missing(&logs));
            logs.retain(|log| missing.known().is_some_and(|missing| missing.contains(&log.path)));
            if !logs.is_empty() {
                found.add_step(create(node, &logs));
            }
        }
    }
}

/// An adopted service can have other logs than the spec implies.
fn by_node<'a>(cx: &PlanContext<'a>) -> BTreeMap<&'a NodeName, BTreeSet<LogFile>> {
    let adopted = adopted_mounts(cx);
    let mut all: BTreeMap<_, BTreeSet<_>> = BTreeMap::new();
    for (name, service) in cx.spec.present_services() {
        for (_, mount) in service.mounts(&cx.spec.mounts).filter(|(mount, _)| !adopted.contains(mount)) {
            for node in cx.spec.eligible_nodes(service).into_iter().filter(|node| cx.answers(node)) {
                let of_database = database::of(cx, name).and_then(|it| it.log_file(cx, name, node)).into_iter();
                all.entry(node)
                    .or_default()
                    .extend(of_database.chain(LogFile::of_mount(&mount.volume_path(), &mount.options)));
            }
        }
    }
    all
}

fn create(node: &NodeName, logs: &BTreeSet<LogFile>) -> Step {
    let (subject, summary) =
        (subjects::file("/var/log", node), Sentence::new("create the log files of services").on(node));
    let step = Step::run(&subject, Verb::Make, summary, Place::On(node.clone()), files::make(logs));
    let step = logs.iter().map(|log| Difference::file(&log.path, false)).fold(step, Step::because);
    let packages = logs.iter().filter_map(|log| log.package);
    packages.map(|package| conditions::package_installed(node, package)).fold(step, Step::requires)
}
