//! The reports that the daemons exchange as node attributes, and how they pass through Pacemaker.

use std::fmt;

use lockstep::{Brick, Peer, Step};

use super::state::{Holder, Record, Run, Setup};
use crate::pacemaker::cib::state::CibNodeState;
use crate::pacemaker::partition;
use crate::{World, corosync};

const BRICKS: [(Brick, &str); 3] = [(Brick::Up, "up"), (Brick::Full, "full"), (Brick::Down, "down")];
const STEPS: [(Step, &str); 8] = [
    (Step::Start, "start"),
    (Step::Naming, "naming"),
    (Step::Named, "named"),
    (Step::Closing, "closing"),
    (Step::Healing, "healing"),
    (Step::Healed, "healed"),
    (Step::Cleared, "cleared"),
    (Step::Synced, "synced"),
];

/// The default stands in for the report of a peer that is not a member.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[allow(clippy::struct_excessive_bools, reason = "they are the fields of the attribute, one for one")]
pub struct Report {
    pub run: Run,
    /// The run of the other node that the sender has noted.
    pub echo: Option<Run>,
    pub record: Record,
    pub brick: Brick,
    pub step: Step,
    pub sealed: bool,
    pub unclean: bool,
    pub asks: bool,
    /// Whether no client on the sender's node writes to the outdated brick.
    pub detached: bool,
    pub inherited: bool,
    pub doubts: bool,
}

/// The peer's state and its report, as this node's Pacemaker has them.
pub fn read_peer(world: &World, setup: &Setup) -> (Peer, Report) {
    match peer_state(world, setup) {
        Some(state) if state.online && state.member => {
            report_in(state, setup).map_or_else(Default::default, |report| (Peer::Member, report))
        }
        Some(state) if state.is_down() && !state.presumed_down => (Peer::Off, Report::default()),
        _ => Default::default(),
    }
}

/// Whether Pacemaker shows the peer as down without evidence that it is off.
pub fn doubts_peer_is_off(world: &World, setup: &Setup) -> bool {
    peer_state(world, setup).is_some_and(|state| state.is_down() && state.presumed_down)
}

fn peer_state<'a>(world: &'a World, setup: &Setup) -> Option<&'a CibNodeState> {
    partition::cib(world, &setup.node)?.status.get(&setup.peer)
}

fn report_in(state: &CibNodeState, setup: &Setup) -> Option<Report> {
    Report::parse(state.attributes.get(&setup.report_attribute)?)
}

/// Writes the report and the gate to the CIB. Returns whether that has changed anything.
pub fn publish(world: &mut World, setup: &Setup, report: &Report, gate: bool) -> bool {
    let Some(dc) = partition::dc_of(world, &setup.node) else { return false };
    let gate = if gate { "1" } else { "0" };
    let is_outdated = |state: &CibNodeState| {
        state.attributes.get(&setup.report_attribute) != Some(&report.to_string())
            || state.attributes.get(&setup.gate_attribute).is_none_or(|published| published != gate)
    };
    let published = world.nodes[&dc].pacemaker.cib.as_ref().and_then(|cib| cib.status.get(&setup.node));
    // Corosync delivers no message while it waits for a silent member.
    let delivers = corosync::daemon::running_daemon(world, &setup.node).is_some_and(|it| it.unreachable.is_empty());
    if !delivers || !published.is_some_and(is_outdated) {
        return false;
    }
    let daemon = world.node_mut(&setup.node).pacemaker.daemon.as_mut();
    let Some(daemon) = daemon.filter(|daemon| daemon.joined_ms.is_some()) else { return false };
    // The heal gate's agent has the same attribute, and runs until the service has switched to lockstep.
    daemon.attributes.insert(setup.gate_attribute.clone(), gate.to_owned());
    if let Some(cib) = &mut world.node_mut(&dc).pacemaker.cib {
        let attributes = &mut cib.status.entry(setup.node.clone()).or_default().attributes;
        attributes.insert(setup.report_attribute.clone(), report.to_string());
        attributes.insert(setup.gate_attribute.clone(), gate.to_owned());
        cib.record_status_change();
    }
    partition::replicate(world, &dc);
    true
}

impl Report {
    fn parse(text: &str) -> Option<Self> {
        let mut fields = text.split(',');
        let mut next = || fields.next();
        Some(Self {
            run: Run::parse(next()?)?,
            echo: Run::parse(next()?),
            record: Record {
                epoch: next()?.parse().ok()?,
                holder: Holder::parse(next()?)?,
                since: next()?.parse().ok()?,
            },
            brick: value_of(&BRICKS, next()?)?,
            step: value_of(&STEPS, next()?)?,
            sealed: next()? == "true",
            unclean: next()? == "true",
            asks: next()? == "true",
            detached: next()? == "true",
            inherited: next()? == "true",
            doubts: next()? == "true",
        })
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { run, echo, record: Record { epoch, holder, since }, sealed, unclean, asks, detached, .. } = self;
        let echo = echo.map_or_else(|| "-".to_owned(), |run| run.to_string());
        let (brick, step) = (name_of(&BRICKS, &self.brick), name_of(&STEPS, &self.step));
        write!(f, "{run},{echo},{epoch},{holder},{since},{brick},{step},")?;
        write!(f, "{sealed},{unclean},{asks},{detached},{},{},-", self.inherited, self.doubts)
    }
}

fn value_of<T: Copy>(names: &[(T, &str)], name: &str) -> Option<T> {
    names.iter().find(|(_, known)| *known == name).map(|(value, _)| *value)
}

fn name_of<T: PartialEq>(names: &[(T, &'static str)], value: &T) -> &'static str {
    names.iter().find(|(known, _)| known == value).map_or("-", |(_, name)| name)
}

impl Run {
    fn parse(text: &str) -> Option<Self> {
        let (replica, pacemaker) = text.split_once('.')?;
        Some(Self { replica: replica.parse().ok()?, pacemaker: pacemaker.parse().ok()? })
    }
}

impl fmt::Display for Run {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.replica, self.pacemaker)
    }
}

impl Holder {
    fn parse(text: &str) -> Option<Self> {
        match text {
            "both" => Some(Self::Both),
            "none" => Some(Self::None),
            _ => text.split_once('@').and_then(|(node, id)| Some(Self::Only(node.into(), id.parse().ok()?))),
        }
    }
}

impl fmt::Display for Holder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::None => f.write_str("none"),
            Self::Both => f.write_str("both"),
            Self::Only(node, id) => write!(f, "{node}@{id}"),
        }
    }
}
