//! The service's `GlusterFS` client: its connections, its quorum, and the firewall in front of it.
//!
//! The client never reads the record. Like the real one, it acknowledges a write once `quorum-count` bricks have it.

use lockstep::{Link, Mode};

use super::state::{Client, Connection, LockstepState, Reach, Side};
use crate::gluster::state::{BrickRef, Volume};
use crate::host::disk::Process;
use crate::{NodeName, World, gluster};

/// How long TCP takes to repeat a packet three times. Only then does the daemon count a connection as silent.
const SILENCE_MS: u64 = 1500;

/// What happens to a request now.
#[derive(Debug, PartialEq, Eq)]
pub enum Access<'a> {
    Fails,
    Waits,
    /// The request reaches these bricks.
    Reaches(Vec<&'a BrickRef>),
}

/// The state of the protocol on `at`, if the service's client runs there.
fn state_with_client<'w>(world: &'w World, at: &NodeName, volume: &str) -> Option<(&'w LockstepState, &'w Client)> {
    let node = &world.nodes[at];
    let state = node.lockstep.get(volume)?;
    Some((state, state.volatile.client.as_ref().filter(|client| node.mounts.contains_key(&client.mount_point))?))
}

/// What happens to a request of the service on `at`. `None` if no lockstep client of the volume runs there.
#[must_use]
pub fn client_access<'w>(world: &'w World, at: &NodeName, volume: &str) -> Option<Access<'w>> {
    let (state, client) = state_with_client(world, at, volume)?;
    Some(state.access(world, world.nodes[at].volume(volume)?, client))
}

/// The bricks that have a write when the service's client on `at` acknowledges it. `None` if it does not.
pub fn acknowledging_bricks(world: &World, at: &NodeName, volume: &str) -> Option<Vec<BrickRef>> {
    let Access::Reaches(bricks) = client_access(world, at, volume)? else { return None };
    let (_, client) = state_with_client(world, at, volume)?;
    let bricks: Vec<BrickRef> = bricks.into_iter().filter(|brick| world.takes_writes(brick)).cloned().collect();
    let has_quorum = |set: &[BrickRef]| set.iter().filter(|brick| bricks.contains(brick)).count() >= client.count;
    world.nodes[at].volume(volume)?.bricks.chunks(2).all(has_quorum).then_some(bricks)
}

impl LockstepState {
    fn count(&self) -> usize {
        if self.volatile.count_one { 1 } else { 2 }
    }

    /// A client that has just mounted the volume. `None` if the mount would fail.
    pub(super) fn new_client(&self, world: &World, mount_point: &str) -> Option<Client> {
        let node = &world.nodes[&self.setup.node];
        let volume = node.volume(&self.setup.volume).filter(|volume| volume.started() && node.serves())?;
        let client = self.connected_client(world, volume, mount_point);
        client.has_quorum().then_some(client)
    }

    fn connected_client(&self, world: &World, volume: &Volume, mount_point: &str) -> Client {
        let connections = volume.bricks.iter().map(|brick| self.connect(world, brick)).collect();
        Client { mount_point: mount_point.to_owned(), inherited: false, count: self.count(), connections }
    }

    /// Whether another resource agent has mounted the volume at the service's mount point.
    pub(super) fn has_plain_client(&self, world: &World) -> bool {
        let mount = world.nodes[&self.setup.node].mounts.get(&self.setup.mount_point);
        self.volatile.client.is_none() && mount.is_some_and(|it| it.fstype == "fuse.glusterfs")
    }

    /// Updates the client to the current time. It runs without the daemon, too.
    pub(super) fn run_client(&mut self, world: &World) {
        let Some(mut client) = self.volatile.client.take() else { return };
        let node = &world.nodes[&self.setup.node];
        let (Some(mount), Some(volume)) = (node.mounts.get(&client.mount_point), node.volume(&self.setup.volume))
        else {
            return;
        };
        if client.count != self.count() && node.serves() {
            client.count = self.count();
        }
        client.connections.resize(volume.bricks.len(), None);
        let now = world.clock_ms;
        for (brick, slot) in volume.bricks.iter().zip(&mut client.connections) {
            match slot {
                Some(connection) if self.answers(world, brick, connection) => connection.silent_since_ms = None,
                Some(connection) => {
                    let timeout_ms = 1000 * gluster::client::client_timeout(world, &volume.name, mount);
                    let has_timed_out = now >= *connection.silent_since_ms.get_or_insert(now) + timeout_ms;
                    if has_timed_out || self.receives_reset(world, brick, connection) {
                        *slot = self.connect(world, brick);
                    }
                }
                None => *slot = self.connect(world, brick),
            }
        }
        self.volatile.client = Some(client);
    }

    /// The node of a brick and its process, if packets pass between the client and that node.
    fn path_to<'w>(&self, world: &'w World, brick: &BrickRef) -> Option<(&'w NodeName, Option<Process>)> {
        let is_allowed = self.volatile.reach == Reach::Both || self.is_current(brick);
        let node = world.node_with(&brick.uuid).filter(|node| is_allowed && world.reaches(&self.setup.node, node))?;
        Some((node, world.nodes[node].directory(&brick.path).and_then(|directory| directory.process)))
    }

    fn is_current(&self, brick: &BrickRef) -> bool {
        self.volatile.current_side == Some(self.setup.side_of(brick))
    }

    /// A client asks the brick's glusterd for the port.
    fn connect(&self, world: &World, brick: &BrickRef) -> Option<Connection> {
        let (node, process) = self.path_to(world, brick)?;
        let process = process.filter(|process| !process.hangs && world.nodes[node].serves())?;
        Some(Connection { process, silent_since_ms: None })
    }

    fn answers(&self, world: &World, brick: &BrickRef, connection: &Connection) -> bool {
        self.path_to(world, brick).is_some_and(|(_, process)| process == Some(connection.process))
    }

    /// The firewall drops FIN and RST from a brick without which the client could go on.
    fn receives_reset(&self, world: &World, brick: &BrickRef, connection: &Connection) -> bool {
        let has_ended = |process: Option<Process>| process.is_none_or(|process| process.pid != connection.process.pid);
        if self.is_current(brick) {
            self.path_to(world, brick).is_some_and(|(_, process)| has_ended(process))
        } else {
            self.volatile.reach == Reach::Current
        }
    }

    /// The daemon's view of the client's connections to the bricks of one node.
    pub(super) fn judge_link(&self, world: &World, volume: &Volume, side: Side) -> Link {
        let judge = |connection: &Option<Connection>| match connection.map(|it| it.silent_since_ms) {
            None => Link::Closed,
            Some(Some(since_ms)) if world.clock_ms >= since_ms + SILENCE_MS => Link::Silent,
            Some(_) => Link::Ok,
        };
        let connections = self.volatile.client.iter().flat_map(|client| &client.connections).zip(&volume.bricks);
        let of_side = connections.filter(|(_, brick)| self.setup.side_of(brick) == side);
        of_side.map(|(connection, _)| judge(connection)).max().unwrap_or(Link::Closed)
    }

    pub(super) fn close_connections(&mut self, world: &World, side: Side) {
        let bricks = world.nodes[&self.setup.node].volume(&self.setup.volume).into_iter().flat_map(|it| &it.bricks);
        let connections = self.volatile.client.iter_mut().flat_map(|client| &mut client.connections);
        for (connection, _) in connections.zip(bricks).filter(|(_, brick)| self.setup.side_of(brick) == side) {
            *connection = None;
        }
    }

    /// Returns whether the client has confirmed the count. It fetches its volfile from the local glusterd.
    pub(super) fn set_count(&mut self, world: &World, count: usize) -> bool {
        self.volatile.count_one = count == 1;
        let Some(client) = &mut self.volatile.client else { return true };
        if world.nodes[&self.setup.node].serves() {
            client.count = count;
        }
        client.count == count
    }

    fn access<'w>(&self, world: &World, volume: &'w Volume, client: &Client) -> Access<'w> {
        if self.volatile.mode == Mode::Paused {
            return Access::Waits;
        }
        if !client.has_quorum() {
            return Access::Fails;
        }
        let open = volume.bricks.iter().zip(&client.connections).filter_map(|(brick, it)| Some((brick, it.as_ref()?)));
        let answering = open.map(|(brick, connection)| self.answers(world, brick, connection).then_some(brick));
        answering.collect::<Option<_>>().map_or(Access::Waits, Access::Reaches)
    }
}
