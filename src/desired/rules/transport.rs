//! Checks that the transport can reach all nodes, and warns if the spec configures nothing but nodes.

use crate::desired::{Spec, TransportSpec};
use crate::model::{Findings, SpecPath};

pub(super) fn check(spec: &Spec, findings: &mut Findings) {
    if spec.transport == TransportSpec::Local && spec.nodes.len() > 1 {
        findings.error(
            SpecPath::of(["transport"]),
            "local-with-many-nodes",
            format!("`local` manages only this machine, but the spec has {} nodes", spec.nodes.len()),
            "write `transport: {ssh: {user: root}}`",
        );
    }
    if spec.volumes.is_empty() && spec.mounts.is_empty() && !spec.has_manager() {
        findings.warn(
            SpecPath::default(),
            "nothing-to-do",
            "the spec contains only nodes, so bricklayer only connects them to a GlusterFS pool",
            "add `volumes:`",
        );
    }
}
