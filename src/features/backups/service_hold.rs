//! Stops the programs of a service while its volume stays mounted, so that a restore can replace their data.

use std::borrow::Cow;

use crate::desired::roles::Dependencies;
use crate::desired::{conditions, pacemaker_ids, subjects};
use crate::model::{BackupName, DesiredGroup, MountName, Observed, Role, ServiceName, UnknownReason, Verb};
use crate::observed::failures::final_failure;
use crate::observed::pacemaker::PacemakerState;
use crate::observed::{PlanContext, resource_ids};
use crate::plan::holds;
use crate::plan::pause::rebalance;
use crate::plan::planner::Assessment;
use crate::plan::requests::service;
use crate::plan::roles::DependencySteps;
use crate::tools::pacemaker::{self, DATABASE, Hold, HoldReason};
use crate::tools::xml::Element;

use crate::plan::pacemaker::context::RunningCluster;
use crate::plan::pacemaker::stages::Stage;
use crate::plan::pacemaker::starts;

pub(crate) struct ServiceHold<'a> {
    pub(crate) cx: &'a PlanContext<'a>,
    pub(crate) service: &'a ServiceName,
    pub(crate) mount: &'a MountName,
    pub(crate) backup: &'a BackupName,
}

impl ServiceHold<'_> {
    /// Whether the hold needs no planner: Pacemaker can act, and has the resources under the ids that the spec implies.
    /// To observe the whole cluster between its steps would lengthen the time for which the programs are stopped.
    pub(crate) fn is_self_contained(&self) -> bool {
        match PacemakerState::observed(self.cx) {
            Observed::Known(pacemaker) => {
                pacemaker.has_dc_with_quorum() && matches!(resource_ids::deployed(self.cx), Cow::Borrowed(_))
            }
            Observed::Unknown(why) => why == UnknownReason::NotAsked,
            Observed::Pending(_) => false,
        }
    }

    /// Adds the steps until the service has mounted the volume. Returns false if Pacemaker does not run.
    ///
    /// A service that only moves is waited for. One that is disabled or has failed gets its mount without its programs.
    pub(crate) fn await_mount(&self, found: &mut Assessment) -> bool {
        let seen = PacemakerState::observed(self.cx);
        let Some(pacemaker) = seen.known() else { return false };
        let (cluster, name) = (RunningCluster { cx: self.cx, pacemaker }, self.service);
        let is_down = self.is_disabled() || final_failure(pacemaker, self.cx.spec, name).is_some();
        if self.can_change(&cluster, found) && (!is_down || self.hold(&cluster, found)) {
            if is_down {
                starts::clear_failures(&cluster, name, found);
            }
            let summary = format!("service {name} to mount its volume");
            found.add_step(cluster.wait(&subjects::service(name), Verb::Mount, summary));
        }
        true
    }

    /// Returns whether the programs are stopped, and stay so. Otherwise, adds the steps for that.
    pub(crate) fn stop_programs(&self, found: &mut Assessment) -> bool {
        let seen = PacemakerState::observed(self.cx);
        let Some(pacemaker) = seen.known() else { return false };
        let (cluster, name) = (RunningCluster { cx: self.cx, pacemaker }, self.service);
        if !self.can_change(&cluster, found) || !self.hold(&cluster, found) {
            return false;
        }
        let first = self.first_program();
        let mut programs = pacemaker.state.group(name.as_str()).skip_while(|it| Some(&it.id) != first.as_ref());
        if programs.any(|program| program.active) || !pacemaker.has_dc_with_quorum() {
            let summary = format!("the programs of service {name} to stop");
            found.add_step(cluster.wait(&subjects::service(name), Verb::Stop, summary));
            return false;
        }
        true
    }

    /// Returns whether the whole service runs. Otherwise, adds the steps for that. `identifier` is that of the database
    /// that the service has from now on.
    pub(crate) fn start_programs(&self, identifier: Option<&str>, found: &mut Assessment) -> bool {
        let seen = PacemakerState::observed(self.cx);
        let Some(pacemaker) = seen.known() else { return false };
        let (cluster, name) = (RunningCluster { cx: self.cx, pacemaker }, self.service);
        let mut released = self.changed(&pacemaker.cib.configuration, |hold: Hold<'_>, live| hold.release(live));
        if let Some(identifier) = identifier.filter(|_| pacemaker.cib.meta(name.as_str(), DATABASE).is_some()) {
            released = pacemaker::with_meta(&released, name.as_str(), &[(DATABASE, identifier)]);
        }
        let steps = found.steps.len();
        if self.is_held() {
            starts::clear_failures(&cluster, name, found);
        }
        if found.steps.len() == steps
            && configure(&cluster, released, found)
            && let Some(group) = service::group(&cluster, name, found)
        {
            if let Some(step) = Dependencies.await_needed(self.cx, pacemaker, name) {
                found.add_step(step);
                return false;
            }
            service::await_dependents(&cluster, &group, found);
            starts::assess_service(&cluster, &DesiredGroup { role: Some(Role::Started), ..group }, true, found);
        }
        found.steps.len() == steps && pacemaker.state.owner(name.as_str()).is_some()
    }

    pub(crate) fn is_held(&self) -> bool {
        let seen = PacemakerState::observed(self.cx);
        seen.known().is_some_and(|it| Hold::find(&it.cib, self.service.as_str(), HoldReason::Restore).is_some())
    }

    pub(crate) fn is_disabled(&self) -> bool {
        let seen = PacemakerState::observed(self.cx);
        seen.known().is_some_and(|it| it.cib.is_disabled(self.service.as_str()))
    }

    fn first_program(&self) -> Option<String> {
        pacemaker_ids::after_mount(self.service, &self.cx.spec.services[self.service], self.mount)
    }

    fn can_change(&self, cluster: &RunningCluster<'_>, found: &mut Assessment) -> bool {
        let name = self.service;
        let rebalancing =
            || self.is_disabled().then(|| rebalance::obstacle(self.cx, (name, &self.cx.spec.services[name])))?;
        let in_use = || {
            let held = holds::other_than(self.cx, &cluster.pacemaker.cib, name.as_str(), HoldReason::Restore);
            let blocked = held.or_else(rebalancing)?;
            Some(blocked.step(&subjects::service(name), Verb::Mount, format!("mount the volume of service {name}")))
        };
        if let Some(step) = service::not_startable(cluster, name).or_else(in_use) {
            found.add_step(step);
            return false;
        }
        service::group(cluster, name, found).is_some()
    }

    /// Returns whether the CIB has the hold.
    fn hold(&self, cluster: &RunningCluster<'_>, found: &mut Assessment) -> bool {
        let cib = &cluster.pacemaker.cib;
        let mut held = self.changed(&cib.configuration, |hold: Hold<'_>, live| hold.set(live));
        if self.is_disabled() {
            held = pacemaker::with_meta(&held, self.service.as_str(), &[("target-role", Role::Started.word())]);
        }
        configure(cluster, held, found)
    }

    /// A service that ends with the mount has nothing to hold.
    fn changed(&self, live: &Element, change: fn(Hold<'_>, &Element) -> Element) -> Element {
        let Some(member) = &self.first_program() else { return live.clone() };
        change(Hold { member, reason: HoldReason::Restore, detail: self.backup.as_str() }, live)
    }
}

/// Adds the change of the configuration. Returns whether Pacemaker already has it.
pub(super) fn configure(cluster: &RunningCluster<'_>, desired: Element, found: &mut Assessment) -> bool {
    if cluster.pacemaker.has_dc_with_quorum() {
        found.met(conditions::has_dc(cluster.cx.spec));
    }
    let stages = Stage::single(&cluster.pacemaker.cib.configuration, desired);
    cluster.apply(&stages, found);
    stages.is_empty()
}
