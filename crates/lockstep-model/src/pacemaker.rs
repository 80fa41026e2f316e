//! Pacemaker: membership, fencing, the delivery of reports, and the placement of the service.

use lockstep::Decision;

use crate::event::{Event, Successors};
use crate::facts::{gather, own_report};
use crate::faults::cut_power;
use crate::state::{Client, Life, Phase, Record, Report, Side, State, SystemDisk, View};

impl State {
    pub fn is_one_cluster(&self) -> bool {
        !self.corosync_cut && self.nodes.iter().all(|node| node.life == Life::Up)
    }

    /// Whatever a node knows about its peer ends with its run.
    pub fn end_run(&mut self, side: Side) {
        let node = &mut self[side];
        node.life = Life::WithoutPacemaker;
        node.lose_sight(View::Unseen);
        node.restart_resync();
        (node.trusted, node.greeted) = (false, false);
        self[side.other()].report_is_of_this_run = false;
    }

    /// The daemon begins a new run, and Pacemaker goes on.
    pub fn begin_run(&mut self, side: Side) {
        let life = self[side].life;
        self.end_run(side);
        self[side].life = life;
    }

    /// A run names its replica, so a new replica starts a new run.
    pub fn renew(&mut self, side: Side) {
        self.begin_run(side);
        let node = &mut self[side];
        (node.record, node.sealed, node.unclean, node.restored) = (Record::default(), false, true, false);
        (node.indexed, node.unmountable) = (false, false);
        self.drop_checkpoint(side);
        self.track(|contents| contents.markers[side as usize] = false);
        if let Some(keeper) = self.keeper_mut(side.other()) {
            keeper.peer_is_renewed = true;
        }
    }
}

pub fn events(next: &mut Successors<'_>, side: Side, decision: Decision) {
    let state = next.from;
    if state[side].life != Life::Up {
        return;
    }
    if state.is_one_cluster() {
        let report = Report { asks: decision.asks, ..own_report(state, side) };
        if !state[side].daemon_hangs {
            next.add(Event::ReportArrives, side, |state| deliver(state, side, report));
        }
    } else {
        membership_events(next, side);
    }
    // Its Corosync falls silent, and the peer fences it.
    if decision.leaves && state.is_one_cluster() && gather(state, side).has_successor() {
        fence(next, Event::FencesPeer, side.other());
    }
    // Pacemaker needs its disk.
    if state[side].system_disk == SystemDisk::Hung {
        return;
    }
    if state.client.node.is_none() && matches!(state[side].view, View::Member | View::Off) {
        // Pacemaker avoids a node on which the start has failed.
        let is_eligible = decision.gate && !state[side].unmountable;
        let event = if is_eligible { Event::ServiceStarts } else { Event::ServiceStartsOnStaleGate };
        next.add(event, side, |state| (state.client.node, state.client.phase) = (Some(side), Phase::Waiting));
    }
    // A service cannot stop while its files hang.
    if state.client.node == Some(side) && !state.hangs() {
        next.add(if decision.gate { Event::ServiceStops } else { Event::GateStopsService }, side, |state| {
            state.run_post_op();
            state.client = Client::default();
        });
    }
}

fn deliver(state: &mut State, sender: Side, report: Report) {
    if state[sender].view != View::Member {
        state[sender].view = View::Unknown;
    }
    if let Some(keeper) = state.keeper_mut(sender.other()) {
        keeper.read_report();
    }
    let receiver = &mut state[sender.other()];
    if !receiver.report_is_of_this_run {
        (receiver.greeted, receiver.has_blamed) = (false, false);
    }
    (receiver.view, receiver.report, receiver.report_is_of_this_run) = (View::Member, report, true);
}

fn membership_events(next: &mut Successors<'_>, side: Side) {
    match next.from[side].view {
        View::Member => next.add(Event::MissesPeer, side, |state| state[side].lose_sight(View::Unknown)),
        View::Unknown => fence(next, Event::FencesPeer, side),
        // This needs a third vote. If the peer runs, it is a fault, or the nodes could fence each other for ever.
        View::Unseen if next.from[side.other()].life == Life::Off => fence(next, Event::FencesPeer, side),
        View::Unseen | View::Off => {}
    }
}

pub fn fence(next: &mut Successors<'_>, event: Event, side: Side) {
    for loses_cache in [false, true] {
        next.add(event, side, |state| {
            cut_power(state, side.other(), loses_cache);
            state[side].lose_sight(View::Off);
        });
    }
}
