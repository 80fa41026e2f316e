//! Removes one dependency or one safety rule from the planner, for the mutation tests in `simulation`.
//!
//! The removed part is set for each thread, so that tests can run in parallel.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::future::Future;

use super::Rule;
use super::hazards::RULES;
use crate::model::{Command, Condition, Step, SubjectKind, SubjectState, Verb, Work};
use crate::observed::PlanContext;
use crate::plan::planner::Assessment;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Mutation {
    /// Removes one type of required condition from all steps of one type.
    Dependency {
        /// The steps that lose the dependency, by subject kind and verb.
        step: (SubjectKind, Verb),
        /// The condition that the mutated steps no longer require, by subject kind and state.
        condition: (SubjectKind, SubjectState),
    },
    Rule(Rule),
}

impl Mutation {
    fn dependency(step: &Step, condition: &Condition) -> Self {
        Self::Dependency { step: type_of(step), condition: (condition.subject.kind, condition.state) }
    }
}

/// The key by which mutation tests group steps. All CIB transactions share one, as their dependencies are the same.
fn type_of(step: &Step) -> (SubjectKind, Verb) {
    let verb = if step.verb == Verb::FirstConfigure { Verb::Configure } else { step.verb };
    (step.subject.kind, verb)
}

impl fmt::Display for Mutation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Dependency { step: (kind, verb), condition: (of, state) } => {
                write!(f, "the dependency of {kind}/{verb} on: {of} is {state}")
            }
            Self::Rule(rule) => write!(f, "the rule {rule:?}"),
        }
    }
}

/// Every dependency and safety rule that a mutation test can remove, and whether it affected a plan.
pub(crate) type MutationEffects = BTreeMap<Mutation, MutationEffect>;

#[derive(Clone, Debug, Default)]
pub(crate) struct MutationEffect {
    /// Whether the dependency or safety rule ever affected a plan: it was unmet, or applied to a step.
    pub(crate) was_needed: bool,
    /// The commands that steps no longer wait for once a mutation test removes this dependency.
    pub(crate) providers: BTreeSet<Command>,
}

/// The mutation test mode of this thread's planner: unchanged, recording possible mutations, or mutated.
#[derive(Default)]
enum PlannerMode {
    #[default]
    Complete,
    Recording(MutationEffects),
    Without(Mutation),
}

thread_local! {
    static MODE: RefCell<PlannerMode> = RefCell::default();
}

/// Runs with the complete planner, and records its dependencies and its rules for hazards. The future must stay on this
/// thread.
pub(crate) async fn record_effects<T>(run: impl Future<Output = T>) -> (T, MutationEffects) {
    let rules = RULES.iter().map(|rule| (Mutation::Rule(rule.rule), MutationEffect::default()));
    MODE.set(PlannerMode::Recording(rules.collect()));
    let result = run.await;
    match MODE.take() {
        PlannerMode::Recording(effects) => (result, effects),
        PlannerMode::Complete | PlannerMode::Without(_) => {
            unreachable!("only this function and `without` set it, on this thread one after the other")
        }
    }
}

/// Runs with a planner that lacks one dependency or rule. `run` must stay on this thread.
pub(crate) fn without<T>(mutation: &Mutation, run: impl FnOnce() -> T) -> T {
    MODE.set(PlannerMode::Without(mutation.clone()));
    let result = run();
    MODE.take();
    result
}

/// Mutation test hook: removes the selected dependency from all steps, or records all dependencies.
pub(super) fn remove_dependency(cx: &PlanContext<'_>, found: &mut Assessment) {
    let Assessment { steps, met, .. } = found;
    MODE.with_borrow_mut(|mode| match mode {
        PlannerMode::Without(Mutation::Dependency { step: step_type, condition }) => {
            for step in steps.iter_mut().filter(|step| type_of(step) == *step_type) {
                step.requires.retain(|need| (need.subject.kind, need.state) != *condition);
            }
        }
        // An incomplete plan does not run.
        PlannerMode::Recording(effects) if cx.is_complete() => {
            for (step, need) in steps.iter().flat_map(|step| step.requires.iter().map(move |need| (step, need))) {
                let effect = effects.entry(Mutation::dependency(step, need)).or_default();
                if !met.contains(need) {
                    effect.was_needed = true;
                    providers(steps, need, &mut effect.providers);
                }
            }
        }
        PlannerMode::Complete | PlannerMode::Recording(_) | PlannerMode::Without(Mutation::Rule(_)) => {}
    });
}

/// Collects the commands of the steps that provide `condition`. For a wait step, follows its own prerequisites.
fn providers(steps: &[Step], condition: &Condition, all: &mut BTreeSet<Command>) {
    for step in steps.iter().filter(|step| step.provides.contains(condition)) {
        match &step.work {
            Work::Run(run) => _ = all.insert(run.command.clone()),
            Work::Wait(_) => step.requires.iter().for_each(|need| providers(steps, need, all)),
            Work::Blocked(_) => {}
        }
    }
}

pub(super) fn is_removed(rule: Rule) -> bool {
    MODE.with_borrow(|mode| matches!(mode, PlannerMode::Without(mutation) if *mutation == Mutation::Rule(rule)))
}

/// Records that a rule was applied to a plan.
pub(super) fn record(rule: Rule, cx: &PlanContext<'_>) {
    MODE.with_borrow_mut(|mode| {
        if let PlannerMode::Recording(effects) = mode {
            effects.entry(Mutation::Rule(rule)).or_default().was_needed |= cx.is_complete();
        }
    });
}

/// Whether the rule applies to any step with a hazard, so that random scenarios cover it.
pub(crate) fn is_for_hazards(rule: Rule) -> bool {
    RULES.iter().any(|it| it.rule == rule)
}
