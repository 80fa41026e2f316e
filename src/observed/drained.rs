//! The messages about drained nodes in plans and in `status`.

use crate::model::NodeName;

pub(crate) fn message(node: &NodeName) -> String {
    format!("{node} is drained; {}", resume_hint(node))
}

pub(crate) fn resume_hint(node: &NodeName) -> String {
    format!("`bricklayer node resume {node}` brings it back")
}
