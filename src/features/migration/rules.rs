//! Checks `absentBricks`.

use super::route::is_same;
use crate::desired::Spec;
use crate::model::{Findings, NodeName, SpecPath, did_you_mean};

pub(super) fn check(spec: &Spec, findings: &mut Findings) {
    for (name, volume) in spec.present_volumes() {
        for (index, brick) in volume.absent_bricks.iter().enumerate() {
            let at = SpecPath::of(["volumes", name.as_str(), "absentBricks"]).at(index);
            let node = &brick.node;
            if volume.bricks.iter().any(|present| is_same(present, brick)) {
                let message = format!("`{node}:{}` is also in `bricks`", brick.path);
                let hint = "to remove the brick, delete it from `bricks`; to keep it, delete it here";
                findings.error(at, "duplicate-brick", message, hint);
            } else if !spec.nodes.contains_key(node) && !spec.absent.nodes.contains(node) {
                let otherwise = "once the brick is removed, delete this entry too".to_owned();
                let hint = did_you_mean(node.as_str(), spec.nodes.keys().map(NodeName::as_str), otherwise);
                findings.error(at, "unknown-node", format!("there is no node `{node}`"), hint);
            }
        }
    }
}
