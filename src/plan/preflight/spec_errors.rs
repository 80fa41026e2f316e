//! Refuses to set up anything that `validate` reports an error about.

use crate::desired::subjects;
use crate::model::{Cause, Finding, Step, Verb};
use crate::observed::{PlanContext, spec_errors};

pub(super) fn obstacles(cx: &PlanContext<'_>) -> Vec<Step> {
    let refuse = |Finding { path, code, message, hint, .. }: &Finding| {
        let (summary, hint) = (format!("check {path} in the spec"), hint.clone().unwrap_or_default());
        Step::blocked(&subjects::cluster(cx.spec), Verb::Check, summary, Cause::Refused, message.clone(), hint)
            .part(format!("{code}/{path}"))
    };
    let mut steps: Vec<Step> = spec_errors::of_new(cx).into_iter().map(refuse).collect();
    steps.dedup_by(|one, other| one.id == other.id);
    steps
}
