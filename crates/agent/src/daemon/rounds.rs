//! The loop of the daemon. Each round reads all facts anew, lets the rules decide, and runs at most one action. An event
//! decides only when the next round begins, and never what it does.

use std::io::Read;
use std::os::fd::AsFd;
use std::os::unix::net::UnixStream;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::SeqCst;
use std::thread::sleep;
use std::time::Duration;

use lockstep::{Action, Brick, Current, Decision, Facts, Heals, Holder, Link, Mode, Peer, Phase, decide};
use rustix::event::{PollFd, PollFlags, poll};
use rustix::process::Signal;
use signal_hook::consts::{SIGTERM, SIGUSR1};

use super::actions::Situation;
use super::client::links::Links;
use super::cluster::{Cluster, Declaration, Publisher};
use super::disk::Disks;
use super::generation::Generations;
use super::guests;
use super::helper::Helper;
use super::host::Linux;
use super::names::Resolver;
use super::node::Node;
use super::repairs::Repairs;
use super::setup::Setup;
use super::stored::{Stored, StoredFile};
use super::system_disk::SystemDiskWatch;
use crate::error::{Kind, Result};
use crate::layout::read_graph;
use crate::notes::Note;
use crate::system::processes::Process;
use crate::system::time::{millis, seconds, unix_time, uptime};
use crate::system::{files, log};

/// After an action, the next one often follows within this time.
const QUICK_TIME: Duration = seconds(5);
/// An action needs an answer of Pacemaker that was at most this old when its round began.
const OLDEST_VIEW: Duration = seconds(1);
const RARE_INTERVAL: Duration = seconds(10);

#[expect(clippy::struct_excessive_bools, reason = "they are independent facts of the last round")]
pub struct Daemon {
    pub node: Node<Linux>,
    pub disks: Disks,
    pub generations: Generations,
    pub cluster: Cluster,
    pub links: Links,
    pub system_disk: SystemDiskWatch,
    pub asks: bool,
    pub is_behind: bool,
    pub has_guest: bool,
    /// Whether nothing suggests that a host has got another address.
    is_calm: bool,
    /// Whether the peer's healer is behind.
    peer_is_behind: bool,
    repairs: Repairs,
    syncer: Helper,
    declaration: Declaration,
    publisher: Publisher,
    resolver: Resolver,
    /// The action that has not succeeded yet.
    last_action: Option<Action>,
    /// The last failure in the journal.
    logged: String,
    quick_until: Duration,
    check_at: Duration,
}

/// When the next round begins at the latest.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Next {
    Now,
    /// The service waits.
    Urgently,
    Soon,
    Regularly,
    /// The service is held until then, so that a healer catches up.
    AfterBraking,
}

pub fn run(setup: Setup) -> Result<()> {
    // The resource agent sends this signal.
    let (signals, sender) = UnixStream::pair()?;
    signal_hook::low_level::pipe::register(SIGUSR1, sender)?;
    signals.set_nonblocking(true)?;
    // A stop of the unit must not leave the client frozen.
    let (may_end, must_end) = (Arc::new(AtomicBool::new(true)), Arc::new(AtomicBool::new(false)));
    signal_hook::flag::register_conditional_shutdown(SIGTERM, 0, may_end.clone())?;
    signal_hook::flag::register(SIGTERM, must_end.clone())?;

    let mut daemon = Daemon::start(setup)?;
    while !must_end.load(SeqCst) {
        let next = daemon.round().unwrap_or_else(|error| {
            daemon.log_failure("round", &error);
            // It has not taken the results that would end a wait.
            sleep(millis(500));
            Next::Now
        });
        match next {
            Next::Now => {}
            Next::Urgently => daemon.wait(&signals, millis(50), millis(10)),
            Next::Soon => daemon.wait(&signals, millis(150), millis(20)),
            Next::Regularly => daemon.wait(&signals, millis(1000), millis(250)),
            Next::AfterBraking => {
                may_end.store(false, SeqCst);
                daemon.node.host.client.brake(&daemon.node.host.pace);
                may_end.store(true, SeqCst);
                sleep(millis(100));
            }
        }
    }
    Ok(())
}

impl Daemon {
    fn start(setup: Setup) -> Result<Self> {
        let volume = setup.volume.clone();
        Stored::of(&volume).open()?;
        let node = Node::load(setup)?;
        node.host.workers.forget_healer()?;
        node.notes.write(Note::Pid, Process::own())?;
        // A daemon can be killed while it brakes.
        if node.state.mode == Mode::Alone {
            node.host.client.thaw_readers()?;
        }
        Ok(Self {
            disks: Disks::new(&node),
            declaration: Declaration::about(&node.setup.peer),
            node,
            generations: Generations::new(&volume),
            cluster: Cluster::new(),
            links: Links::default(),
            system_disk: SystemDiskWatch::new(&volume),
            asks: false,
            is_behind: false,
            has_guest: false,
            is_calm: false,
            peer_is_behind: false,
            repairs: Repairs::new(&volume),
            syncer: Helper::new(&volume),
            publisher: Publisher::default(),
            resolver: Resolver::default(),
            last_action: None,
            logged: String::new(),
            quick_until: Duration::ZERO,
            check_at: Duration::ZERO,
        })
    }

    /// Ends after a signal, the end of background work, or a change of the CIB, for which it looks after each `step`.
    fn wait(&self, mut signals: &UnixStream, limit: Duration, step: Duration) {
        let deadline = uptime() + self.node.host.pace.scale(limit).min(seconds(1));
        let helpers =
            [&self.generations.prober, &self.syncer, &self.repairs.searcher].into_iter().filter_map(Helper::event);
        let work = helpers.chain(self.node.host.workers.events());
        let mut events: Vec<PollFd<'_>> =
            work.chain([signals.as_fd()]).map(|it| PollFd::from_borrowed_fd(it, PollFlags::IN)).collect();
        while poll(&mut events, step.try_into().ok().as_ref()) == Ok(0)
            && uptime() < deadline
            && !self.cluster.has_changed()
        {}
        drop(events);
        _ = signals.read(&mut [0; 64]);
    }

    fn round(&mut self) -> Result<Next> {
        let graph = read_graph(&self.node.setup.volume)?;
        let bricks = self
            .node
            .setup
            .bricks(&graph)
            .ok_or_else(|| Kind::Other.because("the volume does not have two replicas on these hosts"))?;
        (self.node.host.client.graph, self.disks.bricks) = (graph, bricks);
        // Without its volume, the daemon has no heartbeat, and so `status` distrusts its last report.
        self.node.host.pace.beat();
        let is_rare = uptime() >= self.check_at;
        if is_rare {
            self.check_at = uptime() + RARE_INTERVAL;
            _ = files::make_folder(&self.node.host.client.group);
            _ = self.node.checkpoints.watch_clock(&self.node.setup.volume);
            self.node.host.pace.beat();
            self.node.addresses = self.resolver.addresses(&self.node.notes, &self.node.setup, !self.is_calm);
        }
        self.note_suspicion()?;
        // The first record must not begin under a client that this daemon cannot pause.
        if self.node.record.holder == Holder::None && self.node.host.client.has_plain_mount() {
            return Err(Kind::Busy.because("the volume is mounted without lockstep"));
        }
        let began = uptime();
        let now = self.gather()?;
        let decision = decide(&now.facts);
        if decision.action.is_some() && self.cluster.viewed_at.take_if(|it| *it + OLDEST_VIEW < began).is_some() {
            return Ok(Next::Now);
        }
        self.system_disk.make_way(&now.facts, decision.leaves, self.cluster.is_spare());
        let has_news = self.keep_up(&now, &decision, is_rare)?;
        Ok(if self.act(&now, &decision) || has_news { Next::Now } else { self.next(&now.facts) })
    }

    /// The worker and the resource agent leave a note if a change is unfinished, or older data was used.
    fn note_suspicion(&mut self) -> Result<()> {
        let node = &mut self.node;
        if node.notes.has(Note::Loss) {
            let place: String = node.notes.read(Note::Loss).chars().take(400).collect();
            if node.host.stored.write(StoredFile::Loss, &format!("{} {place}", unix_time())).is_ok() {
                node.notes.remove(&[Note::Loss])?;
            }
        }
        if node.record.holder == Holder::Both && node.notes.has(Note::Suspect) {
            node.state.unclean = true;
            node.save_state()?;
            node.notes.remove(&[Note::Suspect])?;
        }
        Ok(())
    }

    /// All that follows from a decision beside its action. Returns whether the facts may have changed.
    fn keep_up(&mut self, now: &Situation, decision: &Decision, is_rare: bool) -> Result<bool> {
        let facts = &now.facts;
        (self.asks, self.peer_is_behind) = (decision.asks, now.peer.as_ref().is_some_and(|it| it.behind));
        self.is_calm = facts.peer == Peer::Off || (decision.checkpoints && facts.reaches_both());
        if facts.current == Current::Me {
            self.disks.held_until = Duration::ZERO;
        }
        if std::mem::take(&mut self.disks.has_new_defect) {
            self.repairs.hurry();
        }
        let has_news = self.repairs.keep(&mut self.node, &self.disks, facts).unwrap_or(false);
        if is_rare && self.disks.shards_changed.is_some() {
            _ = self.disks.check_rarely(&mut self.node, decision.checkpoints);
        }
        if self.node.identity.is_none() {
            return Err(Kind::Busy.because("the bricks have not run yet"));
        }
        if let Err(error) = self.declaration.keep(&self.node, &self.cluster.view, facts) {
            self.log_failure("declaration", &error);
        }
        _ = self.node.note_failed_writes(facts, decision.action);
        self.keep_client(facts);
        self.node.host.workers.drop_stale_job(decision.action, facts.brick == Brick::Down);
        _ = self.keep_healer(decision);
        if self.has_guest {
            _ = guests::answer(&self.node.notes, &self.node.setup, facts);
        }
        if let Some(report) = self.report(now).filter(|_| self.cluster.runs()) {
            self.publisher.publish(&self.node, &self.cluster.view, facts, &report, decision.gate);
        }
        let bricks = (&self.disks.bricks[..], &self.node.host.workers.bricks[..]);
        self.node.checkpoints.keep(decision.checkpoints, facts.steady, &mut self.syncer, bricks);
        self.generations.keep(&mut self.node, &self.disks.bricks, now, decision, uptime() < self.quick_until);
        Ok(has_news)
    }

    fn keep_client(&mut self, facts: &Facts) {
        let node = &mut self.node;
        let rules = node.firewall_rules(facts.current);
        if !node.host.firewall.has(&rules) {
            _ = node.set_reach(rules.reach, facts.current);
        }
        let client = &node.host.client;
        if facts.client != Phase::Mounting {
            _ = client.keep_volfile(&node.state);
        }
        // Pacemaker admits no node until the service has stopped, and its programs cannot stop while they wait.
        match (facts.client, facts.current, facts.mode) {
            (Phase::Mounted, Current::Peer, Mode::Paused) if facts.peer != Peer::Member && facts.overdue => {
                log!("end the client: the node with the current replica has left during a pause");
                client.processes.iter().for_each(|it| _ = it.signal(Signal::KILL));
                _ = client.unpause();
            }
            // The firewall hides the loss of this node's brick until the client is alone.
            (Phase::Mounted, Current::Peer, Mode::Together)
                if facts.link != Link::Ok && facts.peer_link != Link::Ok =>
            {
                client.close_connections(&node.addresses.own);
            }
            _ => {}
        }
    }

    /// Runs the healer that the rules ask for.
    fn keep_healer(&mut self, decision: &Decision) -> Result<()> {
        let (node, heals) = (&mut self.node, decision.heals);
        let Linux { workers, pace, .. } = &mut node.host;
        if heals == workers.heals() && workers.healer_runs() {
            return Ok(());
        }
        // The problem of the pause is over. That of a healer which has failed stays while the next one tries again.
        if heals == Heals::Data && workers.heals() != Heals::Data && !node.was_stuck {
            node.notes.remove(&[Note::Problem])?;
        }
        workers.finish_healer(pace)?;
        if decision.action == Some(Action::Close) { Ok(()) } else { workers.start_healer(heals) }
    }

    /// Returns whether an action has succeeded.
    fn act(&mut self, now: &Situation, decision: &Decision) -> bool {
        let Some(action) = decision.action else {
            self.last_action = None;
            return false;
        };
        let name = format!("{action:?}").replace("GoAlone", "go_alone").to_lowercase();
        if self.last_action.replace(action) != Some(action) {
            let Facts { epoch, brick, peer_brick, link, peer_link, peer, client, .. } = now.facts;
            let (holder, bricks) = (&self.node.record.holder, format!("{brick}/{peer_brick}"));
            log!(
                "{name}: epoch {epoch}, current {holder}, bricks {bricks}, links {link}/{peer_link}, peer {peer}, client {client}"
            );
            self.quick_until = uptime() + QUICK_TIME;
        }
        match self.node.act(now, decision) {
            Ok(()) => (self.last_action, self.quick_until) = (None, uptime() + QUICK_TIME),
            Err(error) => self.log_failure(&name, &error),
        }
        self.last_action.is_none()
    }

    /// A failure that repeats is logged once.
    fn log_failure(&mut self, what: &str, error: &crate::error::Error) {
        let line = format!("{what}: {error}");
        if line != self.logged && !matches!(error.kind, Kind::Busy | Kind::Reported(_)) {
            log!("{line}");
            self.logged = line;
        }
    }

    fn next(&self, facts: &Facts) -> Next {
        if (facts.client, self.node.state.mode) == (Phase::Mounted, Mode::Alone)
            && (self.is_behind || self.peer_is_behind)
        {
            Next::AfterBraking
        } else if self.node.state.mode == Mode::Paused {
            Next::Urgently
        } else if uptime() < self.quick_until || facts.client == Phase::Waiting || self.asks {
            Next::Soon
        } else {
            Next::Regularly
        }
    }
}
