//! The reports that the daemons exchange as node attributes, and how they pass through Pacemaker.

use lockstep::{Brick, Peer, ReplicaId, Step};

use super::state::{Holder, Record, Run, Setup};
use crate::pacemaker::cib::state::CibNodeState;
use crate::pacemaker::partition;
use crate::{World, corosync};

/// A [`lockstep::Report`] with the numbers that a stored simulation has for its runs and replicas. The default stands in
/// for the report of a peer that is not a member.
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
    Report::received(&state.attributes.get(&setup.report_attribute)?.parse().ok()?)
}

/// Writes the report and the gate to the CIB. Returns whether that has changed anything.
pub fn publish(world: &mut World, setup: &Setup, report: &Report, gate: bool) -> bool {
    let Some(dc) = partition::dc_of(world, &setup.node) else { return false };
    let (report, gate) = (report.to_send().to_string(), if gate { "1" } else { "0" });
    let is_outdated = |state: &CibNodeState| {
        state.attributes.get(&setup.report_attribute) != Some(&report)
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
        attributes.insert(setup.report_attribute.clone(), report);
        attributes.insert(setup.gate_attribute.clone(), gate.to_owned());
        cib.record_status_change();
    }
    partition::replicate(world, &dc);
    true
}

impl Report {
    fn received(report: &lockstep::Report) -> Option<Self> {
        let lockstep::Report { brick, step, sealed, unclean, asks, detached, inherited, doubts, .. } = *report;
        let holder = match &report.record.holder {
            lockstep::Holder::None => Holder::None,
            lockstep::Holder::Both => Holder::Both,
            lockstep::Holder::Only(ReplicaId { node, id }) => Holder::Only(node.as_str().into(), id.parse().ok()?),
        };
        let record = Record { epoch: report.record.epoch, holder, since: report.record.since.try_into().ok()? };
        let (run, echo) = (Run::received(&report.run)?, report.echo.as_ref().and_then(Run::received));
        Some(Self { run, echo, record, brick, step, sealed, unclean, asks, detached, inherited, doubts })
    }

    fn to_send(&self) -> lockstep::Report {
        let Self { brick, step, sealed, unclean, asks, detached, inherited, doubts, .. } = *self;
        let holder = match &self.record.holder {
            Holder::None => lockstep::Holder::None,
            Holder::Both => lockstep::Holder::Both,
            Holder::Only(node, id) => lockstep::Holder::Only(ReplicaId { node: node.to_string(), id: id.to_string() }),
        };
        let since = self.record.since.try_into().unwrap_or_default();
        lockstep::Report {
            run: self.run.to_send(),
            echo: self.echo.map(Run::to_send),
            record: lockstep::Record { epoch: self.record.epoch, holder, since },
            brick,
            step,
            sealed,
            unclean,
            asks,
            detached,
            inherited,
            doubts,
            rejects: None,
            behind: false,
            indexed: false,
            untouched: false,
            ill: false,
            sluggish: false,
        }
    }
}

/// Pacemaker's process ID takes the place of the boot, because a simulated node never reuses one.
impl Run {
    fn received(run: &lockstep::Run) -> Option<Self> {
        let pacemaker = run.to_string().split('.').nth(1)?.parse().ok()?;
        Some(Self { replica: run.replica().parse().ok()?, pacemaker })
    }

    fn to_send(self) -> lockstep::Run {
        lockstep::Run::new(&self.replica.to_string(), &self.pacemaker.to_string(), "0", Some(0))
    }
}
