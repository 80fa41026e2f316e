//! Plans the certificates of the nodes. GlusterFS reads its files for each new connection, and a database at a reload,
//! so a new certificate interrupts nothing.

use std::collections::BTreeSet;

use super::program::{self, RENEWAL_DAYS};
use super::report::{Certificate, Generation, Purpose};
use super::state::{ClusterTls, days_until};
use super::{authorities, database, obstacles, steps};
use crate::features::proxy;
use crate::model::{
    Blocked, Cause, Difference, NodeName, Request, Risk, Rotation, Step, Subject, SubjectKind, UnknownReason, Verb,
    canonical_host,
};
use crate::observed::PlanContext;
use crate::plan::planner::{Assessment, Planner};

const NEW_SIGNER: &str = "clients outside the cluster cannot connect until they have files from the new authority";

pub(crate) struct Certificates;

impl Planner for Certificates {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        let Some(tls) = ClusterTls::observed(cx) else { return };
        report_unknown(cx, &tls, found);
        if !ClusterTls::has_certificates(cx) {
            return;
        }
        // These queries then share a round trip with the first ones.
        for node in tls.unknown.iter().filter(|(_, why)| **why == UnknownReason::NotAsked).map(|(node, _)| node) {
            program::INSTALLATION.assess(cx, node, &steps::issued(Purpose::Gluster, node), &mut Assessment::default());
        }
        authorities::warn_of_limits(cx, &tls, found);
        let Some(newest) = authorities::distribute(cx, &tls, found) else { return };
        let signer = choose_signer(cx, &tls, newest, found);
        for node in tls.nodes.keys() {
            let issuer = Issuer { cx, tls: &tls, signer, node };
            issuer.assess(Purpose::Gluster, [canonical_host(node.as_str())].into(), found);
            for purpose in database::purposes(cx.spec).into_iter().filter(|_| database::is_wanted(cx)) {
                let Some(names) = database::names(cx.spec, purpose, node) else { continue };
                issuer.assess(purpose, names, found);
            }
            if let Some(machine) =
                cx.spec.nodes.get(node).filter(|_| tls.is_wanted && cx.spec.controls_settings().is_some())
            {
                issuer.assess(
                    Purpose::Page,
                    [node.as_str(), machine.management(node)].map(canonical_host).into(),
                    found,
                );
            }
            let served = proxy::names_of_cluster(cx.spec, node);
            if !served.is_empty() {
                issuer.assess(Purpose::Proxy, served, found);
            }
            if tls.is_wanted {
                program::INSTALLATION.assess(cx, node, &steps::issued(Purpose::Gluster, node), found);
            }
        }
        authorities::forget_older(cx, &tls, signer, found);
    }
}

/// A node that does not answer at all already has a blocked step.
fn report_unknown(cx: &PlanContext<'_>, tls: &ClusterTls, found: &mut Assessment) {
    for (node, why) in tls.unknown.iter().filter(|(node, why)| **why != UnknownReason::NotAsked && cx.answers(node)) {
        let (subject, summary) =
            (steps::certificate(Purpose::Gluster, node), format!("query the certificates of {node}"));
        let step = Blocked::new(Cause::Unknown, why.to_string(), "").step(&subject, Verb::Observe, summary);
        let purposes = [Purpose::Gluster].into_iter().chain(database::purposes(cx.spec));
        found.add_step(purposes.map(|purpose| steps::issued(purpose, node)).fold(step, Step::provides));
    }
}

/// Until a user allows the change to a new authority, the old one goes on renewing the certificates.
fn choose_signer(cx: &PlanContext<'_>, tls: &ClusterTls, newest: Generation, found: &mut Assessment) -> Generation {
    let Some(current) = tls.signer().filter(|current| *current < newest) else { return newest };
    let only_prepares = cx.intent.request == Some(Request::Rotate(Rotation::PrepareAuthority));
    if only_prepares || !authorities::may_rotate(cx, tls) || !tls.unknown.is_empty() {
        return current;
    }
    let Some(blocked) = obstacles::missing_node(cx, tls).or_else(|| obstacles::not_allowed(cx, NEW_SIGNER)) else {
        return newest;
    };
    let subject = Subject::new(SubjectKind::Certificate, format!("authority-{newest}"));
    found.add_step(blocked.step(&subject, Verb::Enable, format!("change to certificate authority {newest}")));
    current
}

struct Issuer<'a> {
    cx: &'a PlanContext<'a>,
    tls: &'a ClusterTls,
    signer: Generation,
    node: &'a NodeName,
}

impl Issuer<'_> {
    fn assess(&self, purpose: Purpose, mut names: BTreeSet<String>, found: &mut Assessment) {
        let Self { cx, tls, signer, node } = *self;
        let (subject, current) = (steps::certificate(purpose, node), tls.nodes[node].certificates.get(purpose.word()));
        let others = current.iter().flat_map(|it| it.names.difference(&names));
        // A spec without `tls` does not list the further names of a database.
        let keeps_names = cx.spec.tls.is_none() && purpose != Purpose::Proxy;
        let kept: Vec<String> =
            others.filter(|name| keeps_names || database::is_live_address(cx, name)).cloned().collect();
        names.extend(kept);
        let (verb, why) = match current.map(|current| self.reason_to_renew(&subject, current, &names)) {
            None => ("create", Difference::new("certificate", "with a new key")),
            Some(Some(why)) => ("renew", why),
            Some(None) => return found.met(steps::issued(purpose, node)),
        };
        let summary = format!("{verb} the certificate for {}", purpose.word());
        let command = program::make_certificate((purpose, node), signer, names.iter().map(String::as_str));
        let mut step = steps::run(&subject, Verb::Certify, &summary, command, found).because(why);
        if tls.signer().is_some_and(|current| current < signer) {
            step = step.at_risk(Risk::Disruptive, NEW_SIGNER);
            step.requires.extend(tls.nodes.keys().map(|other| steps::trusts(signer, other)));
        } else {
            step = step.requires(steps::trusts(signer, node));
        }
        found.add_step(step.provides(steps::issued(purpose, node)));
    }

    fn reason_to_renew(
        &self,
        subject: &Subject,
        current: &Certificate,
        names: &BTreeSet<String>,
    ) -> Option<Difference> {
        let intent = self.cx.intent;
        let listed = |names: &BTreeSet<String>| names.iter().map(String::as_str).collect::<Vec<_>>().join(", ");
        // A former address stays until the next renewal, so that a new address needs only one.
        let lost_a_name = current.names.difference(names).any(|name| !database::is_address(name));
        if current.signer != self.signer {
            Some(Difference::changed("authority", current.signer.to_string(), self.signer.to_string()))
        } else if lost_a_name || !names.is_subset(&current.names) {
            Some(Difference::changed("names", listed(&current.names), listed(names)))
        } else if days_until(self.cx, self.node, current.expires).is_some_and(|days| days < RENEWAL_DAYS) {
            Some(Difference::changed("expires", current.expires.strftime("%F").to_string(), "in three years"))
        } else {
            let is_requested = intent.request == Some(Request::Rotate(Rotation::Certificates));
            let is_done = intent.ran.contains(&subject.step_id(Verb::Certify));
            (is_requested && !is_done).then(|| Difference::state("key", "old", "new"))
        }
    }
}
