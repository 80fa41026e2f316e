//! What features add to `status` and to the runbook.

use crate::desired::{Service, Spec, Volume};
use crate::model::Roles;
use crate::model::{Chapter, Instruction, LockstepStatus, NodeName, Problem, ServiceName, Status, VolumeName};
use crate::observed::PlanContext;
use crate::report::problems::ProblemList;

pub(crate) struct ReportRoles {
    pub(crate) problems: &'static [&'static dyn Problems],
    /// Notices with advice about the setup, which the short output of `status` may omit.
    pub(crate) reminders: &'static [&'static dyn Notices],
    pub(crate) notices: &'static [&'static dyn Notices],
    pub(crate) parts: &'static [&'static dyn StatusPart],
    /// Sets the health of a cluster with `state: absent`.
    pub(crate) removal: fn(&PlanContext<'_>, &mut Status),
    pub(crate) other_manager: &'static dyn OtherManager,
    pub(crate) chapters: &'static [&'static dyn Chapters],
}

impl ReportRoles {
    pub(crate) fn get() -> &'static Self {
        Self::FILLED
    }
}

pub(crate) trait Problems: Sync {
    /// Why a cluster with Pacemaker is degraded.
    fn problems(&self, _: &PlanContext<'_>) -> Vec<String> {
        Vec::new()
    }

    /// The services that Pacemaker has started, but that do not work.
    fn outages(&self, _: &PlanContext<'_>) -> Vec<Problem> {
        Vec::new()
    }

    /// Further reasons, which do not keep `node update` from running. See [`Status::standing_risks`].
    fn risks(&self, _: &PlanContext<'_>) -> Vec<String> {
        Vec::new()
    }
}

pub(crate) trait Notices: Sync {
    /// Advice for a cluster with Pacemaker.
    fn notices(&self, cx: &PlanContext<'_>) -> Vec<String>;
}

pub(crate) trait StatusPart: Sync {
    /// Adds its own part of `status`, also if the cluster has no services.
    fn add_status(&self, cx: &PlanContext<'_>, status: &mut Status, degraded: &mut ProblemList);
}

/// Another cluster manager than Pacemaker.
pub(crate) trait OtherManager: Sync {
    /// Adds its members and services, and returns whether a node has it.
    fn add_status(
        &self,
        cx: &PlanContext<'_>,
        status: &mut Status,
        degraded: &mut ProblemList,
        unknown: &mut ProblemList,
    ) -> bool;
}

pub(crate) trait Chapters: Sync {
    fn chapters(&self, spec: &Spec) -> Vec<Chapter>;
}

/// The volumes in lockstep in `status`.
pub(crate) trait LockstepReport: Sync {
    /// `None` unless the volume runs in lockstep.
    fn replicas(&self, cx: &PlanContext<'_>, name: &VolumeName, volume: &Volume) -> Option<LockstepStatus>;

    /// Adds why the cluster is degraded, and notices.
    fn add_reasons(&self, cx: &PlanContext<'_>, status: &mut Status, degraded: &mut ProblemList);
}

/// The volumes in lockstep in the runbook.
pub(crate) trait LockstepRunbook: Sync {
    /// The checks that the volumes with the default really run in lockstep.
    fn assumptions(&self, spec: &Spec) -> Vec<Instruction>;

    /// The command that shows which replicas are current.
    fn show_record(&self, volume: &VolumeName) -> String;

    fn resync(&self, volume: &VolumeName) -> Chapter;

    /// The installation of the daemons on a new `node`, from the files of `other`.
    fn install(&self, spec: &Spec, node: &NodeName, other: &NodeName) -> Vec<Instruction>;

    fn recover(&self, spec: &Spec, name: &ServiceName, service: &Service) -> Option<Chapter>;
}
