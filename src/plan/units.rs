//! Plans the systemd units of bricklayer that are always active.

use super::files::ensure_text;
use super::planner::Assessment;
use crate::desired::conditions;
use crate::model::{Condition, Difference, NodeName, Place, Sentence, Step, Subject, SubjectKind, Verb};
use crate::observed::PlanContext;
use crate::observed::systemd_units::Units;
use crate::tools::node;
use crate::tools::systemd::{self, Unit};

/// A program that systemd starts on a node again and again.
pub(crate) struct RecurringJob {
    /// The path and the text of each executable.
    pub(crate) programs: Vec<(&'static str, &'static str)>,
    pub(crate) unit_files: &'static [(&'static str, &'static str)],
    /// The units that start the job, each with its title in a plan.
    pub(crate) triggers: &'static [(&'static str, &'static str)],
}

impl RecurringJob {
    pub(crate) fn observe(&self, cx: &PlanContext<'_>, name: &NodeName) -> Units {
        cx.query(name, &systemd::units(self.triggers.iter().map(|(unit, _)| *unit)))
    }

    pub(crate) fn is_off(&self, cx: &PlanContext<'_>, name: &NodeName) -> bool {
        self.observe(cx, name).known().is_some_and(|units| units.values().any(|it| !it.active() || !it.enabled))
    }

    /// Plans the files, and starts the job once they are written and `ready` is met.
    pub(crate) fn assess(&self, cx: &PlanContext<'_>, name: &NodeName, ready: &Condition, found: &mut Assessment) {
        for (path, text) in &self.programs {
            ensure_text(cx, (path, name), text, node::write_program, found);
        }
        for (path, text) in self.unit_files {
            ensure_text(cx, (path, name), text, node::write, found);
        }
        let written = |(path, _): &(&str, &str)| conditions::file_written(path, name);
        let has_new_files = self.unit_files.iter().any(|file| found.is_planned(&written(file)));
        let units = self.observe(cx, name);
        let step = |&(unit, title): &(&str, &str)| {
            let step = activate((unit, name), title, units.known()?.get(unit)?, has_new_files)?;
            Some(
                self.programs
                    .iter()
                    .chain(self.unit_files)
                    .map(written)
                    .fold(step.requires(ready.clone()), Step::requires),
            )
        };
        found.steps.extend(self.triggers.iter().filter_map(step));
    }
}

/// The step that starts and enables the unit `name`, if it needs one. That also makes systemd read all changed files.
pub(crate) fn activate((name, node): (&str, &NodeName), title: &str, unit: &Unit, has_new_files: bool) -> Option<Step> {
    let (action, why) = if !unit.active() {
        let seen = if unit.loaded { unit.active_state.as_str() } else { "not installed" };
        ("start", Difference::state(name, seen, "active"))
    } else if !unit.enabled {
        ("enable", Difference::state("at boot", "disabled", "enabled"))
    } else if unit.needs_reload || has_new_files {
        ("reload the units of", Difference::file(name, true))
    } else {
        return None;
    };
    let (subject, summary) =
        (Subject::on(SubjectKind::Unit, name, node), Sentence::new(format!("{action} {title}")).on(node));
    Some(Step::run(&subject, Verb::Start, summary, Place::On(node.clone()), systemd::enable_now(name)).because(why))
}
