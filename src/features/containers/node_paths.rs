//! Whether a node has a path that the user provides for a container. It can be on a NAS that hangs.

use super::sources::HostPath;
use crate::desired::resources::application::relative_twin;
use crate::model::{Command, NodeName, Observed, Output, Program, Query, Script, script};
use crate::observed::PlanContext;
use crate::tools::succeeded;

const QUERY: Script = script!("query-node-path", "query-node-path.sh");

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum NodePathState {
    Missing,
    Local,
    Remote,
    Silent,
}

impl HostPath<'_> {
    pub(super) fn state_on(&self, cx: &PlanContext<'_>, node: &NodeName) -> Observed<NodePathState> {
        let read = |output: &Output| {
            succeeded(output, QUERY.name)?;
            Ok(match output.stdout.trim() {
                "missing" => NodePathState::Missing,
                "local" => NodePathState::Local,
                "remote" => NodePathState::Remote,
                _ => NodePathState::Silent,
            })
        };
        cx.query(
            node,
            &Query { command: Command::reads(Program::Script(QUERY), [&*self.path.to_string_lossy()]), read },
        )
    }

    /// The message and the hint if the container cannot use the path on this node.
    pub(super) fn fault_on(&self, cx: &PlanContext<'_>, node: &NodeName) -> Option<(String, String)> {
        let (path, container) = (self.path.to_string_lossy(), self.container);
        let for_writing = || {
            format!(
                "mount a NAS there on each node, or write `{}:{}` in the Compose file or in compose.override.yaml; if \
                 each node has these files, add `:ro`",
                relative_twin(&path),
                self.target
            )
        };
        Some(match self.state_on(cx, node).known()? {
            NodePathState::Missing => (
                format!("{node} lacks {path}, so container {container} cannot start there"),
                if self.is_writable {
                    for_writing()
                } else {
                    "provide that path on each node, or remove it from `volumes`".to_owned()
                },
            ),
            NodePathState::Local if self.is_writable => {
                (format!("{path} is on a disk of {node}, so a failover would lose its files"), for_writing())
            }
            NodePathState::Silent => (
                format!("the NAS at {path} does not answer on {node}, so container {container} cannot work there"),
                format!("check the NAS, and its mount on {node}"),
            ),
            NodePathState::Local | NodePathState::Remote => return None,
        })
    }
}
