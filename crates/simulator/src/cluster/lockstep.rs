//! Simulates the outcomes of the lockstep protocol: the record of current replicas, the gate, the permission to mount,
//! and the resync.
//!
//! This is not the protocol. Two daemons that are members agree within one step here, and a resync has no phases. So
//! the simulation tests how bricklayer deploys and observes the protocol, not whether the protocol is safe.

use super::cib_config::CibPrimitive;
use super::state::OperationKind;
use super::{format_timestamps, pacemaker_daemons};
use crate::call_and_output::{Call, failed, silent};
use crate::disk_state::LockstepRecord;
use crate::findmnt_and_volume_access::brick_answers;
use crate::node_state::{Active, BrickRef, Volume};
use crate::world::World;
use crate::{NodeName, Output, advance_time};

/// The type of the resource agent.
pub const AGENT: &str = "lockstep";
pub const PROGRAM: &str = "/usr/local/lib/bricklayer/lockstep";
const UNIT_PREFIX: &str = "bricklayer-lockstep-";
/// How far `recover` raises the epoch, so that its record wins over any that the lost node has.
const RECOVERY_EPOCHS: u64 = 1000;

/// The running daemon of one volume on one node.
struct Daemon {
    volume: Volume,
    node: NodeName,
    peer: NodeName,
}

/// Runs the `ExecStartPre` of a daemon's unit. Returns whether the unit starts; other units always do.
pub fn start_daemon(world: &mut World, at: &NodeName, unit: &str, text: &str) -> bool {
    if !unit.starts_with(UNIT_PREFIX) {
        return true;
    }
    let echo = text.lines().find_map(|line| line.strip_prefix("ExecStartPre=-/bin/sh -c 'echo ")?.strip_suffix('\''));
    if let Some((version, path)) = echo.and_then(|echo| echo.split_once(" >")) {
        world.node_mut(at).put(path, &format!("{version}\n"), "644");
    }
    let node = &world.nodes[at];
    node.files.get(PROGRAM).is_some_and(|file| file.mode.ends_with("755")) && node.version_of("nftables").is_some()
}

fn daemons(world: &World, at: &NodeName) -> Vec<Daemon> {
    let units = world.nodes[at].units.iter();
    let running = units.filter(|(name, unit)| name.starts_with(UNIT_PREFIX) && unit.active == Active::Active);
    let daemon = |text: &str| {
        let command = text.lines().find_map(|line| line.strip_prefix("ExecStart="))?;
        let [PROGRAM, "run", volume, node, _, peer, _, _] = command.split(' ').collect::<Vec<_>>()[..] else {
            return None;
        };
        let (volume, peer) = (world.nodes[at].volume(volume)?.clone(), NodeName::from(peer));
        (node == at.as_str() && world.nodes.contains_key(&peer)).then(|| Daemon { volume, node: at.clone(), peer })
    };
    running.filter_map(|(_, unit)| daemon(unit.read.as_deref()?)).collect()
}

fn daemon_of(world: &World, at: &NodeName, volume: &str) -> Option<Daemon> {
    daemons(world, at).into_iter().find(|daemon| daemon.volume.name == volume)
}

fn volume_of(primitive: &CibPrimitive) -> Option<&str> {
    primitive.parameters.get("device")?.strip_prefix("localhost:/").filter(|_| primitive.kind == AGENT)
}

fn has_joined(world: &World, node: &NodeName) -> bool {
    world.nodes[node].pacemaker.daemon.as_ref().is_some_and(|daemon| daemon.joined_ms.is_some())
}

/// Lets each daemon in the partition of `dc` update its record, and publish its report and its gate.
pub(super) fn run_daemons(world: &mut World, dc: &NodeName) {
    for node in pacemaker_daemons::pacemaker_peers(world, dc) {
        for daemon in daemons(world, &node) {
            if has_joined(world, &node) {
                daemon.update_record(world, dc);
                daemon.publish(world, dc);
            }
        }
    }
}

/// Whether the daemon lets the resource agent mount. Always true for other agents.
pub(super) fn may_mount(world: &World, at: &NodeName, primitive: &CibPrimitive) -> bool {
    let Some(volume) = volume_of(primitive) else { return true };
    let Some(daemon) = daemon_of(world, at, volume).filter(|daemon| daemon.is_trusted(world)) else { return false };
    match daemon.record(world, at).map(|record| record.only) {
        None => false,
        Some(None) => daemon.reaches(world, at) && daemon.reaches(world, &daemon.peer),
        Some(Some(current)) => daemon.reaches(world, &current),
    }
}

/// Whether the daemons heal the volume from the brick `source` now.
pub fn heals_from(world: &World, volume: &Volume, source: &BrickRef) -> bool {
    let daemon = world.node_with(&source.uuid).and_then(|node| daemon_of(world, node, &volume.name));
    daemon.is_some_and(|it| it.has_peer(world) && it.record(world, &it.node).is_some_and(|r| r.only == Some(it.node)))
}

/// Whether a write is acknowledged: by both bricks, or by the only current one. Always true without a record.
pub fn acknowledges(world: &World, volume: &Volume) -> bool {
    let records = volume.bricks.iter().filter_map(|brick| world.brick(&brick.uuid, &brick.path)?.1.lockstep.as_ref());
    let Some(record) = records.max_by_key(|record| record.epoch).filter(|_| !volume.has_self_heal_daemon()) else {
        return true;
    };
    let is_needed = |brick: &&BrickRef| record.only.is_none() || world.node_with(&brick.uuid) == record.only.as_ref();
    volume.bricks.iter().filter(is_needed).all(|brick| world.takes_writes(brick))
}

/// Simulates `lockstep recover VOLUME`.
pub fn recover(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let ["recover", volume] = call.args else { return failed(2, "usage: lockstep recover VOLUME\n") };
    let Some(daemon) = daemon_of(world, at, volume) else {
        return failed(1, format!("the daemon of volume {volume} does not run\n"));
    };
    let epoch = daemon.record(world, at).map_or(0, |record| record.epoch);
    daemon.write(world, &[at], (epoch / 2 + RECOVERY_EPOCHS) * 2, Some(at));
    daemon.trust(world);
    silent()
}

impl Daemon {
    fn bricks<'a>(&'a self, world: &'a World, node: &'a NodeName) -> impl Iterator<Item = &'a BrickRef> {
        self.volume.bricks.iter().filter(move |brick| world.node_with(&brick.uuid) == Some(node))
    }

    fn record(&self, world: &World, node: &NodeName) -> Option<LockstepRecord> {
        let brick = self.bricks(world, node).next()?;
        world.brick(&brick.uuid, &brick.path)?.1.lockstep.clone()
    }

    fn store(&self, world: &mut World, node: &NodeName, record: &LockstepRecord) {
        let first = self.bricks(world, node).next().cloned();
        if let Some(brick) = first.filter(|_| self.record(world, node).as_ref() != Some(record)) {
            advance_time::on_brick(world, &brick, |directory| directory.lockstep = Some(record.clone()));
        }
    }

    fn write(&self, world: &mut World, nodes: &[&NodeName], epoch: u64, only: Option<&NodeName>) {
        let record = LockstepRecord { epoch, only: only.cloned(), since_ms: world.clock_ms };
        for node in nodes {
            self.store(world, node, &record);
        }
    }

    /// Whether a client on this node can use the bricks of `node`.
    fn reaches(&self, world: &World, node: &NodeName) -> bool {
        let answers = |brick: &BrickRef| brick_answers(world, &self.node, &brick.uuid, &brick.path);
        self.bricks(world, node).next().is_some() && self.bricks(world, node).all(answers)
    }

    /// 0 if the brick of `node` is down, 1 if it is full, and 2 if it is up.
    fn brick_rank(&self, world: &World, node: &NodeName) -> usize {
        let is_up = self.bricks(world, node).all(|brick| world.brick_is_up(&brick.uuid, &brick.path));
        let has_room = self.bricks(world, node).all(|brick| world.takes_writes(brick));
        if self.bricks(world, node).next().is_some() { usize::from(is_up) + usize::from(has_room) } else { 0 }
    }

    /// Whether a brick of `node` has entries to heal on the other node, or is itself about to be filled.
    fn has_marks(&self, world: &World, node: &NodeName) -> (bool, bool) {
        let dirs = || self.bricks(world, node).filter_map(|brick| world.brick(&brick.uuid, &brick.path));
        (dirs().any(|(_, dir)| !dir.blames.is_empty()), dirs().any(|(_, dir)| dir.crawl_ms.is_some()))
    }

    /// Whether the peer's daemon runs, and the two can exchange reports.
    fn has_peer(&self, world: &World) -> bool {
        let corosync = world.nodes[&self.node].corosync.as_ref();
        corosync.is_some_and(|corosync| !corosync.unreachable.contains_key(&self.peer))
            && pacemaker_daemons::pacemaker_peers(world, &self.node).contains(&self.peer)
            && has_joined(world, &self.peer)
            && daemon_of(world, &self.peer, &self.volume.name).is_some()
    }

    /// The trust lasts as long as this run of Pacemaker, so it is kept with the attributes in its memory.
    fn trust(&self, world: &mut World) {
        if let Some(pacemaker) = &mut world.node_mut(&self.node).pacemaker.daemon {
            pacemaker.attributes.insert(format!("lockstep-{}.trusted", self.volume.name), String::new());
        }
    }

    fn is_trusted(&self, world: &World) -> bool {
        let pacemaker = world.nodes[&self.node].pacemaker.daemon.as_ref();
        pacemaker.is_some_and(|it| it.attributes.contains_key(&format!("lockstep-{}.trusted", self.volume.name)))
    }

    /// Whether the service has mounted the volume here, or waits for the permission.
    fn is_writer(&self, world: &World) -> bool {
        let node = &world.nodes[&self.node];
        let (Some(pacemaker), Some(cib)) = (&node.pacemaker.daemon, &node.pacemaker.cib) else { return false };
        let config = cib.configuration.config();
        let mut mounts = config.primitives().filter(|primitive| volume_of(primitive) == Some(&self.volume.name));
        mounts.any(|mount| {
            node.resources.get(&mount.id).is_some_and(|started| started.agent == AGENT)
                || pacemaker.jobs.get(&mount.id).is_some_and(|job| job.task == OperationKind::Start)
        })
    }

    fn update_record(&self, world: &mut World, dc: &NodeName) {
        if self.has_peer(world) {
            return self.agree_with_peer(world);
        }
        let peer = world.nodes[dc].pacemaker.cib.as_ref().and_then(|cib| cib.status.get(&self.peer));
        let is_peer_off = peer.is_some_and(|peer| !peer.online && !peer.expected);
        let Some(record) = self.record(world, &self.node).filter(|_| is_peer_off) else { return };
        if record.only.as_ref() == Some(&self.node) {
            self.trust(world);
        } else if record.only.is_none()
            && self.is_trusted(world)
            && self.is_writer(world)
            && self.reaches(world, &self.node)
            && !self.reaches(world, &self.peer)
        {
            self.write(world, &[&self.node], record.epoch + 1, Some(&self.node));
        }
    }

    fn agree_with_peer(&self, world: &mut World) {
        let (me, peer) = (&self.node, &self.peer);
        let (own, other) = (self.record(world, me), self.record(world, peer));
        let (own_rank, peer_rank) = (self.brick_rank(world, me), self.brick_rank(world, peer));
        let are_both_up = own_rank == 2 && peer_rank == 2 && self.reaches(world, peer);
        let Some(record) = own.iter().chain(&other).max_by_key(|record| record.epoch).cloned() else {
            if are_both_up {
                self.write(world, &[me, peer], 1, None);
            }
            return;
        };
        match (&record.only, own.is_some()) {
            // The brick is new.
            (None, false) => return self.write(world, &[me, peer], record.epoch + 1, Some(peer)),
            // The only current replica is lost.
            (Some(current), false) if current == me => return,
            _ => self.store(world, me, &record),
        }
        self.trust(world);
        let ((blames, _), (_, is_peer_empty)) = (self.has_marks(world, me), self.has_marks(world, peer));
        let misses_peer = self.is_writer(world) && !self.reaches(world, peer);
        match &record.only {
            None if own_rank > peer_rank || (own_rank > 0 && (blames || misses_peer)) => {
                self.write(world, &[me, peer], record.epoch + 1, Some(me));
            }
            Some(current) if current == me && are_both_up => self.resync(world, &record, blames || is_peer_empty),
            _ => {}
        }
    }

    /// Drops the marks of the outdated replica, so that `advance_time` heals it. Then records both as current.
    fn resync(&self, world: &mut World, record: &LockstepRecord, is_healing: bool) {
        for brick in self.bricks(world, &self.peer).cloned().collect::<Vec<_>>() {
            advance_time::on_brick(world, &brick, |directory| directory.blames.clear());
        }
        if !is_healing {
            self.write(world, &[&self.node, &self.peer], record.epoch + 1, None);
        }
    }

    fn publish(&self, world: &mut World, dc: &NodeName) {
        let (me, name) = (&self.node, &self.volume.name);
        let record = self.record(world, me);
        let rank = self.brick_rank(world, me);
        let is_current = record.as_ref().is_some_and(|record| record.only.as_ref().is_none_or(|only| only == me));
        let is_open = if self.is_writer(world) {
            is_current || self.reaches(world, &self.peer)
        } else {
            is_current && rank > 0 && self.is_trusted(world)
        };
        let fields = record.map_or_else(
            || "0,none,0".to_owned(),
            |LockstepRecord { epoch, only, since_ms }| {
                let current = only.map_or_else(|| "both".to_owned(), |node| format!("{node}@1"));
                format!("{epoch},{current},{}", format_timestamps::seconds(world, me, since_ms))
            },
        );
        let report = format!("1,1,{fields},{},start,false,false,false", ["down", "full", "up"][rank]);
        let Some(cib) = &mut world.node_mut(dc).pacemaker.cib else { return };
        for (attribute, value) in
            [(format!("lockstep-{name}"), report), (format!("healgate-{name}"), u8::from(is_open).to_string())]
        {
            if cib.status.get(me).is_some_and(|state| state.attributes.get(&attribute) != Some(&value)) {
                cib.status.entry(me.clone()).or_default().attributes.insert(attribute, value);
                cib.record_status_change();
            }
        }
    }
}
