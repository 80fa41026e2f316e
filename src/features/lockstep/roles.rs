//! The roles in which the layers reach the protocol.

use std::borrow::Cow;

use super::state::{self, MountAgent};
use super::{choice, defaults, planner, recovery, rules, runbook, status, takeover};
use crate::desired::roles::Lockstep;
use crate::desired::roles::SpecRules;
use crate::desired::{Service, Spec, Volume};
use crate::model::{
    Chapter, Condition, Findings, Instruction, LockstepStatus, NodeName, ResyncStatus, ServiceName, Status, Step,
    VolumeName,
};
use crate::observed::PlanContext;
use crate::observed::closed_gate::ClosedGate;
use crate::observed::failover::takeover::{Gaps, Takeover};
use crate::observed::gluster::GlusterState;
use crate::observed::pacemaker::PacemakerState;
use crate::observed::roles::LockstepState;
use crate::plan::pacemaker::context::RunningCluster;
use crate::plan::planner::{Assessment, Planner};
use crate::plan::roles::{LockstepSteps, RecoverySteps, ServiceRequirements};
use crate::report::problems::ProblemList;
use crate::report::roles::{LockstepReport, LockstepRunbook};
use crate::tools::pacemaker::Cib;

impl SpecRules for Lockstep {
    fn check(&self, spec: &Spec, findings: &mut Findings) {
        rules::check(spec, findings);
        defaults::check(spec, findings);
    }
}

impl LockstepState for Lockstep {
    fn choose(&self, cx: &PlanContext<'_>, cib: Option<&Cib>, spec: &mut Cow<'_, Spec>) {
        choice::choose(cx, cib, spec);
    }

    fn has_agent(&self, cib: &Cib, volume: &VolumeName) -> bool {
        MountAgent::in_cib(cib, volume) == MountAgent::Lockstep
    }

    fn has_options(&self, gluster: &GlusterState, volume: &str) -> bool {
        state::has_options(gluster, volume)
    }

    fn awaits_switch(&self, cx: &PlanContext<'_>, name: &VolumeName, volume: &Volume) -> bool {
        state::awaits_switch(cx, name, volume)
    }

    fn needs_record(&self, cx: &PlanContext<'_>, name: &VolumeName, volume: &Volume) -> bool {
        state::needs_record(cx, name, volume)
    }

    fn running_resync(&self, cx: &PlanContext<'_>, volume: &str) -> Option<ResyncStatus> {
        state::resync(cx, volume)
    }

    fn volumes_needing<'a>(
        &self,
        cx: &PlanContext<'a>,
        pacemaker: Option<&PacemakerState>,
        node: &'a NodeName,
    ) -> Vec<&'a VolumeName> {
        takeover::volumes_needing(cx, pacemaker, node)
    }

    fn volume_depending_on<'a>(&self, cx: &PlanContext<'a>, node: &NodeName) -> Option<&'a VolumeName> {
        state::volume_depending_on(cx, node)
    }

    fn unfenced_node<'a>(&self, spec: &'a Spec, pacemaker: &PacemakerState) -> Option<&'a NodeName> {
        state::unfenced_node(spec, pacemaker)
    }

    fn closed_gate(
        &self,
        cx: &PlanContext<'_>,
        pacemaker: &PacemakerState,
        service: &ServiceName,
        volume: &VolumeName,
    ) -> ClosedGate {
        takeover::closed_gate(cx, pacemaker, service, volume)
    }

    fn takeover_gap(
        &self,
        takeover: &Takeover<'_>,
        name: &VolumeName,
        volume: &Volume,
        gaps: &mut Gaps,
    ) -> Option<String> {
        takeover::gap(takeover, name, volume, gaps)
    }
}

impl Planner for Lockstep {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        choice::announce(cx, found);
        planner::assess(cx, found);
    }
}

impl ServiceRequirements for Lockstep {
    fn requirements(&self, cx: &PlanContext<'_>, service: &ServiceName) -> Vec<Condition> {
        planner::requirements(cx.spec, &cx.spec.services[service])
    }
}

impl LockstepSteps for Lockstep {
    fn await_resync(&self, cx: &PlanContext<'_>, name: &VolumeName, volume: &Volume) -> Option<Step> {
        planner::wait_for_record(cx, name, volume)
    }

    fn recover<'a>(
        &self,
        cx: &'a PlanContext<'a>,
        pacemaker: &'a PacemakerState,
        service: &ServiceName,
        from: &NodeName,
    ) -> Result<RecoverySteps<'a>, Box<Step>> {
        recovery::steps(&RunningCluster { cx, pacemaker }, service, from)
    }
}

impl LockstepReport for Lockstep {
    fn replicas(&self, cx: &PlanContext<'_>, name: &VolumeName, volume: &Volume) -> Option<LockstepStatus> {
        status::status(cx, name, volume)
    }

    fn add_reasons(&self, cx: &PlanContext<'_>, status: &mut Status, degraded: &mut ProblemList) {
        status::add_reasons(cx, status, degraded);
    }
}

impl LockstepRunbook for Lockstep {
    fn assumptions(&self, spec: &Spec) -> Vec<Instruction> {
        runbook::assumptions(spec)
    }

    fn show_record(&self, volume: &VolumeName) -> String {
        runbook::show_record(volume)
    }

    fn resync(&self, volume: &VolumeName) -> Chapter {
        runbook::resync_volume(volume)
    }

    fn install(&self, spec: &Spec, node: &NodeName, other: &NodeName) -> Vec<Instruction> {
        runbook::install(spec, node, other)
    }

    fn recover(&self, spec: &Spec, name: &ServiceName, service: &Service) -> Option<Chapter> {
        runbook::recover_service(spec, name, service)
    }
}
