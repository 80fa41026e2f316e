//! Plans the secrets of fence agents and resource agents. Every node gets a file with each of them, because any node
//! may have to fence another, and Pacemaker probes a resource on all nodes.

use super::planner::{Assessment, Planner};
use crate::desired::conditions;
use crate::model::{
    Cause, Condition, Difference, Failure, NodeName, Observed, Place, SecretError, SecretRef, Sentence, Step, Subject,
    SubjectKind, SubjectState, UnknownReason, Verb,
};
use crate::observed::{PlanContext, agent_secrets};
use crate::tools::secrets::{self, SecretFileState};

pub(super) struct Secrets;

impl Planner for Secrets {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        for (path, secret) in agent_secrets::in_files(cx) {
            for node in cx.spec.nodes.keys() {
                place(cx, node, &path, secret, found);
            }
        }
    }
}

/// The conditions that every secret is where the fence agents read it, on each node that answers. An unreachable node
/// gets its secrets when it is back. Until then it must not block changes on the others.
pub(crate) fn secrets_in_place(cx: &PlanContext<'_>) -> Vec<Condition> {
    let answering: Vec<&NodeName> = cx.spec.nodes.keys().filter(|node| cx.answers(node)).collect();
    let on_nodes =
        |(path, _): (String, _)| answering.iter().map(move |node| subject(&path, node).is(SubjectState::Placed));
    agent_secrets::in_files(cx).into_iter().flat_map(on_nodes).collect()
}

fn subject(path: &str, node: &NodeName) -> Subject {
    Subject::on(SubjectKind::Secret, path, node)
}

/// Plans the file `path` with a secret on `node`, and returns the condition that it is in place.
pub(crate) fn place(
    cx: &PlanContext<'_>,
    node: &NodeName,
    path: &str,
    secret: &SecretRef,
    found: &mut Assessment,
) -> Condition {
    compare(cx, node, path, secret, found);
    subject(path, node).is(SubjectState::Placed)
}

fn compare(cx: &PlanContext<'_>, node: &NodeName, path: &str, secret: &SecretRef, found: &mut Assessment) {
    let subject = subject(path, node);
    let secrets_in_place = subject.is(SubjectState::Placed);
    let summary = Sentence::new(format!("write the secret {path}")).on(node);
    let why = match cx.query(node, &secrets::check(path, secret)) {
        Observed::Known(seen) if *seen == SecretFileState::Same => return found.met(secrets_in_place),
        Observed::Known(seen) => Difference::file(path, *seen != SecretFileState::Absent),
        Observed::Pending(_) | Observed::Unknown(UnknownReason::NotAsked) => return,
        Observed::Unknown(UnknownReason::NoAnswer(_, Failure::Secret(error))) => {
            return found.add_step(unreadable(&subject, &summary, &error).provides(secrets_in_place));
        }
        Observed::Unknown(why) => return found.unknown(secrets_in_place, &why),
    };
    let step = Step::run(&subject, Verb::Place, summary, Place::On(node.clone()), secrets::write(path, secret));
    // The package creates the folders above the store, with other owners.
    let package = path.starts_with(secrets::CIB_SECRETS).then(|| conditions::package_installed(node, "pacemaker"));
    found.add_step(package.into_iter().fold(step, Step::requires).because(why).provides(secrets_in_place));
}

/// The blocked step for a secret that bricklayer itself cannot read.
pub(crate) fn unreadable(subject: &Subject, summary: &str, error: &SecretError) -> Step {
    let (because, hint) = error.message_and_hint();
    Step::blocked(subject, Verb::Place, summary, Cause::Refused, because, hint)
}
