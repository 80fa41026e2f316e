//! Keeps settings that cannot work off the nodes, and updates the users, databases and certificate of a running server.

use super::state::MariadbServer;
use super::{commands, config};
use crate::desired::conditions;
use crate::features::tls;
use crate::model::{
    Blocked, Cause, Condition, Difference, NodeName, Observed, Place, Sentence, Step, Subject, SubjectKind,
    SubjectState, UnknownReason, Verb,
};
use crate::observed::systemd_units;
use crate::plan::planner::Assessment;

pub(super) fn assess(server: &MariadbServer<'_>, found: &mut Assessment) {
    let of_service = |step| Step { service: Some(server.name.clone()), ..step };
    for node in server.nodes() {
        let written = conditions::file_written(&config::settings_file(server.name), node);
        // With a wrong `dataDir`, the next start would fail.
        if server.saved_identifier().is_some() && moves_data(server, node) {
            found.delay(&conditions::database_made(server.name), |step| step.provides.contains(&written));
        }
        let has_new_settings = found.is_planned(&written);
        let permission = upgrade_permission(server, node, found);
        let Some(blocked) = obstacle(server, node, has_new_settings || permission.is_some()) else {
            warn_of_upgrade(server, node, found);
            continue;
        };
        let usable = Subject::on(SubjectKind::Database, server.name, node).is(SubjectState::Ready);
        let summary = format!("check MariaDB of service {} on {node}", server.name);
        found.delay(&usable, |step| step.provides.iter().any(|it| *it == written || Some(it) == permission.as_ref()));
        found.add_step(of_service(blocked.step(&usable.subject, Verb::Check, summary).provides(usable)));
    }
    if let Some(step) = update(server, found) {
        found.add_step(of_service(step));
    }
}

fn moves_data(server: &MariadbServer<'_>, node: &NodeName) -> bool {
    let line = format!("\ndatadir={}\n", server.desired.data_dir);
    server.file_on(node, &config::settings_file(server.name)).is_some_and(|text| !text.contains(&line))
}

/// The planned change after which a start on `node` upgrades the data.
fn upgrade_permission(server: &MariadbServer<'_>, node: &NodeName, found: &Assessment) -> Option<Condition> {
    let (path, line) = (config::objects_file(server.name), format!("\nupgrade {}\n", server.upgrade_on(node)?));
    let is_permitted = server.file_on(node, &path).is_some_and(|text| text.contains(&line));
    Some(conditions::file_written(&path, node)).filter(|written| !is_permitted && found.is_planned(written))
}

/// A node can get its newer series after `upgradeTo` was applied.
fn warn_of_upgrade(server: &MariadbServer<'_>, node: &NodeName, found: &mut Assessment) {
    let Some(series) = server.upgrade_on(node) else { return };
    let errors = server.cx.query(node, &commands::settings_errors(server.settings()));
    if let Some(error) = errors.known().and_then(|it| it.first()) {
        let message = format!("MariaDB {series} on {node} rejects the settings, so it cannot take over: {error}");
        found.findings.warn(server.entry.path.at("settings"), "mariadb-upgrade", message, "correct or remove it");
    }
}

/// Why the server would not start on `node`.
fn obstacle(server: &MariadbServer<'_>, node: &NodeName, checks_settings: bool) -> Option<Blocked> {
    let version = server.installed_version(node)?;
    if let Some((unit, because)) = systemd_units::port_conflict(server.cx, node, server.entry.resource) {
        let hint = format!("set another `port`, or dump its data and run `systemctl disable --now {unit}` there");
        return Some(Blocked::new(Cause::Refused, because, hint));
    }
    let text = checks_settings.then(|| server.settings())?;
    match server.cx.query(node, &commands::settings_errors(text)) {
        Observed::Known(errors) => {
            let series = config::series(&version).map(|(major, minor)| format!(" {major}.{minor}")).unwrap_or_default();
            let because = format!("MariaDB{series} rejects its settings: {}", errors.first()?);
            Some(Blocked::new(Cause::Refused, because, format!("correct `settings` of service {}", server.name)))
        }
        Observed::Pending(_) | Observed::Unknown(UnknownReason::NotAsked) => None,
        Observed::Unknown(why) => Some(Blocked::new(Cause::Unknown, why.to_string(), "")),
    }
}

fn update(server: &MariadbServer<'_>, found: &Assessment) -> Option<Step> {
    let MariadbServer { cx, name, desired, .. } = *server;
    let (node, outdated) = server.outdated()?;
    let files = config::object_files(cx.spec, name, desired).into_keys();
    let inputs = files.map(|path| conditions::file_written(path.as_str(), node));
    let awaited: Vec<Condition> =
        inputs.chain([tls::steps::issued(config::CERTIFICATE, node)]).filter(|it| found.is_planned(it)).collect();
    let subject = Subject::on(SubjectKind::Database, name, node);
    let summary = Sentence::new("update the users, databases and certificate").of_service(name);
    let objects = match &outdated {
        Observed::Known(objects) if !objects.is_empty() => objects.join(", "),
        _ if !awaited.is_empty() => "server".to_owned(),
        Observed::Unknown(why) if *why != UnknownReason::NotAsked => {
            return Some(Step::blocked(&subject, Verb::Reload, summary, Cause::Unknown, why.to_string(), ""));
        }
        _ => return None,
    };
    let step = Step::run(&subject, Verb::Reload, summary, Place::On(node.clone()), commands::update(name));
    Some(awaited.into_iter().fold(step.because(Difference::state(&objects, "outdated", "up to date")), Step::requires))
}
