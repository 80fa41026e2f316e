//! Checks that the simulated agent of the heal gate makes the same decisions as the script that runs on real nodes.
//!
//! Only then do the simulation tests prove something about the script. The simulated agent of one node decides on
//! random events in random states of the cluster, and `script.sh` lets the rules of the script decide on the same
//! events.

use std::collections::BTreeMap;
use std::io::Write;
use std::process::{Command, Stdio};

use super::fault_run::cib_of;
use super::fixture::{BRICK, Fixture, GATE, MOUNT_POINT, NODES, STORAGE_NETWORK};
use crate::simulation::node;
use crate::simulation::seeds::Rng;
use crate::tools::heal_gate::HEALGATE;
use crate::transport::simulated::{Cut, GateEvent, GateRule, World};

/// How many events per seed the simulated heal gate agent and the real script are compared on.
const EVENTS: usize = 25;
/// The node that runs the agent under test. `SIBLING` is the other node.
const ME: &str = NODES[0];
const SIBLING: &str = NODES[1];
/// The folder with the state files of the simulated heal gate agent.
const NOTE_FOLDER: &str = "/run/bricklayer/";

/// An event in the input format of `script.sh`, and the decision of the simulated agent.
type GateDecision = (String, String);

/// The connection of the client on this node to the brick on the other node.
#[derive(Clone, Copy, PartialEq, Eq)]
enum BrickConnection {
    Answers,
    /// The brick has stopped answering, but too recently for the heal gate agent to detect it.
    JustSilent,
    Silent,
    /// The brick's process has ended.
    Closed,
}

/// The cluster state that the heal gate agent observes, without the state that the agent itself changes.
#[expect(clippy::struct_excessive_bools, reason = "they are independent facts")]
struct AgentEnvironment {
    clock_s: u64,
    mounted: bool,
    /// The number of entries to heal in the index of this node's brick. `None` if it cannot be read.
    index: Option<u64>,
    brick_runs: bool,
    connection: BrickConnection,
    sibling_is_member: bool,
    sibling_may_serve: bool,
    sibling_is_off: bool,
    /// The last report of the other node's heal gate agent, as `PENDING_HEALS@TIME`.
    sibling_view: Option<String>,
}

impl AgentEnvironment {
    fn new() -> Self {
        Self {
            clock_s: Fixture::with_gate().world.clock_ms / 1000 + 60,
            mounted: false,
            index: Some(0),
            brick_runs: true,
            connection: BrickConnection::Answers,
            sibling_is_member: true,
            sibling_may_serve: false,
            sibling_is_off: false,
            sibling_view: None,
        }
    }

    /// Advances the clock by some seconds and randomly changes the cluster state that the heal gate agent observes.
    fn pass(&mut self, rng: &mut Rng) {
        use BrickConnection::{Answers, Closed, JustSilent, Silent};
        self.clock_s += 1 + rng.below(8) as u64;
        self.mounted ^= rng.chance(10);
        self.brick_runs ^= rng.chance(if self.brick_runs { 10 } else { 40 });
        self.sibling_is_member ^= rng.chance(if self.sibling_is_member { 10 } else { 40 });
        self.sibling_may_serve ^= rng.chance(20);
        self.sibling_is_off = !self.sibling_is_member && rng.chance(25);
        if rng.chance(20) {
            self.index = *rng.pick(&[Some(0), Some(0), Some(1), None]);
        }
        if rng.chance(20) {
            self.connection = *rng.pick(&[Answers, Answers, JustSilent, Silent, Silent, Closed]);
        }
        if rng.chance(60) {
            let count = rng.pick(&["0", "0", "0", "1", "-"]);
            self.sibling_view = rng.chance(95).then(|| format!("{count}@{}", self.clock_s * 1000 - 1));
        }
    }

    /// Builds a simulated cluster in this state, from the fixture in which the service runs on the agent's node.
    fn world(&self) -> World {
        let (me, sibling) = (node(ME), node(SIBLING));
        let mut world = Fixture::with_gate().world.clone();
        world.clock_ms = self.clock_s * 1000;
        if !self.mounted {
            world.unmount(&me, MOUNT_POINT);
        }
        if !self.brick_runs {
            world.kill_brick(&me, BRICK);
        }
        let bricks = &mut world.node_mut(&me).filesystem_mut(BRICK).expect("the brick has a file system").directories;
        match self.index {
            Some(0) => {}
            Some(entries) => {
                bricks.get_mut(BRICK).expect("the brick exists").blames.insert(format!("{SIBLING}:{BRICK}"), entries);
            }
            None => drop(bricks.remove(BRICK)),
        }
        if self.connection == BrickConnection::Closed {
            world.kill_brick(&sibling, BRICK);
        }
        let silent_ms = match self.connection {
            BrickConnection::Answers | BrickConnection::Closed => None,
            BrickConnection::JustSilent => Some(1000),
            BrickConnection::Silent => Some(3000),
        };
        if let Some(silent_ms) = silent_ms {
            let (from, to, since_ms) = (sibling.clone(), me.clone(), world.clock_ms - silent_ms);
            world.cuts.insert(Cut { from, to, network: Some(STORAGE_NETWORK), since_ms, until_ms: None });
        }
        if !self.sibling_is_member {
            world.node_mut(&sibling).corosync = None;
        }
        let status = &mut world.node_mut(&me).pacemaker.cib.as_mut().expect("Pacemaker runs").status;
        status.get_mut(&sibling).expect("the sibling is a member").expected = !self.sibling_is_off;
        if self.sibling_may_serve {
            let history = status[&me].history.clone();
            status.get_mut(&sibling).expect("the sibling is a member").history = history;
        }
        world
    }

    /// Formats the cluster state that the heal gate agent observes, as input for the test driver `script.sh`.
    fn line(&self) -> String {
        let Self { clock_s, mounted, brick_runs, sibling_is_member, sibling_may_serve, sibling_is_off, .. } = self;
        let index = self.index.map_or("unreadable".to_owned(), |entries| entries.to_string());
        let connection = match self.connection {
            BrickConnection::Answers | BrickConnection::JustSilent => "answers",
            BrickConnection::Silent => "silent",
            BrickConnection::Closed => "none",
        };
        let view = self.sibling_view.as_deref().unwrap_or("none");
        format!(
            "{clock_s} {mounted} {index} {brick_runs} {connection} {sibling_is_member} {sibling_may_serve} \
             {sibling_is_off} {view}"
        )
    }
}

fn attributes<'a>(world: &'a mut World, name: &str) -> &'a mut BTreeMap<String, String> {
    &mut world.node_mut(&node(name)).pacemaker.daemon.as_mut().expect("Pacemaker runs").attributes
}

fn attribute(world: &mut World, name: &str, attribute: &str) -> String {
    attributes(world, name).get(attribute).map_or("none", String::as_str).to_owned()
}

/// Randomly changes node attributes, as the other node's heal gate agent or a crash of `pacemaker-attrd` would.
fn change_attributes(world: &mut World, state: &AgentEnvironment, rng: &mut Rng) {
    match rng.below(20) {
        0 => drop(attributes(world, ME).remove(GATE)),
        1 | 2 => drop(attributes(world, ME).insert(GATE.to_owned(), "0".to_owned())),
        _ => {}
    }
    if rng.chance(30) {
        let gate = (*rng.pick(&["0", "1"])).to_owned();
        attributes(world, SIBLING).insert(GATE.to_owned(), gate);
    }
    // The previous report would follow after the blank. It is read only while the last one has not arrived.
    let view = format!("{GATE}.view-{ME}");
    match &state.sibling_view {
        Some(published) => attributes(world, SIBLING).insert(view, format!("{published} ")),
        None => attributes(world, SIBLING).remove(&view),
    };
}

/// The decision of the agent in the output format of `script.sh`.
fn decision(world: &mut World) -> String {
    let view = attribute(world, ME, &format!("{GATE}.view-{SIBLING}"));
    let count = view.split('@').next().unwrap_or_default();
    let [gate, sibling_gate] = NODES.map(|name| attribute(world, name, GATE));
    let notes = ["right", "serves", "lost", &format!("lost-{SIBLING}")];
    let files = &world.nodes[&node(ME)].files;
    let existing_notes =
        notes.map(|note| if files.contains_key(&format!("{NOTE_FOLDER}{GATE}.{note}")) { note } else { "-" }).join(" ");
    format!("gate {gate}, sibling's gate {sibling_gate}, view {count}, notes {existing_notes}")
}

/// Random events from `seed` with the simulated heal gate agent's decisions. `without` disables one of its rules.
pub fn simulate(without: Option<GateRule>, seed: u64) -> Vec<GateDecision> {
    let mut rng = Rng::new(seed);
    let mut state = AgentEnvironment::new();
    let mut world = state.world();
    world.node_mut(&node(ME)).files.retain(|path, _| !path.starts_with(NOTE_FOLDER));
    for name in NODES {
        attributes(&mut world, name).clear();
    }
    let mut decide = || {
        state.pass(&mut rng);
        let mut before = std::mem::replace(&mut world, state.world());
        world.gate_without = without;
        world.node_mut(&node(ME)).files = std::mem::take(&mut before.node_mut(&node(ME)).files);
        for name in NODES {
            *attributes(&mut world, name) = std::mem::take(attributes(&mut before, name));
        }
        change_attributes(&mut world, &state, &mut rng);
        let (name, event) = match rng.below(8) {
            0 => ("pre", GateEvent::Fencing),
            1 => ("post", GateEvent::Fenced),
            _ => ("monitor", GateEvent::Monitor),
        };
        let gates = NODES.map(|name| attribute(&mut world, name, GATE)).join(" ");
        simulator::run_gate_agent(&mut world, &node(ME), &node(SIBLING), event);
        (format!("{name} {} {gates}", state.line()), decision(&mut world))
    };
    (0..EVENTS).map(|_| decide()).collect()
}

/// Runs the real heal gate script on the simulated agent's events, and returns its decisions.
#[expect(clippy::disallowed_methods, reason = "the script runs in a local shell, not on a node")]
fn run_script(simulated: &[GateDecision]) -> Vec<String> {
    let config = cib_of(&Fixture::with_gate().world, ME).expect("Pacemaker runs").configuration.config();
    let agent = config.primitives().find(|primitive| primitive.id == GATE).expect("the heal gate is configured");
    // The script rewrites its state files for every event. On a disk, the test takes almost three times as long.
    let folder =
        tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).expect("a temporary folder can be created");
    let mut script = Command::new("sh")
        .args(["-c", &format!("{}\n{}", HEALGATE.text, include_str!("script.sh")), "healgate", "validate-all"])
        .envs(agent.parameters.iter().map(|(name, value)| (format!("OCF_RESKEY_{name}"), value)))
        .envs([("OCF_RESKEY_CRM_meta_on_node", ME), ("SIBLING", SIBLING)])
        .env("FOLDER", folder.path())
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("the shell starts");
    let events: String = simulated.iter().flat_map(|(event, _)| [event, "\n"]).collect();
    script.stdin.take().expect("the input is a pipe").write_all(events.as_bytes()).expect("the script reads its input");
    let output = script.wait_with_output().expect("the script ends");
    String::from_utf8(output.stdout).expect("the output is UTF-8").lines().map(str::to_owned).collect()
}

/// Fails if the script makes another decision than the simulated agent on an event of the seed.
pub fn check_decisions(seed: u64) -> Result<(), String> {
    let simulated = simulate(None, seed);
    let script = run_script(&simulated);
    assert_eq!(script.len(), simulated.len(), "the script prints a line for each event");
    let Some(at) = (0..EVENTS).find(|at| simulated[*at].1 != script[*at]) else { return Ok(()) };
    let transcript: String =
        simulated[..=at].iter().flat_map(|(event, decision)| [event, "\n  ", decision, "\n"]).collect();
    Err(format!("the script makes another decision on the last event: {}\n{transcript}", script[at]))
}
