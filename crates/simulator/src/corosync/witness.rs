//! Simulates bricklayer's scripts for the witness and its certificates.
//!
//! An authority and a key are random numbers, and a certificate is a line of words.

use super::qdevice::CERTIFICATES;
use super::qnetd::{AUTHORITY, DROP_IN, ISSUER, QNETD, is_connected, reaches, serves, words};
use crate::host::owned;
use crate::host::secrets::decoded;
use crate::program::{Call, failed, printed, silent};
use crate::systemd::jobs::run_job;
use crate::systemd::names::QDEVICE;
use crate::world::node::Node;
use crate::{NodeName, Output, World};

const SIGNED: &str = "/var/lib/bricklayer/witness";
/// The name of the cluster, and the key.
const REQUEST: &str = "/etc/corosync/qdevice/net/nssdb.next/request.pem";
/// The end of all certificates, in seconds since 1970.
const EXPIRY: u64 = 4_900_000_000;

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
    let node = world.node_mut(at);
    owned::remove(node, call.stdin);
    if call.stdin.contains("/nssdb*\n") {
        node.files.retain(|path, _| ![CERTIFICATES, ISSUER, REQUEST].contains(&path.as_str()));
    }
    silent()
}
