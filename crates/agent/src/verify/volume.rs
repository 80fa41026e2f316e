//! Gives access to the bricks of a volume, on any node, and finds out whether they should be equal now.

use std::path::Path;
use std::thread::sleep;

use brick::Brick;
use brick::volfile::{self, Graph};
use lockstep::{Holder, Report};

use super::tree::Tree;
use crate::error::{Result, fail};
use crate::image::extents::{MappedFile, mapped_files, mounted_root};
use crate::layout::read_graph;
use crate::system::commands::{Run, command};
use crate::system::time::{millis, seconds};
use crate::system::units;

pub type InnerFiles<'a> = &'a mut dyn Iterator<Item = MappedFile>;

/// What a job needs from the cluster. The tests have a volume in memory.
pub trait Volume {
    fn name(&self) -> &str;
    fn replica_sets(&self) -> Result<Vec<Vec<Tree>>>;
    /// Fails while the replicas may differ for a known reason.
    fn require_settled(&self, trees: &[Tree]) -> Result<()>;
    fn await_heal(&self, trees: &[Tree]) -> Result<()>;
    /// Calls `save` only if this node has the image mounted.
    fn with_inner_files(&self, save: &dyn Fn(InnerFiles<'_>) -> Result<()>) -> Result<()>;
}

pub struct GlusterVolume<'a>(pub &'a str);

impl GlusterVolume<'_> {
    fn uses_lockstep(&self) -> bool {
        Path::new(units::FOLDER).join(format!("bricklayer-lockstep-{}.service", self.0)).exists()
    }

    /// Whether no heal and no resync is due or under way.
    fn is_settled(&self, trees: &[Tree]) -> Result<bool> {
        for tree in trees {
            if tree.replica.has_marks()? {
                return Ok(false);
            }
        }
        if !self.uses_lockstep() {
            return Ok(true);
        }
        // The query fails until a node has set the attribute.
        let mut query = command!("attrd_updater", "--query", "--all", "--name", format!("lockstep-{}", self.0));
        Ok(are_both_current(&query.run_within(seconds(15)).unwrap_or_default()))
    }
}

/// `listing` has a line with the report of each node.
pub fn are_both_current(listing: &str) -> bool {
    let parse = |line: &str| line.split_once(" value=\"")?.1.split_once('"')?.0.parse().ok();
    let reports: Vec<Report> = listing.lines().filter_map(parse).collect();
    reports.len() == 2 && reports.iter().all(|it| it.record.holder == Holder::Both && !it.unclean)
}

pub fn trees_of(graph: &Graph) -> Vec<Vec<Tree>> {
    let trees_of_set = |set: volfile::ReplicaSet<'_>| {
        let has = |option| set.replicate.option(option).is_some();
        let count = set.bricks.len();
        let bricks = set.bricks.iter().take(count.saturating_sub(has("thin-arbiter").into()));
        let tree = |(at, client): (usize, &&volfile::Translator)| {
            let (brick, is_arbiter) = (Brick::new((*client).clone()), at + 1 == count && has("arbiter-count"));
            Tree {
                host: client.host().to_owned(),
                blame_key: brick.blame_key(),
                lock_domain: set.replicate.name.clone(),
                has_data: !is_arbiter,
                replica: Box::new(brick),
            }
        };
        bricks.enumerate().map(tree).collect()
    };
    graph.replica_sets().map(trees_of_set).collect()
}

impl Volume for GlusterVolume<'_> {
    fn name(&self) -> &str {
        self.0
    }

    fn replica_sets(&self) -> Result<Vec<Vec<Tree>>> {
        if !volfile::path_of(self.0).exists() {
            fail!("the volume does not exist");
        }
        let sets = trees_of(&read_graph(self.0)?);
        if sets.is_empty() {
            fail!("the volume has no replicas");
        }
        Ok(sets)
    }

    fn require_settled(&self, trees: &[Tree]) -> Result<()> {
        // An ordinary write also passes through the index of the files to heal.
        for _ in 0..20 {
            if self.is_settled(trees)? {
                return Ok(());
            }
            sleep(millis(250));
        }
        fail!("a {} is due or under way", if self.uses_lockstep() { "resync" } else { "heal" })
    }

    fn await_heal(&self, trees: &[Tree]) -> Result<()> {
        while !self.is_settled(trees)? {
            if !self.uses_lockstep() {
                _ = command!("gluster", "volume", "heal", self.0).run();
            }
            sleep(seconds(5));
        }
        Ok(())
    }

    fn with_inner_files(&self, save: &dyn Fn(InnerFiles<'_>) -> Result<()>) -> Result<()> {
        mounted_root(self.0).map_or(Ok(()), |root| save(&mut mapped_files(&root)))
    }
}
