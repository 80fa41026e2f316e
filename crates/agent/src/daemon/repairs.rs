//! Has an image searched for gaps, and the defects of the disk repaired: one at a time, beside the job of an action.

use std::time::Duration;

use lockstep::{Current, Facts, Peer};

use super::disk::Disks;
use super::helper::{Errand, Helper};
use super::host::Linux;
use super::node::Node;
use crate::error::Result;
use crate::notes::Note;
use crate::resync::{OtherReplica, Sides, Task};
use crate::system::time::{seconds, uptime};

const LONGEST_PAUSE: Duration = seconds(3600);

pub struct Repairs {
    pub searcher: Helper,
    is_search_thorough: bool,
    /// When the folders of the shards had last changed at the last search.
    searched: Option<Vec<Option<(i64, i64)>>>,
    search_at: Duration,
    sides: Option<Sides>,
    repair_at: Duration,
    pause: Duration,
}

fn other_replica(facts: &Facts) -> OtherReplica {
    match facts.current {
        _ if facts.peer == Peer::Off => OtherReplica::Off,
        _ if !facts.agree() => OtherReplica::Away,
        Current::None => OtherReplica::Away,
        Current::Me if facts.peer_unclean => OtherReplica::Unclean,
        Current::Me => OtherReplica::Stale,
        Current::Both | Current::Peer | Current::Lost => OtherReplica::Current,
    }
}

impl Repairs {
    pub fn new(volume: &str) -> Self {
        let (is_search_thorough, searched, search_at, sides, repair_at, pause) = Default::default();
        Self { searcher: Helper::new(volume), is_search_thorough, searched, search_at, sides, repair_at, pause }
    }

    /// Makes the next repair due at once.
    pub fn hurry(&mut self) {
        (self.repair_at, self.pause) = Default::default();
    }

    /// Returns whether a search or a repair has ended, which can change the facts.
    pub fn keep(&mut self, node: &mut Node<Linux>, disks: &Disks, facts: &Facts) -> Result<bool> {
        if let Some(answer) = self.searcher.take_answer::<()>() {
            return answer
                .and_then(|()| node.notes.remove(if self.is_search_thorough { &[Note::Uninspected] } else { &[] }))
                .map(|()| true);
        }
        let sides = Sides { other: other_replica(facts), is_stale: !node.counts_as_current(), step: facts.step };
        let workers = &mut node.host.workers;
        if std::mem::take(&mut workers.has_stopped_repair) {
            self.repair_at = Duration::ZERO;
        }
        if self.searcher.is_busy() || workers.repairer.is_some() {
            return Ok(workers.repairer.take_if(|it| it.outcome.is_some()).is_some());
        }
        if self.sides.replace(sides) != Some(sides) {
            self.hurry();
        }
        let (now, Some(shards)) = (uptime(), &disks.shards_changed) else { return Ok(false) };
        let is_due = now >= self.repair_at && now >= disks.held_until && !workers.bricks.is_empty();
        let is_thorough = node.notes.has(Note::Uninspected);
        if !is_thorough && is_due && !disks.defects.is_empty() {
            self.pause = LONGEST_PAUSE.min(self.pause * 2 + seconds(3));
            self.repair_at = now + self.pause;
            workers.repairer = Some(workers.start(&[Task::Repair(sides)])?);
        } else if is_thorough || (!sides.is_stale && now >= self.search_at && self.searched.as_ref() != Some(shards)) {
            (self.is_search_thorough, self.searched, self.search_at) =
                (is_thorough, Some(shards.clone()), now + seconds(15));
            self.searcher.send(&disks.bricks, Errand::FindGaps { is_thorough });
        }
        Ok(false)
    }
}
