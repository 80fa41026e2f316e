//! The state of `GlusterFS`: the trusted pool, its volumes, and the brick directories on each node.
//!
//! The planners of bricks, volumes and mounts share it. It is built once for each plan.

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::sync::Arc;

use super::PlanContext;
use super::pool::TrustedPool;
use crate::desired::{Brick, Spec, Volume, volume_shape};
use crate::model::{AbsPath, NodeName, NodeQuery, Observed, Query, UnknownReason, VolumeName, canonical_host};
use crate::tools::disks::BrickDir;
use crate::tools::{disks, gluster};

pub(crate) struct GlusterState {
    pub(crate) pool: Rc<TrustedPool>,
    /// The volumes, as reported by the node with the most connected peers.
    pub(crate) volumes: Observed<BTreeMap<String, gluster::VolumeInfo>>,
    /// What is at the path of each brick of the spec, by node and path.
    pub(crate) brick_dirs: BTreeMap<NodeName, Observed<BTreeMap<String, BrickDir>>>,
    by_uuid: BTreeMap<String, NodeName>,
    by_name: BTreeMap<String, NodeName>,
    /// The volume of each existing brick, by node and path: glusterd accepts no directory as two bricks.
    members: BTreeMap<NodeName, BTreeMap<String, String>>,
    /// The actual bricks, in spec order, of each volume in which some brick's path differs from the spec.
    relocated: BTreeMap<VolumeName, Vec<Brick>>,
}

impl GlusterState {
    pub(crate) fn observed(cx: &PlanContext<'_>) -> Rc<Self> {
        cx.cached(Self::assemble)
    }

    fn assemble(cx: &PlanContext<'_>) -> Self {
        let pool = TrustedPool::observed(cx);
        let queries = cx.of_spec(brick_queries);
        let brick_dirs = queries.iter().map(|(name, query)| (name.clone(), cx.query(name, query))).collect();
        let by_name =
            cx.spec.nodes.keys().map(|name| (canonical_host(cx.spec.storage_of(name)), name.clone())).collect();
        let volumes = volumes(cx, &pool);
        let by_uuid = pool.by_uuid();
        let (members, relocated) = (BTreeMap::new(), BTreeMap::new());
        let mut gluster = Self { pool, volumes, brick_dirs, by_uuid, by_name, members, relocated };
        gluster.members = gluster.members();
        gluster.relocated = gluster.relocated(cx.spec);
        gluster.query_relocated_bricks(cx);
        gluster
    }

    fn relocated(&self, spec: &Spec) -> BTreeMap<VolumeName, Vec<Brick>> {
        let existing = |(desired, there): &(&Brick, &gluster::BrickInfo)| {
            let at_other_path = || Some(Brick { path: AbsPath::new(&there.path).ok()?, ..without_device(desired) });
            if desired.path.as_str() == there.path { Some((*desired).clone()) } else { at_other_path() }
        };
        let of_volume = |(name, volume): (&VolumeName, &Volume)| {
            let there = self.volume(name)?;
            let bricks: Vec<Brick> = pair_bricks(volume, there, self)?.iter().map(existing).collect::<Option<_>>()?;
            (bricks != volume.bricks).then(|| (name.clone(), bricks))
        };
        spec.volumes.iter().filter_map(of_volume).collect()
    }

    /// Queries the directories of bricks whose actual path differs from the spec. These paths are known only once the
    /// volumes are, so they need a second query.
    fn query_relocated_bricks(&mut self, cx: &PlanContext<'_>) {
        let mut paths: BTreeMap<NodeName, BTreeSet<AbsPath>> = BTreeMap::new();
        for brick in self.relocated.values().flatten() {
            if self.brick_dir(&brick.node, brick.path.as_str()).is_none() {
                paths.entry(brick.node.clone()).or_default().insert(brick.path.clone());
            }
        }
        for (node, paths) in paths {
            let Some(Observed::Known(dirs)) = self.brick_dirs.get(&node) else { continue };
            if let Observed::Known(more) = cx.query(&node, &disks::bricks(&paths)) {
                let all = dirs.iter().chain(more.iter()).map(|(path, dir)| (path.clone(), dir.clone()));
                let all = Observed::Known(Arc::new(all.collect()));
                self.brick_dirs.insert(node, all);
            }
        }
    }

    /// The volume, if it is known to exist. `None` does not mean that it is absent.
    pub(crate) fn volume(&self, name: &VolumeName) -> Option<&gluster::VolumeInfo> {
        self.volumes.known()?.get(name.as_str())
    }

    /// The bricks of `volume` at their existing paths, in the order of the spec. The other bricks of their sets know
    /// them by these paths, whatever the spec says.
    pub(crate) fn bricks<'a>(&'a self, name: &VolumeName, volume: &'a Volume) -> &'a [Brick] {
        self.relocated.get(name).map_or(&volume.bricks, Vec::as_slice)
    }

    /// The bricks of `volume` at their existing paths. A node that is being replaced uses the spec's paths instead.
    pub(crate) fn planned_bricks<'a>(
        &'a self,
        cx: &PlanContext<'_>,
        name: &VolumeName,
        volume: &'a Volume,
    ) -> impl Iterator<Item = &'a Brick> {
        let pairs = volume.bricks.iter().zip(self.bricks(name, volume));
        pairs.map(|(desired, existing)| if cx.is_replaced(&desired.node) { desired } else { existing })
    }

    /// The existing brick in place of `brick`, if it is at another path than in the spec.
    pub(crate) fn relocated_brick<'a>(
        &'a self,
        name: &VolumeName,
        volume: &Volume,
        brick: &Brick,
    ) -> Option<&'a Brick> {
        let mut pairs = volume.bricks.iter().zip(self.relocated.get(name)?);
        let relocated = pairs.find(|(desired, existing)| *desired == brick && desired.path != existing.path);
        relocated.map(|(_, existing)| existing)
    }

    /// The host name of `brick` in `volume`: the existing one, or the one that it will be created with.
    pub(crate) fn host(&self, spec: &Spec, volume: &VolumeName, brick: &Brick) -> String {
        let volume = self.volume(volume);
        let is_brick =
            |there: &&gluster::BrickInfo| there.path == brick.path.as_str() && self.node_of(there) == Some(&brick.node);
        let existing = volume.and_then(|volume| volume.bricks.iter().find(is_brick));
        existing.map_or_else(|| spec.storage_of(&brick.node).to_owned(), |there| there.host.clone())
    }

    /// Whether `brick` is in any existing volume.
    pub(crate) fn is_brick(&self, brick: &Brick) -> bool {
        self.members.get(&brick.node).is_some_and(|paths| paths.contains_key(brick.path.as_str()))
    }

    fn members(&self) -> BTreeMap<NodeName, BTreeMap<String, String>> {
        let mut members: BTreeMap<NodeName, BTreeMap<String, String>> = BTreeMap::new();
        for (name, volume) in self.volumes.known().into_iter().flatten() {
            for brick in &volume.bricks {
                if let Some(node) = self.node_of(brick) {
                    members.entry(node.clone()).or_default().insert(brick.path.clone(), name.clone());
                }
            }
        }
        members
    }

    /// Whether `brick` is in the existing `volume`.
    pub(crate) fn has_brick(&self, volume: &VolumeName, brick: &Brick) -> bool {
        let member_of = self.members.get(&brick.node).and_then(|paths| paths.get(brick.path.as_str()));
        member_of.is_some_and(|member_of| member_of == volume.as_str())
    }

    /// The node of `brick`, if it is in the spec.
    pub(crate) fn node_of(&self, brick: &gluster::BrickInfo) -> Option<&NodeName> {
        // The UUID is unknown if the node does not answer and is in no peer list, or if it was reinstalled.
        self.by_uuid.get(&brick.host_id).or_else(|| self.by_name.get(&canonical_host(&brick.host)))
    }

    /// The observed state of the brick directory `path` on `node`, if known.
    pub(crate) fn brick_dir(&self, node: &NodeName, path: &str) -> Option<&BrickDir> {
        self.brick_dirs.get(node)?.known()?.get(path)
    }
}

fn without_device(brick: &Brick) -> Brick {
    Brick { node: brick.node.clone(), path: brick.path.clone(), device: None, filesystem: None }
}

/// The volumes, as reported by the node with the most connected peers.
///
/// The first node is queried before it is known which node has the most peers, because it usually is the first one. One
/// answer has all volumes, so querying all nodes would only cost time.
fn volumes(cx: &PlanContext<'_>, pool: &TrustedPool) -> Observed<BTreeMap<String, gluster::VolumeInfo>> {
    let query = gluster::volumes();
    if let Some(first) = cx.spec.nodes.keys().next()
        && !cx.prefetch(first, &query)
    {
        return Observed::Unknown(UnknownReason::NotAsked);
    }
    if let Some((_, volumes)) = pool.possible_seed(cx) {
        return volumes;
    }
    let mut off = None;
    let mut reasons = Vec::new();
    for name in &pool.connected {
        match cx.query(name, &query) {
            Observed::Pending(condition) => off = off.or(Some(condition)),
            Observed::Unknown(why) if why != UnknownReason::NotAsked => reasons.push(why.to_string()),
            seen => return seen,
        }
    }
    if pool.connected.is_empty() {
        // No node reports a pool. The first node has said why, unless it reports volumes.
        let first = cx.spec.nodes.keys().next();
        return match first.map_or(Observed::Unknown(UnknownReason::NotAsked), |first| cx.query(first, &query)) {
            Observed::Known(_) => {
                Observed::Unknown(UnknownReason::Unavailable("no node reports its trusted pool".to_owned()))
            }
            seen => seen,
        };
    }
    off.map_or_else(|| Observed::Unknown(UnknownReason::Unavailable(reasons.join("; "))), Observed::Pending)
}

/// The queries for the bricks of all nodes, for a wait that ends when they have no entries left to heal.
pub(crate) fn heal_queries(cx: &PlanContext<'_>) -> Vec<NodeQuery> {
    let queries = cx.of_spec(brick_queries);
    let answering = queries.iter().filter(|(node, _)| cx.answers(node));
    answering.map(|(node, query)| NodeQuery { node: node.clone(), command: query.command.clone() }).collect()
}

/// For each node, the query for its bricks of all volumes that are not to be deleted.
fn brick_queries(spec: &Spec) -> Vec<(NodeName, Query<BTreeMap<String, BrickDir>>)> {
    let mut paths: BTreeMap<&NodeName, BTreeSet<&AbsPath>> = BTreeMap::new();
    for brick in spec.present_volumes().flat_map(|(_, volume)| volume.all_bricks()) {
        paths.entry(&brick.node).or_default().insert(&brick.path);
    }
    paths.into_iter().map(|(name, paths)| (name.clone(), disks::bricks(paths))).collect()
}

/// Pairs each brick of the spec with the existing brick at its position. `None` if the volume differs from the spec in
/// more than brick paths.
pub(crate) fn pair_bricks<'a, 'b>(
    volume: &'a Volume,
    there: &'b gluster::VolumeInfo,
    gluster: &GlusterState,
) -> Option<Vec<(&'a Brick, &'b gluster::BrickInfo)>> {
    let same_sets = volume.shape() == volume_shape::of_existing(there) && volume.bricks.len() == there.bricks.len();
    let pairs: Vec<_> = volume.bricks.iter().zip(&there.bricks).collect();
    let same_nodes = pairs.iter().all(|(desired, existing)| gluster.node_of(existing) == Some(&desired.node));
    (same_sets && same_nodes).then_some(pairs)
}

/// Whether a brick of the volume has ever run, so that it may have data and clients.
pub(crate) fn was_served(gluster: &GlusterState, name: &VolumeName, volume: &Volume) -> bool {
    let Some(there) = gluster.volume(name) else { return false };
    let dirs = gluster.bricks(name, volume).iter().map(|brick| gluster.brick_dir(&brick.node, brick.path.as_str()));
    there.started || dirs.into_iter().any(|dir| dir.is_none_or(|dir| dir.pending.is_some()))
}

/// Whether no glusterd runs yet, and no brick belongs to a volume. That also holds while no disk is mounted.
pub(crate) fn looks_unused(gluster: &GlusterState, volume: &Volume) -> bool {
    let mut dirs = volume.bricks.iter().map(|brick| gluster.brick_dir(&brick.node, brick.path.as_str()));
    matches!(gluster.volumes, Observed::Pending(_)) && dirs.all(|dir| dir.is_some_and(|dir| dir.volume_id.is_none()))
}

/// Whether the volume is in use, and bricklayer has never set an option of it.
pub(crate) fn is_new_to_bricklayer(gluster: &GlusterState, name: &VolumeName, volume: &Volume) -> bool {
    gluster.volume(name).is_some_and(|there| !there.options.contains_key(gluster::OWNED_OPTIONS))
        && was_served(gluster, name, volume)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use jiff::Timestamp;

    use super::*;
    use crate::model::{Answer, Facts, Intent};
    use crate::tools::recorded_output;

    const FILE: &str = "\
apiVersion: bricklayer/v1
cluster: c1
transport: simulated
nodes: {node01: {}, node02: {}, node03: {}}
volumes: {vol: {replica: 2, bricks: [node01:/glvol00/brick, node02:/glvol00/brick]}}
";

    /// The nodes that would be queried for the Gluster volumes next, given the query results in `facts`.
    fn nodes_to_query(facts: &Facts) -> BTreeSet<NodeName> {
        let spec = crate::spec::from_bytes("c1.yaml", FILE.into()).spec.unwrap();
        let intent = Intent::default();
        let cx = PlanContext::new(&spec, facts, &intent);
        GlusterState::observed(&cx);
        let command = gluster::volumes().command;
        let asked = cx.into_queries().into_iter().filter(|(_, commands)| commands.contains(&command));
        asked.map(|(node, _)| node).collect()
    }

    #[test]
    fn one_node_is_queried_for_the_volumes_and_another_only_if_it_does_not_know_them() {
        let node = |name: &str| NodeName::new(name).unwrap();
        let mut facts = Facts::default();
        assert_eq!(nodes_to_query(&facts), [node("node01")].into());
        let mut says = |name: &str, command, recording: &str| {
            let answer = Answer::new(Ok(recorded_output::read(recording)), Timestamp::UNIX_EPOCH);
            facts.record(&node(name), command, answer);
        };
        says("node01", gluster::pool().command, "10-glusterd-not-running/pool-list.txt");
        says("node01", gluster::volumes().command, "10-glusterd-not-running/volume-info.txt");
        says("node02", gluster::pool().command, "13-probed/node02.pool-list-after.txt");
        assert_eq!(nodes_to_query(&facts), [node("node02")].into());
    }
}
