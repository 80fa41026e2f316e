//! What the nodes and the witness report. bricklayer logs in to the witness only while a node lacks its vote.

use std::collections::BTreeMap;

use jiff::{SignedDuration, Timestamp};

use super::program::{self, QNETD, QNETD_UNIT, Qnetd, VoterCertificate, VoterKeys};
use crate::desired::Witness;
use crate::model::{Address, Next, NodeName, Observed, Request, UnknownReason};
use crate::observed::PlanContext;
use crate::observed::corosync::CorosyncState;
use crate::tools::corosync::QuorumDeviceState;
use crate::tools::node::{self, Family};
use crate::tools::systemd::{self, Unit};

/// A certificate is renewed and reported for so long before it expires.
const RENEWAL_TIME: SignedDuration = SignedDuration::from_hours(60 * 24);

pub(super) struct WitnessState<'a> {
    pub(super) cx: &'a PlanContext<'a>,
    pub(super) host: &'a Address,
    pub(super) corosync: CorosyncState<'a>,
    pub(super) keys: BTreeMap<&'a NodeName, Observed<VoterKeys>>,
}

/// The computer of the witness.
pub(super) struct WitnessHost {
    pub(super) family: Family,
    pub(super) unit: Unit,
    /// `None` until its package is installed.
    pub(super) qnetd: Option<Qnetd>,
}

/// Why bricklayer cannot set up the witness, and what to do about it.
pub(super) struct Hindrance {
    pub(super) because: String,
    pub(super) hint: String,
}

impl<'a> WitnessState<'a> {
    pub(super) fn observed(cx: &'a PlanContext<'a>) -> Option<Self> {
        let host = &cx.spec.witness.as_ref().and(cx.spec.quorum_device.as_ref())?.host;
        let keys = cx.spec.nodes.keys().map(|node| (node, cx.query(node, &program::keys()))).collect();
        Some(Self { cx, host, corosync: CorosyncState::observed(cx)?, keys })
    }

    pub(super) fn certificate(&self, node: &NodeName) -> Option<&VoterCertificate> {
        self.keys[node].known()?.certificate.as_ref().filter(|it| it.cluster == self.cx.spec.cluster.as_str())
    }

    fn daemon(&self, node: &NodeName) -> Option<&QuorumDeviceState> {
        self.corosync.nodes[node].device.as_ref()?.known()
    }

    /// Whether any quorum device votes for the node. It can be the previous one.
    pub(super) fn has_vote(&self, node: &NodeName) -> bool {
        self.daemon(node).is_some_and(|it| it.votes)
    }

    pub(super) fn is_connected(&self, node: &NodeName) -> bool {
        self.daemon(node).is_some_and(|it| it.is_connected() && it.host == self.host.as_str())
    }

    fn is_soon(&self, node: &NodeName, time: Timestamp) -> bool {
        self.cx.node_facts_at(node).is_some_and(|now| time.duration_since(now) < RENEWAL_TIME)
    }

    pub(super) fn is_due(&self, node: &NodeName) -> bool {
        self.certificate(node).is_some_and(|it| self.is_soon(node, it.expires))
    }

    /// Whether the witness has accepted the node's certificate, and that lasts.
    pub(super) fn is_accepted(&self, node: &NodeName) -> bool {
        let uses_tls = self.daemon(node).is_some_and(|it| it.tls == "required");
        self.is_connected(node) && uses_tls && self.certificate(node).is_some() && !self.is_due(node)
    }

    /// The nodes whose certificate is known, or is known to be missing.
    pub(super) fn nodes(&self) -> impl Iterator<Item = &'a NodeName> {
        self.keys.iter().filter(|(_, keys)| !matches!(keys, Observed::Unknown(_))).map(|(name, _)| *name)
    }

    /// The witness, or why it cannot be set up. `None` if the nodes need nothing from it, or until it has answered.
    pub(super) fn host(&self) -> Option<Result<WitnessHost, Hindrance>> {
        let (cx, host, machine) = (self.cx, self.host, &Witness::machine());
        if self.nodes().all(|node| self.is_accepted(node)) {
            return None;
        }
        let hindrance = |because, hint| Some(Err(Hindrance { because, hint }));
        let sets_up_nodes = matches!(cx.intent.request, None | Some(Request::Replace(_) | Request::Resume(_)));
        if cx.intent.copy.is_on_node_watch || !sets_up_nodes {
            let hint = format!("run {} on a computer that can log in there", cx.suggest(Next::Apply));
            return hindrance(format!("this command does not log in to the witness {host}"), hint);
        }
        let facts = cx.query_even_if_drained(machine, &node::facts(&[QNETD]));
        let units = cx.query_even_if_drained(machine, &systemd::units([QNETD_UNIT]));
        let qnetd = cx.query_even_if_drained(machine, &program::qnetd(&cx.spec.cluster));
        if let Some(user) = facts.known().and_then(|it| it.unprivileged_user.as_ref()) {
            let because = format!("commands on the witness {host} run as {user}, but need root");
            return hindrance(because, format!("write `ssh: {{user: {user}, sudo: true}}` in `witness`"));
        }
        match (facts, units, qnetd) {
            (Observed::Unknown(why), ..) | (_, Observed::Unknown(why), _) | (.., Observed::Unknown(why)) => {
                let because = match why {
                    UnknownReason::NotAsked => return None,
                    UnknownReason::NoAnswer(_, failure) => format!("the witness {host}: {failure}"),
                    why => why.to_string(),
                };
                let hint = "switch it on, and check its network; for another login than that of the nodes, write \
                            `ssh: {user: NAME, sudo: true}` in `witness`";
                hindrance(because, hint.to_owned())
            }
            (facts, units, qnetd) => {
                let (facts, unit) = (facts.known()?, units.known()?.get(QNETD_UNIT).cloned().unwrap_or_default());
                let is_installed = facts.packages.contains_key(QNETD) || (facts.family == Family::Other && unit.loaded);
                let qnetd = qnetd.known().filter(|_| is_installed).cloned();
                Some(match self.unusable(facts.family, qnetd.as_ref()) {
                    Some(hindrance) => Err(hindrance),
                    None => Ok(WitnessHost { family: facts.family, unit, qnetd }),
                })
            }
        }
    }

    fn unusable(&self, family: Family, qnetd: Option<&Qnetd>) -> Option<Hindrance> {
        let (host, cluster) = (self.host, &self.cx.spec.cluster);
        let Some(qnetd) = qnetd else {
            return (family == Family::Other).then(|| Hindrance {
                because: format!("bricklayer does not support the package manager of the witness {host}"),
                hint: format!("install {QNETD} there yourself"),
            });
        };
        // The witness tells clusters apart only by their names.
        let is_stranger = |node: &NodeName| {
            !matches!(self.keys[node], Observed::Unknown(_))
                && !self.is_connected(node)
                && self.certificate(node).map(|it| &it.authority) != qnetd.authority.as_ref()
        };
        (qnetd.namesakes > 0 && self.cx.spec.nodes.keys().all(is_stranger)).then(|| Hindrance {
            because: format!("the witness {host} already votes for another cluster with the name {cluster}"),
            hint: "give a new cluster another name in `cluster`, or use another witness".to_owned(),
        })
    }
}

/// What keeps a node from getting the vote after its next boot, or soon.
pub(super) fn problems(cx: &PlanContext<'_>) -> Vec<String> {
    let Some(state) = WitnessState::observed(cx) else { return Vec::new() };
    let (host, apply) = (state.host, cx.suggest(Next::Apply));
    let problem = |node: &NodeName| {
        state.keys[node].known()?;
        let Some(certificate) = state.certificate(node) else {
            return Some(format!("{node} has no certificate for the witness {host}: run {apply}"));
        };
        let day = |time: Timestamp| time.strftime("%F").to_string();
        if state.is_soon(node, certificate.authority_expires) {
            let day = day(certificate.authority_expires);
            return Some(format!(
                "the certificate authority of the witness {host} expires on {day}: run `apt-get purge {QNETD}` there, \
                 and then {apply} for each of its clusters"
            ));
        }
        let day = day(certificate.expires);
        state.is_due(node).then(|| format!("the certificate of {node} for the witness expires on {day}: run {apply}"))
    };
    let mut problems: Vec<String> = state.nodes().filter_map(problem).collect();
    problems.dedup();
    problems
}
