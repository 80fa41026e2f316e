//! The state of a backup, put together from the reports of its nodes.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use jiff::Timestamp;

use super::lookups::Job;
use super::program;
use super::report::{JobNote, JobState, NodeReport};
use crate::model::{BackupCheck, BackupName, NodeName, Observed, UnknownReason};
use crate::observed::PlanContext;

pub(crate) struct BackupState<'a> {
    pub(crate) by_node: Vec<(&'a NodeName, Observed<NodeReport>)>,
}

impl<'a> BackupState<'a> {
    /// With the `id` of a request, the reports also have the state of its job and of a restore.
    pub(crate) fn observed(cx: &PlanContext<'_>, job: &Job<'a>, id: Option<&str>) -> Self {
        let query = program::query(job.name, id);
        Self { by_node: job.nodes.iter().map(|node| (*node, cx.query(node, &query))).collect() }
    }

    /// Whether a node has not been queried yet.
    pub(super) fn is_incomplete(&self) -> bool {
        self.by_node.iter().any(|(_, report)| *report == Observed::Unknown(UnknownReason::NotAsked))
    }

    pub(crate) fn reports(&self) -> impl Iterator<Item = (&'a NodeName, &NodeReport)> {
        self.by_node.iter().filter_map(|(node, report)| Some((*node, report.known()?)))
    }

    /// The node on which the database runs, or the first one with the volume.
    pub(crate) fn active(&self) -> Option<(&'a NodeName, &NodeReport)> {
        self.reports().find(|(_, report)| report.active.is_some())
    }

    pub(crate) fn mounted(&self) -> Option<(&'a NodeName, &NodeReport)> {
        self.reports().find(|(_, report)| report.is_mounted)
    }

    /// Whether a swap or a cancellation has begun its only job, which removes the unused data.
    pub(super) fn is_removing(&self) -> bool {
        self.mounted().is_some_and(|(_, report)| report.job.is_some())
    }

    /// The node on which the job has begun, and has not failed.
    pub(crate) fn running_or_done(&self) -> Option<(&NodeName, &NodeReport)> {
        self.reports().find(|(_, report)| matches!(report.job, Some(JobState::Running | JobState::Done(_))))
    }

    /// The node that has completed the job, and its message.
    pub(crate) fn job_result(&self) -> Option<(NodeName, String)> {
        self.reports().find_map(|(node, report)| match &report.job {
            Some(JobState::Done(message)) => Some((node.clone(), message.clone())),
            _ => None,
        })
    }

    /// The last successful verification on any node.
    pub(super) fn verified(&self) -> Option<Timestamp> {
        self.reports().filter_map(|(_, report)| report.verified).max().filter(|_| !self.is_live())
    }

    /// The last test on any node that has passed without a restore, unless a verification has followed.
    pub(super) fn partial_test(&self) -> Option<&JobNote> {
        let last = self.reports().filter_map(|(_, report)| report.partial_test.as_ref()).max();
        last.filter(|it| Some(it.at) >= self.verified())
    }

    /// The most recent view of the repository. Each node lists it regularly, and after its own jobs.
    pub(super) fn repository(&self) -> Option<&NodeReport> {
        let ready = self.reports().map(|(_, report)| report).filter(|report| report.has_repository);
        let last_job = |report: &NodeReport| report.verified.max(report.verify_failure.as_ref().map(|it| it.at));
        // Of two nodes with the volume, the first one runs the jobs.
        ready.min_by_key(|it| Reverse((it.backups.last().map(|backup| backup.began), it.is_mounted, last_job(it))))
    }

    /// Whether the last backup has the files of a running database.
    pub(crate) fn is_live(&self) -> bool {
        self.repository().and_then(|report| report.backups.last()?.check) == Some(BackupCheck::Live)
    }

    /// Whether the repository has the backups of another database or volume, as after the loss of all nodes.
    pub(super) fn is_of_other_data(&self) -> bool {
        let own = self.active().and_then(|(_, report)| report.active.as_ref());
        let saved = self.repository().and_then(|report| report.source.as_ref());
        let is_upgraded = |saved| self.active().is_some_and(|(_, report)| report.predecessors.contains(saved));
        own.zip(saved).is_some_and(|(own, saved)| own.identifier != *saved && !is_upgraded(saved))
    }
}

/// The backups that the spec does not have, with the nodes on which they are installed.
pub(super) fn not_in_spec<'a>(cx: &PlanContext<'a>) -> BTreeMap<BackupName, Vec<&'a NodeName>> {
    let mut found: BTreeMap<BackupName, Vec<&NodeName>> = BTreeMap::new();
    let query = program::installed();
    for node in cx.spec.nodes.keys().filter(|_| !cx.spec.mounts.is_empty() || !cx.spec.absent.backups.is_empty()) {
        let installed = cx.query(node, &query);
        for name in installed.known().into_iter().flatten().filter(|name| !cx.spec.backups.contains_key(*name)) {
            found.entry(name.clone()).or_default().push(node);
        }
    }
    found
}
