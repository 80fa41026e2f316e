//! Sorts the steps of a plan: which step waits for which, and which is blocked because another one is.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap};

use super::planner::Assessment;
use crate::model::{
    Approval, Blocked, Cause, Condition, PlannedStep, Step, StepId, StepState, Subject, SubjectKind, UnknownReason,
    Verb, Work,
};

/// Sorts steps by their dependencies, and marks each as ready, waiting or blocked. If `approval` is given, steps that
/// it does not cover are blocked.
pub(super) fn arrange(found: Assessment, approval: Option<&Approval>) -> Vec<PlannedStep> {
    let Assessment { mut steps, met, unknown, .. } = found;
    let unmet = unmet(&steps, &met);
    let about_nodes = steps.iter().filter(|step| step.subject.kind == SubjectKind::Node);
    let node_steps: BTreeSet<StepId> = about_nodes.map(|step| step.id.clone()).collect();
    let mut silent: Vec<BTreeSet<StepId>> = Vec::with_capacity(steps.len());
    for (step, unmet) in steps.iter_mut().zip(&unmet) {
        silent.push(block_unprovided(step, &unmet.unprovided, &unknown, &node_steps));
    }
    let mut planned: Vec<Option<PlannedStep>> = vec![None; steps.len()];
    let mut order = sorted(&unmet);
    // Only a mistake in a planner makes steps require each other. They must not vanish from the plan, which would then
    // look complete.
    let is_circular = |index: &usize| order.len() < steps.len() && !order.contains(index);
    for index in (0..steps.len()).filter(is_circular).collect::<Vec<_>>() {
        let because = "it and other steps require each other, which is a bug in bricklayer".to_owned();
        steps[index].work = Work::Blocked(Blocked { cause: Cause::Refused, because, hint: None });
        order.push(index);
    }
    let mut steps: Vec<Option<Step>> = steps.into_iter().map(Some).collect();
    for &index in &order {
        let Some(mut step) = steps[index].take() else { continue };
        let providers = unmet[index].providers.iter().filter_map(|&provider| planned[provider].as_ref());
        let mut state = state(&step, providers, std::mem::take(&mut silent[index]));
        // A blocked step cannot run anyway, so nobody has to approve it.
        if !matches!(state, StepState::BlockedBy(_))
            && let Some(blocked) = not_approved(&step, approval)
        {
            (step.work, state) = (Work::Blocked(blocked), StepState::Blocked);
        }
        planned[index] = Some(PlannedStep { step, state });
    }
    order.into_iter().filter_map(|index| planned[index].take()).collect()
}

fn not_approved(step: &Step, approval: Option<&Approval>) -> Option<Blocked> {
    let Work::Run(run) = &step.work else { return None };
    let because = approval?.objection(step, run)?.to_owned();
    Some(Blocked { cause: Cause::NotApproved, because, hint: None })
}

/// The conditions that a step requires and that are not met.
#[derive(Default)]
struct UnmetConditions {
    /// The indices of the plan steps that will satisfy this step's unmet preconditions.
    providers: BTreeSet<usize>,
    /// The unmet preconditions that no step in the plan will satisfy.
    unprovided: Vec<Condition>,
}

fn unmet(steps: &[Step], met: &BTreeSet<Condition>) -> Vec<UnmetConditions> {
    let mut providers: BTreeMap<&Condition, Vec<usize>> = BTreeMap::new();
    for (index, step) in steps.iter().enumerate() {
        for condition in &step.provides {
            providers.entry(condition).or_default().push(index);
        }
    }
    let of = |(own, step): (usize, &Step)| {
        let mut unmet = UnmetConditions::default();
        for condition in step.requires.iter().filter(|condition| !met.contains(*condition)) {
            match providers.get(condition) {
                Some(providers) => {
                    unmet.providers.extend(providers.iter().copied().filter(|provider| *provider != own));
                }
                None => unmet.unprovided.push(condition.clone()),
            }
        }
        unmet
    };
    steps.iter().enumerate().map(of).collect()
}

/// Blocks a step whose preconditions no other step satisfies. If a precondition is unknown because a node is
/// unreachable, returns the ID of the step that reports that node instead, so that the reason appears only once.
fn block_unprovided(
    step: &mut Step,
    unprovided: &[Condition],
    unknown: &BTreeMap<Condition, UnknownReason>,
    node_steps: &BTreeSet<StepId>,
) -> BTreeSet<StepId> {
    let mut silent = BTreeSet::new();
    for condition in unprovided {
        let why = unknown.get(condition);
        let look = why
            .and_then(UnknownReason::missing_node)
            .map(|node| Subject::new(SubjectKind::Node, node).step_id(Verb::Observe));
        match look.filter(|look| node_steps.contains(look)) {
            Some(look) => {
                silent.insert(look);
            }
            None if matches!(step.work, Work::Blocked(_)) => {}
            None => {
                let because = match why {
                    Some(why) => format!("it is not known whether {condition}: {why}"),
                    None => format!("it is not known whether {condition}"),
                };
                step.work = Work::Blocked(Blocked { cause: Cause::Unknown, because, hint: None });
            }
        }
    }
    silent
}

fn state<'a>(step: &Step, providers: impl Iterator<Item = &'a PlannedStep>, silent: BTreeSet<StepId>) -> StepState {
    if matches!(step.work, Work::Blocked(_)) {
        return StepState::Blocked;
    }
    let mut blocked = silent;
    let mut after = Vec::new();
    for step in providers {
        match &step.state {
            StepState::Blocked => {
                blocked.insert(step.id.clone());
            }
            StepState::BlockedBy(on) => blocked.extend(on.iter().cloned()),
            StepState::Ready | StepState::After(_) => after.push(step.id.clone()),
        }
    }
    match (blocked.is_empty(), after.is_empty()) {
        (false, _) => StepState::BlockedBy(blocked.into_iter().collect()),
        (true, false) => StepState::After(after),
        (true, true) => StepState::Ready,
    }
}

/// The indices of the plan's steps in dependency order. Ties keep their original order. Steps in a cycle are left out.
fn sorted(unmet: &[UnmetConditions]) -> Vec<usize> {
    let mut followers: Vec<Vec<usize>> = vec![Vec::new(); unmet.len()];
    let mut left: Vec<usize> = unmet.iter().map(|unmet| unmet.providers.len()).collect();
    for (index, unmet) in unmet.iter().enumerate() {
        for &provider in &unmet.providers {
            followers[provider].push(index);
        }
    }
    let free = left.iter().enumerate().filter(|(_, left)| **left == 0).map(|(index, _)| Reverse(index));
    let mut free: BinaryHeap<Reverse<usize>> = free.collect();
    let mut order = Vec::with_capacity(unmet.len());
    while let Some(Reverse(index)) = free.pop() {
        order.push(index);
        for &follower in &followers[index] {
            left[follower] -= 1;
            if left[follower] == 0 {
                free.push(Reverse(follower));
            }
        }
    }
    order
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::model::SubjectState;

    #[test]
    fn steps_that_require_each_other_are_blocked() {
        let [one, other] = ["one", "other"].map(|name| Subject::new(SubjectKind::Volume, name));
        let wait = |subject: &Subject, requires: &Subject| {
            let wait = Step::wait(subject, Verb::Start, "wait", Duration::ZERO);
            wait.requires(requires.is(SubjectState::Ready)).provides(subject.is(SubjectState::Ready))
        };
        let steps = vec![wait(&one, &other), wait(&other, &one)];
        let steps = arrange(Assessment { steps, ..Assessment::default() }, None);
        assert_eq!(
            steps.iter().map(|step| &step.state).collect::<Vec<_>>(),
            [&StepState::Blocked, &StepState::Blocked]
        );
    }
}
