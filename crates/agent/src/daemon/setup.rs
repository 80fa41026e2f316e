//! What the unit of a daemon says about its volume, and the names that follow from that.

use std::net::IpAddr;
use std::path::{Path, PathBuf};

use brick::volfile::Graph;

use crate::layout::{brick_paths, read_graph};

#[derive(Clone, Debug, Default)]
pub struct Setup {
    pub volume: String,
    /// The name of this node in Pacemaker.
    pub node: String,
    /// Its name in the bricks of the volume.
    pub host: String,
    pub peer: String,
    pub peer_host: String,
    /// Whether this node goes first in a tie.
    pub is_first: bool,
    /// Where the service mounts the volume.
    pub mount_point: PathBuf,
}

/// Those of the two hosts.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Addresses {
    pub own: Vec<IpAddr>,
    pub peer: Vec<IpAddr>,
}

impl Setup {
    /// The paths of this node's bricks. `None` unless the volume has two replicas on these two hosts.
    pub fn bricks(&self, graph: &Graph) -> Option<Vec<PathBuf>> {
        let pairs =
            graph.replica_sets().map(|set| set.pair(&self.host).filter(|[_, peer]| peer.host() == self.peer_host));
        pairs.map(|pair| Some(pair?[0].path().into())).collect::<Option<Vec<_>>>().filter(|it| !it.is_empty())
    }
}

/// The bricks that are mounted here, for a command that does not know the name of this node's host.
pub fn mounted_bricks(volume: &str) -> Vec<PathBuf> {
    brick_paths(&read_graph(volume).unwrap_or_default())
        .into_iter()
        .filter(|it| it.join(".glusterfs").is_dir())
        .collect()
}

/// The name of the daemon's unit, of its nftables table, and of the control group of the service's client.
pub fn group_name(volume: &str) -> String {
    format!("bricklayer-lockstep-{volume}")
}

pub const CGROUP_ROOT: &str = "/sys/fs/cgroup";

pub fn control_group(volume: &str) -> PathBuf {
    let (root, unified) = (Path::new(CGROUP_ROOT), Path::new(CGROUP_ROOT).join("unified"));
    if unified.is_dir() { &unified } else { root }.join(group_name(volume))
}
