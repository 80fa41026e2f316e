//! The scenarios: where a search starts, which events it allows, and what it demands beyond the promise.

use crate::client::Outcome;
use crate::event::{Class, Event, Transition};
use crate::properties::has_survivor;
use crate::state::{Phase, SIDES, Side, State};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scenario {
    /// A healthy cluster has up to this many faults. Each disturbance counts as a fault.
    Faults(u8),
    /// A new or a healthy cluster has up to this many faults, and any number of disturbances.
    Restless(u8),
    /// A healthy cluster has one fault that leaves a node. The service must come back without a repair.
    Failover,
    /// A healthy cluster has one common fault. The service must not notice it, or the resync.
    Session,
    /// The first start finds a replica that GlusterFS has marked as stale.
    PendingHeal,
}

impl Scenario {
    pub(crate) fn faults(self) -> u8 {
        match self {
            Self::Faults(count) | Self::Restless(count) => count,
            Self::Failover | Self::Session => 1,
            Self::PendingHeal => 0,
        }
    }

    pub(crate) fn initial_states(self) -> Vec<State> {
        let with_pending_heal = |source: Side| {
            let mut state = State::first_start();
            (state[source].replica.blames_data, state[source.other()].replica.stale) = (true, true);
            state
        };
        match self {
            Self::Restless(_) => vec![State::healthy(Side::A), State::healthy(Side::B), State::first_start()],
            Self::Faults(_) | Self::Failover | Self::Session => SIDES.map(State::healthy).into(),
            Self::PendingHeal => SIDES.map(with_pending_heal).into(),
        }
    }

    pub(crate) fn allows(self, from: &State, &Transition { event, side, .. }: &Transition) -> bool {
        match (self, event.class()) {
            (Self::Failover | Self::Session, Class::Disturbance) => false,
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
        (self == Self::Session && is_interrupted).then_some("the service is interrupted")
    }

    /// Whether the service must come back from this state although no fault is repaired.
    pub(crate) fn demands_service(self, state: &State) -> bool {
        !matches!(self, Self::Faults(_) | Self::Restless(_)) || has_survivor(state)
    }
}
