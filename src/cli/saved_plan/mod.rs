//! Compares a saved plan with the current plan, for `apply --plan`.
//!
//! The commands of a saved plan never run. The saved plan only shows whether the current plan is still the one that the
//! user reviewed. Both plans are parsed from JSON, so only saved fields are compared.

mod format;

use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;

use self::format::{SavedPlan, SavedPlanError, SavedRun, SavedStep, SavedWork};
use super::CliError;
use crate::input::{self, InputKind};
use crate::model::{Allow, Approval, shell_word};
use crate::run::cluster::Cluster;
use crate::view::json::Document;

/// Approves the steps of the plan that was saved in `file`. Returns an error if the current plan differs from it.
pub async fn approve(file: &Path, cluster: &mut dyn Cluster) -> Result<Approval, CliError> {
    let name = file.display();
    let save = cluster.arguments().command(format_args!("plan --out {}", shell_word(file)));
    let save_again = format!("run `{save}` to review and save the current plan");
    let text = input::read(file, InputKind::SavedPlan)?.text;
    let saved = SavedPlan::read(&text).map_err(|error| {
        let refusal = CliError::new(format!("cannot use {name}: {error}"));
        match error {
            SavedPlanError::NotAPlan(_) => refusal,
            SavedPlanError::Newer { .. } => refusal.hint(format!("upgrade bricklayer, or {save_again}")),
        }
    })?;
    let current = &cluster.plan(&Allow::all()).await;
    let now = SavedPlan::read(&Document::of_plan(current, None).text()).map_err(CliError::new)?;
    let changes: Vec<String> = compare(&saved, &now).iter().map(ToString::to_string).collect();
    if changes.is_empty() {
        return Ok(Approval::of(current));
    }
    let saved_by = if saved.saved_by == now.saved_by { "" } else { " by another version of bricklayer" };
    let changes = changes.join("\n");
    let message = format!("the plan has changed since {name} was saved{saved_by}; nothing was run:\n{changes}");
    Err(CliError::new(message).hint(save_again))
}

/// A difference between the saved plan and the current one.
#[derive(Clone, Debug, PartialEq, Eq)]
enum PlanChange {
    /// The plans are for different clusters: the saved and the current one.
    Cluster(String, String),
    /// The current plan no longer has this step.
    Gone(String),
    /// The saved plan did not have this step.
    Added(String),
    /// These parts of the step have changed.
    Altered(String, Vec<&'static str>),
}

impl fmt::Display for PlanChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Cluster(saved, now) => write!(f, "the saved plan is for {saved}, not for {now}"),
            Self::Gone(step) => write!(f, "- {step}"),
            Self::Added(step) => write!(f, "+ {step}"),
            Self::Altered(step, parts) => write!(f, "~ {step}: changed {}", parts.join(", ")),
        }
    }
}

/// Returns the differences between the plans. The result is empty if both have the same steps.
fn compare(saved: &SavedPlan, now: &SavedPlan) -> Vec<PlanChange> {
    if saved.cluster != now.cluster {
        return vec![PlanChange::Cluster(saved.cluster.clone(), now.cluster.clone())];
    }
    let by_id = |plan: &'_ SavedPlan| -> BTreeMap<String, usize> {
        plan.steps.iter().enumerate().map(|(i, step)| (step.id.clone(), i)).collect()
    };
    let (before, after) = (by_id(saved), by_id(now));
    let mut changes = Vec::new();
    for step in &saved.steps {
        match after.get(&step.id).map(|i| &now.steps[*i]) {
            None => changes.push(PlanChange::Gone(step.title())),
            Some(other) => {
                let parts = changed_parts(&step.work, &other.work);
                if !parts.is_empty() {
                    changes.push(PlanChange::Altered(other.title(), parts));
                }
            }
        }
    }
    let added = now.steps.iter().filter(|step| !before.contains_key(&step.id));
    changes.extend(added.map(|step| PlanChange::Added(step.title())));
    changes
}

impl SavedStep {
    fn title(&self) -> String {
        format!("{} ({})", self.summary, self.id)
    }
}

fn changed_parts(before: &SavedWork, after: &SavedWork) -> Vec<&'static str> {
    let (SavedWork::Run(before), SavedWork::Run(after)) = (before, after) else {
        return if before == after { vec![] } else { vec!["type of step"] };
    };
    let SavedRun { place, command, risk, impact } = &**before;
    let mut parts = Vec::new();
    for (has_changed, part) in [
        (*place != after.place, "node"),
        (*command != after.command, "command"),
        (*risk != after.risk, "risk"),
        (*impact != after.impact, "impact"),
    ] {
        if has_changed {
            parts.push(part);
        }
    }
    parts
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::{ClusterName, Plan, Progress, Risk, Work};
    use crate::view::plan_text::tests::plan_with_every_step_type;

    fn saved(plan: &Plan) -> SavedPlan {
        SavedPlan::read(&Document::of_plan(plan, None).text()).unwrap()
    }

    fn changes(alter: impl FnOnce(&mut Plan)) -> Vec<String> {
        let before = plan_with_every_step_type();
        let mut now = before.clone();
        alter(&mut now);
        compare(&saved(&before), &saved(&now)).iter().map(ToString::to_string).collect()
    }

    #[test]
    fn progress_of_a_wait_does_not_change_a_plan() {
        assert_eq!(changes(|_| {}), [""; 0]);
        let heal_progresses = |plan: &mut Plan| {
            let Work::Wait(wait) = &mut plan.steps[2].work else { panic!("the third step waits") };
            wait.progress = Some(Progress { left: 3, unit: "entries" });
        };
        assert_eq!(changes(heal_progresses), [""; 0]);
    }

    #[test]
    fn added_removed_and_changed_steps_are_listed() {
        assert_eq!(
            changes(|plan| drop(plan.steps.remove(0))),
            ["- start glusterd on node01 (unit/glusterd/node01/start)"]
        );
        let add = |plan: &mut Plan| {
            let mut step = plan.steps[0].clone();
            step.id.0 = "unit/glusterd/node09/start".into();
            plan.steps.push(step);
        };
        assert_eq!(changes(add), ["+ start glusterd on node01 (unit/glusterd/node09/start)"]);
        let alter = |plan: &mut Plan| {
            let Work::Run(run) = &mut plan.steps[0].work else { panic!("the first step runs") };
            run.command.args = [&run.command.args[..], &["--force".into()]].concat().into();
            run.risk = Risk::Destructive;
        };
        assert_eq!(changes(alter), ["~ start glusterd on node01 (unit/glusterd/node01/start): changed command, risk"]);
        let block = |plan: &mut Plan| plan.steps[0].work = plan.steps[4].work.clone();
        assert_eq!(changes(block), ["~ start glusterd on node01 (unit/glusterd/node01/start): changed type of step"]);
    }

    #[test]
    fn a_plan_for_another_cluster_is_the_only_difference_reported() {
        let other = |plan: &mut Plan| plan.cluster = ClusterName::new("cluster02").unwrap();
        assert_eq!(changes(other), ["the saved plan is for cluster01, not for cluster02"]);
    }
}
