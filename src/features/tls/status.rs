//! The certificates in `status`, and what would make the next connection fail.

use super::program::{self, on_or_off};
use super::report::{NodeTls, Purpose};
use super::state::{ClusterTls, days_until};
use super::{database, default};
use crate::model::{CertificateStatus, Next, NodeName, Risk, Status};
use crate::observed::PlanContext;
use crate::observed::failover::takeover::{Gaps, Takeover};
use crate::report::problems::ProblemList;

const NOTICE_DAYS: i64 = 90;

pub(super) fn add(cx: &PlanContext<'_>, status: &mut Status, degraded: &mut ProblemList) {
    status.notices.extend(default::notice(cx));
    let Some(tls) = ClusterTls::observed(cx) else { return };
    let (apply, disruptive) = (cx.suggest(Next::Apply), cx.suggest(Next::ApplyAllowing(&[Risk::Disruptive])));
    status.certificates = certificates(cx, &tls);
    if let Some(first) =
        status.certificates.iter().min_by_key(|it| it.days_left).filter(|it| it.days_left < NOTICE_DAYS)
    {
        let (what, remedy) = match &first.node {
            Some(node) => (format!("the certificate for {} on {node}", first.name), format!("{apply} renews it")),
            None if cx.spec.own_authority().is_some() => (first.name.clone(), "put a new one into `tls`".to_owned()),
            None => (first.name.clone(), format!("{disruptive} replaces it")),
        };
        if first.days_left < 0 {
            degraded.push(format!("{what} has expired, so new connections fail; {remedy}"));
        } else {
            status.notices.push(format!("{what} expires on {}; {remedy}", first.expires.strftime("%F")));
        }
    }
    if let Some(next) = tls.authorities().into_keys().max().filter(|next| tls.signer().is_some_and(|it| it < *next)) {
        status.notices.push(format!(
            "authority {next} is prepared, and the next {disruptive} changes to it; give the clients new files first"
        ));
    }
    let unattended = tls.nodes.iter().filter(|(name, node)| node.is_on && program::INSTALLATION.is_off(cx, name));
    status.notices.extend(unattended.map(|(name, _)| format!("{name} does not renew its certificates: run {apply}")));
    let missing = tls.nodes.iter().filter_map(|(name, node)| missing_file(&tls, name, node));
    let missing = missing.chain(missing_for_databases(cx, &tls));
    degraded.extend(missing.map(|problem| format!("{problem}; run {apply}")));
    let unchecked = tls.unknown.iter().filter(|(node, _)| cx.answers(node));
    degraded.extend(unchecked.map(|(node, why)| format!("the certificates of {node} could not be checked: {why}")));
    if tls.is_mixed() {
        degraded.push(format!("{}; run {disruptive}", mixed(&tls)));
    } else if tls.outdated().next().is_some() {
        status.notices.push(format!("TLS for GlusterFS is still {}; run {disruptive}", on_or_off(!tls.is_wanted)));
    }
}

pub(super) fn check_takeover(&Takeover { cx, service, to, .. }: &Takeover<'_>, gaps: &mut Gaps) {
    let Some(tls) = ClusterTls::observed(cx).filter(|_| service.volumes(cx.spec).next().is_some()) else { return };
    let Some(node) = tls.nodes.get(to) else {
        return gaps.unknown.extend(tls.unknown.get(to).map(ToString::to_string));
    };
    let has_expired = |it: &CertificateStatus| it.days_left < 0 && it.node.as_ref().is_none_or(|node| node == to);
    let expired = node.is_on && certificates(cx, &tls).iter().any(has_expired);
    gaps.in_cluster.extend(expired.then(|| format!("a certificate on {to} has expired")));
    gaps.in_cluster.extend(missing_file(&tls, to, node));
    gaps.in_cluster.extend(tls.is_mixed().then(|| mixed(&tls)));
}

fn mixed(tls: &ClusterTls) -> String {
    let nodes: Vec<&str> = tls.outdated().map(|(name, _)| name.as_str()).collect();
    format!("TLS is only partly {} until GlusterFS restarts on {}", on_or_off(tls.is_wanted), nodes.join(", "))
}

fn missing_file(tls: &ClusterTls, name: &NodeName, node: &NodeTls) -> Option<String> {
    let trusts_all = !node.needs_repair && tls.signer().is_none_or(|signer| node.authorities.contains_key(&signer));
    let is_complete = trusts_all && node.certificates.contains_key(Purpose::Gluster.word());
    (node.is_on && !is_complete).then(|| format!("GlusterFS on {name} lacks a certificate for new connections"))
}

/// A running database has its certificate in memory, and would miss it only at its next start.
fn missing_for_databases(cx: &PlanContext<'_>, tls: &ClusterTls) -> Vec<String> {
    let mut problems = Vec::new();
    for purpose in database::purposes(cx.spec).into_iter().filter(|_| database::is_wanted(cx)) {
        let users = tls.nodes.iter().filter(|(name, _)| database::names(cx.spec, purpose, name).is_some());
        let (with, without): (Vec<_>, Vec<_>) = users.partition(|(_, it)| it.certificates.contains_key(purpose.word()));
        let lost = without.into_iter().filter(|_| !with.is_empty());
        problems.extend(lost.map(|(name, _)| format!("{name} lacks the certificate for {}", purpose.word())));
    }
    problems
}

fn certificates(cx: &PlanContext<'_>, tls: &ClusterTls) -> Vec<CertificateStatus> {
    let status = |name, node: &NodeName, expires| {
        Some(CertificateStatus { name, node: Some(node.clone()), expires, days_left: days_until(cx, node, expires)? })
    };
    let mut all = Vec::new();
    for (generation, (authority, node)) in tls.authorities() {
        let on_node = status(format!("authority {generation}"), node, authority.expires);
        all.extend(on_node.map(|it| CertificateStatus { node: None, ..it }));
    }
    for purpose in [Purpose::Gluster].into_iter().chain(database::purposes(cx.spec)) {
        let is_used =
            |node: &NodeName| purpose == Purpose::Gluster || database::names(cx.spec, purpose, node).is_some();
        for (name, node) in tls.nodes.iter().filter(|(name, _)| is_used(name)) {
            all.extend(
                node.certificates
                    .get(purpose.word())
                    .and_then(|it| status(purpose.word().to_owned(), name, it.expires)),
            );
        }
    }
    all
}
