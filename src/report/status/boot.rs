//! The part of `status` about the next boot: the daemons, files and mounts that a node would then lack.

use crate::model::{Fault, Next};
use crate::observed::PlanContext;
use crate::observed::boot_files::{self, MissingFile};
use crate::observed::boot_mounts::{self, MountGap, TemporaryMount};
use crate::observed::boot_units::{self, DisabledDaemon};
use crate::report::problems::ProblemList;

/// A problem degrades the cluster if `apply` repairs it. The setup of somebody else only gets a notice.
pub(super) fn check(cx: &PlanContext<'_>, degraded: &mut ProblemList, notices: &mut Vec<String>) {
    let mut report = |node: String, problem: String, is_managed: bool| {
        if is_managed {
            let text = format!("{problem}: run {}", cx.suggest(Next::Apply));
            degraded.push(Fault::Drift { node, cause: problem }.because(text));
        } else {
            notices.push(problem);
        }
    };
    for DisabledDaemon { node, name, effect, is_managed } in boot_units::disabled(cx) {
        report(node.to_string(), format!("{node} does not start {name} at boot, and {effect}"), is_managed);
    }
    for MissingFile { node, name, effect } in boot_files::missing(cx) {
        report(node.to_string(), format!("{node} lacks {name}, so after a boot {effect}"), true);
    }
    for TemporaryMount { node, path, gap } in boot_mounts::temporary(cx) {
        report(node.to_string(), format!("{node} does not mount {path} at boot"), gap != MountGap::Foreign);
    }
}
