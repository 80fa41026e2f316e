//! The steps that end the services, the lockstep daemons, Pacemaker and Corosync.

use std::time::Duration;

use super::state::Remains;
use super::steps::on_node;
use crate::desired::roles::Lockstep;
use crate::desired::subjects;
use crate::features::lockstep::program as lockstep;
use crate::model::{Difference, Lane, Place, Risk, Role, Sentence, ServiceName, Step, Subject, SubjectKind, Verb};
use crate::observed::pacemaker::PacemakerState;
use crate::observed::roles::LockstepState;
use crate::plan::planner::POLL;
use crate::tools::{node, pacemaker, systemd};

/// How long a member may take to stop its resources.
const STOP_DEADLINE: Duration = Duration::from_secs(600);
const TARGET_ROLE: &str = "target-role";

impl Remains<'_> {
    /// Stops the services while all nodes are members. A member that left first would make its replica outdated.
    pub(super) fn stop_services(&self) -> Option<Step> {
        let PacemakerState { node, cib, state } = self.pacemaker.as_ref()?;
        let stopped = Role::Stopped.word();
        let enabled: Vec<&str> = cib.services().filter(|id| cib.meta(id, TARGET_ROLE) != Some(stopped)).collect();
        if enabled.is_empty() {
            return None;
        }
        if state.dc.is_none() {
            return Some(Step::wait(&self.subject(), Verb::ElectDc, "the members to elect a DC", POLL));
        }
        let mut configuration = (*cib.configuration).clone();
        for id in &enabled {
            configuration = pacemaker::with_meta(&configuration, id, &[(TARGET_ROLE, stopped)]);
        }
        let command = cib.push(&configuration);
        let subject = subjects::cluster(self.cx.spec);
        let mut step = Step::run(&subject, Verb::Stop, "stop all services", Place::On(node.clone()), command);
        for name in enabled.into_iter().flat_map(ServiceName::new) {
            let impact = Sentence::about(&name).words("stops for good");
            step =
                step.because(Difference::ended(format!("service {name}"), "enabled")).at_risk(Risk::Disruptive, impact);
        }
        Some(step.in_lane(Lane::Cib))
    }

    pub(super) fn await_services(&self) -> Vec<Step> {
        let Some(pacemaker @ PacemakerState { cib, state, .. }) = &self.pacemaker else { return Vec::new() };
        let wait = |id: &str| {
            let subject = Subject::new(SubjectKind::Service, id);
            Step::wait(&subject, Verb::Stop, format!("service {id} to stop"), POLL).polling(pacemaker.state_query())
        };
        cib.services().filter(|id| !state.is_group_stopped(id)).map(wait).collect()
    }

    /// The record of a volume is deleted with its daemon.
    pub(super) fn await_replicas(&self) -> Option<Step> {
        let name = self.outdated_volume()?;
        let summary = format!("both replicas of volume {name} to be up to date");
        let resync = Lockstep.running_resync(self.cx, name);
        Some(Step::wait(&Subject::new(SubjectKind::Volume, name), Verb::Heal, summary, POLL).during(resync))
    }

    /// A database archives its last WAL when it stops.
    pub(super) fn end_backups(&self) -> Vec<Step> {
        let nodes = self.nodes.iter().filter(|(_, node)| node.traces.files.contains("/etc/bricklayer/backups"));
        let step = |name| {
            let summary = "remove the backup jobs and their secrets";
            let impact = "no more backups are made; their repositories stay";
            on_node(&self.machine(name), Verb::End, summary, node::retire_backups(), impact)
                .because(Difference::ended(node::BACKUP_PROGRAM, "installed"))
        };
        nodes.map(|(name, _)| step(name)).collect()
    }

    pub(super) fn stop_lockstep(&self) -> Vec<Step> {
        let mut steps = Vec::new();
        for (name, node) in &self.nodes {
            for volume in node.lockstep_volumes() {
                let unit = lockstep::unit_name(volume);
                if !node.in_use(&[&unit]).is_empty() {
                    let summary = format!("stop the lockstep daemon of volume {volume}");
                    let subject = Subject::on(SubjectKind::Unit, &unit, name);
                    let impact = "no service can mount the volume";
                    let step = on_node(&subject, Verb::Stop, &summary, systemd::disable_now(&unit), impact);
                    steps.push(step.because(Difference::ended(&unit, "active")));
                }
            }
        }
        steps
    }

    pub(super) fn remove_lockstep(&self) -> Vec<Step> {
        let mut steps = Vec::new();
        let has_script = |name| self.cx.query(name, &node::has_file(lockstep::SCRIPT_FILE)).known() != Some(&false);
        for (name, node) in &self.nodes {
            for volume in node.lockstep_volumes().filter(|_| has_script(name)) {
                let unit = lockstep::unit_name(volume);
                let summary = format!("remove the lockstep daemon of volume {volume}");
                let subject = Subject::on(SubjectKind::Unit, &unit, name);
                let impact = "its record of the current replicas is deleted";
                let step = on_node(&subject, Verb::Remove, &summary, lockstep::remove(volume), impact);
                steps.push(step.because(Difference::ended(&unit, "unit")));
            }
        }
        steps
    }

    /// Stops the `units` of `daemon` on all members.
    pub(super) fn stop_daemon(&self, daemon: &str, units: &[&str]) -> Vec<Step> {
        let mut steps = Vec::new();
        for (name, node) in self.nodes.iter().filter(|(_, node)| node.is_member) {
            let units = node.in_use(units);
            if !units.is_empty() {
                let command = systemd::disable_all_now(&units).within(STOP_DEADLINE);
                let (summary, impact) = (format!("stop {daemon}"), "it no longer starts at boot");
                let step =
                    on_node(&self.member(name), Verb::Stop, &summary, command, impact).part(daemon.to_lowercase());
                steps.push(step.because(Difference::ended(daemon, "in use")));
            }
        }
        steps
    }
}
