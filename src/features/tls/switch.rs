//! Turns TLS on or off while volumes are in use.
//!
//! GlusterFS has no mode that accepts both kinds of connections, and a process reads the mode only when it starts. So
//! all clients end, and all nodes restart GlusterFS at the same time. The certificates are made before the pause, and
//! Pacemaker keeps running.

use super::program::{self, FOLDER, SWITCH_FILE, on_or_off};
use super::report::{NodeTls, Purpose};
use super::state::ClusterTls;
use super::{default, obstacles, steps};
use crate::desired::{MountState, conditions, database};
use crate::model::{
    AbsPath, Condition, Difference, Hazard, NodeName, Place, Risk, Step, SubjectKind, SubjectState, Verb, Work,
};
use crate::observed::{PlanContext, systemd_units};
use crate::plan::planner::Assessment;
use crate::plan::sequence::Sequence;
use crate::tools::{gluster, mount, node, systemd};

/// Runs after all planners, because none of their steps may run during a switch.
pub(crate) fn assess(cx: &PlanContext<'_>, found: &mut Assessment) {
    switch(cx, found);
    default::announce(cx, found);
}

fn switch(cx: &PlanContext<'_>, found: &mut Assessment) {
    let Some(tls) = ClusterTls::observed(cx) else { return };
    let subject = steps::cluster(cx.spec);
    let switched = subject.is(SubjectState::Complete);
    if let Some(blocked) = obstacles::of_switch(cx, &tls) {
        // Nodes in different modes would never connect or heal.
        found.delay(&switched, |step| tls.is_mixed() && matches!(step.work, Work::Wait(_)));
        let step = blocked.step(&subject, Verb::Begin, format!("turn {} TLS", on_or_off(tls.is_wanted)));
        return found.add_step(step.provides(switched));
    }
    let mut switch = ModeSwitch { cx, tls: &tls, outdated: tls.outdated().collect(), phases: Sequence::about(subject) };
    let mut prerequisites = switch.prerequisites(found);
    for condition in &prerequisites {
        switch.phases.then_require(condition.clone());
    }
    switch.mark();
    switch.unmount();
    switch.set_options();
    switch.restart();
    switch.mount();
    let unmarks = switch.unmarks();
    if !unmarks.is_empty() {
        // The pause needs Pacemaker.
        prerequisites.push(conditions::has_dc(cx.spec));
        let earlier = found.providers(prerequisites);
        found.delay(&switched, |step| !earlier.contains(&step.id) && step.subject.kind != SubjectKind::Certificate);
        switch.phases.then(SubjectState::Complete, unmarks);
        switch.phases.finish(found);
    }
    if cx.spec.tls.is_some() && !tls.is_wanted {
        remove_files(cx, &tls, found);
    }
}

struct ModeSwitch<'a> {
    cx: &'a PlanContext<'a>,
    tls: &'a ClusterTls,
    outdated: Vec<(&'a NodeName, &'a NodeTls)>,
    phases: Sequence,
}

impl<'a> ModeSwitch<'a> {
    /// A switch begins after all other steps, when the volumes are healed and the spec describes all their clients.
    fn prerequisites(&self, found: &mut Assessment) -> Vec<Condition> {
        let nodes = || self.outdated.iter().map(|(name, _)| *name);
        let mut all: Vec<Condition> = Vec::new();
        if self.tls.is_wanted {
            all.extend(nodes().map(|node| steps::issued(Purpose::Gluster, node)));
            all.extend(nodes().filter_map(|node| Some(steps::trusts(self.tls.signer()?, node))));
        }
        all.extend(self.tls.unset_volumes().map(|(_, node)| conditions::daemon_running(node, gluster::DAEMON)));
        if !self.tls.is_mixed() && self.outdated.iter().any(|(_, node)| !self.tls.is_marked(node)) {
            let settled = steps::cluster(self.cx.spec).is(SubjectState::UpToDate);
            found.steps.iter_mut().for_each(|step| step.provides.push(settled.clone()));
            all.extend((!found.steps.is_empty()).then_some(settled));
        }
        all
    }

    fn is_started(&self, volume: &str) -> bool {
        self.tls.nodes.values().any(|node| node.volumes.get(volume).is_some_and(|it| it.started))
    }

    /// Adds a phase during which the services are stopped.
    fn while_paused(&mut self, state: SubjectState, steps: Vec<Step>) {
        let volumes = self.cx.spec.volumes.keys().filter(|name| self.is_started(name.as_str()));
        let hazards: Vec<Hazard> = volumes.cloned().map(Hazard::Clients).collect();
        self.phases.then(state, steps.into_iter().map(|step| Step { hazards: hazards.clone(), ..step }).collect());
    }

    fn mark(&mut self) {
        let with_tls = self.tls.is_wanted;
        let summary = format!("begin to turn {} TLS", on_or_off(with_tls));
        let steps = self.outdated.iter().filter(|(_, node)| !self.tls.is_marked(node)).map(|(name, _)| {
            let step = self.phases.run(name, Verb::Mark, &summary, program::mark_switch(with_tls));
            step.because(steps::change("TLS", with_tls)).at_risk(Risk::Disruptive, obstacles::PAUSE)
        });
        // A node that has booted has lost its mark. That must not end a pause, because no service could mount now.
        if self.tls.is_mixed() {
            self.while_paused(SubjectState::Marked, steps.collect());
        } else {
            self.phases.then(SubjectState::Marked, steps.collect());
        }
    }

    /// The mounts for which `node` has a unit: the path, the desired state, and whether it may be mounted.
    fn mounts(&self, node: &NodeName) -> Vec<(&'a AbsPath, MountState, bool)> {
        let (spec, units) = (self.cx.spec, systemd_units::of_node(self.cx, node));
        let mounted = self.cx.query(node, &mount::gluster_mounts());
        let has_unit =
            |path| units.known().is_none_or(|all| all.get(&systemd::mount_unit_name(path)).is_some_and(|it| it.loaded));
        let is_mounted = |path: &AbsPath| mounted.known().is_none_or(|all| all.contains_key(path.as_str()));
        let own =
            spec.mounts.iter().filter(|(name, it)| !spec.is_managed(name) && it.is_on(node) && has_unit(&it.path));
        own.map(|(_, mount)| (&mount.path, mount.state, is_mounted(&mount.path))).collect()
    }

    fn unmount(&mut self) {
        let mut steps = Vec::new();
        for (node, _) in &self.outdated {
            for (path, ..) in self.mounts(node).into_iter().filter(|(_, _, is_mounted)| *is_mounted) {
                let command = systemd::stop(&[&systemd::mount_unit_name(path)]);
                let step = self.phases.run(node, Verb::Unmount, format!("unmount {path}"), command).part(path);
                let step = step.because(Difference::ended(path.as_str(), "mounted"));
                steps.push(step.at_risk(Risk::Disruptive, format!("programs lose access to {path}")));
            }
        }
        self.while_paused(SubjectState::Unmounted, steps);
    }

    fn set_options(&mut self) {
        let step =
            |(volume, node): (&str, &NodeName)| steps::set_options(volume, self.tls.is_wanted, Place::On(node.clone()));
        self.while_paused(SubjectState::Written, self.tls.unset_volumes().map(step).collect());
    }

    fn restart(&mut self) {
        let steps = self.outdated.iter().map(|(name, node)| {
            let command = program::switch(self.tls.is_wanted, self.tls.served_by(node).map(|(volume, _)| volume));
            let step = self.phases.run(name, Verb::Restart, "restart glusterd and the bricks", command);
            step.because(steps::change("TLS for management", self.tls.is_wanted))
        });
        self.while_paused(SubjectState::Restarted, steps.collect());
    }

    fn is_outdated(&self, node: &NodeName) -> bool {
        self.outdated.iter().any(|(name, _)| *name == node)
    }

    fn affected_nodes(&self) -> impl Iterator<Item = &'a NodeName> {
        self.tls
            .nodes
            .iter()
            .filter(|(name, node)| node.switch.is_some() || self.is_outdated(name))
            .map(|(name, _)| name)
    }

    /// The planner of mounts would replace a line of `/etc/fstab` that is not mounted with a unit of its own.
    fn mount(&mut self) {
        let mut steps = Vec::new();
        for node in self.affected_nodes() {
            for (path, state, is_mounted) in self.mounts(node) {
                let command = systemd::start(&[&systemd::mount_unit_name(path)]);
                let step = self.phases.run(node, Verb::Mount, format!("mount {path}"), command).part(path);
                // After a failure, the other planners may be able to repair the cause.
                let has_failed = self.cx.intent.retries_exhausted.contains_key(&step.id);
                if state == MountState::Mounted && (!is_mounted || self.is_outdated(node)) && !has_failed {
                    steps.push(step.because(Difference::state(path.as_str(), "not mounted", "mounted")));
                }
            }
        }
        if self.cx.spec.needed_mounts().is_empty() {
            self.phases.then(SubjectState::Mounted, steps);
        } else {
            self.while_paused(SubjectState::Mounted, steps);
        }
    }

    fn unmarks(&self) -> Vec<Step> {
        let step = |name| {
            let step = self.phases.run(name, Verb::Unmark, "complete the change of TLS", node::remove(SWITCH_FILE));
            step.because(Difference::state(SWITCH_FILE, "present", "removed"))
        };
        self.affected_nodes().map(step).collect()
    }
}

/// Deletes the keys once no program uses them.
fn remove_files(cx: &PlanContext<'_>, tls: &ClusterTls, found: &mut Assessment) {
    let own_steps = found.steps.iter().filter(|step| step.subject.kind == SubjectKind::Tls);
    let turned_off: Vec<Condition> = own_steps.flat_map(|step| step.provides.clone()).collect();
    for (name, _) in tls.nodes.iter().filter(|(_, node)| node.has_files && tls.unknown.is_empty()) {
        let summary = "delete the keys and certificates";
        let mut step = steps::run(&steps::node(cx.spec, name), Verb::Delete, summary, program::remove(), found);
        step.requires.extend(turned_off.iter().cloned().chain(database::settings_written(cx.spec, name)));
        found.add_step(step.because(Difference::ended(FOLDER, "installed")));
    }
}
