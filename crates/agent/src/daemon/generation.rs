//! Syncs a small file on each brick every few seconds. That reveals a disk that stalls, and a replica that was put back
//! to a snapshot.
//!
//! The file has the generation, a number that rises with each write while the peer accepts this replica, and what is
//! [`Known`] about the peer. The id of a run ends with the generation at which it began. A node announces only what is on
//! its disks. So if a new run begins below the known generation, its replica has gone back in time.

use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use lockstep::{Decision, OrDash, Phase, Run, Step};

use super::actions::Situation;
use super::cluster::attributes;
use super::helper::{Errand, Helper};
use super::host::Linux;
use super::node::Node;
use crate::system::time::{millis, seconds, uptime};

const PROBE_INTERVAL: Duration = seconds(5);
pub const LONGEST_PROBE: Duration = seconds(20);
/// Pacemaker logs each announcement.
const ANNOUNCE_INTERVAL: Duration = seconds(20);
const LEARN_INTERVAL: Duration = seconds(10);
const QUICK_LEARN_INTERVAL: Duration = millis(100);
/// So many fit into the sector of the file.
const MOST_FORMER_REPLICAS: usize = 40;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Known {
    /// The last run of the peer that has announced a generation.
    run: Option<Run>,
    generation: u64,
    /// The ids of the last replicas that the peer has had before.
    former_replicas: Vec<String>,
}

impl Known {
    /// Takes the text of the file, and also returns its generation.
    fn parse(text: &str) -> Option<(u64, Self)> {
        let mut words = text.split_whitespace();
        let (own, run, generation) =
            (words.next()?.parse().ok()?, words.next()?.parse().ok(), words.next()?.parse().ok()?);
        let former_replicas = words.flat_map(|it| it.split_terminator('.')).map(str::to_owned).collect();
        Some((own, Self { run, generation, former_replicas }))
    }

    pub fn shows_restore(&self, peer: &Run) -> bool {
        let is_new_run = self.run.as_ref().is_some_and(|known| known != peer && known.replica() == peer.replica());
        self.former_replicas.iter().any(|it| it == peer.replica())
            || (is_new_run && peer.generation().is_some_and(|it| it < self.generation))
    }

    fn learn(&mut self, run: &Run, generation: u64) {
        if let Some(former) = self.run.replace(run.clone()).filter(|it| it.replica() != run.replica()) {
            self.former_replicas.insert(0, former.replica().to_owned());
            self.former_replicas.truncate(MOST_FORMER_REPLICAS);
        }
        self.generation = generation;
    }
}

impl fmt::Display for Known {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} ", OrDash(&self.run), self.generation)?;
        self.former_replicas.iter().try_for_each(|it| write!(f, "{it}."))
    }
}

/// What a write that is under way makes true.
#[derive(Default)]
struct Probe {
    generation: u64,
    peer_run: Option<Run>,
    /// The proposal and the confirmation of a checkpoint.
    news: String,
}

/// After each change of these, both nodes announce a new generation at once.
#[derive(PartialEq)]
struct Events {
    protocol: (bool, u64, Step, Phase),
    known_run: Option<Run>,
    checkpoints: (Duration, Option<String>),
}

pub struct Generations {
    pub prober: Helper,
    /// `None` until the bricks could be read.
    pub own: Option<u64>,
    pub known: Known,
    /// A run of the peer of which this node's disk has a later generation than the first one.
    pub stored_peer_run: Option<Run>,
    probe: Probe,
    events: Option<Events>,
    probed_at: Duration,
    announce_at: Duration,
    learned_at: Duration,
}

impl Generations {
    pub fn new(volume: &str) -> Self {
        let (own, known, stored_peer_run, probe, events, probed_at, announce_at, learned_at) = Default::default();
        Self {
            prober: Helper::new(volume),
            own,
            known,
            stored_peer_run,
            probe,
            events,
            probed_at,
            announce_at,
            learned_at,
        }
    }

    pub fn is_disk_stalled(&self) -> bool {
        self.prober.busy_since.is_some_and(|it| uptime() > it + LONGEST_PROBE)
            && !self.prober.answers_within(Duration::ZERO)
    }

    /// Takes the file of each brick. The oldest one counts. Returns whether the id of `run` is no longer true.
    pub fn read<'a>(&mut self, files: impl Iterator<Item = &'a str>, run: Option<&Run>) -> bool {
        if self.prober.is_busy() {
            return false;
        }
        let (numbers, known): (Vec<u64>, Vec<Known>) = files.filter_map(Known::parse).unzip();
        if self.known.run.is_none() {
            self.known = known.into_iter().find(|it| it.run.is_some()).unwrap_or_default();
        }
        let lowest = numbers.into_iter().min().unwrap_or(0);
        let has_gone_back = self.own.replace(lowest).is_some_and(|before| lowest < before);
        has_gone_back || run.is_some_and(|it| it.generation().is_none())
    }

    /// Ends and begins the probes. `is_quick` holds for some time after an action.
    pub fn keep(
        &mut self,
        node: &mut Node<Linux>,
        bricks: &[PathBuf],
        now: &Situation,
        decision: &Decision,
        is_quick: bool,
    ) {
        if self.prober.take_answer::<()>() == Some(Ok(())) {
            (self.own, self.stored_peer_run) = (Some(self.probe.generation), self.probe.peer_run.take());
            self.announce(node, now);
        }
        if self.prober.is_busy() {
            return;
        }
        // A resync waits for the peer's generation, and the first checkpoint follows it at once.
        let is_new = self.known.run.as_ref() != now.peer.as_ref().map(|it| &it.run);
        if is_quick && (decision.checkpoints || is_new || !now.would_detect_snapshot) {
            self.learn(node, now, QUICK_LEARN_INTERVAL);
        }
        let (facts, checkpoints) = (&now.facts, &node.checkpoints);
        let news = format!("{},{}", OrDash(&checkpoints.proposal), OrDash(&checkpoints.confirmation));
        let events = Some(Events {
            protocol: (facts.heard, facts.epoch, facts.peer_step, facts.client),
            known_run: self.known.run.clone(),
            checkpoints: (checkpoints.propose_at, checkpoints.confirmation.clone()),
        });
        let has_events = self.events != events;
        if has_events {
            (self.events, self.announce_at) = (events, Duration::ZERO);
        }
        let Some(own) = self.own.filter(|_| has_events || uptime() >= self.probed_at + PROBE_INTERVAL) else { return };
        self.learn(
            node,
            now,
            if has_events || !now.would_detect_snapshot { QUICK_LEARN_INTERVAL } else { LEARN_INTERVAL },
        );
        let peer_run = self.known.run.clone().filter(|it| it.generation() != Some(self.known.generation));
        self.probe = Probe { generation: own + u64::from(facts.heard && !facts.restored), peer_run, news };
        self.probed_at = uptime();
        self.prober.send(bricks, Errand::WriteGeneration(format!("{} {}", self.probe.generation, self.known)));
    }

    fn announce(&mut self, node: &Node<Linux>, now: &Situation) {
        let value = format!("{},{},{}", OrDash(&node.state.run), self.probe.news, self.probe.generation);
        if now.facts.heard && uptime() >= self.announce_at && attributes::set_private(&attribute(node), &value).is_ok()
        {
            self.announce_at = uptime() + ANNOUNCE_INTERVAL;
        }
    }

    fn learn(&mut self, node: &mut Node<Linux>, now: &Situation, interval: Duration) {
        let Some(peer) = now.peer.as_ref().filter(|_| now.facts.is_member() && uptime() >= self.learned_at + interval)
        else {
            return;
        };
        self.learned_at = uptime();
        let value = attributes::query(&attribute(node), Some(&node.setup.peer)).unwrap_or_default();
        let [run, ref news @ .., generation] = value.split(',').collect::<Vec<_>>()[..] else { return };
        let Some(generation) = generation.parse().ok().filter(|_| run == peer.run.to_string()) else { return };
        self.known.learn(&peer.run, generation);
        if let [proposal, confirmation] = *news {
            let (proposal, replica) =
                (Some(proposal.to_owned()).filter(|it| it != "-"), now.peer_replica(&node.setup.peer));
            _ = node.checkpoints.learn(proposal, Some(confirmation), replica.as_ref());
        }
    }
}

fn attribute(node: &Node<Linux>) -> String {
    format!("generation-{}", node.setup.volume)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn restored<'a>(file: &str, runs: &[&'a str]) -> Vec<&'a str> {
        let (own, known) = Known::parse(file).unwrap();
        assert_eq!(format!("{own} {known}"), file);
        runs.iter().copied().filter(|it| known.shows_restore(&it.parse().unwrap())).collect()
    }

    #[test]
    fn only_a_new_run_of_the_same_replica_with_a_lower_generation_is_restored() {
        let runs = ["a.boot1.5.20", "a.boot2.5.29", "a.boot2.5.30", "a.boot2.5.x", "b.boot2.5.0", "a.boot2.77"];
        assert_eq!(restored("7 a.boot1.5.20 30 ", &runs), ["a.boot2.5.29", "a.boot2.77"]);
        assert_eq!(restored("0 - 0 ", &runs), [""; 0]);
    }

    #[test]
    fn a_former_replica_is_restored_whatever_its_generation() {
        let runs = ["a.boot2.5.99", "b.boot2.5.99", "ba.boot2.5.0"];
        assert_eq!(restored("7 c.boot1.5.20 30 b.a.", &runs), runs[..2]);
    }
}
