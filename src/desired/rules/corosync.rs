//! Checks the Corosync cluster: node ids, addresses, votes and the token.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::time::Duration;

use super::nodes;
use crate::desired::timing::Seconds;
use crate::desired::{Algorithm, QuorumDevice, Spec, Tls, TransportSpec};
use crate::model::{Findings, SpecPath};

/// The shortest valid token timeout. With a shorter one, a node counts as lost after every short pause of its machine.
/// Corosync itself accepts a minimum of about 100 ms.
const MIN_TOKEN: Duration = Duration::from_millis(500);
/// A token timeout below this value gets a warning: a node then counts as lost after a long pause of its machine.
const SHORT_TOKEN: Duration = Duration::from_secs(2);

pub(super) fn check(spec: &Spec, findings: &mut Findings) {
    if !spec.has_manager() {
        return;
    }
    check_nodes(spec, findings);
    check_token(spec, findings);
    check_votes(spec, findings);
}

fn check_nodes(spec: &Spec, findings: &mut Findings) {
    let path = SpecPath::of(["nodes"]);
    let taken: BTreeSet<u32> = spec.nodes.values().filter_map(|node| node.id).collect();
    let mut free = (1..).filter(|id| !taken.contains(id));
    for (name, node) in &spec.nodes {
        if node.id.is_none() {
            let next = free.next().unwrap_or_default();
            let message = format!("{name} has no `id`, but Corosync identifies nodes by their id");
            findings.error(
                path.at(name),
                "missing-id",
                message,
                format!("write `id: {next}`, and do not change it later"),
            );
        }
        // An adopted cluster can use another transport.
        if let Some(id) = node.id.filter(|id| *id > u32::from(u16::MAX)) {
            let message = format!("Corosync does not start with the id {id}, unless its transport is not knet");
            findings.warn(path.at(name).at("id"), "large-id", message, "in a new cluster, number the nodes from 1");
        }
        let address = spec.cluster_address_of(name);
        let is_loopback = address.parse().is_ok_and(|ip: IpAddr| ip.is_loopback() || ip.is_unspecified());
        // `nodes` checks the storage addresses.
        if node.addresses.cluster.is_some() && (is_loopback || address == "localhost") {
            let message = format!("`{address}` is a loopback address; other nodes cannot reach {name} there");
            let hint = "write its address in the cluster network";
            findings.error(path.at(name).at("addresses").at("cluster"), "loopback-address", message, hint);
        }
    }
    if spec.nodes.len() != 1 {
        return;
    }
    if spec.transport == TransportSpec::Local {
        let message = "`local` manages only this machine, but Corosync and Pacemaker are for several nodes";
        let hint = "write `transport: {ssh: {user: root}}` and add the other nodes, or remove the sections for \
                    Corosync and Pacemaker";
        findings.error(SpecPath::of(["transport"]), "local-with-manager", message, hint);
    } else {
        let message = "no other node can take over the services of a single node";
        findings.warn(path, "one-node", message, "add a second node, or better two");
    }
}

fn check_token(spec: &Spec, findings: &mut Findings) {
    let token = spec.token();
    let path = SpecPath::of(["corosync", "token"]);
    let detection = Seconds(spec.loss_detection_time());
    let message =
        format!("with a token of {token}, a node counts as lost after {detection} of silence (token and consensus)");
    if token.duration() < MIN_TOKEN {
        let hint = "write `3s` or more; a busy machine often pauses for that long, and would be fenced each time";
        findings.error(path, "token-too-short", message, hint);
    } else if token.duration() < SHORT_TOKEN {
        let hint = "write `3s` (the default) or more; a short pause of its host would get a healthy node fenced";
        findings.warn(path, "short-token", message, hint);
    }
}

fn check_votes(spec: &Spec, findings: &mut Findings) {
    let count = spec.nodes.len();
    let Some(device) = &spec.quorum_device else {
        if count > 2 && count.is_multiple_of(2) {
            let half = count / 2;
            let message =
                format!("if the {count} nodes split into two groups of {half}, both lose quorum and stop all services");
            let hint = "add a quorum device, `quorumDevice: {host: qd1, tls: required}`, or another node";
            findings.warn(SpecPath::of(["nodes"]), "even-votes", message, hint);
        }
        return;
    };
    let path = SpecPath::of(["quorumDevice"]);
    check_tls(device, &path, findings);
    if let Some(node) = nodes::NodesByAddress::of(spec).get(device.host.as_str()) {
        let message = format!("`{}` is node {node}, so both votes would be lost together", device.host);
        let hint = "name a computer outside the cluster";
        findings.error(path.at("host"), "quorum-device-on-node", message, hint);
    }
    if count % 2 == 1 && device.algorithm == Algorithm::Ffsplit {
        let message = format!("{count} nodes cannot split into equal halves, but with one more vote they can");
        let hint = if spec.witness.is_some() {
            "write `watchdog: {module: auto}` instead of `witness`"
        } else {
            "remove `quorumDevice`, or write `algorithm: lms` so that a single remaining node keeps quorum"
        };
        findings.warn(path, "odd-votes", message, hint);
    }
}

/// Checks that the quorum device uses TLS. A machine that impersonates the host decides which half of a split cluster
/// continues.
fn check_tls(device: &QuorumDevice, path: &SpecPath, findings: &mut Findings) {
    let host = &device.host;
    match device.tls {
        None => {
            let message = format!("without TLS, any machine that impersonates {host} on the network controls its vote");
            let hint = "write `tls: required`, which needs certificates, or `tls: off` if you trust the network";
            findings.error_if_new(path.clone(), "quorum-device-in-clear", message, hint);
        }
        Some(Tls::On) => {
            let message =
                format!("with `tls: on`, a machine that impersonates {host} can claim that it does not support TLS");
            let hint = "write `tls: required`; it uses the same certificates";
            findings.warn(path.at("tls"), "quorum-device-may-be-in-clear", message, hint);
        }
        Some(Tls::Off | Tls::Required) => {}
    }
}
