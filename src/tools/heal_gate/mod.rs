//! The heal gate keeps services away from stale replicas of a volume, also while bricklayer is not running.
//!
//! bricklayer installs a resource agent on the nodes (see `README.md`). On each node, the agent sets a node
//! attribute that allows or forbids Pacemaker to run services that use the volume there.

use crate::model::{Script, script};
use crate::tools::node::installation::{Installation, OwnFile};
use std::collections::BTreeMap;
use std::time::Duration;

/// The resource agent that keeps services away from stale replicas. It is installed on the nodes.
pub(crate) const HEALGATE: Script = script!(
    "healgate",
    "../gluster/brick.sh",
    "../gluster/resume-heal.sh",
    "settings.sh",
    "metadata.sh",
    "bricks.sh",
    "reports.sh",
    "client.sh",
    "gate.sh",
    "fencing.sh",
    "round.sh",
    "stalled-heal.sh",
    "actions.sh"
);

/// Where the resource agent is installed. The directory in this path makes the agent available as
/// `ocf:bricklayer:healgate` (Pacemaker Explained, "Resource Classes").
pub const AGENT_FILE: &str = "/usr/lib/ocf/resource.d/bricklayer/healgate";
/// The provider and the type of the resource agent.
pub const AGENT: (&str, &str) = ("bricklayer", "healgate");

pub(crate) const INSTALLATION: Installation = Installation {
    purpose: "the resource agent that keeps services away from stale replicas of a volume without lockstep",
    files: &[OwnFile::program(AGENT_FILE, HEALGATE.text)],
    ..Installation::NOTHING
};

/// The node attribute that is 1 on nodes that may serve `volume`, and 0 on others.
#[must_use]
pub fn attribute(volume: &str) -> String {
    format!("healgate-{volume}")
}

/// Formats replica sets for the agent's parameter `sets`. Each brick is a node and a path.
#[must_use]
pub fn sets(sets: &[Vec<(&str, &str)>]) -> String {
    let brick = |(node, path): &(&str, &str)| format!("{node}:{path}");
    let set = |set: &Vec<(&str, &str)>| set.iter().map(brick).collect::<Vec<_>>().join(",");
    sets.iter().map(set).collect::<Vec<_>>().join(" ")
}

/// The parameters of the `healgate` resource agent, which keeps services away from stale replicas of one volume.
pub struct HealGateConfig<'a> {
    pub volume: &'a str,
    /// The replica sets of the volume. Each brick is a node and a path.
    pub sets: Vec<Vec<(&'a str, &'a str)>>,
    /// For each node, the host name or address of its bricks.
    pub hosts: Vec<(&'a str, &'a str)>,
    /// The Pacemaker resources that mount the volume, with their mount points.
    pub mounts: Vec<(String, &'a str)>,
    /// How many bricks of a replica set a client must reach, if the volume has a client quorum.
    pub quorum: Option<usize>,
    /// The deadline for fencing a lost node. After it, the node may have writes that the other replicas lack. `None` if
    /// Gluster's client quorum prevents that, or if nodes are not fenced.
    pub fencing_deadline: Option<Duration>,
}

impl HealGateConfig<'_> {
    /// The instance attributes of the `healgate` resource in the CIB.
    #[must_use]
    pub fn parameters(&self) -> BTreeMap<String, String> {
        let join = |pairs: Vec<String>| pairs.join(" ");
        let deadline = self.fencing_deadline.map(|deadline| ("patience".to_owned(), deadline.as_millis().to_string()));
        let parameters = BTreeMap::from([
            ("volume".to_owned(), self.volume.to_owned()),
            ("sets".to_owned(), sets(&self.sets)),
            ("hosts".to_owned(), join(self.hosts.iter().map(|(node, host)| format!("{node}={host}")).collect())),
            ("mounts".to_owned(), join(self.mounts.iter().map(|(id, path)| format!("{id}={path}")).collect())),
            ("quorum".to_owned(), self.quorum.unwrap_or(0).to_string()),
        ]);
        parameters.into_iter().chain(deadline).collect()
    }
}
