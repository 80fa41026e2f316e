//! The scenarios: where a search starts, which events it allows, and what it demands beyond the promise.

use crate::client::Outcome;
use crate::contents::{Contents, Safeguard};
use crate::event::{Class, Event, Transition};
use crate::keeper::Keeper;
use crate::properties::{has_survivor, is_healthy};
use crate::state::{Phase, SIDES, Side, State, SystemDisk};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scenario {
    /// A healthy cluster has up to this many faults. Each disturbance counts as a fault.
    Faults(u8),
    /// A cluster has up to this many faults, and any number of disturbances. It is new, healthy, or moves to lockstep.
    Restless(u8),
    /// A healthy cluster has one fault that leaves a node. The service must come back without a repair.
    Failover,
    /// A healthy cluster has one common fault. The service must not notice it, or the resync.
    Session,
    /// A running service moves to lockstep. It must not notice that, and never run on one replica.
    Takeover,
    /// The first start finds a replica that GlusterFS has marked as stale.
    PendingHeal,
    /// The standby's daemon hangs or cannot store its record, and then its link or its brick fails.
    HungDaemon,
    /// The system disk of a node fails for good, and then the storage network, a brick or that node may fail too. The
    /// service must write again, and not on a node that hangs.
    IllNode,
    /// Like `Faults`, but one fault can be that of a system disk. Only safety holds then.
    Illnesses(u8),
    /// Like `Faults`, with data that is not synced, checkpoints, clock steps and clean reboots.
    Checkpoints(u8),
    /// Like `Checkpoints`, but only with these kinds of faults, and with fewer races.
    Series(u8, &'static [Event]),
    /// A node loses power while its peer has a checkpoint. The service runs on the peer. No full comparison
    /// may follow.
    PowerCut,
    /// Up to two clean reboots, also of both nodes at once. No full comparison may follow.
    Reboots,
    /// The standby loses power twice, also before the first checkpoint. Only one full comparison may read the file.
    InterruptedComparison,
    /// Like `Series`, but the file is a shard of an image.
    Image(u8, &'static [Event]),
    /// Both nodes lose power while the service writes to an image. No full comparison may follow.
    ImagePowerCut,
    /// The image does not mount from the standby's replica, and the active node loses power. Pacemaker fences it, and
    /// starts the service on the standby before it is back. The service must return, with two good replicas.
    Unmountable,
    /// Like `Faults`, but the image does not mount from one replica. That can be the only current one for good.
    Damaged(u8),
}

impl Scenario {
    pub(crate) fn faults(self) -> u8 {
        match self {
            Self::Faults(count)
            | Self::Restless(count)
            | Self::Damaged(count)
            | Self::Illnesses(count)
            | Self::Checkpoints(count)
            | Self::Series(count, _)
            | Self::Image(count, _) => count,
            Self::Failover
            | Self::Session
            | Self::HungDaemon
            | Self::PowerCut
            | Self::ImagePowerCut
            | Self::Unmountable => 1,
            Self::Reboots | Self::InterruptedComparison | Self::IllNode => 2,
            Self::Takeover | Self::PendingHeal => 0,
        }
    }

    pub(crate) fn initial_states(self, omitted: Option<Safeguard>) -> Vec<State> {
        let with_pending_heal = |source: Side| {
            let mut state = State::first_start();
            (state[source].replica.blames_data, state[source.other()].replica.stale) = (true, true);
            // Before the first record, only this mark shows which replica is stale. No rule can replace a lost one.
            state[source].replica.blames_on_disk = true;
            state
        };
        let with_hung_standby = |active: Side| {
            let mut state = State::healthy(active);
            state[active.other()].daemon_hangs = true;
            state
        };
        let with_damage = |active: Side, damaged: Side| {
            let mut state = State::healthy(active);
            state[damaged].replica.damaged = true;
            state
        };
        let with_contents = |comparisons_left| {
            let contents = SIDES.map(|keeper| Some(Contents::new(keeper, self.is_image(), comparisons_left, omitted)));
            SIDES
                .into_iter()
                .filter(|&active| active == Side::A || !self.is_coarse())
                .flat_map(|active| contents.map(|contents| State { contents, ..State::healthy(active) }))
                .collect()
        };
        match self {
            Self::Restless(_) => {
                let sides = SIDES.into_iter();
                let states =
                    sides.flat_map(|side| [State::healthy, State::takeover, with_pending_heal].map(|f| f(side)));
                states.chain([State::first_start()]).collect()
            }
            Self::Unmountable => SIDES.map(|active| with_damage(active, active.other())).into(),
            Self::Damaged(_) => SIDES.iter().flat_map(|&active| SIDES.map(|it| with_damage(active, it))).collect(),
            Self::Takeover => SIDES.map(State::takeover).into(),
            Self::Faults(_) | Self::Failover | Self::Session | Self::IllNode | Self::Illnesses(_) => {
                SIDES.map(State::healthy).into()
            }
            Self::HungDaemon => SIDES.map(with_hung_standby).into(),
            Self::PendingHeal => SIDES.map(with_pending_heal).into(),
            Self::Checkpoints(_) | Self::Series(..) | Self::Image(..) => with_contents(None),
            Self::PowerCut | Self::Reboots | Self::ImagePowerCut => with_contents(Some(0)),
            Self::InterruptedComparison => with_contents(Some(1)),
        }
    }

    pub(crate) fn allows(self, from: &State, &Transition { event, side, .. }: &Transition) -> bool {
        let ill = SIDES.into_iter().find(|&side| from[side].system_disk != SystemDisk::Working);
        match (self, event.class()) {
            (
                Self::Failover | Self::Session | Self::Takeover | Self::HungDaemon | Self::Unmountable | Self::IllNode,
                Class::Disturbance,
            ) => false,
            (Self::IllNode, Class::Fault) => match event {
                Event::SystemDiskFails => is_healthy(from) && ill.is_none(),
                Event::StorageNetworkFails => ill.is_some(),
                Event::BrickDies | Event::BrickFills | Event::LosesPower => ill == Some(side),
                _ => false,
            },
            (Self::Illnesses(_), Class::Fault) => event != Event::DiskRefusesWrite,
            _ if event == Event::SystemDiskFails => false,
            (Self::Unmountable, Class::Fault) => event == Event::LosesPower && from.client.node == Some(side),
            (Self::Unmountable, Class::Repair) => from[side.other()].unmountable,
            (Self::HungDaemon, Class::Fault) => {
                event == Event::StorageNetworkFails || (event == Event::BrickDies && from[side].daemon_hangs)
            }
            // Once the fault is repaired, nothing would end the hang.
            (Self::HungDaemon, Class::Repair) => from.nodes.iter().all(|node| !node.daemon_hangs),
            (Self::Faults(_) | Self::Restless(_) | Self::Damaged(_), Class::Fault) => event != Event::DiskRefusesWrite,
            (Self::Failover, Class::Fault) => event != Event::BothLosePower,
            (Self::Session, Class::Fault) => match event {
                Event::LosesPower | Event::PacemakerShutsDown => from.client.node != Some(side),
                Event::StorageNetworkFails
                | Event::BrickDies
                | Event::BrickHangs
                | Event::BrickResetsConnection
                | Event::GlusterdDies
                | Event::DaemonCrashes => true,
                _ => false,
            },
            (_, class) if self.is_coarse() && (class == Class::Disturbance || event == Event::CreatesFile) => false,
            (Self::PowerCut, Class::Disturbance) => false,
            // If the service returns to the crashed node, that node can become the source, without a checkpoint.
            (Self::PowerCut, _) if event == Event::ServiceStarts => from.keeper(side).is_some(),
            (Self::Series(_, faults) | Self::Image(_, faults), Class::Fault) => faults.contains(&event),
            (Self::ImagePowerCut, Class::Fault) => event == Event::BothLosePower,
            (Self::PowerCut, Class::Fault) => {
                event == Event::LosesPower && from.keeper(side.other()).is_some_and(Keeper::has_usable_checkpoint)
            }
            (Self::Reboots, Class::Fault) => event == Event::Reboots,
            (Self::InterruptedComparison, Class::Fault) => {
                event == Event::LosesPower && from.client.node != Some(side) && from.keeper(side).is_none()
            }
            _ => true,
        }
    }

    pub(crate) fn counts_disturbances(self) -> bool {
        matches!(self, Self::Faults(_) | Self::Damaged(_) | Self::Illnesses(_)) || self.tracks_contents()
    }

    fn tracks_contents(self) -> bool {
        matches!(self, Self::Checkpoints(_) | Self::PowerCut) || self.is_coarse()
    }

    fn is_image(self) -> bool {
        matches!(self, Self::Image(..) | Self::ImagePowerCut)
    }

    /// Such a scenario leaves out the races that others cover, and so has room for more faults. The service starts on
    /// `A` and creates no file, nothing disturbs it, and some events are prompt.
    fn is_coarse(self) -> bool {
        matches!(self, Self::Series(..) | Self::Reboots | Self::InterruptedComparison) || self.is_image()
    }

    /// Whether this transition comes before all others, and before any fault.
    pub(crate) fn is_prompt(self, from: &State, &Transition { event, side, .. }: &Transition) -> bool {
        self.is_coarse()
            && match event {
                Event::DaemonActs => {
                    from[side].pending.is_some()
                        || !from[side].greeted
                        || !from[side].trusted
                        || from.client.phase_on(side) == Phase::Waiting
                }
                Event::ReportArrives
                | Event::MissesPeer
                | Event::Mounts
                | Event::ClientConnects
                | Event::ConnectionCloses
                | Event::PostOp
                | Event::SetsIndexed
                | Event::WithdrawsProposal => true,
                _ => false,
            }
    }

    pub(crate) fn violation(self, state: &State) -> Option<&'static str> {
        let is_interrupted = state.client.phase != Phase::Mounted || state.write_outcome() == Outcome::Fails;
        match self {
            Self::Session | Self::Takeover if is_interrupted => Some("the service is interrupted"),
            Self::Takeover if state.client.count_one => Some("the service runs on one replica"),
            _ if state.contents.is_some_and(|contents| contents.comparisons_left == Some(-1)) => {
                Some("a resync reads unchanged files")
            }
            _ => None,
        }
    }

    /// Whether the service must come back from this state although no fault is repaired.
    pub(crate) fn demands_service(self, state: &State) -> bool {
        if self == Self::Unmountable {
            return false;
        }
        !(matches!(self, Self::Faults(_) | Self::Restless(_)) || self.tracks_contents()) || has_survivor(state)
    }
}
