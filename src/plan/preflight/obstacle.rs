//! The step that reports a failed check.

use crate::desired::subjects;
use crate::model::{Cause, NodeName, Step, Verb};

/// The blocked step for a check of `node` that has failed. `what` completes "check the ...".
pub(crate) fn obstacle(node: &NodeName, what: &str, because: String, hint: String) -> Step {
    let summary = format!("check the {what} of {node}");
    Step::blocked(&subjects::node(node), Verb::Check, summary, Cause::Refused, because, hint)
        .part(what.replace(' ', "-"))
}
