//! Opens each host name as a browser would, from the node of the proxy: its DNS record, its certificate and its first page.

use std::collections::BTreeMap;
use std::net::IpAddr;

use super::lookups::{WebSite, proxies, sites};
use super::settings::{self, INSTALLATION};
use crate::desired::resources::proxy::{CertificateSource, PROGRAM};
use crate::model::{Command, Findings, Next, NodeName, Observed, Output, Program, Query, ReadError, UnknownReason};
use crate::observed::PlanContext;
use crate::observed::pacemaker::PacemakerState;
use crate::tools::{node, rows, succeeded};

enum DnsRecord {
    Correct,
    Missing,
    /// The name server of the node does not answer.
    Unknown,
    /// It has this address, which does not lead to the proxy.
    Elsewhere(IpAddr),
}

struct Visit {
    record: DnsRecord,
    /// Why the first page does not load at the address of the proxy. The check of the proxy reports certificates.
    failure: Option<String>,
}

fn query<'a>(names: impl Iterator<Item = &'a str>) -> Query<BTreeMap<String, Visit>> {
    let read = |output: &Output| {
        succeeded(output, "python3")?;
        let visit = |[name, record, address, failure]: [&str; 4]| {
            let record = match (record, address.parse()) {
                ("ok", _) => DnsRecord::Correct,
                ("missing", _) => DnsRecord::Missing,
                ("unknown", _) => DnsRecord::Unknown,
                ("elsewhere", Ok(address)) => DnsRecord::Elsewhere(address),
                _ => return Err(ReadError::Garbled("expected the state of a DNS record".to_owned())),
            };
            Ok((name.to_owned(), Visit { record, failure: (failure != "-").then(|| failure.to_owned()) }))
        };
        rows(&output.stdout)?.into_iter().map(visit).collect()
    };
    Query { command: Command::reads(Program::Tool(PROGRAM), ["probe"].into_iter().chain(names)), read }
}

#[derive(Default)]
pub(super) struct Visits<'a> {
    /// Each has a message and a hint.
    pub(super) wrong_records: Vec<(WebSite<'a>, String, String)>,
    pub(super) failures: Vec<String>,
    pub(super) notices: Vec<String>,
}

/// A node that lacks the current settings is already a problem of their own.
fn is_installed(cx: &PlanContext<'_>, node: &NodeName, settings: &str) -> bool {
    let files = [(settings::FILE, settings), (PROGRAM, INSTALLATION.files[0].text)];
    let has = files
        .map(|(path, text)| cx.query(node, &node::text_of(path)).known().is_some_and(|it| it.as_deref() == Some(text)));
    has == [true; 2]
}

pub(super) fn observe<'a>(cx: &PlanContext<'a>) -> Option<Visits<'a>> {
    let (entry, proxy) = proxies(cx.spec).next()?;
    let (pacemaker, address) = (PacemakerState::observed(cx), entry.earlier_addresses().next()?);
    let pacemaker = pacemaker.known()?;
    let node = pacemaker.node_running(cx.spec, &entry.id()).filter(|it| cx.answers(it))?;
    let running: Vec<WebSite<'a>> =
        sites(cx.spec).filter(|it| pacemaker.state.owner(it.service.as_str()).is_some()).collect();
    if !is_installed(cx, node, &settings::text(cx.spec, &entry, proxy)) || running.is_empty() {
        return None;
    }
    let mut report = Visits::default();
    let visits = match cx.query(node, &query(running.iter().map(|it| it.name.as_str()))) {
        Observed::Known(visits) => visits,
        Observed::Pending(_) | Observed::Unknown(UnknownReason::NotAsked) => return None,
        Observed::Unknown(why) => {
            return Some(Visits { failures: vec![format!("the host names are unchecked: {why}")], ..report });
        }
    };
    if visits.values().any(|it| matches!(it.record, DnsRecord::Unknown)) {
        report.notices.push(format!(
            "the DNS records of the host names are unchecked: the name server of {node} does not answer"
        ));
    }
    for (visit, site) in running.into_iter().filter_map(|site| Some((visits.get(site.name.as_str())?, site))) {
        let (name, log) = (site.name, cx.suggest(Next::Logs(site.service)));
        report.failures.extend(visit.failure.iter().map(|why| format!("https://{name} {why}; for its log, run {log}")));
        let kind = if address.is_ipv4() { "A" } else { "AAAA" };
        let mut record = format!("`{name}. IN {kind} {address}`");
        if *proxy.source_of(name) == CertificateSource::Acme && is_private(address) {
            record += ", and in the public DNS the address that forwards ports 80 and 443 there";
        }
        match visit.record {
            DnsRecord::Correct | DnsRecord::Unknown => {}
            DnsRecord::Missing => {
                report.wrong_records.push((site, format!("{name} has no DNS record"), format!("add {record}")));
            }
            DnsRecord::Elsewhere(other) if is_private(other) => {
                let message = format!("the DNS record of {name} has {other}, which is not the proxy");
                report.wrong_records.push((site, message, format!("replace it with {record}")));
            }
            // Many routers forward only what comes from outside.
            DnsRecord::Elsewhere(other) => report.notices.push(format!(
                "{node} does not reach the proxy at {other}, the address of {name}: forward ports 80 and 443 from there \
                 to {address}, or add `{name}. IN {kind} {address}` to your own name server"
            )),
        }
    }
    Some(report)
}

fn is_private(address: IpAddr) -> bool {
    match address {
        IpAddr::V4(it) => it.is_private() || it.is_loopback(),
        IpAddr::V6(it) => it.is_unique_local() || it.is_loopback(),
    }
}

/// `apply` cannot add a DNS record, so it ends with a warning.
pub(super) fn warn(cx: &PlanContext<'_>, findings: &mut Findings) {
    for (site, message, hint) in observe(cx).unwrap_or_default().wrong_records {
        findings.warn(site.path(), "dns-record", message, hint);
    }
}
