//! Plans `postgresql.conf` and `pg_hba.conf` on every node that may run a database. They are outside the data
//! directory, so that they can be read and fixed while nothing is mounted.

use super::reload::RunningServer;
use crate::desired::conditions;
use crate::desired::resources::postgresql::Postgresql;
use crate::features::postgresql::lookups::{self, access_file, settings_file};
use crate::features::postgresql::server::{self, PortOwner, ServerPrograms, ServerSettings};
use crate::features::postgresql::state::Database;
use crate::features::postgresql::{archiving, encryption};
use crate::model::{Cause, NodeName, Observed, Risk, ServiceName, Step, Verb};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::plan::files;
use crate::plan::planner::Assessment;
use crate::tools::node;

pub(super) fn assess(database: &Database<'_>, found: &mut Assessment) {
    let paths = [settings_file(database.name), access_file(database.name)];
    for name in &database.nodes {
        let seen = paths.each_ref().map(|path| database.cx.query(name, &node::text_of(path)));
        let Some(programs) = database.programs(name) else { continue };
        let texts = texts(database.cx, database.name, database.desired, seen[0].known().and_then(Option::as_deref));
        let server = database.server(name);
        let old = seen[0].known().and_then(Option::as_deref).filter(|old| *old != texts[0].1);
        let settings = old.map(|old| server::setting_changes(old, &texts[0].1)).unwrap_or_default();
        let certificate = encryption::awaited_certificate(name, found);
        let mut differ = certificate.is_some();
        for ((path, text), seen) in texts.iter().zip(&seen) {
            let Some(mut step) = files::compare((path, name), seen, text, server::write, found) else {
                continue;
            };
            differ = true;
            step.service = Some(database.name.clone());
            if *path == texts[0].0 {
                if !settings.is_empty() {
                    step.why.clone_from(&settings);
                }
                if old.is_some_and(encryption::is_used_by) && !encryption::is_used_by(text) {
                    step = step.at_risk(Risk::Disruptive, "clients that insist on its certificate cannot connect");
                }
                // The settings can be checked only together with the certificate.
                step = match certificate.clone() {
                    Some(issued) => step.requires(issued),
                    None => block_if_rejected(database, name, &programs, text, step),
                };
            }
            found.add_step(step.requires(conditions::package_installed(name, programs.package)));
        }
        if let Some(server) = server.filter(|it| it.runs == PortOwner::Ours && !is_of_removed_service(database)) {
            let is_current = !differ && server.has_read != Some(false);
            RunningServer { database, node: name, programs: &programs, is_current }.assess(&settings, found);
        }
    }
}

/// Whether a server on this data directory belongs to the service that this one replaces, as after a rename.
fn is_of_removed_service(database: &Database<'_>) -> bool {
    let Observed::Known(pacemaker) = PacemakerState::observed(database.cx) else { return false };
    pacemaker.cib.resource(database.name.as_str()).is_none() && pacemaker.runs_removed_service(database.cx.spec)
}

/// Installs bricklayer's script that starts and stops `PostgreSQL`, on all nodes that may run a database.
pub(super) fn control_program(cx: &PlanContext<'_>, found: &mut Assessment) {
    for name in lookups::nodes(cx.spec) {
        server::INSTALLATION.assess_files(cx, name, found);
    }
}

/// The path and desired text of `postgresql.conf` and `pg_hba.conf`, in that order. `current` is the first of them as
/// it is on the node.
fn texts(
    cx: &PlanContext<'_>,
    service: &ServiceName,
    desired: &Postgresql,
    current: Option<&str>,
) -> [(String, String); 2] {
    let (spec, access_file) = (cx.spec, access_file(service));
    let owner = format!("service {service} of cluster {}", spec.cluster);
    let mut others = archiving::settings(spec, (service, desired), current);
    others.extend(encryption::settings(cx, desired, current));
    others.extend(desired.settings.clone());
    let settings = ServerSettings {
        owner: &owner,
        data: &desired.data_dir,
        listen: &desired.listen,
        port: desired.port,
        access_file: &access_file,
        others: &others,
    };
    let settings = (settings_file(service), settings.text());
    let access = server::access(&owner, &desired.access);
    [settings, (access_file, access)]
}

/// Blocks the step that writes the settings if `PostgreSQL` would not start with them. The server continues with the
/// settings that it has read, so the mistake would show only when it has to start on another node.
fn block_if_rejected(
    database: &Database<'_>,
    node: &NodeName,
    programs: &ServerPrograms,
    text: &str,
    step: Step,
) -> Step {
    let is_installed =
        database.cx.node_facts(node).known().is_some_and(|facts| facts.packages.contains_key(programs.package));
    if !is_installed {
        return step;
    }
    let seen = database.settings_error(node, programs, text);
    let Some(reason) = seen.known().and_then(Option::as_ref) else { return step };
    let because = format!("PostgreSQL rejects the settings of service {}: {reason}", database.name);
    let hint = "correct `settings` in the spec; until then, the database keeps its current settings";
    let blocked = Step::blocked(&step.subject, Verb::Write, step.summary, Cause::Refused, because, hint);
    Step { why: step.why, provides: step.provides, ..blocked }
}
