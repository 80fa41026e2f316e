//! Plans TLS for the nodes and volumes that no client uses yet. They get it before they start, without a pause.

use super::program::{self, on_or_off};
use super::report::Purpose;
use super::state::ClusterTls;
use super::steps;
use crate::desired::{conditions, packages, subjects};
use crate::model::{NodeName, Place, Subject, SubjectKind, SubjectState, Verb};
use crate::observed::PlanContext;
use crate::observed::pool::TrustedPool;
use crate::plan::planner::Assessment;
use crate::tools::gluster;

pub(super) fn assess(cx: &PlanContext<'_>, found: &mut Assessment) {
    let Some(tls) = ClusterTls::observed(cx).filter(|_| packages::needs_gluster(cx.spec)) else { return };
    let with_tls = tls.is_in_force();
    let new = cx.spec.present_volumes().map(|(name, _)| name.as_str()).filter(|it| !tls.volumes.contains_key(*it));
    let stopped = tls.volumes.iter().filter(|(_, (it, _))| !it.started && it.has_tls != Some(with_tls));
    for name in new.filter(|_| with_tls).chain(stopped.map(|(name, _)| name.as_str())) {
        volume(cx, &tls, name, found);
    }
    for (name, _) in tls.nodes.iter().filter(|(_, node)| !node.is_in_use() && node.is_on != with_tls) {
        node(cx, &tls, name, found);
    }
    // The glusterd of such a node may still run without TLS.
    for issued in tls.unknown.keys().filter(|it| cx.answers(it)).map(|it| steps::issued(Purpose::Gluster, it)) {
        found.delay(&issued, |step| step.changes_pool() && cx.intent.request.is_none());
    }
}

fn volume(cx: &PlanContext<'_>, tls: &ClusterTls, name: &str, found: &mut Assessment) {
    let with_tls = tls.is_in_force();
    let (subject, pool) = (Subject::new(SubjectKind::Volume, name), TrustedPool::observed(cx));
    let (exists, secured) = (subject.is(SubjectState::Created), subject.is(SubjectState::Certified));
    let mut step = steps::set_options(name, with_tls, Place::AnyOf(pool.connected.clone()));
    step.requires.extend(pool.disconnected().map(conditions::in_pool));
    step.requires.extend(cx.spec.volumes.contains_key(name).then_some(exists));
    let start = subject.step_id(Verb::Start);
    let is_planned = |verb| found.steps.iter().any(|step| step.id == subject.step_id(verb));
    // Any other volume may be running on nodes whose state is unknown.
    if tls.volumes.contains_key(name) || is_planned(Verb::Create) || is_planned(Verb::Start) {
        found.delay(&secured, |step| step.id == start);
        found.add_step(step.provides(secured).provisional_if(pool.connected.is_empty()));
    }
}

fn node(cx: &PlanContext<'_>, tls: &ClusterTls, name: &NodeName, found: &mut Assessment) {
    let (subject, with_tls) = (steps::node(cx.spec, name), tls.is_in_force());
    let summary = format!("turn {} TLS for glusterd", on_or_off(with_tls));
    let mut step = steps::run(&subject, Verb::Configure, &summary, program::switch(with_tls, []), found);
    step.requires.extend(with_tls.then(|| steps::issued(Purpose::Gluster, name)));
    let (ready, running) = (subject.is(SubjectState::Configured), conditions::daemon_running(name, gluster::DAEMON));
    // A pool that is in use does not wait for a new node.
    let is_new_pool = !tls.nodes.values().any(|node| node.is_in_use());
    found.delay(&ready, |step| {
        let needs_pool = step.changes_pool() || step.subject.kind == SubjectKind::Peer;
        step.provides.contains(&running) || step.subject == subjects::peer(name) || (is_new_pool && needs_pool)
    });
    found.add_step(step.because(steps::change("TLS for management", with_tls)).provides(ready));
}
