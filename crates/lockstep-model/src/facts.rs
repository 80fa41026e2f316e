//! The facts that a daemon gathers in a state. This mirrors `facts.rs` of the daemon.

use lockstep::{Checkpoint, Current, Facts, Link, Names, Peer, SystemDisk};

use crate::state::{Brick, Firewall, Holder, Lock, Phase, Report, Resync, Side, State, View, lower_epochs};
use crate::trial::Writes;

pub fn gather(state: &State, side: Side) -> Facts {
    let node = &state[side];
    let (mut own, mut peer) = (own_report(state, side), node.report);
    lower_epochs([&mut own.record, &mut peer.record]);
    let is_member = node.view == View::Member;
    let [link, peer_link] = links(state, side);
    Facts {
        epoch: own.record.epoch.into(),
        current: current(own.record.holder, side),
        brick: own.brick.into(),
        system_disk: node.system_disk,
        step: own.step,
        sealed: own.sealed,
        unclean: own.unclean,
        indexed: own.indexed,
        detached: own.detached,
        untouched: own.untouched,
        unmountable: node.unmountable,
        // A node learns only from its peer that it was restored.
        restored: peer.rejects,
        blamed: node.has_blamed,
        checkpoint: match state.keeper(side).and_then(|keeper| keeper.checkpoint) {
            None => Checkpoint::None,
            Some(checkpoint) if checkpoint.foreign || !is_member => Checkpoint::Foreign,
            Some(_) => Checkpoint::Common,
        },
        steady: state.keeper(side).is_none_or(|keeper| keeper.steady),
        first: side == Side::A,
        trusted: node.trusted,
        blames: node.brick != Brick::Down && (node.replica.blames_data || node.replica.blames_names),
        names: names(state, side),
        client: state.client.phase_on(side),
        mode: node.mode,
        link,
        overdue: node.overdue,
        cooling: false,
        stuck: node.lock == Lock::Leaked && node.step == Resync::Healing,
        ignored: state[side.other()].daemon_hangs,
        peer: match node.view {
            View::Unseen | View::Unknown => Peer::Unknown,
            View::Member => Peer::Member,
            View::Off => Peer::Off,
        },
        greeted: node.greeted && is_member,
        heard: peer.heard,
        peer_asks: peer.asks,
        peer_link,
        peer_epoch: peer.record.epoch.into(),
        peer_current: current(peer.record.holder, side),
        peer_brick: if is_member { peer.brick } else { Brick::Down }.into(),
        peer_step: peer.step,
        peer_sealed: peer.sealed,
        peer_unclean: peer.unclean,
        peer_indexed: peer.indexed,
        peer_detached: peer.detached,
        peer_untouched: peer.untouched,
        peer_restored: peer.restored,
        peer_ill: peer.ill,
    }
}

fn current(holder: Holder, own_side: Side) -> Current {
    match holder {
        Holder::None => Current::None,
        Holder::Both => Current::Both,
        Holder::Only(side) if side == own_side => Current::Me,
        Holder::Only(_) => Current::Peer,
    }
}

impl From<Brick> for lockstep::Brick {
    fn from(brick: Brick) -> Self {
        match brick {
            Brick::Up => Self::Up,
            Brick::Full => Self::Full,
            Brick::Failing => Self::Failing,
            Brick::Down => Self::Down,
        }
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
        ill: node.system_disk != SystemDisk::Working,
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
