//! The reasons why a cluster is not healthy, each with its kind. The situation is derived from these kinds.

use crate::model::Problem;

/// A plain sentence counts as a problem of its own, which no other one hides.
#[derive(Default)]
pub(crate) struct ProblemList(Vec<Problem>);

impl ProblemList {
    pub(crate) fn push(&mut self, problem: impl Into<Problem>) {
        self.0.push(problem.into());
    }

    pub(crate) fn extend(&mut self, problems: impl IntoIterator<Item = impl Into<Problem>>) {
        self.0.extend(problems.into_iter().map(Into::into));
    }

    pub(crate) fn texts(&self) -> impl Iterator<Item = &String> {
        self.0.iter().map(|it| &it.text)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn into_iter(self) -> impl Iterator<Item = Problem> {
        self.0.into_iter()
    }
}
