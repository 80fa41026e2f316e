//! Gathers the facts for the rules from the simulated cluster, as the daemon does on a node.

use lockstep::{Brick, Current, Facts, Link, Names, Peer, Phase, Step};

use super::report::{self, Report};
use super::state::{Holder, Identity, LockstepState, Reach, Record, Run, Setup, Side};
use crate::World;
use crate::gluster::bricks;
use crate::gluster::state::{BrickRef, Volume};
use crate::host::disk::LocalFilesystem;
use crate::systemd::names::PACEMAKER;
use crate::world::node::Node;

pub const LONGEST_PAUSE_MS: u64 = 8000;

/// The result of one round's queries.
pub struct Observation {
    pub facts: Facts,
    pub peer: Report,
}

impl LockstepState {
    /// `None` if the daemon cannot work yet, because its bricks have never run.
    pub(super) fn observe(&mut self, world: &World) -> Option<Observation> {
        let volume = self.setup.volume_on(&world.nodes[&self.setup.node])?;
        let (brick, blames) = self.read_bricks(world, volume);
        self.read_run(world)?;
        let (membership, peer) = report::read_peer(world, &self.setup);
        let peer_replica = (membership == Peer::Member).then_some(peer.run.replica);
        let current = self.interpret(&self.record.holder, peer_replica);
        self.volatile.current_side = match current {
            Current::Me => Some(Side::Own),
            Current::Peer => Some(Side::Peer),
            // While this node's brick is replaced, it has no record, and its client stays with the peer.
            Current::None if self.volatile.reads_from == Some(Side::Peer) => Some(Side::Peer),
            Current::None | Current::Both | Current::Lost => None,
        };
        let state = &self.volatile;
        let mut facts = Facts {
            epoch: self.record.epoch,
            current,
            brick,
            step: state.step,
            sealed: state.sealed_epoch == Some(self.record.epoch),
            unclean: !state.clean,
            first: self.setup.first,
            trusted: state.trusted,
            blames,
            client: self.phase(),
            mode: state.mode,
            // No simulated client leaks a lock.
            stuck: false,
            // A simulated image mounts from each replica.
            unmountable: false,
            overdue: world.clock_ms > state.paused_ms + LONGEST_PAUSE_MS,
            cooling: world.clock_ms < state.cool_until_ms,
            peer: membership,
            greeted: state.noted_run == Some(peer.run),
            heard: peer.echo == Some(state.run),
            peer_epoch: peer.record.epoch,
            peer_current: self.interpret(&peer.record.holder, peer_replica),
            peer_brick: peer.brick,
            peer_step: peer.step,
            peer_sealed: peer.sealed,
            peer_unclean: peer.unclean,
            peer_detached: peer.detached,
            blamed: state.blamed_run == Some(peer.run),
            peer_asks: peer.asks,
            ..Facts::default()
        };
        (facts.link, facts.peer_link) = self.read_links(world, volume, &facts);
        facts.names = self.read_names(world, volume, &facts);
        facts.detached = matches!(facts.client, Phase::None | Phase::Waiting) || state.reach == Reach::Current;
        Some(Observation { facts, peer })
    }

    /// The facts `brick` and `blames`.
    fn read_bricks(&mut self, world: &World, volume: &Volume) -> (Brick, bool) {
        let node = &world.nodes[&self.setup.node];
        let (mut brick, mut blames, mut stamps) = (Brick::Up, false, Vec::new());
        for (own, _) in self.setup.pairs(volume) {
            let filesystem = node.filesystem(&own.path);
            let Some(directory) = filesystem.and_then(|it| it.directories.get(&own.path)).filter(|it| it.indexed)
            else {
                self.volatile.clean = false;
                return (Brick::Down, blames);
            };
            if directory.process.is_none_or(|process| process.hangs) {
                return (Brick::Down, blames);
            }
            if filesystem.is_some_and(LocalFilesystem::is_full) {
                brick = Brick::Full;
            }
            blames |= !directory.blames.is_empty();
            stamps.push(directory.indexed_ms);
        }
        if let Some(identity) = self.identity.as_mut().filter(|identity| stamps.starts_with(&identity.stamps)) {
            identity.stamps = stamps;
        } else {
            self.identity = Some(Identity { id: world.clock_ms, stamps });
            self.record = Record::default();
            self.volatile.clean = false;
        }
        (brick, blames)
    }

    /// Whatever this node has learned about its peer ends with its Pacemaker.
    fn read_run(&mut self, world: &World) -> Option<()> {
        let node = &world.nodes[&self.setup.node];
        let unit = node.units.get(PACEMAKER).filter(|_| node.pacemaker.daemon.is_some());
        let run = Run { replica: self.identity.as_ref()?.id, pacemaker: unit.map_or(0, |unit| unit.pid) };
        let state = &mut self.volatile;
        if state.run != run {
            (state.run, state.trusted, state.noted_run, state.step) = (run, false, None, Step::Start);
        }
        Some(())
    }

    /// `peer_replica` is known only while the peer is a member.
    fn interpret(&self, holder: &Holder, peer_replica: Option<u64>) -> Current {
        match holder {
            Holder::None => Current::None,
            Holder::Both => Current::Both,
            _ if *holder == self.own_replica() => Current::Me,
            Holder::Only(node, id) if *node == self.setup.peer && peer_replica.is_none_or(|it| it == *id) => {
                Current::Peer
            }
            Holder::Only(..) => Current::Lost,
        }
    }

    fn phase(&self) -> Phase {
        match (&self.volatile.request, &self.volatile.client) {
            (Some(request), _) if request.granted => Phase::Mounting,
            (Some(_), _) => Phase::Waiting,
            (None, Some(_)) => Phase::Mounted,
            (None, None) => Phase::None,
        }
    }

    /// The facts `link` and `peer_link`.
    fn read_links(&self, world: &World, volume: &Volume, facts: &Facts) -> (Link, Link) {
        let is_member = facts.peer == Peer::Member;
        let peer_accepts_clients =
            || is_member && world.nodes[&self.setup.peer].serves() && world.reaches(&self.setup.node, &self.setup.peer);
        let (mut own, mut peer) = match facts.client {
            Phase::Mounted => (self.judge_link(world, volume, Side::Own), self.judge_link(world, volume, Side::Peer)),
            Phase::Waiting if !peer_accepts_clients() => (Link::Ok, Link::Closed),
            _ => (Link::Ok, Link::Ok),
        };
        let is_unusable = |brick, other| brick == Brick::Down || (brick, other) == (Brick::Full, Brick::Up);
        if is_unusable(facts.brick, facts.peer_brick) {
            own = Link::Closed;
        }
        if is_member && is_unusable(facts.peer_brick, facts.brick) {
            peer = Link::Closed;
        }
        (own, peer)
    }

    /// A simulated brick only counts its pending entries. So names take no time to heal, if the healer can connect.
    fn read_names(&self, world: &World, volume: &Volume, facts: &Facts) -> Names {
        let is_connected = || {
            let mut pairs = self.setup.pairs(volume);
            pairs.any(|(own, other)| bricks::heals_now(world, own, other).is_some())
        };
        match facts.step {
            _ if facts.brick == Brick::Down => Names::Many,
            Step::Naming | Step::Named | Step::Closing if !facts.blames => Names::None,
            Step::Naming | Step::Named if is_connected() => Names::Few,
            Step::Closing if is_connected() => Names::None,
            _ => Names::Many,
        }
    }
}

impl Setup {
    /// The volume, if each of its replica sets has one brick on each of the two hosts.
    pub(super) fn volume_on<'a>(&self, node: &'a Node) -> Option<&'a Volume> {
        let is_pair = |set: &[BrickRef]| {
            set.len() == 2 && [&self.host, &self.peer_host].iter().all(|host| set.iter().any(|it| it.host == **host))
        };
        node.volume(&self.volume).filter(|volume| volume.replica == 2 && volume.bricks.chunks(2).all(is_pair))
    }
}
