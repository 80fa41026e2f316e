//! What `status` says about notifications.

use std::collections::BTreeSet;

use super::state::{self, ChannelState, NotifierState};
use super::{Notifications, program};
use crate::model::{Findings, Next, NodeName, Observed, SpecPath, Status};
use crate::observed::PlanContext;
use crate::report::problems::ProblemList;
use crate::report::roles::StatusPart;

/// In seconds. The timer starts a round twice a minute.
const LONGEST_IDLE: f64 = 300.0;

impl StatusPart for Notifications {
    fn add_status(&self, cx: &PlanContext<'_>, status: &mut Status, degraded: &mut ProblemList) {
        degraded.extend(cx.spec.nodes.keys().filter(|node| cx.answers(node)).filter_map(|node| problem(cx, node)));
        let test = cx.intent.arguments.command("notify test");
        let mut untested = BTreeSet::new();
        let nodes = NotifierState::of_nodes(cx);
        let has_worked = |name| nodes.iter().filter_map(|(_, it)| it.channels.get(name)).any(|it| !it.is_untested);
        for (node, state) in &nodes {
            for (name, ChannelState { failure, waiting, is_untested, .. }) in state.kept(cx) {
                let Some(failure) = failure else {
                    untested.extend(is_untested.then(|| name.clone()));
                    continue;
                };
                let failed = format!("the last delivery from {node} to channel {name} has failed: {failure}");
                if *waiting > 0 {
                    degraded.push(format!("{failed}; undelivered messages: {waiting}; after a repair, run `{test}`"));
                } else if !has_worked(name) {
                    degraded.push(format!(
                        "{failed}; none has succeeded since its last change; after a repair, run `{test}`"
                    ));
                } else {
                    status.notices.push(format!("{failed}; run `{test}`"));
                }
            }
        }
        if !untested.is_empty() {
            let names = Vec::from_iter(untested).join(", ");
            status.notices.push(format!("notifications to {names} are not tested from each node: run `{test}`"));
        }
        let mut omitted = Findings::default();
        warn_omitted(cx, &mut omitted);
        status.omitted.extend(omitted.0);
    }
}

fn problem(cx: &PlanContext<'_>, node: &NodeName) -> Option<String> {
    let state = match NotifierState::observed(cx, node)? {
        Observed::Known(state) => state,
        Observed::Pending(_) => return None,
        Observed::Unknown(why) => return Some(format!("the notifications of {node} could not be checked: {why}")),
    };
    if program::INSTALLATION.is_off(cx, node) || state::is_outdated(cx, node) {
        return Some(format!(
            "the notifications of {node} are not set up as in the spec: run {}",
            cx.suggest(Next::Apply)
        ));
    }
    let uptime = cx.node_facts(node).known()?.uptime;
    let active_for = program::INSTALLATION
        .observe_triggers(cx, node)
        .known()?
        .values()
        .map(|unit| unit.active_for(uptime))
        .reduce(f64::min)?;
    (active_for > LONGEST_IDLE && state.idle.is_none_or(|idle| idle > LONGEST_IDLE))
        .then(|| format!("{node} does not look for incidents: run `journalctl -u bricklayer-notify` there"))
}

pub(super) fn warn_omitted(cx: &PlanContext<'_>, findings: &mut Findings) {
    let nodes = NotifierState::of_nodes(cx);
    let names: BTreeSet<&str> = nodes.iter().flat_map(|(_, it)| it.kept(cx)).map(|(name, _)| name.as_str()).collect();
    for name in names.into_iter().filter(|name| !cx.spec.notify.contains_key(*name)) {
        let hint = format!("to end that, write `notify: {{{name}: {{state: absent}}}}`");
        findings.warn(
            SpecPath::default(),
            "omitted",
            format!("channel {name} is not in the spec, and stays in use"),
            hint,
        );
    }
}
