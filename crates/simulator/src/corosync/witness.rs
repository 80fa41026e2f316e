//! Simulates corosync-qnetd on a machine of the world, and bricklayer's scripts for its certificates.
//!
//! An authority and a key are random numbers, and a certificate is a line of words.

use super::qdevice::CERTIFICATES;
use crate::host::owned;
use crate::host::secrets::decoded;
use crate::program::{Call, failed, printed, silent};
use crate::systemd::jobs::run_job;
use crate::systemd::names::QDEVICE;
use crate::systemd::state::Active;
use crate::world::node::Node;
use crate::{NodeName, Output, World};

const QNETD: &str = "corosync-qnetd.service";
const AUTHORITY: &str = "/etc/corosync/qnetd/nssdb/cert9.db";
const DROP_IN: &str = "/etc/systemd/system/corosync-qnetd.service.d/bricklayer.conf";
const SIGNED: &str = "/var/lib/bricklayer/witness";
/// The authority of a node's certificate, and when both expire.
const ISSUER: &str = "/etc/corosync/qdevice/net/nssdb/issuer";
/// The name of the cluster, and the key.
const REQUEST: &str = "/etc/corosync/qdevice/net/nssdb.next/request.pem";
/// The end of all certificates, in seconds since 1970.
const EXPIRY: u64 = 4_900_000_000;

fn words<'a>(node: &'a Node, path: &str) -> Vec<&'a str> {
    node.files.get(path).map(|file| file.text.split_whitespace().collect()).unwrap_or_default()
}

fn serves(node: &Node) -> bool {
    node.is_on() && node.units.get(QNETD).is_some_and(|unit| unit.active == Active::Active)
}

fn reaches(world: &World, at: &NodeName, server: &NodeName) -> bool {
    serves(&world.nodes[server]) && world.reaches_over(at, server, None)
}

/// Whether the node's corosync-qdevice has a connection. A host that is no machine of the world accepts every node.
pub(super) fn is_connected(world: &World, at: &NodeName) -> bool {
    let node = &world.nodes[at];
    let Some(daemon) = node.corosync.as_ref().and_then(|it| it.qdevice.as_ref()) else { return false };
    let accepts = |server: &NodeName| {
        let host = &world.nodes[server];
        let is_trusted = match daemon.tls.as_str() {
            "off" => !host.files.contains_key(DROP_IN),
            _ => words(node, ISSUER).first() == words(host, AUTHORITY).first(),
        };
        reaches(world, at, server) && is_trusted
    };
    !world.qnetd_off && world.node_called(at, &daemon.host).is_none_or(accepts)
}

/// Whether the node ends `wait_for_all` once all nodes are members.
pub(super) fn awaits_only_nodes(node: &Node) -> bool {
    node.units.get("bricklayer-await-nodes.service").is_some_and(|unit| unit.wanted_by.is_some())
        && node.files.contains_key("/usr/local/lib/bricklayer/await-nodes")
}

/// Simulates `witness-client`.
pub fn client(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let node = &world.nodes[at];
    match (call.args, &words(node, REQUEST)[..]) {
        (["reach", host], _) => {
            let is_open = !world.qnetd_off && world.node_called(at, host).is_some_and(|it| reaches(world, at, it));
            printed(if is_open { "open\n" } else { "closed\n" })
        }
        _ if !node.packages.contains_key("corosync-qdevice") => failed(127, "certutil is not installed\n"),
        (["query"], request) => {
            let mut lines = String::new();
            if let ([cluster], [authority, end, authority_end]) =
                (&words(node, CERTIFICATES)[..], &words(node, ISSUER)[..])
            {
                lines = format!(
                    "cluster\t{cluster}\nauthority\t{authority}\nexpires\t{end}\nauthority-expires\t{authority_end}\n"
                );
            }
            lines.extend(request.last().map(|key| format!("request\t{key}\n")));
            printed(lines)
        }
        (["request", cluster], []) => {
            let text = format!("{cluster} {:x}\n", world.next_random());
            world.node_mut(at).put(REQUEST, &text, "600");
            silent()
        }
        (["install"], [cluster, key]) => {
            let (signed, cluster) = (decoded(call.stdin.trim()).unwrap_or_default(), (*cluster).to_owned());
            let Some((authority, _)) = signed.split_once(' ').filter(|(_, rest)| rest.trim_end().ends_with(key)) else {
                return failed(1, "the witness has signed another request than that of this node\n");
            };
            run_job(world, at, "stop", QDEVICE);
            let node = world.node_mut(at);
            node.files.remove(REQUEST);
            node.put(CERTIFICATES, &cluster, "600");
            node.put(ISSUER, &format!("{authority} {EXPIRY} {EXPIRY}"), "600");
            silent()
        }
        (["request", _] | ["install"], _) => silent(),
        _ => failed(2, ""),
    }
}

/// Simulates `witness-server`.
pub fn server(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let node = &world.nodes[at];
    if !node.packages.contains_key("corosync-qnetd") {
        return failed(127, "certutil is not installed\n");
    }
    let authority = words(node, AUTHORITY).concat();
    match call.args {
        ["query", cluster] => printed(query(world, at, cluster, &authority)),
        ["serve"] => {
            let authority = if authority.is_empty() { format!("{:x}", world.next_random()) } else { authority };
            let node = world.node_mut(at);
            node.put(AUTHORITY, &authority, "640");
            node.put(DROP_IN, call.stdin, "644");
            if let Some(unit) = node.units.get_mut(QNETD) {
                unit.wanted_by = Some("multi-user.target".to_owned());
            }
            run_job(world, at, "restart", QNETD)
        }
        ["sign", cluster, name] => {
            let key =
                decoded(call.stdin.trim()).unwrap_or_default().split_whitespace().last().unwrap_or_default().to_owned();
            let text = format!("{authority} {name} {key}\n");
            world.node_mut(at).put(&format!("{SIGNED}/{cluster}/{name}.pem"), &text, "644");
            silent()
        }
        _ => failed(2, ""),
    }
}

fn query(world: &World, at: &NodeName, cluster: &str, authority: &str) -> String {
    let (node, folder) = (&world.nodes[at], format!("{SIGNED}/{cluster}/"));
    let mut lines = String::new();
    if !authority.is_empty() {
        lines.extend(["authority\t", authority, "\n"]);
        let files = node.files.iter().filter(|(path, _)| path.starts_with(&folder));
        let signed = files.filter_map(|(_, file)| file.text.strip_prefix(authority));
        lines.extend(signed.flat_map(|rest| ["signed\t", rest.trim_start()]));
    }
    if serves(node) {
        let cluster_of = |(name, node): (&NodeName, &Node)| {
            let corosync = node.corosync.as_ref().filter(|_| is_connected(world, name))?;
            (world.node_called(name, &corosync.qdevice.as_ref()?.host) == Some(at))
                .then(|| corosync.conf.cluster() == cluster)
        };
        let clients: Vec<bool> = world.nodes.iter().filter_map(cluster_of).collect();
        let tls = if node.files.contains_key(DROP_IN) { "tls\trequired\n" } else { "" };
        lines.extend([format!(
            "{tls}clients\t{}\nnamesakes\t{}\n",
            clients.len(),
            clients.iter().filter(|it| **it).count()
        )]);
    }
    lines
}

/// Simulates `remove-witness`.
pub fn remove(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    owned::remove(world.node_mut(at), call.stdin);
    silent()
}
