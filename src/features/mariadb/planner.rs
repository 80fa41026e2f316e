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
use crate::tools::node::text_of;

pub(super) fn assess(server: &MariadbServer<'_>, found: &mut Assessment) {
    let of_service = |step| Step { service: Some(server.name.clone()), ..step };
    for node in server.nodes() {
        let written = conditions::file_written(&config::settings_file(server.name), node);
        // With a wrong `dataDir`, the next start would fail.
        if server.saved_identifier().is_some() && moves_data(server, node) {
            found.delay(&conditions::database_made(server.name), |step| step.provides.contains(&written));
        }
        let Some(blocked) = obstacle(server, node, found.is_planned(&written)) else { continue };
        let usable = Subject::on(SubjectKind::Database, server.name, node).is(SubjectState::Ready);
        let summary = format!("check MariaDB of service {} on {node}", server.name);
        found.delay(&usable, |step| step.provides.contains(&written));
        found.add_step(of_service(blocked.step(&usable.subject, Verb::Check, summary).provides(usable)));
    }
    if let Some(step) = update(server, found) {
        found.add_step(of_service(step));
    }
}

fn moves_data(server: &MariadbServer<'_>, node: &NodeName) -> bool {
    let text = server.cx.query(node, &text_of(&config::settings_file(server.name)));
    let line = format!("\ndatadir={}\n", server.desired.data_dir);
    text.known().and_then(Option::as_ref).is_some_and(|text| !text.contains(&line))
}

/// Why the server would not start on `node`.
fn obstacle(server: &MariadbServer<'_>, node: &NodeName, has_new_settings: bool) -> Option<Blocked> {
    server.installed_version(node)?;
    if let Some((unit, because)) = systemd_units::port_conflict(server.cx, node, server.entry.resource) {
        let hint = format!("set another `port`, or dump its data and run `systemctl disable --now {unit}` there");
        return Some(Blocked::new(Cause::Refused, because, hint));
    }
    let text = has_new_settings.then(|| config::settings(server.name, server.desired))?;
    match server.cx.query(node, &commands::settings_errors(text)) {
        Observed::Known(errors) => {
            let because = format!("MariaDB rejects its settings: {}", errors.first()?);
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
