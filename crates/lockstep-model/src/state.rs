//! The state of the two nodes. It is small and has one form for each situation, so that a search can visit all of it.

use std::ops::{Index, IndexMut};

pub use lockstep::{Mode, Phase, Step as Resync, SystemDisk};

use crate::contents::{Contents, Safeguard};
pub use crate::side::{SIDES, Side};
use crate::trial::Writes;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Holder {
    #[default]
    None,
    Both,
    Only(Side),
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Record {
    pub epoch: u8,
    pub holder: Holder,
}

impl Record {
    pub fn includes(self, side: Side) -> bool {
        self.holder == Holder::Both || self.holder == Holder::Only(side)
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Life {
    #[default]
    Off,
    WithoutPacemaker,
    Up,
}

/// The fact `brick`. A brick that hangs is down.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Brick {
    #[default]
    Up,
    Full,
    /// It refuses writes, and serves reads.
    Failing,
    Down,
}

/// A file that a brick has lost without a mark.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Gap {
    Hidden,
    Found,
}

/// What the firewall does with the client's requests to a brick that is not the only current one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Firewall {
    #[default]
    Open,
    Holds,
    Rejects,
}

/// What a node's Pacemaker shows of the peer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum View {
    /// It has not seen the peer in this run.
    #[default]
    Unseen,
    Unknown,
    Member,
    Off,
}

/// A report, as its receiver has it. Runs are only ever compared, so flags stand for their ids.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Report {
    /// Whether it echoes the receiver's current run.
    pub heard: bool,
    pub record: Record,
    pub brick: Brick,
    pub step: Resync,
    pub sealed: bool,
    pub unclean: bool,
    pub indexed: bool,
    pub untouched: bool,
    pub asks: bool,
    pub ill: bool,
    /// Whether no client of the sender can write to the outdated brick.
    pub detached: bool,
    /// The sender's generation is lower than the one that the receiver knows.
    pub restored: bool,
    /// The sender has found that out about the receiver's current run.
    pub rejects: bool,
}

/// One file on one brick.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Replica {
    /// It lacks an acknowledged write.
    pub stale: bool,
    /// It lacks the file's name.
    pub missing: bool,
    /// The healer has created the name, and it is not on disk yet.
    pub unsynced_name: bool,
    pub dirty: bool,
    pub blames_data: bool,
    pub blames_names: bool,
    /// The value of `blames_data` that a power cut falls back to.
    pub blames_on_disk: bool,
    /// A power cut has kept the index entry of a mark, and lost its counter. Only an image has such entries.
    pub bare_entry: bool,
    pub gap: Option<Gap>,
    /// The image does not mount from it.
    pub damaged: bool,
}

impl Replica {
    pub fn has_data_mark(self) -> bool {
        self.dirty || self.blames_data
    }

    pub fn is_listed_as_dirty(self) -> bool {
        self.dirty || self.bare_entry
    }
}

/// The copy that the healer makes without locks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum UnlockedCopy {
    Running,
    /// The client has written to both bricks since the healer has read the data.
    Overtaken,
}

/// The actions during which other events can matter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Switch {
    GoAlone,
    Seal,
}

/// The client's lock of the file on one brick.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Lock {
    #[default]
    Working,
    Leaked,
    /// The daemon has released it while the client could write to both bricks.
    Broken,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Node {
    pub life: Life,
    pub brick: Brick,
    /// The brick is full of files that the service has deleted on the other one.
    pub has_deleted_files: bool,
    /// The disk has refused a write, and is not repaired yet.
    pub needs_repair: bool,
    pub glusterd_dead: bool,
    /// The daemon does nothing until the node reboots.
    pub daemon_hangs: bool,
    pub system_disk: SystemDisk,
    /// The disks were put back to a snapshot, and the replica still has its identity.
    pub restored: bool,
    pub replica: Replica,
    pub record: Record,
    pub view: View,
    pub report: Report,
    /// The last report that it received is from the peer's current run.
    pub report_is_of_this_run: bool,
    pub greeted: bool,
    pub trusted: bool,
    pub step: Resync,
    pub sealed: bool,
    pub unclean: bool,
    pub indexed: bool,
    pub unmountable: bool,
    pub writes: Writes,
    /// It has blamed the peer for everything in the run of the peer's last report.
    pub has_blamed: bool,
    pub mode: Mode,
    pub overdue: bool,
    pub lock: Lock,
    /// `close` will release the lock.
    pub has_found_lock: bool,
    pub firewall: Firewall,
    /// The volfile has count 1.
    pub count_one: bool,
    /// The action that the daemon is in, and its next operation.
    pub pending: Option<(Switch, u8)>,
    /// The brick from which this node's healer is copying.
    pub copying_from: Option<Side>,
    pub unlocked_copy: Option<UnlockedCopy>,
}

impl Node {
    pub fn serves(&self) -> bool {
        self.life != Life::Off && self.brick != Brick::Down
    }

    pub fn has_glusterd(&self) -> bool {
        self.life != Life::Off && !self.glusterd_dead
    }

    pub fn restart_resync(&mut self) {
        self.step = Resync::Start;
        self.stop_healer();
    }

    pub fn stop_healer(&mut self) {
        (self.copying_from, self.unlocked_copy) = (None, None);
    }

    pub fn lose_sight(&mut self, view: View) {
        self.view = view;
        self.report = Report::default();
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Connection {
    #[default]
    Closed,
    Open,
    /// The brick's end is gone, and the client has not learned of it.
    Broken,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Client {
    pub node: Option<Side>,
    pub phase: Phase,
    pub count_one: bool,
    pub paused: bool,
    pub connections: [Connection; 2],
    /// The brick on which the delayed post-op will turn a dirty mark into blame.
    pub post_op: Option<Side>,
}

impl Client {
    pub fn connection(self, brick: Side) -> Connection {
        self.connections[brick as usize]
    }

    pub fn close(&mut self, brick: Side) {
        self.connections[brick as usize] = Connection::Closed;
        self.post_op.take_if(|side| *side == brick);
    }

    pub fn phase_on(self, side: Side) -> Phase {
        if self.node == Some(side) { self.phase } else { Phase::None }
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct State {
    pub nodes: [Node; 2],
    pub client: Client,
    pub storage_cut: bool,
    pub corosync_cut: bool,
    pub contents: Option<Contents>,
}

impl Index<Side> for State {
    type Output = Node;

    fn index(&self, side: Side) -> &Node {
        &self.nodes[side as usize]
    }
}

impl IndexMut<Side> for State {
    fn index_mut(&mut self, side: Side) -> &mut Node {
        &mut self.nodes[side as usize]
    }
}

impl State {
    /// Both nodes run, and neither has a record.
    pub fn first_start() -> Self {
        let node = Node { life: Life::Up, unclean: true, ..Node::default() };
        Self { nodes: [node; 2], ..Self::default() }
    }

    /// The daemons start for the first time under a running client. The rules allow that, although a plan stops it first.
    pub fn takeover(active: Side) -> Self {
        Self { client: Self::healthy(active).client, ..Self::first_start() }
    }

    /// Both replicas are current, and the service runs on this node.
    pub fn healthy(active: Side) -> Self {
        let record = Record { epoch: 1, holder: Holder::Both };
        let node = Node {
            life: Life::Up,
            record,
            view: View::Member,
            report: Report { heard: true, record, ..Report::default() },
            report_is_of_this_run: true,
            greeted: true,
            trusted: true,
            ..Node::default()
        };
        let connections = [Connection::Open; 2];
        let client = Client { node: Some(active), phase: Phase::Mounted, connections, ..Client::default() };
        Self { nodes: [node; 2], client, ..Self::default() }
    }

    /// Whether a program on one node can reach a brick.
    pub fn reaches(&self, from: Side, brick: Side) -> bool {
        self[brick].serves() && (from == brick || !self.storage_cut)
    }

    pub fn sync_brick(&mut self, side: Side) {
        let replica = &mut self[side].replica;
        (replica.blames_on_disk, replica.unsynced_name) = (replica.blames_data, false);
        self.track(|contents| contents.sync(side));
    }

    /// Removes the differences between states that behave alike.
    pub fn normalize(&mut self) {
        let [a, b] = &mut self.nodes;
        lower_epochs([&mut a.record, &mut a.report.record, &mut b.record, &mut b.report.record]);
        for side in SIDES {
            self.withhold_gap(side);
        }
        for side in SIDES {
            let connected = SIDES.iter().all(|&brick| self.reaches(side, brick));
            let has_client = matches!(self.client.phase_on(side), Phase::Mounting | Phase::Mounted);
            if self[side].replica.blames_data {
                self.client.post_op.take_if(|brick| *brick == side);
            }
            // The removal of a mark will change the ctime.
            if let (true, Some(keeper)) = (self[side].replica.has_data_mark(), self.keeper_mut(side)) {
                keeper.touch_file();
            }
            if self[side].unlocked_copy.is_some() && self.writes_to_both() {
                self[side].unlocked_copy = Some(UnlockedCopy::Overtaken);
            }
            let node = &mut self[side];
            // The count and the firewall take their worst value while nothing reads them.
            if !has_client {
                (node.count_one, node.firewall) = (true, Firewall::Open);
            }
            node.replica.dirty &= !node.replica.blames_data;
            node.replica.bare_entry &= !node.replica.has_data_mark();
            node.has_found_lock &= node.step == Resync::Named;
            node.overdue &= node.mode == Mode::Paused;
            if !connected {
                node.stop_healer();
            }
            if !node.report_is_of_this_run && node.view != View::Member {
                (node.greeted, node.has_blamed) = (false, false);
            }
        }
    }
}

/// Only the order, the distance and the parity of epochs matter. Epoch 0 stands for no record.
pub fn lower_epochs<const N: usize>(records: [&mut Record; N]) {
    let lowest = records.iter().map(|record| record.epoch).filter(|&epoch| epoch > 0).min().unwrap_or(1);
    for record in records {
        record.epoch = record.epoch.saturating_sub((lowest - 1) / 2 * 2);
    }
}

impl State {
    pub fn track(&mut self, change: impl FnOnce(&mut Contents)) {
        if let Some(contents) = &mut self.contents {
            change(contents);
        }
    }

    pub fn is_image(&self) -> bool {
        self.contents.is_some_and(|contents| contents.is_image)
    }

    pub fn has(&self, safeguard: Safeguard) -> bool {
        self.contents.is_none_or(|contents| contents.omitted != Some(safeguard))
    }
}
