//! Controls the service's GlusterFS client: how many bricks it needs, which ones it reaches, and when it pauses.

mod dump;
pub mod firewall;
pub mod links;
mod netlink;
mod pause;
pub mod programs;
pub mod sockets;

use std::net::IpAddr;
use std::os::unix::fs::{MetadataExt, symlink};
use std::path::PathBuf;

use brick::volfile::{Graph, REPLICATE};
use rustix::process::Signal;

use self::dump::Dump;
use self::sockets::Socket;
use super::disk::process_of_brick;
use super::pace::Pace;
use super::setup::{Setup, control_group};
use super::state::State;
use crate::error::{Outcome, Result, fail};
use crate::image;
use crate::layout::brick_paths;
use crate::notes::{Note, Notes};
use crate::system::commands::{Run, command};
use crate::system::processes::Process;
use crate::system::time::seconds;
use crate::system::{files, mounts};

/// It is among the notes, because the system disk may be full. That has only a link to it.
const VOLFILE: &str = "client.vol";

/// glusterd serves this file to a client that mounts with `transport=unix`.
pub fn served_volfile(volume: &str) -> PathBuf {
    format!("/var/lib/glusterd/vols/{volume}/trusted-{volume}.unix-fuse.vol").into()
}

pub struct Client {
    volume: String,
    notes: Notes,
    /// The resource agent starts the client in this control group.
    pub group: PathBuf,
    unit_mount_point: PathBuf,
    /// That of the volume, as glusterd has generated it.
    pub graph: Graph,
    /// There is one, unless an earlier one has not ended.
    pub processes: Vec<Process>,
    /// Whether the control group has any process.
    pub is_present: bool,
    pub mount_point: PathBuf,
}

impl Client {
    pub fn new(setup: &Setup, notes: Notes) -> Self {
        Self {
            volume: setup.volume.clone(),
            notes,
            group: control_group(&setup.volume),
            unit_mount_point: setup.mount_point.clone(),
            graph: Graph::default(),
            processes: Vec::new(),
            is_present: false,
            mount_point: setup.mount_point.clone(),
        }
    }

    pub fn members(&self) -> Vec<Process> {
        Process::listed(&files::read_text(self.group.join("cgroup.procs")))
    }

    pub fn find(&mut self) {
        self.processes = self.members();
        self.is_present = !self.processes.is_empty();
        self.processes.retain(|it| it.has_name("glusterfs"));
        let started_on = Some(self.notes.read(Note::MountPoint)).filter(|it| self.is_present && !it.is_empty());
        self.mount_point = started_on.map_or_else(|| self.unit_mount_point.clone(), PathBuf::from);
    }

    /// Whether the plain `Filesystem` agent has mounted the volume. A client that has crashed does not count.
    pub fn has_plain_mount(&mut self) -> bool {
        self.find();
        let has_crashed = || {
            command!("ls", "--", &self.mount_point).finish(Some(seconds(5))).is_ok_and(|it| it.status.code() == Some(2))
        };
        !self.is_present && mounts::has_volume_at(&self.mount_point) && !has_crashed()
    }

    /// The processes of the bricks on this node, also of those that hang.
    pub fn bricks(&self) -> Vec<Process> {
        brick_paths(&self.graph).iter().filter_map(|it| process_of_brick(&self.volume, it)).collect()
    }

    fn sets(&self) -> usize {
        self.graph.replica_sets().count()
    }

    /// In any state.
    fn sockets(&self) -> Vec<Socket> {
        let group = self.group.metadata().map(|it| it.ino()).ok();
        sockets::all().into_iter().filter(|it| it.group.is_some() && it.group == group).collect()
    }

    pub fn close_connections(&self, addresses: &[IpAddr]) {
        self.sockets().iter().filter(|it| addresses.contains(&it.peer.ip())).for_each(Socket::close);
    }

    fn volfile(&self, state: &State) -> Result<String> {
        let graph = with_count(&self.graph, state);
        let has_image = image::places::Places::of_service(&self.volume).sharded().as_os_str()
            == &*self.notes.read(Note::MountPoint);
        let graph = if !has_image {
            graph
        } else if self.processes.iter().copied().any(image::graph::joins_shards) {
            image::graph::graph_that_joins_shards(&graph)?
        } else {
            image::graph::graph_of(&graph)?
        };
        Ok(graph.to_string())
    }

    /// Passes changes of the volume on to the client.
    pub fn keep_volfile(&self, state: &State) -> Result<()> {
        let is_served =
            served_volfile(&self.volume).is_symlink() && self.notes.read(VOLFILE) == self.volfile(state)?.trim();
        if is_served { Ok(()) } else { self.update_volfile(state) }
    }

    fn update_volfile(&self, state: &State) -> Result<()> {
        self.notes.write(VOLFILE, self.volfile(state)?)?;
        let link = served_volfile(&self.volume);
        if !link.is_symlink() {
            files::remove(&link)?;
            symlink(self.notes.path(VOLFILE), &link).at(&link)?;
        }
        // This makes a client fetch its volfile again.
        self.processes.iter().try_for_each(|it| it.signal(Signal::HUP))
    }

    pub fn configure(&self, state: &State, pace: &Pace) -> Result<()> {
        self.update_volfile(state)?;
        let has_count =
            |process| Dump::of(process, pace).is_some_and(|it| it.sets_with_count(state.quorum_count) == self.sets());
        if !self.processes.iter().all(|it| pace.within(seconds(2), || has_count(*it))) {
            fail!("the client has not confirmed that it needs {} of the bricks", state.quorum_count);
        }
        Ok(())
    }
}

/// Only options may change: after a change of the graph itself, the kernel has two caches for each open file, and one of
/// them goes stale.
///
/// The service's client has a volfile of its own. `gluster volume set` would need the other nodes, would let every client
/// of the volume write alone, and would outlive a reboot.
fn with_count(volume: &Graph, state: &State) -> Graph {
    let mut graph = volume.clone();
    for replicate in graph.of_kind(REPLICATE) {
        replicate.unset(|it| it.starts_with("quorum-"));
        replicate.set("quorum-type", "fixed").set("quorum-count", &state.quorum_count.to_string());
        let mut bricks = volume.clients().filter(|it| replicate.subvolumes.contains(&it.name));
        if let Some(source) = bricks.find(|it| Some(it.host()) == state.reads_from.as_deref()) {
            replicate
                .unset(|it| it.starts_with("read-subvolume"))
                .set("choose-local", "off")
                .set("read-subvolume", &source.name);
        }
    }
    graph
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_client_that_is_alone_needs_one_brick_and_reads_only_from_that() {
        let client =
            |it| format!("volume v-client-{it}\n type protocol/client\n option remote-host host{it}\nend-volume\n");
        let replicate = "volume v-replicate-0\n type cluster/replicate\n option quorum-type auto\n option choose-local on\n \
                         option read-subvolume-index 0\n subvolumes v-client-0 v-client-1\nend-volume\n";
        let volume = Graph::parse(&[client(0), client(1), replicate.to_owned()].concat());
        let state = State { quorum_count: 1, reads_from: Some("host1".to_owned()), ..State::after_boot(true) };
        let graph = Graph::parse(&with_count(&volume, &state).to_string());
        let options: Vec<String> = graph.0[2].options.iter().map(|(key, value)| format!("{key} {value}")).collect();
        assert_eq!(options, ["quorum-type fixed", "quorum-count 1", "choose-local off", "read-subvolume v-client-1"]);
        assert_eq!((&graph.0[..2], &graph.0[2].subvolumes), (&volume.0[..2], &volume.0[2].subvolumes));
    }
}
