//! The actions that the rules choose from, as in `actions.sh`. Nothing interrupts a simulated action.

use lockstep::{Action, Compares, Decision, Mode, Phase, Step};

use super::facts::{LONGEST_PAUSE_MS, Observation};
use super::state::{HealStart, Holder, LockstepState, Reach, Run, Side};
use crate::World;
use crate::gluster::bricks;
use crate::gluster::state::BrickRef;
use crate::world::timestamps;

/// How long the service runs undisturbed after a pause, if the resync needs another one.
const COOLING_MS: u64 = 30_000;

impl LockstepState {
    /// Returns whether the action has succeeded.
    pub(super) fn act(&mut self, world: &mut World, decision: Decision, seen: &Observation) -> bool {
        let Some(action) = decision.action else { return false };
        let Observation { facts, peer } = seen;
        let next_even = facts.epoch.max(facts.peer_epoch) / 2 * 2 + 2;
        let state = &mut self.volatile;
        state.clean |= decision.cleans;
        match action {
            // See the list of simplifications in `mod.rs`.
            Action::Renew | Action::Fence | Action::Trim => return false,
            Action::Greet => (state.noted_run, state.step) = (Some(peer.run), Step::Start),
            Action::Trust => state.trusted = true,
            Action::Yield => {
                self.write_record(world, next_even, Holder::Only(self.setup.peer.clone(), peer.run.replica));
            }
            Action::Begin => self.write_record(world, facts.peer_epoch + 1, Holder::Both),
            Action::Claim => self.write_record(world, next_even, self.own_replica()),
            Action::Reopen => self.write_record(world, facts.epoch + 2, self.record.holder.clone()),
            Action::Release => {
                self.end_resync();
                self.write_record(world, facts.epoch + 1, Holder::Both);
            }
            Action::Adopt => self.adopt(world, seen),
            Action::GoAlone => return self.go_alone(world),
            Action::Reset => return self.reset(world),
            Action::Grant => return self.grant(world),
            Action::Seal => return self.seal(world, facts.client),
            Action::Resume => state.mode = Mode::Together,
            Action::Disconnect => self.close_connections(world, Side::Peer),
            Action::Clear => self.clear(world),
            Action::Blame => self.blame(world, peer.run, decision.compares),
            Action::Named => state.step = Step::Named,
            Action::Close => state.step = Step::Closing,
            Action::Heal => {
                state.step = Step::Healing;
                self.volatile.heal_start =
                    Some(HealStart { at_ms: world.clock_ms, entries: self.entries_to_heal(world) });
            }
            Action::Healed => state.step = Step::Healed,
            Action::Sync => state.step = Step::Synced,
        }
        true
    }

    pub(super) fn write_record(&mut self, world: &World, epoch: u64, holder: Holder) {
        (self.volatile.runs_healer, self.volatile.step) = (false, Step::Start);
        if holder != self.record.holder {
            self.record.since = timestamps::seconds(world, &self.setup.node, world.clock_ms);
        }
        (self.record.epoch, self.record.holder) = (epoch, holder);
    }

    fn adopt(&mut self, world: &World, Observation { peer, .. }: &Observation) {
        if peer.record.holder == Holder::Both {
            self.end_resync();
        }
        let since = if peer.record.holder == self.record.holder { self.record.since } else { peer.record.since };
        self.write_record(world, peer.record.epoch, peer.record.holder.clone());
        self.record.since = since;
    }

    fn end_resync(&mut self) {
        let state = &mut self.volatile;
        (state.blamed_run, state.cool_until_ms, state.heal_start) = (None, 0, None);
    }

    fn go_alone(&mut self, world: &World) -> bool {
        (self.volatile.reads_from, self.volatile.reach) = (self.volatile.current_side, Reach::Held);
        if !self.set_count(world, 1) {
            return false;
        }
        (self.volatile.reach, self.volatile.mode) = (Reach::Current, Mode::Alone);
        let outdated = if self.volatile.current_side == Some(Side::Own) { Side::Peer } else { Side::Own };
        self.close_connections(world, outdated);
        true
    }

    fn reset(&mut self, world: &World) -> bool {
        self.volatile.reads_from = None;
        if !self.set_count(world, 2) {
            return false;
        }
        (self.volatile.reach, self.volatile.mode) = (Reach::Both, Mode::Together);
        true
    }

    fn grant(&mut self, world: &World) -> bool {
        let is_ready = if self.volatile.mode == Mode::Alone {
            self.volatile.reach = Reach::Current;
            self.set_count(world, 1)
        } else {
            self.reset(world)
        };
        if let Some(request) = &mut self.volatile.request {
            request.granted = is_ready;
        }
        is_ready
    }

    fn seal(&mut self, world: &World, client: Phase) -> bool {
        if client == Phase::Mounted {
            let (state, now) = (&mut self.volatile, world.clock_ms);
            (state.mode, state.paused_ms) = (Mode::Paused, now);
            state.cool_until_ms = now + LONGEST_PAUSE_MS + COOLING_MS;
        }
        if !self.set_count(world, 2) {
            return false;
        }
        (self.volatile.reach, self.volatile.sealed_epoch) = (Reach::Both, Some(self.record.epoch));
        true
    }

    fn clear(&mut self, world: &mut World) {
        for (own, _) in self.brick_pairs(world) {
            bricks::on_brick(world, &own, |directory| directory.blames.clear());
        }
        if self.volatile.step == Step::Start {
            self.volatile.step = Step::Cleared;
        }
    }

    /// Marks the files that differ, and the root directory. The comparison itself takes no time here.
    fn blame(&mut self, world: &mut World, peer_run: Run, compares: Compares) {
        if compares != Compares::Nothing {
            for (own, other) in self.brick_pairs(world) {
                let Some(key) = world.brick_key(&other.uuid, &other.path) else { continue };
                let other_files = world.brick(&other.uuid, &other.path).map_or(0, |(_, directory)| directory.files);
                bricks::on_brick(world, &own, |directory| {
                    let pending = directory.blames.entry(key).or_default();
                    *pending = (directory.files.abs_diff(other_files) + 1).max(*pending);
                });
            }
            self.volatile.blamed_run = Some(peer_run);
        }
        self.volatile.step = Step::Naming;
    }

    pub(super) fn brick_pairs(&self, world: &World) -> Vec<(BrickRef, BrickRef)> {
        let volume = self.setup.volume_on(&world.nodes[&self.setup.node]);
        volume.iter().flat_map(|it| self.setup.pairs(it)).map(|(own, other)| (own.clone(), other.clone())).collect()
    }
}
