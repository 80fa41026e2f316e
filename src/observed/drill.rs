//! Whether a drill is running, or has left its client or its data behind.

use super::PlanContext;
use crate::tools::node;

const MARKER: &str = "/var/lib/bricklayer/drill/service";

/// The service of a drill that has not ended. The spec may no longer have it.
pub(crate) fn drilled_service(cx: &PlanContext<'_>) -> Option<String> {
    let on = |name| Some(cx.query(name, &node::text_of(MARKER)).known()?.as_deref()?.trim().to_owned());
    cx.spec.nodes.keys().find_map(on)
}
