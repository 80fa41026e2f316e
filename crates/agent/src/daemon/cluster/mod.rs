//! Gathers the facts that Pacemaker has: its current run on this node, and the state and the report of the peer.

pub mod attributes;
mod changes;
mod cib;
mod declaration;
pub mod fencing;
mod publisher;
mod witness;

use std::time::Duration;

use lockstep::{Peer, Report, Run, Step};

use self::changes::Changes;
use self::cib::{Membership, View};
pub use self::declaration::Declaration;
pub use self::publisher::Publisher;
use self::witness::Witnesses;
use super::host::Linux;
use super::node::Node;
use crate::error::Result;
use crate::system::commands::{Run as _, command};
use crate::system::processes::Process;
use crate::system::time::{seconds, uptime};
use crate::system::{files, units};

/// The sign of a change cannot show that Pacemaker hangs.
const LONGEST_REUSE: Duration = seconds(60);

/// A process that is known to be the same as long as it has this start time.
#[derive(Clone, Copy)]
struct Started(Process, u64);

impl Started {
    fn of(process: Process) -> Option<Self> {
        Some(Self(process, process.started_at()?))
    }

    fn runs(self) -> bool {
        self.0.started_at() == Some(self.1)
    }
}

pub struct Cluster {
    boot: String,
    pacemaker: Option<Started>,
    changes: Changes,
    witnesses: Witnesses,
    pub view: View,
    /// When Pacemaker has answered with the view. `None` if that must not be used again.
    pub viewed_at: Option<Duration>,
    /// Pacemaker shows the peer as down, but has neither fenced it nor seen it shut down.
    pub doubts: bool,
}

impl Cluster {
    pub fn new() -> Self {
        let boot = files::read_text("/proc/sys/kernel/random/boot_id").split('-').next().unwrap_or_default().to_owned();
        let (pacemaker, changes, witnesses, view, viewed_at, doubts) = Default::default();
        Self { boot, pacemaker, changes, witnesses, view, viewed_at, doubts }
    }

    pub fn runs(&self) -> bool {
        self.pacemaker.is_some()
    }

    /// Whether the peer would fence this node, and no volume needs it. `None` if Pacemaker does not answer.
    pub fn is_spare(&self) -> Option<bool> {
        (self.viewed_at.is_some() || !self.runs()).then_some(self.view.fences && self.view.has_two_replicas_of_all)
    }

    pub fn has_changed(&self) -> bool {
        self.changes.is_signalled()
    }

    /// Whatever this node knows about its peer ends with its Pacemaker, because the peer may then go on alone.
    pub fn read_run(&mut self, node: &mut Node<Linux>, rewound: bool, generation: Option<u64>) -> Result<()> {
        if !self.pacemaker.is_some_and(Started::runs) {
            let main =
                Process::daemon_named("pacemakerd").next().and_then(|_| units::main_process(units::PACEMAKER).ok()?);
            (self.pacemaker, self.viewed_at) = (main.and_then(Started::of), None);
        }
        let (replica, start) =
            (node.replica().map_or("", |it| &it.id), self.pacemaker.map(|it| it.1.to_string()).unwrap_or_default());
        if !rewound && node.state.run.as_ref().is_some_and(|it| it.is_of(replica, &self.boot, &start)) {
            return Ok(());
        }
        node.state.run = Some(Run::new(replica, &self.boot, &start, generation));
        (node.state.trusted, node.state.noted_run, node.state.step) = (false, None, Step::Start);
        node.save_state()
    }

    /// Queries the CIB, unless it is known not to have changed. Returns whether it has done so.
    pub fn read_cib(&mut self, node: &Node<Linux>) -> bool {
        if !self.runs() {
            (self.view, self.changes) = Default::default();
            return false;
        }
        // This precedes the query, so that no change gets lost between the two.
        if self.changes.is_quiet() && self.viewed_at.is_some_and(|it| uptime() < it + LONGEST_REUSE) {
            return false;
        }
        let began = uptime();
        let view =
            command!("cibadmin", "--query").run_within(seconds(5)).ok().and_then(|it| View::parse(&it, &node.setup));
        self.viewed_at = view.is_some().then_some(began);
        self.view = view.unwrap_or_default();
        true
    }

    /// Only a member has a report.
    pub fn read_peer(&mut self, node: &mut Node<Linux>) -> Result<(Peer, Option<Report>)> {
        let is_off = self.witnesses.is_peer_off(node, &self.view)?;
        self.doubts = self.view.peer == Membership::Down && !is_off;
        let report = self.view.peer_report.clone().filter(|report| match self.view.peer {
            Membership::Member => true,
            Membership::Leaving => node.state.noted_run.as_ref() == Some(&report.run),
            Membership::Down | Membership::Unknown => false,
        });
        Ok((
            if report.is_some() {
                Peer::Member
            } else if is_off {
                Peer::Off
            } else {
                Peer::Unknown
            },
            report,
        ))
    }
}
