//! Plans the stored spec and the controls of all nodes. With controls, the steps of all other planners wait for the spec.

use super::guard::is_change;
use super::logins::has_key;
use super::program::{self, BINARY, INSTALLATION, NodeSettings, UNIT, WATCH};
use super::state::ClusterControls;
use super::versions::{self, in_force, stored};
use crate::desired::conditions;
use crate::desired::sections::controls::ControlsSettings;
use crate::model::{
    BUILD, Blocked, CONTROLS_FOLDER, Cause, Command, Condition, Difference, Next, NodeName, Place, Program, Request,
    Risk, Rotation, Sentence, SpecVersion, Step, Subject, SubjectKind, SubjectState, UnknownReason, Verb, Work,
};
use crate::observed::PlanContext;
use crate::plan::agent_secrets;
use crate::plan::files::{self, ensure_text};
use crate::plan::planner::Assessment;
use crate::plan::preflight;
use crate::tools::{node, secrets, systemd};

pub(crate) fn assess(cx: &PlanContext<'_>, found: &mut Assessment) {
    let is_blocked = || found.steps.iter().any(|step| matches!(step.work, Work::Blocked(_)));
    let sets_up_nodes = match &cx.intent.request {
        None => !found.is_refused,
        Some(Request::Replace(_) | Request::Rotate(Rotation::Ssh)) => !is_blocked(),
        Some(_) => false,
    };
    if !sets_up_nodes {
        return;
    }
    let Some(controls) = ClusterControls::observed(cx) else { return };
    if controls.unknown.values().any(|why| *why == UnknownReason::NotAsked) {
        return;
    }
    if let Some(refusal) = controls.foreign().or_else(|| controls.unreadable()) {
        return found.refuse(vec![refusal]);
    }
    match &cx.intent.request {
        Some(Request::Rotate(_)) => controls.rotate(found),
        // The spec can have a new brick or address for the node.
        Some(_) if !(controls.is_removed() && controls.is_installed) => controls.store(found),
        Some(_) => {}
        None if cx.intent.copy.is_on_node_watch => {
            controls.install(None, found);
            controls.guard_watch(found);
        }
        None => controls.apply(found),
    }
}

impl ClusterControls<'_> {
    fn apply(&self, found: &mut Assessment) {
        self.store(found);
        if self.is_removed() {
            self.remove(found);
        }
        if self.is_installed || self.runs_on_nodes() {
            self.guard_pool(found);
        }
    }

    fn store(&self, found: &mut Assessment) {
        let is_blocked = found.steps.iter().any(|step| matches!(step.work, Work::Blocked(_)) && !step.is_new_default);
        match (self.store_copy(found), self.runs_on_nodes()) {
            (Ok(new), true) => self.install(new.as_ref(), found),
            (Ok(new), false) => self.spread(new.as_ref(), found),
            // The step that needs an unreadable secret already reports it.
            (Err(_), false) if is_blocked => {}
            (Err(why), _) => found.add_step(self.cannot_compare(&why)),
        }
        if self.runs_on_nodes() {
            delay_changes(&in_force(self.cx.spec), found);
        }
    }

    /// An old copy of the spec can lack a node, which the others would then lock out.
    fn rotate(&self, found: &mut Assessment) {
        let spec = self.cx.spec;
        match self.same_as_copy() {
            Ok(same) if same.iter().eq(&self.latest()) => {
                found.met.extend(spec.nodes.keys().map(|node| stored(spec, node)));
                self.assess_logins(found);
            }
            Ok(_) => {
                let hint = format!("run {} first", self.cx.intent.arguments.suggest(Next::Apply));
                let blocked = Blocked::new(Cause::Refused, "this copy of the spec differs from the stored one", hint);
                found.add_step(blocked.step(&versions::subject(spec), Verb::Replace, "replace the keys for SSH"));
            }
            Err(why) => found.add_step(self.cannot_compare(&why)),
        }
    }

    /// Without controls, a spec with volumes alone gives way to the cluster that shares its nodes.
    fn foreign(&self) -> Option<Step> {
        preflight::other_cluster(self.cx, &self.other_cluster().filter(|_| self.is_installed)?.cluster)
    }

    /// A node that answers may have a later spec. One that does not answer at all already has a blocked step.
    fn unreadable(&self) -> Option<Step> {
        let (node, why) = self.unknown.iter().find(|(node, _)| self.cx.answers(node))?;
        let blocked = Blocked::new(Cause::Unknown, why.to_string(), "");
        Some(blocked.step(&subject(node), Verb::Observe, format!("query the stored spec of {node}")))
    }

    fn install(&self, new: Option<&SpecVersion>, found: &mut Assessment) {
        let (cx, versions, latest) = (self.cx, self.versions(), self.latest());
        let only = if let [only] = &latest[..] { versions.get(only).copied() } else { None };
        if new.is_none() && versions.is_empty() {
            return;
        }
        self.spread(new, found);
        if let Some(version) = new.or(only) {
            let step = versions::record(cx, Some(&version.name), found);
            found.steps.extend(step);
        }
        self.assess_logins(found);
        let is_own_build = new.or(only).is_some_and(|it| it.build == BUILD);
        for (name, _) in self.in_service() {
            let has_binary = self.assess_binary(name, is_own_build, found);
            let first = found.steps.len();
            INSTALLATION.assess_files(cx, name, found);
            self.assess_runbook(name, found);
            let (settings, password) = (self.assess_settings(name, found), self.assess_password(name, found));
            let folder = stored(cx.spec, name);
            found.steps[first..].iter_mut().for_each(|step| step.requires.push(folder.clone()));
            if has_binary {
                WATCH.assess(cx, name, &conditions::file_written(BINARY, name), found);
                for condition in [folder, has_key(name), settings, password] {
                    found.delay(&condition, |step| step.subject == Subject::on(SubjectKind::Unit, UNIT, name));
                }
            }
        }
    }

    /// A plan shows no lines of it, because they only repeat the other changes.
    fn assess_runbook(&self, name: &NodeName, found: &mut Assessment) {
        let (cx, path) = (self.cx, program::path("runbook.md"));
        let Some(text) = &cx.intent.copy.runbook else { return };
        let step = files::compare((&path, name), &cx.query(name, &node::text_of(&path)), text, node::write, found);
        found.steps.extend(step.map(|step| step.replacing(None)));
    }

    fn assess_settings(&self, name: &NodeName, found: &mut Assessment) -> Condition {
        let (cx, path) = (self.cx, program::path("settings"));
        let seen = |node| cx.query(node, &node::text_of(&path)).known().cloned().flatten();
        let text = match cx.spec.controls_settings() {
            Some(settings) => NodeSettings::of(settings).text(),
            None => {
                cx.spec.nodes.keys().find_map(seen).unwrap_or(NodeSettings::of(&ControlsSettings::default()).text())
            }
        };
        ensure_text(cx, (&path, name), &text, node::write, found);
        conditions::file_written(&path, name)
    }

    /// Without one in the spec, the first node creates a password, and the others copy it.
    fn assess_password(&self, name: &NodeName, found: &mut Assessment) -> Condition {
        let path = program::path("password");
        if let Some(secret) = self.cx.spec.controls_settings().and_then(|it| it.password.as_ref()) {
            return agent_secrets::place(self.cx, name, &path, secret, found);
        }
        let placed = |node| Subject::on(SubjectKind::Secret, &path, node).is(SubjectState::Placed);
        let has_it = |node: &&NodeName| self.nodes[node].has.contains("password");
        if has_it(&name) {
            found.met(placed(name));
            return placed(name);
        }
        let source = self.nodes.keys().copied().find(has_it).or_else(|| self.in_service().map(|(it, _)| it).next());
        let source = source.filter(|it| *it != name);
        let command = source.map_or_else(program::make_password, |source| {
            Command::changes(Program::Script(secrets::WRITE_SECRET), [&path, "0600", "base64"])
                .with_file_of(source.clone(), program::absolute("password"))
        });
        let summary = Sentence::new(format!("write the password of the status page to {path}")).on(name);
        let step = Step::run(&placed(name).subject, Verb::Place, summary, Place::On(name.clone()), command);
        let step = source.filter(|it| !has_it(it)).map(placed).into_iter().fold(step, Step::requires);
        found.add_step(step.because(Difference::file(&path, false)).provides(placed(name)));
        placed(name)
    }

    /// `controls: false`. The other steps wait for it, because `watch` would undo them.
    fn remove(&self, found: &mut Assessment) {
        let (cx, removed) = (self.cx, versions::subject(self.cx.spec).is(SubjectState::Released));
        if let Some(node) = cx.spec.nodes.keys().find(|node| self.is_installed && !cx.answers(node)) {
            let because = format!("{node} is not in service, and would go on with its own spec");
            let blocked = Blocked::new(Cause::Unknown, because, format!("bring {node} back, or keep `controls`"));
            found.add_step(blocked.step(&subject(node), Verb::Remove, "remove the controls").provides(removed.clone()));
        } else {
            for (name, _) in self.nodes.iter().filter(|(_, node)| node.has_controls()) {
                let step = removal_of(name, "remove bricklayer", program::remove(program::BESIDE_VERSIONS));
                let impact = "an edit on the node that is not applied is deleted";
                found.add_step(step.at_risk(Risk::Overwrite, impact).provides(removed.clone()));
            }
            let step = versions::record(cx, None, found);
            found.steps.extend(step);
        }
        delay_changes(&removed, found);
    }
}

/// Makes all other changes wait until `condition` is met, because `watch` would undo them.
fn delay_changes(condition: &Condition, found: &mut Assessment) {
    if found.is_planned(condition) {
        let follows = |step: &Step| !step.provides.contains(condition) && !step.requires.contains(condition);
        found.delay(condition, |step| is_change(step) && follows(step));
    }
}

fn subject(node: &NodeName) -> Subject {
    Subject::on(SubjectKind::Controls, "files", node)
}

/// The step that removes the spec and the controls from a node that has them.
pub(crate) fn removal(cx: &PlanContext<'_>, node: &NodeName) -> Option<Step> {
    cx.query_even_if_drained(node, &program::has_spec()).known().filter(|it| **it)?;
    Some(removal_of(node, "remove the spec and bricklayer", program::remove(INSTALLATION)))
}

fn removal_of(node: &NodeName, summary: &str, command: Command) -> Step {
    Step::run(&subject(node), Verb::Remove, Sentence::new(summary).on(node), Place::On(node.clone()), command)
        .because(Difference::ended(CONTROLS_FOLDER, "installed"))
}

/// The step that ends `watch` on a node, before a removal that it would undo.
pub(crate) fn stop_watch(cx: &PlanContext<'_>, node: &NodeName) -> Option<Step> {
    removal(cx, node)?;
    WATCH.observe_triggers(cx, node).known()?.get(UNIT).filter(|unit| unit.enabled || unit.active())?;
    let (summary, command) = (Sentence::new("stop `watch`").on(node), systemd::disable_all_now(&[UNIT]));
    let step = Step::run(&subject(node), Verb::Stop, summary, Place::On(node.clone()), command);
    Some(step.because(Difference::state(UNIT, "active", "inactive")))
}
