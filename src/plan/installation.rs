//! Plans what a feature puts on a node: its files, the Python package, and the units that are always active.

use super::files;
use super::planner::Assessment;
use crate::desired::{conditions, subjects};
use crate::model::{
    Condition, Difference, NodeName, Observed, Place, Sentence, Step, Subject, SubjectKind, UnknownReason, Verb,
};
use crate::observed::PlanContext;
use crate::observed::systemd_units::Units;
use crate::tools::node::installation::{Installation, OwnFile};
use crate::tools::node::runtime::{self, RuntimeState};
use crate::tools::systemd::{self, Unit};
use crate::tools::{gluster, pacemaker};

/// Plans the Python package for the launcher at `path`, whose own step must be planned already.
pub(crate) fn ensure_runtime(cx: &PlanContext<'_>, (path, name): (&str, &NodeName), found: &mut Assessment) {
    let [installed, launcher] = [runtime::FOLDER, path].map(|path| conditions::file_written(path, name));
    let state = cx.query(name, &runtime::state());
    match &state {
        Observed::Known(state) if **state == RuntimeState::Complete => return found.met(installed),
        Observed::Known(_) if !found.is_planned(&installed) => {
            found.add_step(install_runtime(cx, name).provides(installed.clone()));
        }
        Observed::Unknown(why) if *why != UnknownReason::NotAsked => found.unknown(installed.clone(), why),
        _ => {}
    }
    found.delay(&installed, |step| step.provides.contains(&launcher) && !step.provides.contains(&installed));
    // A launcher that is up to date works only after the repair.
    if state.known() == Some(&RuntimeState::Unusable) && found.met.remove(&launcher) {
        let repair = found.steps.iter_mut().filter(|step| step.provides.contains(&installed));
        repair.for_each(|step| step.provides.push(launcher.clone()));
    }
}

fn install_runtime(cx: &PlanContext<'_>, name: &NodeName) -> Step {
    let summary = Sentence::new(format!("write {}", runtime::FOLDER)).on(name);
    // Both packages depend on Python.
    let package = if cx.spec.has_manager() { pacemaker::DAEMON } else { gluster::PACKAGE };
    Step::run(&subjects::file(runtime::FOLDER, name), Verb::Write, summary, Place::On(name.clone()), runtime::install())
        .because(Difference::file(runtime::FOLDER, false))
        .requires(conditions::package_installed(name, package))
}

impl OwnFile {
    pub(crate) fn assess(&self, cx: &PlanContext<'_>, name: &NodeName, found: &mut Assessment) {
        files::ensure_text(cx, (self.path, name), self.text, self.writer(), found);
        if self.needs_runtime() {
            ensure_runtime(cx, (self.path, name), found);
        }
    }
}

impl Installation {
    pub(crate) fn assess_files(&self, cx: &PlanContext<'_>, name: &NodeName, found: &mut Assessment) {
        self.files.iter().for_each(|file| file.assess(cx, name, found));
    }

    /// The conditions that the node has all files.
    pub(crate) fn written(&self, name: &NodeName) -> impl Iterator<Item = Condition> {
        self.files.iter().map(|file| conditions::file_written(file.path, name))
    }

    pub(crate) fn observe_triggers(&self, cx: &PlanContext<'_>, name: &NodeName) -> Units {
        cx.query(name, &systemd::units(self.triggers.iter().map(|(unit, _)| *unit)))
    }

    pub(crate) fn is_off(&self, cx: &PlanContext<'_>, name: &NodeName) -> bool {
        self.observe_triggers(cx, name)
            .known()
            .is_some_and(|units| units.values().any(|it| !it.active() || !it.enabled))
    }

    /// Plans the files, and starts the triggers once these are written and `ready` is met.
    pub(crate) fn assess(&self, cx: &PlanContext<'_>, name: &NodeName, ready: &Condition, found: &mut Assessment) {
        self.assess_files(cx, name, found);
        let mut unit_files = self.files.iter().filter(|file| file.unit().is_some());
        let has_new_files = unit_files.any(|file| found.is_planned(&conditions::file_written(file.path, name)));
        let units = self.observe_triggers(cx, name);
        let step = |&(unit, title): &(&str, &str)| {
            let step = activate((unit, name), title, units.known()?.get(unit)?, has_new_files)?;
            Some(self.written(name).fold(step.requires(ready.clone()), Step::requires))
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
