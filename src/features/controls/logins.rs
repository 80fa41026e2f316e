//! Plans the keys with which the nodes log in to each other.
//!
//! A rotation creates a second key, lets the peers trust both, and then replaces the first. Each stage follows from the
//! files alone, so any later run completes an interrupted one.

use std::collections::BTreeSet;

use super::program::{self, key_comment, peer_address};
use super::state::{ClusterControls, NodeControls, Site};
use super::versions::stored;
use crate::desired::{TransportSpec, subjects};
use crate::model::{
    Command, Condition, Difference, NodeName, Place, Request, Rotation, Sentence, Step, Subject, SubjectKind,
    SubjectState, Verb,
};
use crate::plan::planner::Assessment;

fn subject(node: &NodeName) -> Subject {
    Subject::on(SubjectKind::Controls, "key", node)
}

pub(super) fn has_key(node: &NodeName) -> Condition {
    subject(node).is(SubjectState::Created)
}

fn step(node: &NodeName, verb: Verb, summary: &str, command: Command) -> Step {
    Step::run(&subject(node), verb, Sentence::new(summary).on(node), Place::On(node.clone()), command)
}

impl ClusterControls<'_> {
    pub(super) fn assess_logins(&self, found: &mut Assessment) {
        for (name, node) in self.in_service() {
            self.assess_key(name, node, found);
        }
        for (name, node) in self.in_service() {
            self.assess_trust(name, node, found);
        }
    }

    /// The first `apply` decides, because operators can log in as different users.
    fn site(&self, name: &NodeName) -> Site {
        let first = self.nodes.values().find_map(|node| node.site.clone()).map(|it| (it.user, it.port));
        let (user, port) = first.or_else(|| self.nodes.values().find_map(|it| it.login.clone())).unzip();
        let written = if let TransportSpec::Ssh(ssh) = &self.cx.spec.transport { ssh.port } else { None };
        Site {
            node: name.clone(),
            user: user.unwrap_or_else(|| "root".to_owned()),
            port: written.or(port).unwrap_or(22),
        }
    }

    fn assess_key(&self, name: &NodeName, node: &NodeControls, found: &mut Assessment) {
        let (intent, site) = (self.cx.intent, self.site(name));
        let is_rotated = intent.request == Some(Request::Rotate(Rotation::Ssh))
            && node.next_key.is_none()
            && [Verb::Create, Verb::Replace].iter().all(|verb| !intent.ran.contains(&subject(name).step_id(*verb)));
        if is_rotated || node.key.is_none() || node.site.as_ref() != Some(&site) || !node.has.contains("page.pem") {
            let installation = subjects::node(name).step_id(Verb::Install);
            let packages = found.steps.iter().filter(|it| it.id == installation).filter_map(|it| it.provides.first());
            let step = step(name, Verb::Create, "create a key for SSH", program::make_login(&site, is_rotated));
            let step = packages.cloned().fold(step, Step::requires).requires(stored(self.cx.spec, name));
            return found.add_step(step.because(Difference::file("key", node.key.is_some())).provides(has_key(name)));
        }
        found.met(has_key(name));
        let Some(next) = node.next_key.as_ref().map(|key| trusts(name, key)) else { return };
        let peers = || self.cx.spec.nodes.keys().filter(|peer| *peer != name);
        if peers().all(|peer| self.nodes.get(peer).is_some_and(|it| it.peer_rows.contains(&next))) {
            let step = step(name, Verb::Replace, "change to the new key for SSH", program::use_next_key());
            found.add_step(step.because(Difference::state("key", "old", "new")));
        }
    }

    fn assess_trust(&self, name: &NodeName, node: &NodeControls, found: &mut Assessment) {
        let peers = || self.cx.spec.nodes.keys().filter(|peer| *peer != name);
        let rows: BTreeSet<String> = peers().flat_map(|peer| self.rows_about(peer, node)).collect();
        let new_keys: Vec<Condition> =
            self.nodes.keys().map(|it| has_key(it)).filter(|it| found.is_planned(it)).collect();
        if rows != node.peer_rows || (!new_keys.is_empty() && peers().next().is_some()) {
            let step = step(name, Verb::Admit, "trust the keys of the other nodes", program::trust_nodes(&rows))
                .because(Difference::file("authorized_keys", !node.peer_rows.is_empty()))
                .provisional_if(!new_keys.is_empty());
            found.add_step(new_keys.into_iter().fold(step, Step::requires));
        }
    }

    /// What `node` needs to know about `peer`. While that does not answer, it keeps what it has.
    fn rows_about(&self, peer: &NodeName, node: &NodeControls) -> Vec<String> {
        let Some(seen) = self.nodes.get(peer) else {
            return node.peer_rows.iter().filter(|row| row.ends_with(&key_comment(peer))).cloned().collect();
        };
        let host = match (peer_address(self.cx.spec, peer), self.site(peer).port) {
            (address, 22) => address,
            (address, port) => format!("[{address}]:{port}"),
        };
        let host_keys = seen.host_keys.iter().map(|key| format!("knows\t{host} {key}{}", key_comment(peer)));
        seen.key.iter().chain(&seen.next_key).map(|key| trusts(peer, key)).chain(host_keys).collect()
    }
}

fn trusts(node: &NodeName, key: &str) -> String {
    format!("trusts\trestrict {key}{}", key_comment(node))
}
