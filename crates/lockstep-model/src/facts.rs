//! The facts that a daemon gathers in a state. This mirrors `facts.sh`.

use std::fmt::Debug;

use crate::client::Link;
use crate::state::{Brick, Firewall, Holder, Lock, Mode, Phase, Report, Resync, Side, State, View, lower_epochs};
use crate::trial::Writes;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Names {
    Many,
    Few,
    None,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Checkpoint {
    None,
    Common,
    Foreign,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Facts {
    side: Side,
    own: Report,
    trusted: bool,
    blames: bool,
    names: Names,
    client: Phase,
    mode: Mode,
    links: [Link; 2],
    overdue: bool,
    stuck: bool,
    blamed: bool,
    checkpoint: Checkpoint,
    steady: bool,
    unmountable: bool,
    ignored: bool,
    view: View,
    greeted: bool,
    peer: Report,
}

impl Facts {
    pub fn gather(state: &State, side: Side) -> Self {
        let node = &state[side];
        let (mut own, mut peer) = (own_report(state, side), node.report);
        // A node learns only from its peer that it was restored.
        (own.heard, own.rejects, own.restored) = (false, false, peer.rejects);
        if node.view != View::Member {
            peer.brick = Brick::Down;
        }
        lower_epochs([&mut own.record, &mut peer.record]);
        Self {
            side,
            own,
            trusted: node.trusted,
            blames: node.brick != Brick::Down && (node.replica.blames_data || node.replica.blames_names),
            names: names(state, side),
            client: state.client.phase_on(side),
            mode: node.mode,
            links: links(state, side),
            overdue: node.overdue,
            stuck: node.lock == Lock::Leaked && node.step == Resync::Healing,
            blamed: node.has_blamed,
            checkpoint: match state.keeper(side).and_then(|keeper| keeper.checkpoint) {
                None => Checkpoint::None,
                Some(checkpoint) if checkpoint.foreign || node.view != View::Member => Checkpoint::Foreign,
                Some(_) => Checkpoint::Common,
            },
            steady: state.keeper(side).is_none_or(|keeper| keeper.steady),
            unmountable: node.unmountable,
            ignored: state[side.other()].daemon_hangs,
            view: if node.view == View::Unseen { View::Unknown } else { node.view },
            greeted: node.greeted && node.view == View::Member,
            peer,
        }
    }

    /// The facts as assignments for the shell.
    pub fn assignments(&self) -> String {
        let current = |report: &Report| match report.record.holder {
            Holder::None => "none",
            Holder::Both => "both",
            Holder::Only(side) if side == self.side => "me",
            Holder::Only(_) => "peer",
        };
        let twins = |prefix: &str, report: &Report| {
            let Report { record, brick, step, sealed, unclean, indexed, untouched, detached, restored, .. } = report;
            format!(
                "{prefix}epoch={} {prefix}current={} {prefix}brick={brick:?} {prefix}step={step:?} \
                 {prefix}sealed={sealed} {prefix}unclean={unclean} {prefix}detached={detached} \
                 {prefix}restored={restored} {prefix}indexed={indexed} {prefix}untouched={untouched}",
                record.epoch,
                current(report)
            )
        };
        let others: [(&str, &dyn Debug); 20] = [
            ("first", &(self.side == Side::A)),
            ("trusted", &self.trusted),
            ("blames", &self.blames),
            ("names", &self.names),
            ("client", &self.client),
            ("mode", &self.mode),
            ("link", &self.links[0]),
            ("peer_link", &self.links[1]),
            ("overdue", &self.overdue),
            ("stuck", &self.stuck),
            ("blamed", &self.blamed),
            ("checkpoint", &self.checkpoint),
            ("steady", &self.steady),
            ("unmountable", &self.unmountable),
            ("ignored", &self.ignored),
            ("cooling", &false),
            ("peer", &self.view),
            ("greeted", &self.greeted),
            ("heard", &self.peer.heard),
            ("peer_asks", &self.peer.asks),
        ];
        let others = others.map(|(name, value)| format!("{name}={value:?}")).join(" ");
        format!("{} {} {others}", twins("", &self.own), twins("peer_", &self.peer)).to_lowercase()
    }
}

/// The report of a node, before the rules have set `asks`.
pub fn own_report(state: &State, side: Side) -> Report {
    let node = &state[side];
    let has_client = matches!(state.client.phase_on(side), Phase::Mounting | Phase::Mounted);
    let has_leftovers =
        node.record.holder == Holder::Both && node.replica.is_listed_as_dirty() && state.client.post_op.is_none();
    Report {
        heard: node.greeted && node.report_is_of_this_run,
        record: node.record,
        brick: node.brick,
        step: node.step,
        sealed: node.sealed,
        unclean: node.unclean || has_leftovers,
        indexed: node.indexed,
        untouched: node.writes == Writes::None,
        asks: false,
        restored: node.restored,
        rejects: node.report.restored && node.report_is_of_this_run,
        detached: matches!(node.record.holder, Holder::Only(_)) && (!has_client || node.firewall == Firewall::Rejects),
    }
}

fn names(state: &State, side: Side) -> Names {
    let node = &state[side];
    if !matches!(node.step, Resync::Naming | Resync::Closing) || !node.serves() {
        Names::Many
    } else if !node.replica.blames_names {
        Names::None
    } else if state.reaches(side, side.other()) {
        Names::Few
    } else {
        Names::Many
    }
}

/// The facts `link` and `peer_link`.
fn links(state: &State, side: Side) -> [Link; 2] {
    let node = &state[side];
    let is_member = node.view == View::Member;
    let mut links = match state.client.phase_on(side) {
        Phase::Mounted => [state.link(side), state.link(side.other())],
        Phase::Waiting if !is_member || state.storage_cut || !state[side.other()].has_glusterd() => {
            [Link::Ok, Link::Closed]
        }
        _ => [Link::Ok; 2],
    };
    let is_unusable = |owner, brick, other| match brick {
        Brick::Down => true,
        Brick::Full => other == Brick::Up,
        Brick::Failing => other == Brick::Up && node.record.holder != Holder::Only(owner),
        Brick::Up => false,
    };
    if is_unusable(side, node.brick, if is_member { node.report.brick } else { Brick::Down }) {
        links[0] = Link::Closed;
    }
    if is_member && is_unusable(side.other(), node.report.brick, node.brick) {
        links[1] = Link::Closed;
    }
    links
}
