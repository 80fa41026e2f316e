//! The scripts for the witness and for the nodes, and what stays on a node.

use std::collections::BTreeMap;

use crate::desired::Witness;
use crate::model::{
    AbsPath, Address, ClusterName, Command, NodeName, Output, Program, Query, ReadError, Script, script,
};
use crate::tools::corosync::QDEVICE;
use crate::tools::node::installation::{Installation, OwnFile, owned};
use crate::tools::{rows, succeeded};

const CLIENT: Script = script!("witness-client", "../../tools/node/put.sh", "certificates.sh", "client.sh");
const SERVER: Script = script!("witness-server", "../../tools/node/put.sh", "certificates.sh", "server.sh");
const REMOVE: Script = script!("remove-witness", "../../tools/node/owned.sh", "remove-witness.sh");

/// The daemon on the witness, and its package.
pub(super) const QNETD: &str = "corosync-qnetd";
pub(super) const QNETD_UNIT: &str = "corosync-qnetd.service";
pub(super) const AWAIT_UNIT: &str = "bricklayer-await-nodes.service";
pub(super) const AWAIT_UNIT_FILE: &str = "/etc/systemd/system/bricklayer-await-nodes.service";

pub(crate) const INSTALLATION: Installation = Installation {
    purpose: "let the nodes start without their [witness](fencing.md#a-witness)",
    files: &[
        OwnFile::program("/usr/local/lib/bricklayer/await-nodes", include_str!("await-nodes.sh")),
        OwnFile::plain(AWAIT_UNIT_FILE, include_str!("await-nodes.service")),
    ],
    ends_with_membership: true,
    ..Installation::NOTHING
};

/// A node's certificate, whose private key the node has.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct VoterCertificate {
    pub(super) cluster: String,
    pub(super) authority: String,
    pub(super) expires: jiff::Timestamp,
    pub(super) authority_expires: jiff::Timestamp,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct VoterKeys {
    pub(super) certificate: Option<VoterCertificate>,
    /// The request for the next certificate.
    pub(super) request: Option<String>,
}

/// corosync-qnetd on the witness.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Qnetd {
    pub(super) authority: Option<String>,
    /// The request of each node that this authority has signed.
    pub(super) signed: BTreeMap<String, String>,
    pub(super) requires_tls: bool,
    /// The connected nodes of all clusters.
    pub(super) clients: u32,
    /// The connected nodes whose cluster has the name of this one.
    pub(super) namesakes: u32,
}

pub(super) fn keys() -> Query<VoterKeys> {
    Query { command: Command::reads(Program::Script(CLIENT), ["query"]), read: read_keys }
}

fn read_keys(output: &Output) -> Result<VoterKeys, ReadError> {
    succeeded(output, QDEVICE)?;
    let values: BTreeMap<&str, &str> = rows(&output.stdout)?.into_iter().map(Into::into).collect();
    let text = |key: &str| values.get(key).map(ToString::to_string);
    let time = |key: &str| jiff::Timestamp::from_second(values.get(key)?.parse().ok()?).ok();
    let complete = |cluster| {
        let (expires, authority_expires) = (time("expires")?, time("authority-expires")?);
        Some(VoterCertificate { cluster, authority: text("authority")?, expires, authority_expires })
    };
    let incomplete = || ReadError::Garbled("the certificate is incomplete".to_owned());
    let certificate = text("cluster").map(|cluster| complete(cluster).ok_or_else(incomplete)).transpose()?;
    Ok(VoterKeys { certificate, request: text("request") })
}

pub(super) fn qnetd(cluster: &ClusterName) -> Query<Qnetd> {
    Query { command: Command::reads(Program::Script(SERVER), ["query", cluster.as_str()]), read: read_qnetd }
}

fn read_qnetd(output: &Output) -> Result<Qnetd, ReadError> {
    succeeded(output, QNETD)?;
    let rows: Vec<[&str; 2]> = rows(&output.stdout)?;
    let all = |key: &'static str| rows.iter().filter(move |[name, _]| *name == key).map(|[_, value]| *value);
    let count = |key| all(key).next().unwrap_or("0").parse().map_err(|_| ReadError::Garbled(format!("`{key}`")));
    let signed = all("signed").filter_map(|it| it.split_once(' '));
    Ok(Qnetd {
        authority: all("authority").next().map(str::to_owned),
        signed: signed.map(|(node, request)| (node.to_owned(), request.to_owned())).collect(),
        requires_tls: all("tls").next().is_some(),
        clients: count("clients")?,
        namesakes: count("namesakes")?,
    })
}

/// Whether a node can connect to the daemon on `host`.
pub(super) fn reaches(host: &Address) -> Query<bool> {
    let read = |output: &Output| succeeded(output, QDEVICE).map(|()| output.stdout == "open\n");
    Query { command: Command::reads(Program::Script(CLIENT), ["reach", host.as_str()]), read }
}

pub(super) fn serve() -> Command {
    Command::changes(Program::Script(SERVER), ["serve"]).with_input(include_str!("qnetd.conf"))
}

pub(super) fn request(cluster: &ClusterName) -> Command {
    Command::changes(Program::Script(CLIENT), ["request", cluster.as_str()])
}

pub(super) fn sign(cluster: &ClusterName, node: &NodeName) -> Command {
    let request = path("/etc/corosync/qdevice/net/nssdb.next/request.pem");
    Command::changes(Program::Script(SERVER), ["sign", cluster.as_str(), node.as_str()])
        .with_file_of(node.clone(), request)
}

/// Also stops corosync-qdevice, which reads its certificate only when it starts.
pub(super) fn install(cluster: &ClusterName, node: &NodeName) -> Command {
    let signed = path(&format!("/var/lib/bricklayer/witness/{cluster}/{node}.pem"));
    Command::changes(Program::Script(CLIENT), ["install"]).with_file_of(Witness::machine(), signed)
}

/// A quorum device that is set up by hand `keeps_keys`.
pub(super) fn remove(keeps_keys: bool) -> Command {
    let secrets: &[&str] = if keeps_keys { &[] } else { &["/etc/corosync/qdevice/net/nssdb*"] };
    Command::changes(Program::Script(REMOVE), [""; 0]).with_input(owned(&[Installation { secrets, ..INSTALLATION }]))
}

fn path(text: &str) -> AbsPath {
    AbsPath::new(text).expect("the names of clusters and nodes are valid in a path")
}
