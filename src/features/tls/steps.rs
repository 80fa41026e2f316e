//! The subjects, conditions and steps that the planners of TLS share.

use super::program::on_or_off;
use super::report::{Generation, Purpose};
use crate::desired::{Spec, subjects};
use crate::model::{
    Command, Condition, Difference, Lane, NodeName, Place, Sentence, Step, Subject, SubjectKind, SubjectState, Verb,
};
use crate::plan::planner::Assessment;
use crate::tools::gluster;
use crate::tools::gluster_options::special::TLS;

pub(super) fn cluster(spec: &Spec) -> Subject {
    Subject::new(SubjectKind::Tls, &spec.cluster)
}

pub(super) fn node(spec: &Spec, node: &NodeName) -> Subject {
    Subject::on(SubjectKind::Tls, &spec.cluster, node)
}

pub(super) fn authority(generation: Generation, node: &NodeName) -> Subject {
    Subject::on(SubjectKind::Certificate, format!("authority-{generation}"), node)
}

pub(super) fn trusts(generation: Generation, node: &NodeName) -> Condition {
    authority(generation, node).is(SubjectState::Installed)
}

pub(super) fn certificate(purpose: Purpose, node: &NodeName) -> Subject {
    Subject::on(SubjectKind::Certificate, purpose.word(), node)
}

pub(crate) fn issued(purpose: Purpose, node: &NodeName) -> Condition {
    certificate(purpose, node).is(SubjectState::UpToDate)
}

/// A step on the node of `subject`. It waits for the packages, which have `openssl` and the group of a database.
pub(super) fn run(subject: &Subject, verb: Verb, summary: &str, command: Command, found: &Assessment) -> Step {
    let node = subject.node.as_ref().expect("the subject is on a node");
    let installation = subjects::node(node).step_id(Verb::Install);
    let packages = found.steps.iter().filter(|step| step.id == installation).filter_map(|step| step.provides.first());
    let step = Step::run(subject, verb, Sentence::new(summary).on(node), Place::On(node.clone()), command);
    packages.cloned().fold(step, Step::requires)
}

pub(super) fn change(field: &str, with_tls: bool) -> Difference {
    Difference::state(field, on_or_off(!with_tls), on_or_off(with_tls))
}

/// The step that sets the options of a volume. They are not among the managed ones, which a missing line would reset.
pub(super) fn set_options(volume: &str, with_tls: bool, place: Place) -> Step {
    let word = on_or_off(with_tls);
    let command = gluster::set(volume, &TLS.map(|name| (name.to_owned(), word.to_owned())).into());
    let (subject, summary) = (Subject::new(SubjectKind::Tls, volume), format!("turn {word} TLS for volume {volume}"));
    let step = Step::run(&subject, Verb::Set, summary, place, command).in_lane(Lane::Gluster);
    TLS.into_iter().fold(step, |step, name| step.because(change(name, with_tls)))
}
