//! What users notice, why, and what to do about it. `status`, the status page and each message begin with that.
//!
//! [`derive`] is one pure function from a [`Picture`] of the cluster to its [`Situation`]. bricklayer calls it directly,
//! and the notifier through the agent. They only say what they have found. Which fault explains which, and what helps, is
//! decided here.

mod advice;
mod causes;
mod effect;
mod picture;
mod result;

pub use picture::{Activity, Fault, NodeFault, Picture, Problem, Workload};
pub use result::{Experience, Impact, Remedy, RemedyCommand, Situation};

use advice::Advice;

#[must_use]
pub fn derive(picture: &Picture) -> Situation {
    let (severity, effect) = effect::of(picture);
    let mut all = causes::independent(&picture.problems).into_iter().map(|alike| Advice::of(picture, &alike));
    let (cause, action) = all.next().map_or((None, None), |it| (Some(it.cause), it.remedy));
    let experiences = picture.workloads.iter().map(|it| (it.name.clone(), effect::experience(picture, it))).collect();
    Situation { severity, effect, cause, action, other_problems: all.map(Advice::sentence).collect(), experiences }
}
