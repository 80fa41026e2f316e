//! Why a service that is held stopped cannot be used for anything else.

use crate::model::{BackupName, Blocked, Cause, Next};
use crate::observed::PlanContext;
use crate::tools::pacemaker::{Cib, Hold, HoldReason};

/// The hold that keeps a change with the reason `own` from stopping `service`. Holds never overlap: one change would
/// unmount the volume, or start the service, in the middle of the other.
pub(crate) fn other_than(cx: &PlanContext<'_>, cib: &Cib, service: &str, own: HoldReason) -> Option<Blocked> {
    Hold::all(cib, service).find(|hold| hold.reason != own).map(|hold| explain(cx, service, hold))
}

/// Says what has stopped the service, and how to end that.
pub(crate) fn explain(cx: &PlanContext<'_>, service: &str, Hold { reason, detail, .. }: Hold<'_>) -> Blocked {
    let apply = || format!("run {} to finish that", cx.suggest(Next::Apply));
    let (change, hint) = match (reason, BackupName::new(detail)) {
        (HoldReason::Restore, Ok(backup)) => (
            format!("a restore from backup {backup}"),
            format!("repeat that restore, or run {}", cx.suggest(Next::CancelRestore(&backup))),
        ),
        (HoldReason::Backup, _) => (format!("backup {detail}"), "try again when that has ended".to_owned()),
        (HoldReason::VolumeChange, _) => (format!("a change of volume {detail}"), apply()),
        (HoldReason::Conversion, _) => ("the conversion of its database".to_owned(), apply()),
        (HoldReason::Restore | HoldReason::Unknown, _) => {
            (format!("`{detail}`"), "finish that with the version of bricklayer that has begun it".to_owned())
        }
    };
    Blocked::new(Cause::Refused, format!("service {service} is stopped for {change}, which is not finished"), hint)
}
