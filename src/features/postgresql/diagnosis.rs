//! Finds out why a server has not started or would not start, and how recent its replicas are.

use std::collections::BTreeSet;

use super::server;
use super::spec::settings_file;
use super::state::Database;
use crate::desired::{Resource, Spec, Volume};
use crate::observed::PlanContext;
use crate::observed::failover::takeover::{Gaps, Takeover};
use crate::observed::pacemaker::PacemakerState;
use crate::tools::node;
use crate::tools::pacemaker::FailedOperation;

pub(super) fn check_settings(Takeover { cx, name, to, .. }: &Takeover<'_>, gaps: &mut Gaps) {
    let Some(database) = Database::of_service(cx, name) else { return };
    let file = cx.query(to, &node::text_of(&settings_file(name)));
    let (Some(programs), Some(Some(text))) = (database.programs(to), file.known()) else { return };
    if let Some(Some(reason)) = gaps.need(&database.settings_error(to, &programs, text)) {
        gaps.on_node.push(format!("PostgreSQL rejects its settings on {to}: {reason}"));
    }
}

pub(super) fn start_error(
    cx: &PlanContext<'_>,
    pacemaker: &PacemakerState,
    failure: &FailedOperation,
) -> Option<String> {
    let cib = &pacemaker.cib;
    let is_database = cib.parameter(&failure.resource, "pgctl") == Some(server::CONTROL_FILE);
    let log_file = cib.parameter(&failure.resource, "logfile").filter(|_| is_database && failure.task == "start")?;
    let node = cx.spec.nodes.keys().find(|node| node.as_str() == failure.node)?;
    let text = cx.query(node, &server::start_error(log_file));
    text.known()?.as_ref()?.lines().next().map(str::to_owned)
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
