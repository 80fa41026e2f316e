//! The certificates that the proxy does not order itself: that of each node, and the user's files.

use std::collections::BTreeSet;

use super::lookups::{proxies, sites};
use crate::desired::Spec;
use crate::desired::resources::proxy::CertificateSource;
use crate::features::tls::report::Purpose;
use crate::features::tls::steps;
use crate::model::{
    Cause, Command, Condition, NodeName, Output, Program, Query, Script, SecretRef, Step, Subject, SubjectKind, Verb,
    script,
};
use crate::observed::PlanContext;
use crate::tools::succeeded;

const CHECK: Script = script!("check-proxy-certificate", "../tls/scripts/pem.sh", "check-proxy-certificate.sh");

/// The names that the authority of the cluster certifies for the proxy on `node`.
pub(in crate::features) fn names_of_cluster(spec: &Spec, node: &NodeName) -> BTreeSet<String> {
    let here =
        proxies(spec).filter(|(it, _)| !it.service.is_omitted && spec.eligible_nodes(it.service).contains(&node));
    let own =
        here.flat_map(|(_, proxy)| sites(spec).filter(|it| *proxy.source_of(it.name) == CertificateSource::Cluster));
    own.map(|it| it.name.to_string()).collect()
}

pub(super) fn issued(node: &NodeName) -> Condition {
    steps::issued(Purpose::Proxy, node)
}

fn fault<'a>(secret: &SecretRef, names: impl Iterator<Item = &'a str>) -> Query<String> {
    let read = |output: &Output| {
        succeeded(output, "openssl")?;
        Ok(output.stdout.trim().to_owned())
    };
    Query { command: Command::reads(Program::Script(CHECK), names).with_secret(secret.clone()), read }
}

/// A wrong file must not replace a certificate that works.
pub(super) fn refusals(cx: &PlanContext<'_>) -> Vec<Step> {
    let mut all = Vec::new();
    for (entry, proxy) in proxies(cx.spec) {
        let Some(node) = cx.spec.eligible_nodes(entry.service).into_iter().find(|it| cx.answers(it)) else { continue };
        for (pattern, source) in &proxy.certificates {
            let CertificateSource::File(secret) = source else { continue };
            let served = sites(cx.spec).filter(|it| proxy.entry_for(it.name).is_some_and(|(own, _)| own == pattern));
            let answer = cx.query(node, &fault(secret, served.map(|it| it.name.as_str())));
            all.extend(answer.known().filter(|it| !it.is_empty()).map(|fault| {
                let (subject, summary) =
                    (Subject::new(SubjectKind::Certificate, pattern), format!("check the certificate for {pattern}"));
                let hint = "put the key, its certificate and those of its authorities into it, in this order";
                Step::blocked(&subject, Verb::Check, summary, Cause::Refused, format!("the {secret} {fault}"), hint)
            }));
        }
    }
    all
}
