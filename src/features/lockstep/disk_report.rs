//! What `status` says about the disk below a replica.

use std::collections::BTreeMap;

use super::program::{DiskEvent, DiskHealth, Holder, SCRIPT_FILE, vitals};
use super::state::ReplicaRecord;
use crate::desired::lockstep as desired;
use crate::desired::resources::mount::IMAGE_PROGRAM;
use crate::model::{Fault, Next, NodeName, Problem, VolumeName};
use crate::observed::PlanContext;

pub(super) struct DiskReport<'a> {
    pub(super) volume: &'a VolumeName,
    pub(super) node: &'a NodeName,
    pub(super) health: &'a DiskHealth,
}

impl DiskReport<'_> {
    /// What has happened, and the hint.
    fn error(&self) -> (String, String) {
        let node = self.node;
        let error = match self.health.last_error.as_ref().and_then(|it| Some((it.text.split_once(' ')?, time(it)))) {
            Some(((disks, what), at)) => format!("disk {disks} on {node} {what} at {at}"),
            None => format!("the disk of {node} has had an error"),
        };
        (error, format!("check it with `dmesg` on {node}"))
    }

    /// Why the volume is degraded.
    pub(super) fn problem(&self) -> Option<Problem> {
        let Self { volume, node, health } = self;
        let (error, hint) = self.error();
        let failing =
            |error: &str, text| Fault::DiskFailing { node: node.to_string(), error: error.to_owned() }.because(text);
        let Some(defect) = health.defects.iter().max_by_key(|it| (it.obstacle.is_some(), it.is_gap, it.is_undecided))
        else {
            return health
                .is_slow
                .then(|| failing(&error, format!("{error}, so volume {volume} does without it for now: {hint}")));
        };
        Some(match &defect.obstacle {
            None => failing(&error, format!("{error}, and volume {volume} is not repaired yet: {hint}")),
            Some(why) if defect.is_gap => format!(
                "{error}, and {why}; to go on without their data, run `{SCRIPT_FILE} recover {volume}` on {node}"
            ).into(),
            Some(why) if defect.is_undecided => format!(
                "{error}, and {why}, so the resync of volume {volume} waits: write that data again or restore a \
                 backup; to fill the lost blocks with the older data, run `{SCRIPT_FILE} accept-older {volume}` on {node}"
            ).into(),
            Some(why) => failing(&format!("{error}, and {why}"), format!("{error}, and {why}: {hint}, and replace it")),
        })
    }

    pub(super) fn notices(&self) -> impl Iterator<Item = String> {
        let Self { volume, node, health } = self;
        let repaired =
            health.last_error.as_ref().filter(|it| it.is_recent && health.defects.is_empty() && !health.is_slow).map(
                |_| {
                    let (error, hint) = self.error();
                    format!("{error}; volume {volume} has no known defect there now, but {hint}")
                },
            );
        let loss = health.last_loss.as_ref().filter(|it| it.is_recent).map(|loss| {
            format!(
                "{} in volume {volume} may be outdated, because {node} lost that data at {} and had the only current \
                 replica: check the files of the service, or restore a backup",
                loss.text,
                time(loss)
            )
        });
        repaired.into_iter().chain(loss)
    }
}

/// Why the resync does not end, if the image on the only current replica does not mount.
pub(super) fn unmountable(cx: &PlanContext<'_>, volume: &VolumeName, record: &ReplicaRecord<'_>) -> Option<String> {
    let health = |node| cx.query(node, &vitals(volume.as_str())).known().map(|it| it.disk.clone());
    let node = record.only_current()?;
    let own = health(node).filter(|it| it.is_unmountable)?;
    let (other, report) = record.reports.iter().find(|(other, _)| **other != node)?;
    let has_other_written = report.as_ref().is_some_and(|it| it.record.holder != Holder::Both)
        && health(other).is_some_and(|it| !it.is_untouched);
    let problem = format!("the image of volume {volume} does not mount on {node}, so it is not copied to {other}");
    Some(if own.is_untouched && !has_other_written {
        format!("{problem}; {other} has every write, and takes over once its brick is back")
    } else {
        format!(
            "{problem}: run {}, and then `{IMAGE_PROGRAM} repair {volume}` on {node}; to go on with the older data of \
             {other} instead, run `{SCRIPT_FILE} recover {volume}` there",
            cx.suggest(Next::Disable(desired::service(cx.spec, volume)?))
        )
    })
}

/// The daemon learns of an I/O error only from the log of its brick.
pub(super) fn unlogged(
    cx: &PlanContext<'_>,
    volume: &VolumeName,
    options: &BTreeMap<String, String>,
) -> Option<String> {
    const OPTION: &str = "diagnostics.brick-log-level";
    options.get(OPTION).filter(|level| ["CRITICAL", "NONE"].iter().any(|it| it.eq_ignore_ascii_case(level)))?;
    Some(format!(
        "the disk errors of volume {volume} go unnoticed, because its bricks do not log them: write \
         `{OPTION}: ERROR` in its `options`, and run {}",
        cx.suggest(Next::Apply)
    ))
}

fn time(event: &DiskEvent) -> String {
    event.at.strftime("%F %T UTC").to_string()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::Output;

    fn reported(lines: &str) -> (Option<String>, Vec<String>) {
        let output = Output { stdout: format!("false\t-\n{lines}"), ..Output::default() };
        let health = &(vitals("data").read)(&output).unwrap().disk;
        let report =
            DiskReport { volume: &VolumeName::new("data").unwrap(), node: &NodeName::new("n1").unwrap(), health };
        (report.problem().map(|it| it.text), report.notices().collect())
    }

    #[test]
    fn a_block_that_waits_for_the_user_comes_with_the_command_that_decides() {
        let (problem, _) = reported("defect\tundecided the other is older\ndefect\tread another obstacle\n");
        let problem = problem.unwrap();
        assert!(problem.contains("the other is older") && problem.ends_with("lockstep accept-older data` on n1"));
    }

    #[test]
    fn a_defect_degrades_the_volume_and_a_repaired_one_is_a_notice_for_a_month() {
        let error = "disk\t86400 5 /dev/sdb has refused a write\n";
        let (problem, notices) = reported(&format!("{error}defect\tread \ndefect\twrite a sector takes no write\n"));
        let expected = "disk /dev/sdb on n1 has refused a write at 1970-01-02 00:00:00 UTC, and a sector takes no write: \
                        check it with `dmesg` on n1, and replace it";
        assert_eq!((problem.as_deref(), notices.len()), (Some(expected), 0));
        assert!(matches!(reported(error), (None, notices) if notices[0].starts_with("disk /dev/sdb on n1")));
        assert_eq!(reported(&error.replace(" 5 ", " 2600000 ")), (None, Vec::new()));
    }
}
