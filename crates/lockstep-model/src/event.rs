//! Everything that can happen, and how the checks treat it.

use crate::state::{Side, State};

/// The paragraphs are the classes, in the order of `Class`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event {
    DaemonActs,
    ReportArrives,
    MissesPeer,
    FencesPeer,
    ServiceStarts,
    GateStopsService,
    Mounts,
    ClientConnects,
    ConnectionCloses,
    PostOp,
    HealsNames,
    HealsData,
    GlusterdRestarts,
    ProposesCheckpoint,
    ConfirmsCheckpoint,
    AcceptsCheckpoint,
    WithdrawsProposal,
    WatchesClock,
    SetsIndexed,

    PauseExpires,

    Writes,
    CreatesFile,
    WritesToOneBrick,
    WritesWithoutSync,

    ServiceStartsOnStaleGate,
    ServiceStops,
    ConnectionTimesOut,

    Boots,
    PacemakerStarts,
    BrickRecovers,
    StorageNetworkReturns,
    CorosyncNetworkReturns,

    LosesPower,
    BothLosePower,
    StorageNetworkFails,
    CorosyncNetworkFails,
    BrickDies,
    BrickHangs,
    BrickFills,
    VolumeFillsAndIsFreed,
    BrickResetsConnection,
    BrickFailsFsync,
    ClientLeaksLock,
    BrickIsReplaced,
    ReturnsToSnapshot,
    GlusterdDies,
    DaemonCrashes,
    CorosyncDies,
    PacemakerShutsDown,
    FencesPeerWithThirdVote,
    Reboots,
    ClockIsSet,
    DiskLosesCache,
    DiskRefusesWrite,
    BrickLosesFile,
    SystemDiskFails,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Class {
    /// It happens in the end if it stays possible.
    Progress,
    /// It can happen at any time. The liveness checks count on it only if nothing else makes progress.
    Timer,
    /// It can happen for ever, or never.
    Load,
    /// It can happen any number of times, but not for ever.
    Disturbance,
    /// It ends a fault.
    Repair,
    /// It counts against the number of faults.
    Fault,
}

impl Event {
    pub(crate) fn class(self) -> Class {
        match self as u8 {
            number if number < Self::PauseExpires as u8 => Class::Progress,
            number if number < Self::Writes as u8 => Class::Timer,
            number if number < Self::ServiceStartsOnStaleGate as u8 => Class::Load,
            number if number < Self::Boots as u8 => Class::Disturbance,
            number if number < Self::LosesPower as u8 => Class::Repair,
            _ => Class::Fault,
        }
    }
}

#[derive(Clone, Copy)]
pub struct Transition {
    pub event: Event,
    pub side: Side,
    pub next: State,
}

/// Collects the transitions from one state.
pub struct Successors<'a> {
    pub from: &'a State,
    pub found: &'a mut Vec<Transition>,
}

impl Successors<'_> {
    pub fn add(&mut self, event: Event, side: Side, change: impl FnOnce(&mut State)) {
        let mut next = *self.from;
        change(&mut next);
        next.normalize();
        self.found.push(Transition { event, side, next });
    }
}
