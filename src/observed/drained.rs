//! The messages about drained nodes in plans and in `status`.

use super::PlanContext;
use crate::model::{Next, NodeName};

pub(crate) fn message(cx: &PlanContext<'_>, node: &NodeName) -> String {
    format!("{node} is drained; {}", resume_hint(cx, node))
}

pub(crate) fn resume_hint(cx: &PlanContext<'_>, node: &NodeName) -> String {
    format!("{} brings it back", cx.suggest(Next::Resume(node.as_str())))
}
