//! Safe defaults that a deployed cluster does not have yet, and that need a pause or lock somebody out.
//!
//! Unless [`Intent::takes_new_defaults`](crate::model::Intent::takes_new_defaults), a planner plans as if the spec had
//! the line that keeps the old behaviour. So a default that waits holds up no other step.

use super::planner::Assessment;
use crate::model::{Cause, Next, Risk, SpecPath, Step, Subject, Verb};
use crate::observed::PlanContext;

pub(crate) struct NewDefault {
    pub(crate) subject: Subject,
    /// The key of the spec that has this default: `tls`.
    pub(crate) key: &'static str,
    /// Starts with a verb: `turn on TLS`.
    pub(crate) change: String,
    /// What users will notice.
    pub(crate) impact: String,
    /// What to write, and where, to keep the old behaviour: ``write `tls: false` at the top of the spec``.
    pub(crate) keep: String,
}

impl NewDefault {
    /// Adds a warning if this run takes the default, and otherwise a blocked step that no other step requires.
    pub(crate) fn announce(self, cx: &PlanContext<'_>, found: &mut Assessment) {
        let Self { subject, key, change, impact, keep } = self;
        if cx.intent.takes_new_defaults() {
            let message = format!("a new default will {change}: {impact}");
            found.findings.warn(SpecPath::default(), "new-default", message, format!("to keep it as it is, {keep}"));
        } else if cx.intent.request.is_none() {
            let because = format!("it is a new default, and disruptive: {impact}");
            let allow = cx.suggest(Next::ApplyAllowing(&[Risk::Disruptive]));
            let hint = format!("to allow it, run {allow}; to keep it as it is, {keep}");
            let step = Step::blocked(&subject, Verb::Change, change, Cause::NotAllowed, because, hint);
            found.add_step(Step { is_new_default: true, ..step.part(key) });
        }
    }
}
