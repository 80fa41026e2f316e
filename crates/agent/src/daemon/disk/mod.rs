//! Gathers the facts about this node's bricks, and reacts to the errors of their disks.

pub mod chores;
pub mod inspection;
pub mod logs;
mod stalls;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use lockstep::{Brick, Current, Holder};
use serde::de::DeserializeOwned;

use self::chores::Chores;
use self::inspection::Inspection;
use self::stalls::{Role, Stalls};
use super::actions::Situation;
use super::generation::{Generations, LONGEST_PROBE};
use super::helper::{Errand, Helper};
use super::host::Linux;
use super::node::Node;
use super::pace::Pace;
use super::stored::{Identity, StoredFile};
use crate::error::{DAMAGE, Error, Result};
use crate::notes::{Defect, Note};
use crate::system::processes::Process;
use crate::system::time::{millis, seconds, unix_time, uptime};
use crate::system::{files, log, mounts};

/// The process keeps running when glusterd restarts. The name of its pid file is the host and the path with dashes.
pub fn process_of_brick(volume: &str, root: &Path) -> Option<Process> {
    let end = format!("{}.pid", root.display()).replace('/', "-");
    let pid_files = fs::read_dir(Path::new("/run/gluster/vols").join(volume)).ok()?.flatten();
    let own = pid_files.filter(|it| it.file_name().as_encoded_bytes().ends_with(end.as_bytes()));
    own.flat_map(|it| Process::listed(&files::read_text(it.path()))).find(|it| it.has_name("glusterfsd"))
}

#[expect(clippy::struct_excessive_bools, reason = "they are independent facts")]
pub struct Disks {
    pub bricks: Vec<PathBuf>,
    /// These are facts of the last round.
    pub brick: Brick,
    pub blames: bool,
    pub defects: BTreeSet<Defect>,
    pub has_new_defect: bool,
    /// See [`Inspection::shards_changed`]. `None` unless all disks answer.
    pub shards_changed: Option<Vec<Option<(i64, i64)>>>,
    /// Whether the id of this run is no longer true. A new run makes the peer repeat its comparison.
    pub rewound: bool,
    /// No repair begins before this time.
    pub held_until: Duration,
    pub stalls: Stalls,
    inspector: Helper,
    janitor: Helper,
    /// Whether the file system may have lost what it had not synced, and has not worked since.
    has_lost_disk: bool,
    was_failing: bool,
    /// How often the disk has begun to fail, and when it last did.
    strikes: (u32, Duration),
    noted_error: Option<(&'static str, Duration)>,
    thorough_at: Duration,
}

impl Disks {
    pub fn new(node: &Node<Linux>) -> Self {
        let (bricks, brick, blames, defects, has_new_defect, shards_changed, rewound) = Default::default();
        let (held_until, was_failing, strikes, noted_error, thorough_at) = Default::default();
        let [inspector, janitor] = [(); 2].map(|()| Helper::new(&node.setup.volume));
        let has_lost_disk = node.notes.defects().all().iter().any(|it| it.has_lost_write());
        Self {
            bricks,
            brick,
            blames,
            defects,
            has_new_defect,
            shards_changed,
            rewound,
            held_until,
            stalls: Stalls::default(),
            inspector,
            janitor,
            has_lost_disk,
            was_failing,
            strikes,
            noted_error,
            thorough_at,
        }
    }

    /// `None` while a disk hangs.
    fn ask<T: DeserializeOwned>(&mut self, is_stalled: bool, errand: Errand, pace: &Pace) -> Option<Result<T>> {
        // A late answer is about the past.
        self.inspector.take_answer::<serde_json::Value>();
        if self.inspector.is_busy() {
            return None;
        }
        self.inspector.send(if is_stalled { &[] } else { &self.bricks }, errand);
        let deadline = uptime() + LONGEST_PROBE;
        while !self.inspector.answers_within(millis(500)) && uptime() < deadline {
            pace.beat();
        }
        self.inspector.take_answer().filter(|_| !is_stalled)
    }

    /// Sets the facts, and notices if a brick has been replaced.
    pub fn read(&mut self, node: &mut Node<Linux>, generations: &mut Generations) -> Result<()> {
        (self.brick, self.blames, self.shards_changed) = (Brick::Down, false, None);
        node.host.workers.bricks.clear();
        let mut inspect =
            || self.ask::<Vec<Result<Inspection>>>(generations.is_disk_stalled(), Errand::Inspect, &node.host.pace);
        // A helper that was killed is started again.
        let answer = inspect().and_then(|first| first.ok().or_else(|| inspect()?.ok()));
        match answer.map(|it| it.into_iter().collect::<Result<Vec<_>>>()) {
            None => {}
            Some(Err(error)) => self.note_missing_disk(node, &error)?,
            Some(Ok(inspections)) => {
                self.rewound |= generations.read(inspections.iter().map(|it| &*it.generation), node.state.run.as_ref());
                self.judge(node, &inspections)?;
            }
        }
        self.read_defects(node)?;
        if self.has_lost_disk && matches!(self.brick, Brick::Up | Brick::Full) {
            (self.rewound, self.has_lost_disk) = (true, false);
        }
        Ok(())
    }

    /// Lowers the fact `brick` for a disk that is too slow.
    pub fn read_stalls(&mut self, node: &Node<Linux>, generations: &Generations, now: &mut Situation) -> Result<()> {
        let role = match (now.facts.current, &now.peer) {
            (Current::Me, _) => Role::Needed,
            (Current::Both, Some(peer)) if peer.brick == Brick::Up && !peer.sluggish => Role::Spare,
            _ => Role::Other,
        };
        let probe = generations.prober.busy_since.filter(|_| !generations.prober.answers_within(Duration::ZERO));
        if self.stalls.observe(uptime(), probe, role) {
            self.note_error(node, "has stalled again and again");
        }
        if !self.stalls.is_left_behind {
            return node.notes.remove(&[Note::Slow]);
        }
        if now.facts.brick != Brick::Down {
            now.facts.brick = Brick::Failing;
        }
        node.notes.set(Note::Slow)
    }

    /// A file system that has shut down answers with an error, unlike one that is not mounted.
    fn note_missing_disk(&mut self, node: &mut Node<Linux>, error: &Error) -> Result<()> {
        node.notes.set(Note::Uninspected)?;
        if error.is(DAMAGE) {
            if !self.defects.contains(&Defect::Other) {
                self.note_error(node, "has failed");
            }
            node.notes.defects().renew(Defect::Other)?;
        }
        self.doubt(node)
    }

    fn judge(&mut self, node: &mut Node<Linux>, inspections: &[Inspection]) -> Result<()> {
        self.shards_changed = Some(inspections.iter().map(|it| it.shards_changed).collect());
        let running = |root: &PathBuf| process_of_brick(&node.setup.volume, root).filter(|it| it.state() != Some('T'));
        let Some(processes) = self.bricks.iter().map(running).collect() else { return Ok(()) };
        node.host.workers.bricks = processes;
        self.blames = inspections.iter().any(|it| it.has_marks);
        // Without any space, a change can fail on one brick and leave no mark.
        if inspections.iter().any(|it| it.free_blocks < 256) {
            _ = node.forget_indexed();
            if node.record.holder == Holder::Both {
                node.state.unclean = true;
                node.checkpoints.drop("its disk was full")?;
                node.save_state()?;
            }
        }
        match update_identity(node, inspections.iter().map(|it| it.stamp.clone()).collect()) {
            Err(error) => node.notes.report_problem(error),
            // A brick refuses writes below 1 % (`storage.reserve`).
            Ok(()) if inspections.iter().any(|it| it.free_blocks * 80 < it.blocks) => self.brick = Brick::Full,
            Ok(()) => self.brick = Brick::Up,
        }
        Ok(())
    }

    /// A file system that has failed or was unmounted may have lost what it had not synced.
    fn doubt(&mut self, node: &mut Node<Linux>) -> Result<()> {
        (node.state.unclean, node.state.blamed_run, self.has_lost_disk) = (true, None, true);
        node.checkpoints.drop("its disk failed or was unmounted")?;
        _ = node.forget_indexed();
        node.save_state()
    }

    /// Lowers the fact `brick`. An image with a gap must not be read or copied, but a resync may fill the gap.
    fn read_defects(&mut self, node: &mut Node<Linux>) -> Result<()> {
        let notes = node.notes.clone();
        if notes.has(Note::Doubt) {
            self.doubt(node)?;
            notes.remove(&[Note::Doubt])?;
        }
        // GlusterFS can also have left no mark if one brick had no space for a write.
        if notes.has(Note::Refused) && node.forget_indexed().is_ok() && self.brick == Brick::Up {
            (node.state.unclean, node.state.blamed_run, self.has_lost_disk) = (true, None, true);
            node.save_state()?;
            notes.remove(&[Note::Refused])?;
        }
        for defect in notes.defects().new_ones() {
            self.has_new_defect = true;
            self.react_to(node, defect)?;
            notes.defects().take(defect)?;
        }
        self.defects = notes.defects().all();
        self.was_failing = self.defects.iter().any(|it| it.has_lost_write());
        if notes.has(Note::Uninspected) || (self.defects.contains(&Defect::Gaps) && node.counts_as_current()) {
            self.brick = Brick::Down;
        } else if self.was_failing && self.brick != Brick::Down {
            self.brick = Brick::Failing;
        }
        Ok(())
    }

    fn react_to(&mut self, node: &mut Node<Linux>, defect: Defect) -> Result<()> {
        let text = match defect {
            Defect::Read(_) => "could not read a sector",
            Defect::Write(_) => "has refused a write",
            Defect::Header(_) | Defect::Other => "has had an I/O error",
            Defect::Damaged => "has returned damaged data",
            Defect::Gaps => "has lost shards of the image",
            Defect::Dead => return Ok(()),
        };
        self.note_error(node, text);
        if defect.has_lost_write() {
            self.count_strike();
        }
        if defect.has_lost_write() || defect == Defect::Gaps { self.doubt(node) } else { Ok(()) }
    }

    /// The service can get an error from each return of a disk that keeps failing. So from its third time in two hours
    /// on, the disk waits ever longer for its repair.
    fn count_strike(&mut self) {
        let (now, (count, at)) = (uptime(), &mut self.strikes);
        if now > *at + seconds(7200) {
            *count = 0;
        }
        if !std::mem::replace(&mut self.was_failing, true) {
            (*count, *at) = (*count + 1, now);
        }
        if *count > 2 {
            self.held_until = *at + seconds(2 << (*count).min(11));
        }
    }

    /// Stores the last error for `status` and the notifier, at most once a minute. It asks no file system for its device,
    /// because that may have shut down.
    fn note_error(&mut self, node: &Node<Linux>, text: &'static str) {
        if self.noted_error.is_some_and(|(noted, at)| noted == text && uptime() < at + seconds(60)) {
            return;
        }
        self.noted_error = Some((text, uptime()));
        let devices = self.bricks.iter().filter_map(|it| Some(mounts::containing(it)?.source.display().to_string()));
        let devices = Vec::from_iter(devices.collect::<BTreeSet<_>>()).join(",");
        log!("disk {devices} {text}");
        _ = node.host.stored.write(StoredFile::DiskError, &format!("{} {devices} {text}", unix_time()));
    }

    /// The checks that need no quick reaction. `are_equal` says that both replicas are current and clean.
    pub fn check_rarely(&mut self, node: &mut Node<Linux>, are_equal: bool) -> Result<()> {
        let is_thorough = uptime() >= self.thorough_at;
        self.janitor.take_answer::<()>();
        if !self.janitor.is_busy() {
            // An unclean replica gets a resync anyway. A result that arrives during that resync would cause a second one.
            let finds_leftovers = node.record.holder == Holder::Both && !node.state.unclean;
            let checks_key_blocks = is_thorough && node.counts_as_current();
            let chores = Chores {
                host: node.setup.host.clone(),
                finds_leftovers,
                reserves_logs: is_thorough,
                checks_key_blocks,
            };
            self.janitor.send(&self.bricks, Errand::Chores(chores));
        }
        if is_thorough {
            self.thorough_at = uptime() + seconds(60);
        }
        let becomes_indexed = are_equal && !node.host.stored.has(StoredFile::Indexed);
        match (is_thorough || becomes_indexed).then(|| self.ask(false, Errand::CheckIndices, &node.host.pace)).flatten()
        {
            Some(Ok(true)) if becomes_indexed => {
                node.host.stored.write(StoredFile::Indexed, &lockstep::OrDash(&node.replica()).to_string())
            }
            Some(Ok(false)) => node.forget_indexed(),
            _ => Ok(()),
        }
    }
}

fn update_identity(node: &mut Node<Linux>, stamps: Vec<String>) -> Result<()> {
    match node.identity.clone().filter(|it| !it.stamps.is_empty() && stamps.starts_with(&it.stamps)) {
        Some(identity) if identity.stamps == stamps => Ok(()),
        // The volume has got further bricks.
        Some(identity) => node.store_identity(Identity { stamps, ..identity }),
        None => {
            node.host.stored.remove(StoredFile::DiskError)?;
            node.notes.defects().all().into_iter().try_for_each(|it| node.notes.defects().remove(it))?;
            node.renew_identity(stamps)
        }
    }
}
