//! Plans the certificate authorities on the nodes.
//!
//! An authority is replaced without a pause, in three phases: all nodes trust its successor, all nodes get certificates
//! from the successor, and all nodes forget the old one. Each phase follows from the files on the nodes.

use super::program::{self, RENEWAL_DAYS};
use super::report::{Generation, Purpose};
use super::state::{ClusterTls, days_until};
use super::{obstacles, steps};
use crate::model::{Blocked, Cause, Command, Difference, NodeName, Request, Rotation, SpecPath, Step, Verb, Work};
use crate::observed::PlanContext;
use crate::plan::planner::Assessment;

/// Whether this run may begin or end a rotation. Another request runs only the steps of some nodes.
pub(super) fn may_rotate(cx: &PlanContext<'_>, tls: &ClusterTls) -> bool {
    match cx.intent.request {
        None | Some(Request::Rotate(Rotation::Authority | Rotation::PrepareAuthority)) => true,
        // Nothing else can change a stopped cluster, and it cannot start with an expired authority.
        Some(Request::StartCluster { .. }) => {
            tls.authorities().values().any(|(it, node)| days_until(cx, node, it.expires).is_some_and(i64::is_negative))
        }
        Some(_) => false,
    }
}

/// Gives every node the authority that signs, and its successors. Returns the newest.
pub(super) fn distribute(cx: &PlanContext<'_>, tls: &ClusterTls, found: &mut Assessment) -> Option<Generation> {
    let mut sources: Vec<(Generation, &NodeName)> =
        tls.authorities().range(tls.signer().unwrap_or(0)..).map(|(number, (_, node))| (*number, *node)).collect();
    let (first, next) = (tls.nodes.keys().next()?, sources.last().map_or(1, |(newest, _)| newest + 1));
    if let Some(step) = create(cx, tls, (next, first), found).filter(|_| sources.is_empty() || may_rotate(cx, tls)) {
        if sources.is_empty() || matches!(step.work, Work::Run(_)) {
            sources.push((next, first));
        }
        found.add_step(step.provides(steps::trusts(next, first)));
    }
    for (name, node) in &tls.nodes {
        for &(generation, source) in &sources {
            let (subject, trusts) = (steps::authority(generation, name), steps::trusts(generation, name));
            let step = match (node.authorities.contains_key(&generation), node.needs_repair) {
                (true, false) => {
                    found.met(trusts);
                    continue;
                }
                (true, true) => {
                    let (summary, command) = ("restore the TLS files of GlusterFS", program::keep_authorities(0));
                    steps::run(&subject, Verb::Write, summary, command, found)
                        .because(Difference::file("glusterfs.ca", true))
                }
                (false, _) if name == source => continue,
                (false, _) => {
                    let summary = format!("install certificate authority {generation}");
                    steps::run(&subject, Verb::Copy, &summary, program::copy_authority(source, generation), found)
                        .because(Difference::new("authority", format!("same as on {source}")))
                        .requires(steps::trusts(generation, source))
                }
            };
            found.add_step(step.provides(trusts));
        }
    }
    sources.last().map(|(newest, _)| *newest)
}

pub(super) fn warn_of_limits(cx: &PlanContext<'_>, tls: &ClusterTls, found: &mut Assessment) {
    let Some(secret) = cx.spec.own_authority() else { return };
    if let Some(problem) = obstacles::check_authority(cx, tls, secret).ok().and_then(|it| it.problem) {
        let (path, message) = (SpecPath::of(["tls", "authority"]), format!("{secret} is in use, but {problem}"));
        found.findings.warn(path, "limited-authority", message, obstacles::VALID_AUTHORITY);
    }
}

/// The step that puts a new authority on `node`, if the cluster needs one.
fn create(
    cx: &PlanContext<'_>,
    tls: &ClusterTls,
    (next, node): (Generation, &NodeName),
    found: &Assessment,
) -> Option<Step> {
    let verb = if cx.spec.own_authority().is_some() { "import" } else { "create" };
    let (subject, summary) = (steps::authority(next, node), format!("{verb} certificate authority {next}"));
    let blocked = match (successor(cx, tls, next).transpose()?, tls.unknown.keys().next()) {
        (Ok((command, origin)), None) => {
            let step = steps::run(&subject, Verb::Make, &summary, command, found);
            return Some(step.because(Difference::new("authority", origin)));
        }
        (Ok(_), Some(silent)) => {
            Blocked::new(Cause::Unknown, format!("{silent} does not answer, and may already have one"), "")
        }
        (Err(blocked), _) => blocked,
    };
    Some(blocked.step(&subject, Verb::Make, summary))
}

/// The command that creates the next authority, and where its key comes from.
fn successor(cx: &PlanContext<'_>, tls: &ClusterTls, next: Generation) -> Result<Option<(Command, String)>, Blocked> {
    let all = tls.authorities();
    let newest = all.values().next_back();
    if let Some(secret) = cx.spec.own_authority() {
        let fingerprint = obstacles::check_authority(cx, tls, secret)?.fingerprint;
        let is_installed = newest.is_some_and(|(newest, _)| fingerprint.is_none_or(|it| it == newest.fingerprint));
        return Ok((!is_installed).then(|| (program::import_authority(secret, next), secret.to_string())));
    }
    let is_old =
        newest.is_none_or(|(newest, node)| days_until(cx, node, newest.expires).is_some_and(|it| it < RENEWAL_DAYS));
    // A request continues a rotation that has begun, and does not begin another one after it.
    let is_requested = cx.intent.request.is_some() && cx.intent.ran.is_empty() && all.len() == 1;
    Ok((is_old || is_requested).then(|| (program::make_authority(&cx.spec.cluster, next), "a new key".to_owned())))
}

/// Deletes the authorities before `signer`, once all nodes have certificates from it.
pub(super) fn forget_older(cx: &PlanContext<'_>, tls: &ClusterTls, signer: Generation, found: &mut Assessment) {
    for (name, node) in tls.nodes.iter().filter(|_| may_rotate(cx, tls) && tls.unknown.is_empty()) {
        let Some(&oldest) = node.authorities.keys().next().filter(|oldest| **oldest < signer) else { continue };
        let (subject, summary) = (steps::authority(oldest, name), format!("delete certificate authority {oldest}"));
        let mut step = steps::run(&subject, Verb::Delete, &summary, program::keep_authorities(signer), found);
        step.requires.extend(tls.nodes.keys().map(|other| steps::issued(Purpose::Gluster, other)));
        found.add_step(step.because(Difference::ended("authority", "trusted")));
    }
}
