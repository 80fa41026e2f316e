//! The actions that the rules choose from. Each can be interrupted at any point, and is then chosen again.

use std::time::Duration;

use lockstep::{
    Action, Brick, Compares, Current, Decision, Facts, Holder, Mode, OrDash, Phase, Record, ReplicaId, Report, Step,
};

use super::host::{Effect, Host};
use super::node::Node;
use super::state::Reach;
use super::workers::Purpose;
use crate::error::{Kind, Result, fail};
use crate::notes::Note;
use crate::resync::{Scope, Task};
use crate::system::time::seconds;

pub const LONGEST_PAUSE: Duration = seconds(8);
/// How long the service runs undisturbed after a pause, if the resync needs another one.
const COOLING: Duration = seconds(30);

/// The facts of a round, and what the actions need beside them.
#[derive(Clone, Debug, Default)]
pub struct Situation {
    pub facts: Facts,
    /// The report of a peer that is a member.
    pub peer: Option<Report>,
    /// That of a resource agent that wants to mount.
    pub request: String,
    /// Whether this node's disk has a generation of the peer's run that no earlier snapshot of the peer can have.
    pub would_detect_snapshot: bool,
}

impl Situation {
    fn report(&self) -> Result<&Report> {
        self.peer.as_ref().ok_or_else(|| Kind::Other.because("the peer has no report"))
    }

    pub fn peer_replica(&self, node: &str) -> Option<ReplicaId> {
        self.peer.as_ref().map(|it| ReplicaId { node: node.to_owned(), id: it.run.replica().to_owned() })
    }
}

impl<H: Host> Node<H> {
    /// Runs the action of the decision, and saves the state that it has reached.
    pub fn act(&mut self, now: &Situation, decision: &Decision) -> Result<()> {
        self.state.unclean &= !decision.cleans;
        let result = decision.action.map_or(Ok(()), |action| self.run(action, now, decision));
        result.and(self.save_state())
    }

    fn run(&mut self, action: Action, now: &Situation, decision: &Decision) -> Result<()> {
        let facts = &now.facts;
        // The first even number after both records.
        let next_epoch = facts.epoch.max(facts.peer_epoch) / 2 * 2 + 2;
        match action {
            Action::Renew => self.renew(),
            Action::Greet => self.greet(now.report()?),
            Action::Trust => {
                self.state.trusted = true;
                Ok(())
            }
            Action::Yield => self.hand_to(now.peer_replica(&self.setup.peer), next_epoch, facts),
            Action::Claim => self.hand_to(self.replica().cloned(), next_epoch, facts),
            Action::Begin => self.write_record(facts.peer_epoch + 1, Holder::Both, None, facts.client),
            Action::Release => {
                self.adopt(Record { epoch: facts.epoch + 1, holder: Holder::Both, since: self.host.unix_time() }, facts)
            }
            Action::Adopt => self.adopt(now.report()?.record.clone(), facts),
            Action::Reopen => self.reopen(facts),
            // Pacemaker reports the result, as the fact `peer`.
            Action::Fence => {
                self.asking_since = self.host.uptime();
                self.host.apply(Effect::Fence)
            }
            Action::Reset => self.reset(facts.current),
            Action::GoAlone => self.go_alone(facts.current),
            Action::Grant => self.grant(now),
            Action::Seal => self.seal(facts),
            Action::Resume => self.host.apply(Effect::Resume).map(|()| self.state.mode = Mode::Together),
            Action::Disconnect => self.host.apply(Effect::CloseConnections(&self.addresses.peer)),
            Action::Trim => self.trim(),
            Action::Clear => self.clear(facts, decision),
            Action::Blame => self.blame(now, decision),
            Action::Named => self.named(decision),
            Action::Close => self.close(),
            Action::Heal => self.heal(),
            // An empty index is no proof, because the disk may have been full for a moment.
            Action::Healed => self.work(action, vec![Task::Recheck]).map(|()| self.state.step = Step::Healed),
            Action::Sync => self.sync(),
        }
    }
}

/// The records.
impl<H: Host> Node<H> {
    fn renew(&mut self) -> Result<()> {
        self.host.apply(Effect::StopHealer)?;
        self.renew_identity(self.identity.iter().flat_map(|it| it.stamps.clone()).collect())
    }

    fn greet(&mut self, peer: &Report) -> Result<()> {
        self.host.apply(Effect::StopHealer)?;
        (self.state.noted_run, self.state.step) = (Some(peer.run.clone()), Step::Start);
        self.notes.remove(&[Note::Problem])
    }

    fn hand_to(&mut self, replica: Option<ReplicaId>, epoch: u64, facts: &Facts) -> Result<()> {
        let Some(replica) = replica else { fail!("that replica is unknown") };
        self.write_record(epoch, Holder::Only(replica), None, facts.client)
    }

    fn adopt(&mut self, Record { epoch, holder, since }: Record, facts: &Facts) -> Result<()> {
        if holder == Holder::Both {
            self.end_resync()?;
        }
        self.write_record(epoch, holder, Some(since), facts.client)?;
        self.note_together(facts)
    }

    /// Each new record removes the note first. No mark may be older than the list of the image's server.
    fn note_together(&self, facts: &Facts) -> Result<()> {
        let is_together = self.record.holder == Holder::Both && !facts.blames;
        if is_together { self.notes.set(Note::Together) } else { self.notes.remove(&[Note::Together]) }
    }

    fn reopen(&mut self, facts: &Facts) -> Result<()> {
        let Facts { step, peer_step, link, peer_link, .. } = facts;
        self.was_stuck = facts.stuck;
        if facts.mode == Mode::Paused {
            let problem = format!("its pause took too long, at step {step}/{peer_step} with links {link}/{peer_link}");
            _ = self.notes.write(Note::Problem, problem);
            self.doubts_ports |= !facts.reaches_both();
        }
        self.write_record(facts.epoch + 2, self.record.holder.clone(), None, facts.client)
    }

    fn end_resync(&mut self) -> Result<()> {
        (self.state.blamed_run, self.state.cool_until) = (None, Duration::ZERO);
        (self.doubts_ports, self.was_stuck) = (false, false);
        self.notes.remove(&[Note::Problem, Note::Reason, Note::Undecided, Note::Accepted])
    }
}

/// The service's client.
impl<H: Host> Node<H> {
    /// The count is 1 only while the client cannot reach the stale brick. Its requests to that brick fail only afterwards,
    /// so that none of them fails as a whole.
    fn go_alone(&mut self, current: Current) -> Result<()> {
        self.state.reads_from =
            Some(if current == Current::Me { &self.setup.host } else { &self.setup.peer_host }.clone());
        self.set_reach(Reach::Held, current)?;
        self.set_count(1)?;
        self.set_reach(Reach::Current, current)?;
        let stale = self.sides(current)[1].to_vec();
        self.host.apply(Effect::CloseConnections(&stale))?;
        self.host.apply(Effect::Unpause).map(|()| self.state.mode = Mode::Alone)
    }

    /// A write that only one of two full bricks accepts has failed, but programs can read it. If the client goes on with the
    /// other brick, a file can shrink, and PostgreSQL then misses rows. So the service restarts as soon as it has room.
    pub fn note_failed_writes(&self, facts: &Facts, action: Option<Action>) -> Result<()> {
        let leaves_a_brick =
            (action, facts.client, facts.mode) == (Some(Action::GoAlone), Phase::Mounted, Mode::Together);
        match if facts.current == Current::Peer { facts.peer_brick } else { facts.brick } {
            Brick::Full if leaves_a_brick => self.notes.set(Note::Diverged),
            Brick::Up => self.notes.rename(Note::Diverged, Note::Remount),
            _ => Ok(()),
        }
    }

    fn reset(&mut self, current: Current) -> Result<()> {
        self.state.reads_from = None;
        self.set_count(2)?;
        self.set_reach(Reach::Both, current)?;
        self.host.apply(Effect::Unpause).map(|()| self.state.mode = Mode::Together)
    }

    /// The volfile is missing or outdated after a reboot. The permission turns the fact `untouched` into a trial, and the
    /// resource agent turns it back only if the image has not mounted. So every other outcome ends that fact.
    fn grant(&mut self, now: &Situation) -> Result<()> {
        if self.state.mode == Mode::Alone {
            self.set_reach(Reach::Current, now.facts.current)?;
            self.set_count(1)?;
            self.host.apply(Effect::ReleaseLocksOf(&self.addresses.peer))?;
        } else {
            self.reset(now.facts.current)?;
        }
        self.note_together(&now.facts)?;
        self.notes.remove(&[Note::Trial])?;
        self.notes.rename(Note::Untouched, Note::Trial)?;
        self.host.apply(Effect::Permit(&now.request))
    }

    /// The client is idle and needs both bricks before it reaches the stale one.
    fn seal(&mut self, facts: &Facts) -> Result<()> {
        if facts.client == Phase::Mounted {
            (self.state.mode, self.state.paused_at) = (Mode::Paused, self.host.uptime());
            self.state.cool_until = self.state.paused_at + self.host.scale(LONGEST_PAUSE) + COOLING;
            self.save_state()?;
            self.host.apply(Effect::Pause)?;
        }
        self.set_count(2)?;
        self.set_reach(Reach::Both, facts.current)?;
        self.state.sealed_epoch = Some(facts.epoch);
        Ok(())
    }
}

/// The steps of a resync.
impl<H: Host> Node<H> {
    fn work(&mut self, action: Action, tasks: Vec<Task>) -> Result<()> {
        let runs = [self.state.run.clone(), self.state.noted_run.clone()];
        self.host.apply(Effect::Work(&Purpose { action, epoch: self.record.epoch, runs, tasks }))
    }

    /// If something else fills the brick, this repeats for a long time. So it waits ten times as long as it has worked.
    fn trim(&mut self) -> Result<()> {
        let now = self.host.uptime();
        if now >= self.trim_at {
            if !self.host.has_job() {
                self.trim_at = now;
            }
            self.work(Action::Trim, vec![Task::Trim])?;
            self.trim_at = now + seconds(5) + now.saturating_sub(self.trim_at) * 10;
        }
        fail!(Busy: "the stale brick is still full")
    }

    fn clear(&mut self, facts: &Facts, decision: &Decision) -> Result<()> {
        let is_first = facts.step == Step::Start;
        let resync = format!("{}-{}-{}", facts.epoch, OrDash(&self.state.run), OrDash(&self.state.noted_run));
        let tasks = [
            (facts.are_both_indexed(), Task::TrustIndices),
            // Only the listing of all shards shows that a blank one lacks its data.
            (is_first && facts.unclean && !facts.are_both_indexed(), Task::AddBlanks),
            (is_first && facts.unmountable, Task::RequestImage),
            (is_first, Task::List(resync)),
            (decision.clears_dirty, Task::HandOverDirty),
            (true, Task::HandOverBlame),
            (true, Task::Sync),
        ];
        self.work(Action::Clear, tasks.into_iter().filter(|it| it.0).map(|it| it.1).collect())?;
        if is_first {
            self.state.step = Step::Cleared;
        }
        Ok(())
    }

    /// The marks stay until they are healed, so a further epoch needs new ones only if the peer has restarted.
    fn blame(&mut self, now: &Situation, decision: &Decision) -> Result<()> {
        if !now.would_detect_snapshot {
            fail!(Busy: "it waits for a generation of the peer");
        }
        let scope = match decision.compares {
            Compares::Nothing => None,
            Compares::Others => Some(Scope::without_checkpoint()),
            Compares::Changes => Some(self.checkpoints.scope()),
            Compares::All => Some(self.checkpoints.begin_full_comparison(&self.setup, now, decision.resumable)?),
        };
        let (peer_run, compares) = (&now.report()?.run, scope.is_some());
        let resync = format!("{}-{peer_run}-{}", now.facts.epoch, OrDash(&self.state.run));
        let comparison = scope.into_iter().flat_map(|it| [Task::Compare(resync.clone(), it), Task::BlameDirty]);
        let trust = now.facts.are_both_indexed().then_some(Task::TrustIndices);
        self.work(Action::Blame, trust.into_iter().chain([Task::Mend, Task::BlameDirty]).chain(comparison).collect())?;
        if compares {
            self.state.blamed_run = Some(peer_run.clone());
        }
        self.state.step = Step::Naming;
        Ok(())
    }

    /// Syncing now leaves little for the pause.
    fn named(&mut self, decision: &Decision) -> Result<()> {
        if !decision.finds_locks {
            self.notes.remove(&[Note::Locks])?;
        }
        self.work(
            Action::Named,
            [Task::Sync].into_iter().chain(decision.finds_locks.then_some(Task::FindLocks)).collect(),
        )?;
        self.host.apply(Effect::FinishHealer).map(|()| self.state.step = Step::Named)
    }

    /// Only a healer that starts after this step can find that no names are left.
    fn close(&mut self) -> Result<()> {
        self.host.apply(Effect::FinishHealer)?;
        self.work(Action::Close, vec![Task::BlameDirty, Task::ClearDirty, Task::ReleaseLocks])?;
        self.state.step = Step::Closing;
        Ok(())
    }

    /// From this step on, only the marks keep the client from reading stale files. They must survive a power cut.
    fn heal(&mut self) -> Result<()> {
        self.work(Action::Heal, vec![Task::Sync])?;
        self.host.apply(Effect::FinishHealer).map(|()| self.state.step = Step::Healing)
    }

    fn sync(&mut self) -> Result<()> {
        self.work(Action::Sync, vec![Task::RemoveListing, Task::RequireShards, Task::Sync])?;
        self.forget_unmountable().map(|()| self.state.step = Step::Synced)
    }
}
