//! Gathers the facts of a round. `lockstep::Facts` says what each of them means.

use std::time::Duration;

use lockstep::{Brick, Current, Facts, Heals, Holder, Mode, Peer, Phase, Report, SystemDisk};

use super::actions::{LONGEST_PAUSE, Situation};
use super::guests;
use super::rounds::Daemon;
use super::state::Reach;
use super::stored::StoredFile;
use crate::error::Result;
use crate::notes::{Defect, Note};
use crate::system::processes::Process;
use crate::system::time::{seconds, uptime};

/// A restart of the peer's daemon takes much less.
const LONGEST_REQUEST: Duration = seconds(60);

impl Daemon {
    pub fn gather(&mut self) -> Result<Situation> {
        let began = uptime();
        self.node.host.workers.look();
        self.system_disk.read();
        self.disks.read(&mut self.node, &mut self.generations)?;
        self.cluster.read_run(&mut self.node, self.disks.rewound, self.generations.own)?;
        self.disks.rewound = false;
        self.node.host.pace.beat();
        let has_queried = self.cluster.read_cib(&self.node);
        let took = uptime().saturating_sub(began);
        let (peer, report) = self.cluster.read_peer(&mut self.node)?;
        self.node.host.pace.beat();

        let mut now = Situation { facts: Facts { peer, ..self.own_facts() }, peer: report, ..Situation::default() };
        self.read_report(&mut now);
        self.disks.read_stalls(&self.node, &self.generations, &mut now)?;
        self.read_client(&mut now);
        self.read_resync(&mut now.facts);
        self.read_trial(&mut now.facts)?;
        // A timeout does not count.
        if has_queried && (peer, now.facts.brick) == (Peer::Member, Brick::Up) && now.facts.mode != Mode::Paused {
            self.node.host.pace.measure(took);
        }
        Ok(now)
    }

    fn own_facts(&self) -> Facts {
        let (state, record, stored) = (&self.node.state, &self.node.record, &self.node.host.stored);
        Facts {
            epoch: record.epoch,
            brick: self.disks.brick,
            system_disk: self.system_disk.health,
            blames: self.disks.blames,
            step: state.step,
            sealed: state.sealed_epoch == Some(record.epoch),
            unclean: state.unclean,
            trusted: state.trusted,
            mode: state.mode,
            indexed: stored.has(StoredFile::Indexed),
            unmountable: stored.has(StoredFile::Unmountable),
            steady: self.node.checkpoints.is_clock_steady(),
            first: self.node.setup.is_first,
            ..Facts::default()
        }
    }

    fn read_report(&self, now: &mut Situation) {
        let (node, replica) = (&self.node, now.peer_replica(&self.node.setup.peer));
        let current = |holder: &Holder| match holder {
            Holder::None => Current::None,
            Holder::Both => Current::Both,
            Holder::Only(it) if node.replica() == Some(it) => Current::Me,
            // Only a report can show that the peer's replica has been replaced.
            Holder::Only(it) if replica.as_ref().map_or(it.node == node.setup.peer, |known| known == it) => {
                Current::Peer
            }
            Holder::Only(_) => Current::Lost,
        };
        (now.facts.current, now.facts.checkpoint) =
            (current(&node.record.holder), node.checkpoints.fact(replica.as_ref()));
        let Some(report) = &now.peer else { return };
        let run = Some(&report.run);
        now.would_detect_snapshot = self.generations.stored_peer_run.as_ref() == run;
        now.facts = Facts {
            greeted: node.state.noted_run.as_ref() == run,
            blamed: node.state.blamed_run.as_ref() == run,
            heard: report.echo.is_some() && report.echo == node.state.run,
            restored: report.rejects.is_some() && report.rejects == node.state.run,
            peer_restored: self.generations.known.shows_restore(&report.run),
            peer_epoch: report.record.epoch,
            peer_current: current(&report.record.holder),
            peer_brick: report.brick,
            peer_step: report.step,
            peer_sealed: report.sealed,
            peer_unclean: report.unclean,
            peer_asks: report.asks,
            peer_detached: report.detached,
            peer_indexed: report.indexed,
            peer_untouched: report.untouched,
            peer_ill: report.ill,
            ..now.facts
        };
    }

    /// The resource agent writes a request, and mounts once the daemon has granted it.
    fn read_client(&mut self, now: &mut Situation) {
        let (client, notes) = (&mut self.node.host.client, &self.node.notes);
        // The agent starts the client before it withdraws its request, so that is read first.
        now.request = notes.read(Note::Request);
        let is_requested =
            now.request.split('.').next().and_then(|it| it.parse().ok()).is_some_and(|it| Process(it).exists());
        client.find();
        now.facts.client = match (is_requested, client.is_present) {
            (true, _) if notes.read(Note::Granted) == now.request => Phase::Mounting,
            (true, _) => Phase::Waiting,
            (false, true) => Phase::Mounted,
            (false, false) => Phase::None,
        };
        now.facts.detached =
            matches!(now.facts.client, Phase::None | Phase::Waiting) || self.node.state.reach == Reach::Current;
        self.links.read(client, &self.node.addresses, &mut now.facts);
    }

    fn read_resync(&mut self, facts: &mut Facts) {
        let (node, now) = (&mut self.node, uptime());
        let reports =
            matches!(node.host.workers.heals(), Heals::Names | Heals::Files) && node.host.workers.healer_runs();
        facts.names = node.notes.parse(Note::Names).filter(|_| reports).unwrap_or_default();
        self.is_behind = reports && node.notes.parse(Note::Behind) == Some(true);
        facts.stuck = node.notes.has(Note::Stuck);
        facts.overdue = now > node.state.paused_at + node.host.pace.scale(LONGEST_PAUSE);
        facts.cooling = now < node.state.cool_until;
        if !self.asks {
            node.asking_since = now;
        }
        facts.ignored = now > node.asking_since + LONGEST_REQUEST;
    }

    /// The facts that keep an image that does not mount from replacing one that does.
    fn read_trial(&mut self, facts: &mut Facts) -> Result<()> {
        let notes = &self.node.notes;
        self.has_guest = guests::has_guest(notes);
        if self.has_guest {
            guests::count_guest(facts);
        }
        // No resync copies an image while a start is about to show whether it mounts.
        facts.cooling |= notes.has(Note::Starting);
        facts.untouched = notes.has(Note::Untouched);
        // A guest writes without a permission, and a replica with a gap lacks acknowledged writes.
        if facts.untouched
            && ((self.has_guest && facts.current == Current::Me) || self.disks.defects.contains(&Defect::Gaps))
        {
            facts.untouched = false;
            self.node.end_untouched()?;
        }
        Ok(())
    }

    /// `None` before the first run.
    pub fn report(&self, now: &Situation) -> Option<Report> {
        let (facts, state) = (&now.facts, &self.node.state);
        Some(Report {
            run: state.run.clone()?,
            echo: state.noted_run.clone(),
            record: self.node.record.clone(),
            brick: facts.brick,
            step: facts.step,
            sealed: facts.sealed,
            unclean: facts.unclean,
            asks: self.asks,
            detached: facts.detached,
            inherited: false,
            doubts: self.cluster.doubts,
            rejects: now.peer.as_ref().filter(|_| facts.peer_restored).map(|it| it.run.clone()),
            behind: self.is_behind,
            indexed: facts.indexed,
            untouched: facts.untouched,
            ill: facts.system_disk != SystemDisk::Working,
            sluggish: self.disks.stalls.is_sluggish(uptime()),
        })
    }
}
