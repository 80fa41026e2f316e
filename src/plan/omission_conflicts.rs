//! Blocked steps for two conflicts: the spec omits an object that is still in use, or `service forget` names a service
//! that is still in the spec.

use crate::desired::Spec;
use crate::model::{Cause, Request, Step, Subject, SubjectKind, Verb};
use crate::observed::omitted::OmissionConflict;

/// Refuses `service forget` for a service that is still in the spec.
pub(super) fn refuse_to_forget(spec: &Spec, request: &Request) -> Option<Step> {
    let Request::Forget(name) = request else { return None };
    spec.services.get(name)?;
    let because = format!("service {name} is still in the spec");
    let hint = "delete its lines first: it keeps running without them";
    let subject = Subject::new(SubjectKind::Service, name);
    Some(Step::blocked(&subject, Verb::Forget, format!("stop managing service {name}"), Cause::Refused, because, hint))
}

/// The step that blocks all changes while an omitted object conflicts with the spec. Applying the rest could remove a
/// service's address or fencing.
pub(super) fn blocked(conflict: OmissionConflict) -> Step {
    let summary = format!("keep {}", conflict.subject);
    Step::blocked(&conflict.subject, Verb::Keep, summary, Cause::Unsafe, conflict.because, conflict.hint)
}
