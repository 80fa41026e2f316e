//! The steps that delete bricklayer's files and the keys from the nodes.

use super::state::{Remains, trace_names, volume_of};
use super::steps::on_node;
use crate::features::installations::OF_MEMBER;
use crate::model::{Difference, Findings, SpecPath, Step, Verb};
use crate::tools::{corosync, node};

impl Remains<'_> {
    /// A mounted volume hides whether its mount point is immutable.
    pub(super) fn remove_files(&self) -> Vec<Step> {
        let mut steps = Vec::new();
        for (name, node) in &self.nodes {
            let traces = &node.traces;
            let has_mounts = node.mounted.values().any(|source| self.in_spec(volume_of(source)).is_some());
            if traces.files.is_empty() && traces.immutable.is_empty() && !has_mounts {
                continue;
            }
            let summary = "delete the scripts, units, settings and secrets of bricklayer";
            let impact = "the empty mount points become writable";
            let step = on_node(&self.machine(name), Verb::Cleanup, summary, trace_names(self.cx.spec).remove(), impact);
            steps.push(step.because(Difference::ended("files of bricklayer", "installed")));
        }
        steps
    }

    /// A pool that stays needs the names of its peers.
    pub(super) fn remove_host_names(&self) -> Vec<Step> {
        let has_pool =
            self.nodes.values().any(|node| !(node.traces.peers.is_empty() && node.traces.volumes.is_empty()));
        let nodes = self.nodes.iter().filter(|(_, node)| node.has_host_names && (!has_pool || self.dissolves_pool()));
        let step = |name| {
            let command = node::write_hosts(self.cx.spec.cluster.as_str(), "");
            let impact = "the names of the other nodes may no longer resolve";
            on_node(&self.machine(name), Verb::Hosts, "remove the nodes from /etc/hosts", command, impact)
                .because(Difference::ended("/etc/hosts", "names of the nodes"))
        };
        nodes.map(|(name, _)| step(name)).collect()
    }

    /// This goes last, because the stored configurations of Pacemaker name the mount points.
    pub(super) fn remove_keys(&self) -> Vec<Step> {
        let step = |name| {
            let summary = "delete the Corosync key and the configuration of the cluster";
            on_node(
                &self.member(name),
                Verb::Delete,
                summary,
                node::retire(false, [], &OF_MEMBER),
                "the cluster cannot start again",
            )
            .because(Difference::ended(corosync::KEY, "key of the cluster"))
        };
        self.nodes.iter().filter(|(_, node)| node.is_member).map(|(name, _)| step(name)).collect()
    }

    /// Warns about what stays although the user may not expect it.
    pub(super) fn warn(&self, findings: &mut Findings) {
        let path = || SpecPath::of(["state"]);
        if let Some(other) = self.other_use_of_pool().filter(|_| !self.cx.spec.volumes.is_empty()) {
            let message = format!("glusterd keeps running, because {other} is not in the spec");
            findings.warn(path(), "pool-in-use", message, "to stop it too, add that to the spec");
        }
        for (name, node) in &self.nodes {
            for file in node.traces.secrets.difference(&node.traces.files) {
                let message = format!("{file} stays on {name}, because it belongs to no fence device of the spec");
                findings.warn(path(), "unknown-secret", message, format!("if nothing needs it, delete it on {name}"));
            }
        }
    }
}
