//! Plans the systemd unit of the lockstep daemon on the two nodes of a volume.

use crate::desired::{Brick, Volume, conditions, lockstep as desired, packages};
use crate::features::lockstep::program::{self, DaemonUnit, SCRIPT_FILE};
use crate::features::lockstep::state::{MountAgent, ReplicaRecord};
use crate::model::{
    Blocked, Cause, Command, Condition, Difference, Next, NodeName, Observed, Place, Sentence, Step, Subject,
    SubjectKind, SubjectState, Verb, VolumeName, Work,
};
use crate::observed::gluster::GlusterState;
use crate::observed::pacemaker::PacemakerState;
use crate::observed::{PlanContext, systemd_units};
use crate::plan::files;
use crate::plan::planner::{Assessment, POLL};
use crate::tools::{node, systemd};

pub(super) fn subject(volume: &VolumeName, node: &NodeName) -> Subject {
    Subject::on(SubjectKind::Unit, program::unit_name(volume.as_str()), node)
}

pub(super) fn running(volume: &VolumeName, node: &NodeName) -> Condition {
    subject(volume, node).is(SubjectState::Running)
}

/// The conditions that the files and the programs of the daemon are on `node`.
pub(super) fn installed(cx: &PlanContext<'_>, volume: &VolumeName, node: &NodeName) -> Vec<Condition> {
    let files = [SCRIPT_FILE, &program::unit_file(volume.as_str())].map(|path| conditions::file_written(path, node));
    let facts = cx.node_facts(node);
    let programs = facts.known().into_iter().flat_map(packages::of_lockstep);
    files.into_iter().chain(programs.map(|package| conditions::package_installed(node, package))).collect()
}

pub(super) fn assess(
    cx: &PlanContext<'_>,
    gluster: &GlusterState,
    name: &VolumeName,
    volume: &Volume,
    found: &mut Assessment,
) {
    let [first, second, ..] = gluster.bricks(name, volume) else { return };
    let Some(mount) = desired::mount(cx.spec, name) else { return };
    // The daemon of a volume in lockstep must start even while no glusterd can tell the options.
    let is_in_use = MountAgent::observed(cx, name) == MountAgent::Lockstep;
    let start_conditions = Vec::from_iter((!is_in_use).then(|| desired::options_set(name)));
    let owner = format!("cluster {}", cx.spec.cluster);
    for (own, other) in [(first, second), (second, first)] {
        let [host, peer_host] = [own, other].map(|brick: &Brick| gluster.host(cx.spec, name, brick));
        let unit = DaemonUnit {
            owner: &owner,
            volume: name.as_str(),
            node: (own.node.as_str(), &host),
            peer: (other.node.as_str(), &peer_host),
            is_first: own.node == first.node,
            mount_point: mount.path.as_str(),
        };
        let daemon = NodeDaemon { cx, name, node: &own.node, unit };
        // `status` has only the answers that a plan has asked for.
        cx.prefetch(&own.node, &program::vitals(name.as_str()));
        let is_written = daemon.write_unit(gluster, found);
        daemon.run(is_written, &start_conditions, found);
    }
    // A request has only the steps of one node.
    if cx.intent.request.is_none() {
        order_restarts(cx, name, [&first.node, &second.node], found);
    }
}

/// Restarts one daemon only while the other one works, so that a faulty agent cannot take both. The standby goes first.
fn order_restarts(cx: &PlanContext<'_>, name: &VolumeName, mut nodes: [&NodeName; 2], found: &mut Assessment) {
    let position = |found: &Assessment, node, verb| {
        let subject = subject(name, node);
        found.steps.iter().position(|step| step.subject == subject && step.verb == verb)
    };
    let seen = PacemakerState::observed(cx);
    let owner = seen.known().zip(desired::service(cx.spec, name)).and_then(|(it, name)| it.state.owner(name.as_str()));
    nodes.sort_by_key(|node| Some(node.as_str()) != owner);
    let restart = |(node, peer)| Some((position(found, node, Verb::Restart)?, peer));
    let Some((last, peer)) = [(nodes[0], nodes[1]), (nodes[1], nodes[0])].into_iter().find_map(restart) else { return };
    let settled = subject(name, peer).is(SubjectState::UpToDate);
    if let Some(start) = position(found, peer, Verb::Restart).or_else(|| position(found, peer, Verb::Start)) {
        found.steps[start].provides.push(settled.clone());
    } else {
        match cx.query(peer, &program::has_settled(name.as_str())) {
            Observed::Known(has_settled) if !*has_settled => {
                let summary = Sentence::new("the heartbeat of the lockstep daemon").of_volume(name).on(peer);
                found.add_step(Step::wait(&subject(name, peer), Verb::Settle, summary, POLL).provides(settled.clone()));
            }
            // A node that is lost or drained must not keep the other one from its upgrade.
            _ => return,
        }
    }
    found.steps[last].requires.push(settled);
}

/// Only the installed daemon can control a mount from before the switch to lockstep, so it stays for as long as that.
pub(super) fn keep_for_old_mount(cx: &PlanContext<'_>, name: &VolumeName, volume: &Volume, found: &mut Assessment) {
    let seen = PacemakerState::observed(cx);
    let record = seen.known().map(|pacemaker| ReplicaRecord::of(pacemaker, name, volume));
    let has_old_mount = record.is_some_and(|it| it.reports.values().flatten().any(|it| it.inherited));
    let Some(service) = desired::service(cx.spec, name).filter(|_| has_old_mount) else { return };
    let because = format!("service {service} mounted volume {name} before it moved to lockstep");
    let hint = format!("run {} first, which interrupts it once", cx.suggest(Next::Restart(service)));
    let scripts: Vec<Condition> = desired::nodes(volume).map(|it| conditions::file_written(SCRIPT_FILE, it)).collect();
    for step in found.steps.iter_mut().filter(|step| step.provides.iter().any(|it| scripts.contains(it))) {
        step.work = Work::Blocked(Blocked::new(Cause::Refused, because.clone(), hint.clone()));
    }
}

struct NodeDaemon<'a> {
    cx: &'a PlanContext<'a>,
    name: &'a VolumeName,
    node: &'a NodeName,
    unit: DaemonUnit<'a>,
}

impl NodeDaemon<'_> {
    /// Returns whether the plan writes the unit file.
    fn write_unit(&self, gluster: &GlusterState, found: &mut Assessment) -> bool {
        let path = program::unit_file(self.name.as_str());
        let mut seen = self.cx.query(self.node, &node::text_of(&path));
        if let (Observed::Known(_), Observed::Unknown(why)) = (&seen, &gluster.volumes) {
            // The unit has the host names of the bricks.
            seen = Observed::Unknown(why.clone());
        }
        let step = files::compare((&path, self.node), &seen, &self.unit.text(), node::write, found);
        let is_written = step.is_some();
        // The unit reports the version of the launcher, so the launcher comes first.
        found.steps.extend(step.map(|step| step.requires(conditions::file_written(SCRIPT_FILE, self.node))));
        is_written
    }

    fn step(&self, verb: Verb, action: &str, command: Command) -> Step {
        let summary = Sentence::new(format!("{action} the lockstep daemon")).of_volume(self.name).on(self.node);
        let step = Step::run(&subject(self.name, self.node), verb, summary, Place::On(self.node.clone()), command);
        installed(self.cx, self.name, self.node).into_iter().fold(step, Step::requires)
    }

    /// Starts the daemon, or restarts it if it runs with another agent or unit.
    fn run(&self, is_written: bool, start_conditions: &[Condition], found: &mut Assessment) {
        let (name, running) = (program::unit_name(self.name.as_str()), running(self.name, self.node));
        let version = self.cx.query(self.node, &program::started_version(self.name.as_str()));
        let unit = match systemd_units::of_node(self.cx, self.node) {
            Observed::Known(units) => units.get(&name).cloned().unwrap_or_default(),
            Observed::Pending(_) => systemd::Unit::default(),
            Observed::Unknown(why) => return found.unknown(running, &why),
        };
        let at_boot = (!unit.enabled).then(|| Difference::state("at boot", "disabled", "enabled"));
        if !unit.active() {
            let seen = if unit.loaded { unit.active_state.as_str() } else { "not installed" };
            let mut step = self.step(Verb::Start, "start", systemd::enable_now(&name)).provides(running);
            step.why.extend([Difference::state(&name, seen, "active")].into_iter().chain(at_boot));
            return found.add_step(start_conditions.iter().cloned().fold(step, Step::requires));
        }
        found.met(running);
        let outdated = || Difference::file(&name, true);
        let reloaded = subject(self.name, self.node).is(SubjectState::Reloaded);
        if is_written || unit.needs_reload || !unit.enabled {
            let action = if unit.enabled { "reload the unit of" } else { "enable" };
            let step = self.step(Verb::Enable, action, systemd::enable(&[&name]));
            found.add_step(step.because(at_boot.unwrap_or_else(outdated)).provides(reloaded.clone()));
        } else {
            found.met(reloaded.clone());
        }
        let is_outdated = |version: &Option<String>| version.as_deref().map(str::trim) != Some(&self.unit.version());
        if version.known().is_some_and(is_outdated)
            && !matches!(GlusterState::observed(self.cx).volumes, Observed::Unknown(_))
        {
            let step = self.step(Verb::Restart, "restart", systemd::restart(&[&name]));
            found.add_step(step.because(outdated()).requires(reloaded));
        }
    }
}
