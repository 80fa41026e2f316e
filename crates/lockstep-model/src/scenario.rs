//! The scenarios: where a search starts, which events it allows, and what it demands beyond the promise.

use crate::client::Outcome;
use crate::event::{Class, Event, Transition};
use crate::properties::has_survivor;
use crate::state::{Phase, SIDES, Side, State};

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
}

impl Scenario {
    pub(crate) fn faults(self) -> u8 {
        match self {
            Self::Faults(count) | Self::Restless(count) => count,
            Self::Failover | Self::Session | Self::HungDaemon => 1,
            Self::Takeover | Self::PendingHeal => 0,
        }
    }

    pub(crate) fn initial_states(self) -> Vec<State> {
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
        match self {
            Self::Restless(_) => {
                let sides = SIDES.into_iter();
                let states =
                    sides.flat_map(|side| [State::healthy, State::takeover, with_pending_heal].map(|f| f(side)));
                states.chain([State::first_start()]).collect()
            }
            Self::Takeover => SIDES.map(State::takeover).into(),
            Self::Faults(_) | Self::Failover | Self::Session => SIDES.map(State::healthy).into(),
            Self::HungDaemon => SIDES.map(with_hung_standby).into(),
            Self::PendingHeal => SIDES.map(with_pending_heal).into(),
        }
    }

    pub(crate) fn allows(self, from: &State, &Transition { event, side, .. }: &Transition) -> bool {
        match (self, event.class()) {
            (Self::Failover | Self::Session | Self::Takeover | Self::HungDaemon, Class::Disturbance) => false,
            (Self::HungDaemon, Class::Fault) => {
                event == Event::StorageNetworkFails || (event == Event::BrickDies && from[side].daemon_hangs)
            }
            // Once the fault is repaired, nothing would end the hang.
            (Self::HungDaemon, Class::Repair) => from.nodes.iter().all(|node| !node.daemon_hangs),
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
            _ => true,
        }
    }

    pub(crate) fn counts_disturbances(self) -> bool {
        matches!(self, Self::Faults(_))
    }

    pub(crate) fn violation(self, state: &State) -> Option<&'static str> {
        let is_interrupted = state.client.phase != Phase::Mounted || state.write_outcome() == Outcome::Fails;
        match self {
            Self::Session | Self::Takeover if is_interrupted => Some("the service is interrupted"),
            Self::Takeover if state.client.count_one => Some("the service runs on one replica"),
            _ => None,
        }
    }

    /// Whether the service must come back from this state although no fault is repaired.
    pub(crate) fn demands_service(self, state: &State) -> bool {
        !matches!(self, Self::Faults(_) | Self::Restless(_)) || has_survivor(state)
    }
}
