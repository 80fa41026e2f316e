//! Plans the versions of the spec: a new one if the spec has changed, their copies on all nodes, and the name in the CIB.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jiff::Timestamp;

use super::program::{self, PROPERTY};
use super::state::{ClusterControls, NodeControls, content};
use crate::desired::{Spec, conditions};
use crate::model::secret_masking::{MASK, is_secret};
use crate::model::{
    BUILD, Blocked, Cause, Concealed, Condition, Difference, Failure, FieldKind, Lane, NodeName, Place, RELEASE, Risk,
    Sentence, SpecVersion, Stdin, Step, StepId, Subject, SubjectKind, SubjectState, UnknownReason, Verb, VersionName,
};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::plan::agent_secrets::unreadable;
use crate::plan::planner::Assessment;
use crate::spec::history;
use crate::tools::pacemaker;

/// How many versions one step copies. The output of a command is limited, and a spec can have 1 MiB.
const COPIED_AT_ONCE: usize = 10;
/// How many removed lines a plan shows, and how many added ones.
const SHOWN_LINES: usize = 15;

pub(super) fn subject(spec: &Spec) -> Subject {
    Subject::new(SubjectKind::Spec, &spec.cluster)
}

fn on(spec: &Spec, node: &NodeName) -> Subject {
    Subject::on(SubjectKind::Spec, &spec.cluster, node)
}

/// The condition that the spec of this run is the cluster's latest one.
pub(super) fn in_force(spec: &Spec) -> Condition {
    subject(spec).is(SubjectState::InForce)
}

/// The condition that `node` uses the latest version. Its folder then exists.
pub(super) fn stored(spec: &Spec, node: &NodeName) -> Condition {
    on(spec, node).is(SubjectState::UpToDate)
}

impl ClusterControls<'_> {
    /// Adds the step that makes the spec of this run the latest version, unless it is that. Returns the new version.
    pub(super) fn store_copy(&self, found: &mut Assessment) -> Result<Option<SpecVersion>, UnknownReason> {
        let (cx, latest, same) = (self.cx, self.latest(), self.same_as_copy()?);
        // `watch` on the nodes is bound to the build that has stored the spec.
        let build = self.runs_on_nodes().then_some(BUILD);
        let is_of_build = |name| build.is_none_or(|it| self.versions()[name].build == it);
        if matches!(&latest[..], [only] if same.contains(only) && is_of_build(only)) {
            found.met(in_force(cx.spec));
            return Ok(None);
        }
        // A node with a full disk must not keep the others from getting the spec.
        let has_failed = |node: &&NodeName| cx.intent.retries_exhausted.contains_key(&step_id(cx.spec, node));
        let Some(node) = self.in_service().map(|(name, _)| name).min_by_key(has_failed) else { return Ok(None) };
        let number = latest.last().map_or(1, |it| it.number.saturating_add(1));
        let origin =
            format!("{latest:?} {node} {} {}", build.unwrap_or_default(), cx.spec.written.0.with_transport(""));
        let version = SpecVersion {
            name: VersionName::new(number, &origin),
            replaces: latest,
            cluster: cx.spec.cluster.clone(),
            release: RELEASE.to_owned(),
            build: BUILD.to_owned(),
            // The transport adds both.
            at: Timestamp::UNIX_EPOCH,
            by: String::new(),
        };
        let stdin = Stdin::Spec { version: Arc::new(version.clone()), content: content(cx.spec) };
        let mut step = self.step(node, stdin, Some(&version.name));
        // Without controls, the user's copy is the only one that is edited. A fresh checkout cannot know its version.
        for replaced in version.replaces.iter().filter(|_| self.is_installed && self.runs_on_nodes()) {
            step = self.replacing(replaced, &same, step);
        }
        found.add_step(step.provides(in_force(cx.spec)));
        Ok(Some(version))
    }

    /// Adds to `step` what is lost with the version `name`, unless the user's copy began with that.
    fn replacing(&self, name: &VersionName, same: &BTreeSet<VersionName>, mut step: Step) -> Step {
        let (cx, versions) = (self.cx, self.versions());
        let is_seen = same.contains(name) || cx.intent.copy.base.as_ref() == Some(name);
        let Some(version) = versions.get(name) else {
            let impact = format!("it replaces version {name}, which is on no node that answers");
            return if is_seen { step } else { step.at_risk(Risk::Overwrite, impact) };
        };
        if version.is_of_later_release() {
            step =
                step.at_risk(Risk::Overwrite, format!("it goes back from bricklayer {} to {RELEASE}", version.release));
        }
        if is_seen {
            return step;
        }
        if let Some(files) = self.files(name, false) {
            let changes = changed_lines(files.spec(), &cx.spec.written.0.whole());
            let others = if cx.spec.source_files().is_empty() { "secrets" } else { "Compose files or secrets" };
            step.why.extend(changes.is_empty().then(|| Difference::changed(others, "stored", "those of this copy")));
            step.why.extend(changes);
        }
        let (by, at) = (&version.by, version.at.strftime("%F %R UTC"));
        let restore = cx.intent.arguments.command(format!("spec restore --to {name}"));
        let impact = format!(
            "this copy of the spec is not based on version {name}, which {by} stored at {at}, and can undo its changes; \
             to get that version, run `{restore}`"
        );
        step.at_risk(Risk::Overwrite, impact)
    }

    /// The blocked step for a spec that cannot be compared with the stored one.
    pub(super) fn cannot_compare(&self, why: &UnknownReason) -> Step {
        let (subject, summary) = (subject(self.cx.spec), "compare the spec with the one on the nodes");
        let step = match why {
            UnknownReason::NoAnswer(_, Failure::Secret(error)) => unreadable(&subject, summary, error),
            _ => Blocked::new(Cause::Unknown, why.to_string(), "").step(&subject, Verb::Observe, summary),
        };
        step.provides(in_force(self.cx.spec))
    }

    /// Gives each node the versions that it lacks, oldest first, so that its history has no gap.
    pub(super) fn spread(&self, new: Option<&SpecVersion>, found: &mut Assessment) {
        let spec = self.cx.spec;
        for (name, node) in self.in_service() {
            if found.is_planned(&stored(spec, name)) {
                continue;
            }
            let step = match new {
                // It is planned again, once there is a version to copy.
                Some(new) => Some(self.step(name, Stdin::Nothing, Some(&new.name)).requires(in_force(spec))),
                None => self.catch_up(name, node),
            };
            match step {
                Some(step) => found.add_step(step),
                None if node.current.is_some() => found.met(stored(spec, name)),
                None => {}
            }
        }
    }

    fn catch_up(&self, name: &NodeName, node: &NodeControls) -> Option<Step> {
        let (versions, latest) = (self.versions(), self.latest());
        let lacking: Vec<&VersionName> =
            versions.keys().copied().filter(|it| !node.versions.contains_key(it)).collect();
        // Of several latest versions, a node keeps its own.
        let newest = latest.iter().rfind(|it| versions.contains_key(it))?;
        let wanted =
            node.current.as_ref().filter(|it| latest.contains(it) && versions.contains_key(it)).unwrap_or(newest);
        let Some(source) = lacking.first().and_then(|first| self.holder(first)) else {
            if self.runs_on_nodes() && node.current.as_ref() != Some(wanted) {
                return Some(self.step(name, Stdin::Nothing, Some(wanted)));
            }
            return self.forget_secrets(name, node);
        };
        let copied = lacking.iter().take_while(|it| self.nodes[source].versions.contains_key(it)).take(COPIED_AT_ONCE);
        let paths: Vec<_> = copied.map(|it| program::absolute(&format!("versions/{it}"))).collect();
        let is_last = paths.len() == lacking.len();
        Some(self.step(name, Stdin::FilesOf { node: source.clone(), paths }, is_last.then_some(wanted)))
    }

    /// Stores the replaced versions again without their secrets. The node has the versions that replace them.
    fn forget_secrets(&self, name: &NodeName, node: &NodeControls) -> Option<Step> {
        let latest = self.latest();
        let replaced =
            node.with_secrets.iter().filter(|it| !latest.contains(it)).filter_map(|it| node.versions.get(it));
        let (mut names, mut text) = (Vec::new(), String::new());
        for (version, files) in replaced.filter_map(|it| Some((it, self.files(&it.name, true)?))).take(COPIED_AT_ONCE) {
            names.push(version.name.to_string());
            text += &version.line_without_secrets(&history::without_secrets(&files));
        }
        let stdin = Stdin::Concealed { version: names.join(","), text: Concealed(text.into()), secrets: Vec::new() };
        (!names.is_empty()).then(|| self.step(name, stdin, None))
    }

    /// An approval covers all rounds of this step, so it has the same difference in each.
    fn step(&self, node: &NodeName, stdin: Stdin, current: Option<&VersionName>) -> Step {
        let (spec, summary) = (self.cx.spec, Sentence::new("store the spec and its secrets").on(node));
        let command = program::store(stdin, current.filter(|_| self.runs_on_nodes()));
        let mut step = Step::run(&on(spec, node), Verb::Write, summary, Place::On(node.clone()), command);
        // A spec that no node acts on is no difference of the cluster.
        step.why.extend(self.runs_on_nodes().then(|| Difference::file("spec", self.nodes[node].current.is_some())));
        step.provides(stored(spec, node))
    }
}

fn step_id(spec: &Spec, node: &NodeName) -> StepId {
    on(spec, node).step_id(Verb::Write)
}

/// The step that sets the name in the CIB, or removes it. It affects no resource, so it needs no dry run.
pub(super) fn record(cx: &PlanContext<'_>, name: Option<&VersionName>, found: &Assessment) -> Option<Step> {
    let (name, configured) = (name.map(ToString::to_string), conditions::pacemaker_configured(cx.spec));
    let pacemaker = cx.spec.has_manager().then(|| PacemakerState::observed(cx))?;
    let (summary, why) = match name {
        Some(_) => ("note the version of the spec in Pacemaker", Difference::file(PROPERTY, true)),
        None => ("remove the version of the spec from Pacemaker", Difference::ended(PROPERTY, "set")),
    };
    let step = |place, command| {
        Step::run(&subject(cx.spec), Verb::Mark, summary, place, command).because(why.clone()).in_lane(Lane::Cib)
    };
    match pacemaker.known().filter(|it| it.has_dc_with_quorum() && it.cib.saved_services().is_some()) {
        Some(PacemakerState { cib, .. }) if cib.own_property(PROPERTY) == name.as_deref() => None,
        Some(PacemakerState { cib, node, .. }) => {
            let changed = pacemaker::with_own_property(&cib.configuration, PROPERTY, name.as_deref());
            let command = cib.push(&changed);
            Some(step(Place::On(node.clone()), command).replacing(Some(cib.configuration.to_string())))
        }
        // The step is planned again once Pacemaker runs.
        None if name.is_some() && found.is_planned(&configured) => Some(
            step(Place::AnyOf(Vec::new()), pacemaker::provisional_push("")).provisional_if(true).requires(configured),
        ),
        None => None,
    }
}

/// The lines that only `old` has, and then those that only `new` has.
fn changed_lines(old: &str, new: &str) -> Vec<Difference> {
    let removed = lines_only_in(old, new).into_iter().map(|line| Difference::removed("line", line));
    let added = lines_only_in(new, old).into_iter().map(|line| Difference::new("new line", line));
    removed.chain(added).map(|it| it.of_kind(FieldKind::KeySetting)).collect()
}

fn lines_only_in(text: &str, other: &str) -> Vec<String> {
    let mut left = BTreeMap::<&str, usize>::new();
    other.lines().for_each(|line| *left.entry(line).or_default() += 1);
    let mut is_extra = |line: &str| left.get_mut(line).filter(|count| **count > 0).map(|count| *count -= 1).is_none();
    let shown = text.lines().zip(without_variables(text)).filter(|(line, _)| is_extra(line));
    let mut lines: Vec<String> = shown.filter_map(|(_, line)| masked(&line)).collect();
    let more = lines.split_off(lines.len().min(SHOWN_LINES)).len();
    lines.extend((more > 0).then(|| format!("(and {more} more)")));
    lines
}

/// The lines of a spec without the values in `environment`, because any of them can be a password.
fn without_variables(text: &str) -> impl Iterator<Item = String> {
    // The indentation of the key `environment`, and that of its first variable.
    let mut block = None::<(usize, Option<usize>)>;
    text.lines().map(move |line| {
        let (rest, depth) = (line.trim_start(), line.len() - line.trim_start().len());
        match &mut block {
            _ if rest.is_empty() => String::new(),
            Some((key, first))
                if depth > *key || rest.starts_with('#') || (depth == *key && rest.starts_with("- ")) =>
            {
                let is_variable = !rest.starts_with('#') && *first.get_or_insert(depth) == depth;
                let name = rest.find([':', '=']).filter(|_| is_variable).map_or("", |end| &rest[..=end]);
                format!("{name} {MASK}")
            }
            _ => {
                let key = line.split_once("environment:");
                block = key.map(|_| (depth, None));
                match key {
                    Some((before, value)) if !value.trim().is_empty() => format!("{before}environment: {MASK}"),
                    _ => line.to_owned(),
                }
            }
        }
    })
}

/// A line up to the first password that it has in place of a reference. `None` if it is blank.
fn masked(line: &str) -> Option<String> {
    let line = Some(line.trim()).filter(|it| !it.is_empty())?;
    let has_value = |(at, _): &(usize, &str)| {
        let key = line[..*at].trim_end().rsplit([' ', '{', ',']).next().unwrap_or_default();
        is_secret(key) && !matches!(line[at + 1..].trim_start().chars().next(), None | Some('{'))
    };
    Some(
        line.match_indices([':', '='])
            .find(has_value)
            .map_or(line.to_owned(), |(at, _)| format!("{} {MASK}", &line[..=at])),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_value_of_a_variable_is_shown() {
        let text = "environment:\n  DB: sql://a:hunter@b\n  TEXT: |\n    hunter=\nimage: a\nenvironment: [A=hunter]\n";
        let shown = ["environment:", "DB: (secret)", "TEXT: (secret)", "(secret)", "image: a", "environment: (secret)"];
        assert_eq!(without_variables(text).filter_map(|it| masked(&it)).collect::<Vec<_>>(), shown);
    }

    #[test]
    fn a_repeated_line_counts_each_time_and_no_password_is_shown() {
        let old = "a:\n  state: absent\nb:\n  state: absent\n  o: {ip: x, passwd: hunter2}\n  password: {file: ./pw}\n";
        let shown = ["state: absent", "o: {ip: x, passwd: (secret)", "password: {file: ./pw}"];
        assert_eq!(lines_only_in(old, "a:\n  state: absent\nb:\n"), shown);
    }
}
