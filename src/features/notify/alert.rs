//! Plans the entry with which Pacemaker wakes the program. It affects no resource, so it needs no dry run.

use super::program::ALERT_AGENT;
use crate::desired::conditions;
use crate::model::{Difference, Lane, Place, Step, Subject, SubjectKind, Verb};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::plan::pacemaker::context::RunningCluster;
use crate::plan::planner::Assessment;
use crate::tools::pacemaker;
use crate::tools::xml::Element;

const ID: &str = "bricklayer-notify";

pub(super) fn assess(cx: &PlanContext<'_>, is_wanted: bool, found: &mut Assessment) {
    let subject = Subject::new(SubjectKind::Section, "alerts");
    let (verb, summary, why) = if is_wanted {
        (Verb::Enable, "turn on Pacemaker's alerts for notifications", Difference::new(ID, ALERT_AGENT))
    } else {
        (Verb::Remove, "turn off Pacemaker's alerts for notifications", Difference::ended(ID, ALERT_AGENT))
    };
    let configured = conditions::pacemaker_configured(cx.spec);
    let (place, command) = match PacemakerState::observed(cx).known() {
        Some(state @ PacemakerState { cib, .. }) if has_alert(&cib.configuration) != is_wanted => {
            let changed = with_alert((*cib.configuration).clone(), is_wanted);
            (RunningCluster { cx, pacemaker: state }.place(), cib.push(&changed))
        }
        // The step is planned again once Pacemaker runs.
        None if is_wanted && found.is_planned(&configured) => {
            (Place::AnyOf(Vec::new()), pacemaker::provisional_push(""))
        }
        _ => return,
    };
    let step = Step::run(&subject, verb, summary, place, command).because(why).in_lane(Lane::Cib);
    let agents = cx.spec.nodes.keys().map(|node| conditions::file_written(ALERT_AGENT, node));
    let step = agents.filter(|it| found.is_planned(it)).fold(step, Step::requires);
    found.add_step(step.provisional_if(found.is_planned(&configured)).requires(configured));
}

fn has_alert(configuration: &Element) -> bool {
    configuration.each("alerts").flat_map(|it| &it.children).any(|it| it.id() == ID)
}

fn with_alert(mut configuration: Element, is_wanted: bool) -> Element {
    let alerts = &mut configuration.child_mut("alerts").children;
    alerts.retain(|it| it.id() != ID);
    alerts.extend(is_wanted.then(|| Element::new("alert").with("id", ID).with("path", ALERT_AGENT)));
    configuration
}
