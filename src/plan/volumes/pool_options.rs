//! Plans the options of the whole trusted pool. An option that the spec does not contain stays as it is.

use std::collections::BTreeMap;

use crate::desired::conditions;
use crate::model::{
    Cause, Condition, Difference, Hazard, Lane, Observed, Place, Risk, Step, Subject, SubjectKind, SubjectState,
    UnknownReason, Verb,
};
use crate::observed::PlanContext;
use crate::observed::gluster::GlusterState;
use crate::plan::planner::Assessment;
use crate::tools::gluster::options;
use crate::tools::gluster_options::special::{self, MULTIPLEX, OP_VERSION};
use crate::tools::gluster_options::{self, is_on};

type OptionValues = BTreeMap<String, String>;

pub(super) fn plan(cx: &PlanContext<'_>, gluster: &GlusterState, place: &Place, found: &mut Assessment) {
    let desired = cx.spec.all_pool_options();
    let Some(node) = place.first().or(cx.spec.nodes.keys().next()).filter(|_| !desired.is_empty()) else { return };
    let (observed, defaults) = (cx.query(node, &options::of_pool()), OptionValues::new());
    let now = match &observed {
        Observed::Known(now) => now,
        Observed::Pending(_) => &defaults,
        Observed::Unknown(why @ UnknownReason::Unreadable(..)) if gluster.volumes.known().is_some() => {
            let summary = "query the options of the pool";
            let step = Step::blocked(&subject("all"), Verb::Observe, summary, Cause::Unknown, why.to_string(), "");
            return found.add_step(step);
        }
        // Other steps report the node.
        Observed::Unknown(_) => return,
    };
    if is_on(now, MULTIPLEX) {
        found.met(in_force(MULTIPLEX));
    }
    for (name, value) in &desired {
        let from = now.get(name).map(String::as_str).or(gluster_options::default(name).filter(|it| !it.is_empty()));
        if from.is_some_and(|from| gluster_options::same(name, from, value)) {
            continue;
        }
        let summary = format!("set {name} of the pool to {value}");
        let step = if let Some((because, hint)) = refusal(name, &desired, now) {
            Step::blocked(&subject(name), Verb::Set, summary, Cause::Refused, because, hint)
        } else {
            let step = Step::run(&subject(name), Verb::Set, summary, place.clone(), options::set_in_pool(name, value));
            // A new op-version switches the graphs of clients.
            let switched = cx.spec.volumes.keys().filter(|_| name == OP_VERSION);
            let step = switched.cloned().map(Hazard::OpenFiles).fold(step, Step::endangers);
            // A node that joins later would bring its own options.
            cx.spec.nodes.keys().map(conditions::in_pool).fold(with_effects(step, name), Step::requires)
        };
        let change = Difference::between(name, from.map(str::to_owned), Some(value.clone()));
        found.add_step(step.because(change).provides(in_force(name)).provisional_if(observed.known().is_none()));
    }
}

fn subject(option: &str) -> Subject {
    Subject::new(SubjectKind::Option, option)
}

fn in_force(option: &str) -> Condition {
    subject(option).is(SubjectState::InForce)
}

fn with_effects(step: Step, name: &str) -> Step {
    let step = special::feature_of(name).map(in_force).into_iter().fold(step.in_lane(Lane::Gluster), Step::requires);
    match name {
        OP_VERSION => step.at_risk(Risk::Disruptive, "older nodes can no longer join, and this cannot be undone"),
        MULTIPLEX => step.at_risk(Risk::Safe, "running bricks keep their processes until their volume is restarted"),
        _ => step,
    }
}

/// Why the option `name` cannot get its desired value, and what to do.
fn refusal(name: &str, desired: &OptionValues, now: &OptionValues) -> Option<(String, String)> {
    if let Some(hint) = special::manual_change(name, &desired[name]) {
        return Some(("bricklayer does not manage this setting".to_owned(), hint));
    }
    if let Some(feature) = special::feature_of(name)
        && !is_on(if desired.contains_key(feature) { desired } else { now }, feature)
    {
        let because = format!("glusterd accepts it only while {feature} is on");
        return Some((because, format!("write `{feature}: on` in `poolOptions`, or remove `{name}`")));
    }
    let number = |options: &OptionValues, name: &str| options.get(name)?.parse::<u32>().ok();
    let (min, max) = number(now, OP_VERSION).zip(number(now, "cluster.max-op-version"))?;
    (name == OP_VERSION && !(min..=max).contains(&number(desired, name)?)).then(|| {
        let because = "glusterd only raises it, and not above what all nodes support".to_owned();
        (because, format!("write a version from {min} to {max}, or remove the option"))
    })
}
