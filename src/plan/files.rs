//! Plans files that only bricklayer writes: a file is replaced as a whole if its text differs.

use super::planner::Assessment;
use crate::desired::{conditions, subjects};
use crate::model::{Command, Difference, NodeName, Observed, Place, Sentence, Step, UnknownReason, Verb};
use crate::observed::PlanContext;
use crate::tools;

/// Adds a step that writes `text` to `path` on `node`, unless the file is up to date. `write` builds the command.
pub(crate) fn ensure_text(
    cx: &PlanContext<'_>,
    (path, node): (&str, &NodeName),
    text: &str,
    write: fn(&str, &str) -> Command,
    found: &mut Assessment,
) {
    let seen = cx.query(node, &tools::node::text_of(path));
    let step = compare((path, node), &seen, text, write, found);
    found.steps.extend(step);
}

/// Adds a step that removes `path` from `node`, if it is known to exist.
pub(crate) fn ensure_absent(cx: &PlanContext<'_>, (path, node): (&str, &NodeName), found: &mut Assessment) {
    if cx.query(node, &tools::node::text_of(path)).known().is_some_and(Option::is_some) {
        let (summary, command) = (Sentence::new(format!("remove {path}")).on(node), tools::node::remove(path));
        let step = Step::run(&subjects::file(path, node), Verb::Remove, summary, Place::On(node.clone()), command);
        found.add_step(step.because(Difference::ended(path, "unused")));
    }
}

/// Returns the step that runs `write` if the observed file content differs from `text`. Otherwise records in `found`
/// that the file is up to date or unknown.
pub(crate) fn compare(
    (path, node): (&str, &NodeName),
    seen: &Observed<Option<String>>,
    text: &str,
    write: fn(&str, &str) -> Command,
    found: &mut Assessment,
) -> Option<Step> {
    let seen = match seen {
        Observed::Known(seen) => seen,
        Observed::Pending(_) | Observed::Unknown(UnknownReason::NotAsked) => return None,
        Observed::Unknown(why) => {
            found.unknown(conditions::file_written(path, node), why);
            return None;
        }
    };
    if seen.as_deref() == Some(text) {
        found.met(conditions::file_written(path, node));
        return None;
    }
    let why = Difference::file(path, seen.is_some());
    let summary = Sentence::new(format!("write {path}")).on(node);
    let step = Step::run(&subjects::file(path, node), Verb::Write, summary, Place::On(node.clone()), write(path, text));
    let step = step.replacing((**seen).clone());
    Some(step.because(why).provides(conditions::file_written(path, node)))
}
