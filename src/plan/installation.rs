//! Plans what a feature puts on a node: its files, the agent or the Python package, and the units that are always active.

use super::files;
use super::planner::Assessment;
use crate::desired::{conditions, subjects};
use crate::model::{
    Blocked, Cause, Command, Condition, Difference, EMBEDDED_AGENT, NodeName, Observed, Place, Processor, Sentence,
    Stdin, Step, Subject, SubjectKind, UnknownReason, Verb, Work,
};
use crate::observed::PlanContext;
use crate::observed::systemd_units::Units;
use crate::tools::node::installation::{Installation, OwnFile};
use crate::tools::node::runtime::{self, Runtime, RuntimeState};
use crate::tools::systemd::{self, Unit};
use crate::tools::{gluster, pacemaker};

/// Plans `runtime` for the launcher at `path`, whose own step must be planned already.
pub(crate) fn ensure_runtime(
    cx: &PlanContext<'_>,
    runtime: Runtime,
    (path, name): (&str, &NodeName),
    found: &mut Assessment,
) {
    let [installed, launcher] = [runtime.folder(), path].map(|path| conditions::file_written(path, name));
    let report = cx.query(name, &runtime.query());
    match &report {
        Observed::Known(report) if report.state == RuntimeState::Complete => return found.met(installed),
        Observed::Known(report) if !found.is_planned(&installed) => {
            let step = match runtime {
                Runtime::Agent => agent_step(cx, name, &report.machine),
                Runtime::Python => python_step(cx, name),
            };
            found.add_step(step.provides(installed.clone()));
        }
        Observed::Unknown(why) if *why != UnknownReason::NotAsked => found.unknown(installed.clone(), why),
        _ => {}
    }
    found.delay(&installed, |step| step.provides.contains(&launcher) && !step.provides.contains(&installed));
    // A launcher that is up to date works only after the repair.
    if report.known().is_some_and(|it| it.state == RuntimeState::Unusable) && found.met.remove(&launcher) {
        let repair = found.steps.iter_mut().filter(|step| step.provides.contains(&installed));
        repair.for_each(|step| step.provides.push(launcher.clone()));
    }
}

fn write_step(runtime: Runtime, name: &NodeName, command: Command) -> Step {
    let folder = runtime.folder();
    let summary = Sentence::new(format!("write {folder}")).on(name);
    Step::run(&subjects::file(folder, name), Verb::Write, summary, Place::On(name.clone()), command)
        .because(Difference::file(folder, false))
}

fn python_step(cx: &PlanContext<'_>, name: &NodeName) -> Step {
    // Both packages depend on Python.
    let package = if cx.spec.has_manager() { pacemaker::DAEMON } else { gluster::PACKAGE };
    write_step(Runtime::Python, name, runtime::install_python()).requires(conditions::package_installed(name, package))
}

fn agent_step(cx: &PlanContext<'_>, name: &NodeName, machine: &str) -> Step {
    match install_agent(cx, name, machine) {
        Ok(command) => write_step(Runtime::Agent, name, command),
        Err((because, hint)) => {
            let (subject, summary) = (subjects::file(Runtime::Agent.folder(), name), "check agents in the spec");
            Blocked::new(Cause::Refused, because, hint).step(&subject, Verb::Check, summary)
        }
    }
}

/// The command that installs the agent on a node with the processor `machine`. The error is a message with a hint.
pub(crate) fn install_agent(cx: &PlanContext<'_>, name: &NodeName, machine: &str) -> Result<Command, (String, String)> {
    if machine == runtime::SIMULATED_MACHINE {
        return Ok(runtime::install_agent(Stdin::Nothing));
    }
    if Processor::of(EMBEDDED_AGENT).is_some_and(|it| it.fits(machine)) {
        return Ok(runtime::install_agent(Stdin::Agent { path: None }));
    }
    let named = &cx.intent.copy.agents;
    if let Some(agent) = named.iter().find(|agent| agent.processor.as_ref().is_ok_and(|it| it.fits(machine))) {
        return Ok(runtime::install_agent(Stdin::Agent { path: Some(agent.path.clone()) }));
    }
    let mut because = vec![format!("{name} needs the agent, and there is no build for its processor, {machine}")];
    because.extend(named.iter().filter_map(|agent| agent.processor.clone().err()));
    let file = format!("bricklayer-agent-{machine}");
    let hint = format!(
        "copy /usr/lib/bricklayer/bricklayer-agent from the {machine} package of this bricklayer to {file} beside the \
         spec, and write `agents: [./{file}]`; or run bricklayer on a computer with that processor"
    );
    Err((because.join("; "), hint))
}

/// The steps that report a node for which no build of the agent fits.
pub(super) fn unfit_agents(found: &Assessment) -> impl Iterator<Item = Step> {
    let is_agent = |it: &Subject| it.node.as_ref().is_some_and(|on| *it == subjects::file(Runtime::Agent.folder(), on));
    let steps = found.steps.iter().filter(|step| step.verb == Verb::Check && matches!(step.work, Work::Blocked(_)));
    steps.filter(move |step| is_agent(&step.subject)).map(|step| Step { requires: Vec::new(), ..step.clone() })
}

impl OwnFile {
    pub(crate) fn assess(&self, cx: &PlanContext<'_>, name: &NodeName, found: &mut Assessment) {
        files::ensure_text(cx, (self.path, name), self.text, self.writer(), found);
        if let Some(runtime) = self.runtime() {
            ensure_runtime(cx, runtime, (self.path, name), found);
        }
        if let Some(launcher) = self.launcher {
            let written = conditions::file_written(self.path, name);
            found.delay(&conditions::file_written(launcher, name), |step| step.provides.contains(&written));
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
