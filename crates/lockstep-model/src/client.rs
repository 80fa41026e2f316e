//! The service's GlusterFS client: its connections, its quorum, and what its writes leave on the bricks.

use lockstep::Link;

use crate::event::{Event, Successors};
use crate::state::{Brick, Connection, Firewall, Holder, Life, Phase, SIDES, Side, State};

/// What happens to a write.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Outcome {
    Waits,
    Fails,
    Acknowledged,
}

impl State {
    fn is_blocked(&self, node: Side, brick: Side) -> bool {
        self[node].firewall != Firewall::Open && self[node].record.holder != Holder::Only(brick)
    }

    pub fn link(&self, brick: Side) -> Link {
        match (self.client.node, self.client.connection(brick)) {
            (None, _) | (_, Connection::Closed) => Link::Closed,
            (Some(node), Connection::Open) if self.reaches(node, brick) && !self.is_blocked(node, brick) => Link::Ok,
            _ => Link::Silent,
        }
    }

    pub fn hangs(&self) -> bool {
        SIDES.iter().any(|&brick| self.link(brick) == Link::Silent)
    }

    fn takes_writes(&self, brick: Side) -> bool {
        self.link(brick) == Link::Ok && self[brick].brick == Brick::Up && !self[brick].replica.missing
    }

    fn has_quorum(&self, counts: impl Fn(Side) -> bool) -> bool {
        if self.client.count_one { SIDES.into_iter().any(counts) } else { SIDES.into_iter().all(counts) }
    }

    fn is_connected(&self) -> bool {
        self.has_quorum(|brick| self.link(brick) != Link::Closed)
    }

    pub fn write_outcome(&self) -> Outcome {
        if self.client.phase != Phase::Mounted || self.client.paused || (self.is_connected() && self.hangs()) {
            Outcome::Waits
        } else if self.has_quorum(|brick| self.takes_writes(brick)) {
            Outcome::Acknowledged
        } else {
            Outcome::Fails
        }
    }

    pub fn writes_to_both(&self) -> bool {
        !self.client.paused && SIDES.iter().all(|&brick| self.takes_writes(brick))
    }

    /// Whether the client can read the file from this brick. It finds a missing file on the other brick.
    pub fn reads_from(&self, brick: Side) -> bool {
        let other = &self[brick.other()].replica;
        let is_avoided = self.link(brick.other()) != Link::Closed && (other.blames_data || self[brick].replica.missing);
        !self.client.paused && self.is_connected() && self.link(brick) == Link::Ok && !is_avoided
    }

    /// The firewall drops FIN and RST from a brick without which the client could go on.
    fn learns_of_close(&self, brick: Side) -> bool {
        self.client.node.is_some_and(|node| {
            let is_needed = self[node].firewall == Firewall::Rejects || self[node].record.holder == Holder::Only(brick);
            is_needed && self[brick].life != Life::Off && (node == brick || !self.storage_cut)
        })
    }

    /// The brick's end of the connection disappears.
    pub fn break_connection(&mut self, brick: Side) {
        if self.learns_of_close(brick) {
            self.client.close(brick);
        } else if self.client.connection(brick) == Connection::Open {
            self.client.connections[brick as usize] = Connection::Broken;
        }
    }

    /// A client asks the brick's glusterd for the port.
    fn can_connect(&self, node: Side, brick: Side) -> bool {
        self.reaches(node, brick) && self[brick].has_glusterd() && !self.is_blocked(node, brick)
    }

    pub fn run_post_op(&mut self) {
        if let Some(brick) = self.client.post_op.take().filter(|&brick| self.link(brick) == Link::Ok) {
            (self[brick].replica.dirty, self[brick].replica.blames_data) = (false, true);
        }
    }
}

pub fn events(next: &mut Successors<'_>) {
    let state = next.from;
    let Some(node) = state.client.node else { return };
    if state.client.phase == Phase::Mounting && state[node].has_glusterd() {
        next.add(Event::Mounts, node, |state| mount(state, node));
    }
    if state.client.phase != Phase::Mounted {
        return;
    }
    if state.contents.is_some() && state.writes_to_both() {
        // This is the moment of the post-op. Until then, the file is dirty.
        next.add(Event::WritesWithoutSync, node, |state| {
            for brick in SIDES {
                state.track(|contents| contents.write(brick));
                // The post-op brings the counter back to zero, and the brick then removes the entry.
                state[brick].replica.bare_entry = false;
            }
        });
    }
    for brick in SIDES {
        connection_events(next, node, brick);
        if state.client.post_op == Some(brick) && state.link(brick) == Link::Ok && !state.hangs() {
            next.add(Event::PostOp, brick, State::run_post_op);
        }
        // A write that both bricks take leaves no mark.
        if !state.client.paused && state.takes_writes(brick) && !state.takes_writes(brick.other()) {
            write_events(next, brick);
        }
    }
}

fn mount(state: &mut State, node: Side) {
    let mut mounted = *state;
    mounted.client.phase = Phase::Mounted;
    mounted.client.count_one = state[node].count_one;
    mounted.client.connections =
        SIDES.map(|brick| if state.can_connect(node, brick) { Connection::Open } else { Connection::Closed });
    if mounted.is_connected() {
        *state = mounted;
        state.mount_image(node);
    } else {
        state.client.phase = Phase::Waiting;
    }
}

fn connection_events(next: &mut Successors<'_>, node: Side, brick: Side) {
    let state = next.from;
    match state.client.connection(brick) {
        Connection::Closed if state.can_connect(node, brick) => {
            next.add(Event::ClientConnects, brick, |state| state.client.connections[brick as usize] = Connection::Open);
        }
        Connection::Broken if state.learns_of_close(brick) => {
            next.add(Event::ConnectionCloses, brick, |state| state.client.close(brick));
        }
        _ if state.link(brick) == Link::Silent => {
            next.add(Event::ConnectionTimesOut, brick, |state| state.client.close(brick));
        }
        _ => {}
    }
}

/// The writes that only this brick takes.
fn write_events(next: &mut Successors<'_>, brick: Side) {
    let (state, other) = (next.from, brick.other());
    if state.write_outcome() == Outcome::Acknowledged {
        next.add(Event::Writes, brick, |state| {
            (state[brick].replica.dirty, state[other].replica.stale) = (true, true);
            state.client.post_op = Some(brick);
        });
        next.add(Event::CreatesFile, brick, |state| {
            (state[brick].replica.blames_names, state[brick].replica.blames_data) = (true, true);
            let lacking = &mut state[other].replica;
            (lacking.stale, lacking.missing, lacking.unsynced_name) = (true, true, false);
        });
    } else if !state.client.count_one && state.is_connected() {
        // It is not acknowledged. Its pre-op has reached both bricks, or the client would not have sent it.
        next.add(Event::WritesToOneBrick, brick, |state| {
            state[brick].replica.dirty = true;
            state[other].replica.dirty |= state[other].replica.gap.is_none();
            state.track(|contents| contents.write_only(brick));
            state.client.post_op = Some(brick);
        });
        if state[other].brick == Brick::Failing && state.link(other) == Link::Ok {
            // GlusterFS can fail to mark a write that a disk has refused.
            next.add(Event::WritesToOneBrick, brick, |state| {
                state.track(|contents| contents.write_only(brick));
                state.refuse_write(other);
            });
        }
    }
}
