//! Simulates corosync-qdevice 3.0 on the nodes, and the programs that show its state.

use super::daemon;
use super::quorum::{self, device_votes};
use super::state::Qdevice;
use crate::program::{Call, failed, printed};
use crate::systemd::names::QDEVICE;
use crate::systemd::state::Active;
use crate::{NodeName, Output, World};

/// The node's certificates. Here, the file has only the name of the cluster that they are for.
pub(super) const CERTIFICATES: &str = "/etc/corosync/qdevice/net/nssdb/cert9.db";

/// Starts `corosync-qdevice`. Returns false if Corosync has no quorum device or if TLS lacks certificates.
pub(crate) fn start_qdevice(world: &mut World, at: &NodeName) -> bool {
    let has_certificates = world.nodes[at].files.contains_key(CERTIFICATES);
    let Some(corosync) = &mut world.node_mut(at).corosync else { return false };
    let conf = &corosync.conf;
    let setting =
        |key: &str, default: &str| conf.get(&format!("quorum.device.net.{key}")).unwrap_or(default).to_owned();
    let daemon =
        Qdevice { host: setting("host", ""), algorithm: setting("algorithm", "ffsplit"), tls: setting("tls", "on") };
    let starts = conf.has_device() && (has_certificates || daemon.tls == "off");
    corosync.qdevice = starts.then_some(daemon);
    starts
}

/// Stops `corosync-qdevice` and leaves its unit in `state`.
pub(crate) fn end_qdevice(world: &mut World, at: &NodeName, state: Active) {
    let node = world.node_mut(at);
    let ran = node.corosync.as_mut().is_some_and(|corosync| corosync.qdevice.take().is_some());
    if ran && let Some(unit) = node.units.get_mut(QDEVICE) {
        unit.active = state;
    }
}

/// Simulates `corosync-qdevice-tool -sv`.
pub fn tool(world: &mut World, at: &NodeName, _: &Call<'_>) -> Output {
    let daemon = daemon::running_daemon(world, at).and_then(|corosync| Some((corosync, corosync.qdevice.as_ref()?)));
    let Some((corosync, Qdevice { host, algorithm, tls })) = daemon else {
        let error = "Can't connect to QDevice socket (is QDevice running?): No such file or directory";
        return failed(3, format!("corosync-qdevice-tool: {error}\n"));
    };
    let id_of = |name: &NodeName| daemon::entry_of(world, at, name, &corosync.conf).map_or(0, |entry| entry.id);
    let members: Vec<u32> = corosync.members.keys().map(id_of).collect();
    let all: Vec<u32> = corosync.conf.nodes().iter().map(|entry| entry.id).collect();
    let (own, lowest) = (id_of(at), members.iter().min().copied().unwrap_or_default());
    let ring = corosync.members.values().max().copied().unwrap_or(0) / 1000 + 1;
    let lines = |text: String, (place, line): (usize, String)| text + &format!("    {place}\tNode ID = {line}\n");
    let configured = all.iter().map(u32::to_string).enumerate().fold(String::new(), lines);
    let state = |id: &u32| format!("{id}, State = {}", if members.contains(id) { "member" } else { "dead" });
    let quorum = all.iter().map(state).enumerate().fold(String::new(), lines);
    let ids = members.iter().map(u32::to_string).collect::<Vec<_>>().join(", ");
    let connected = super::qnetd::is_connected(world, at);
    let votes = device_votes(world, at) > 0;
    let polls = if votes { "Yes (cast vote)" } else { "Yes" };
    printed(format!(
        "Qdevice information\n-------------------\nModel:\t\t\tNet\nNode ID:\t\t{own}\nHB interval:\t\t10000ms\n\
         Sync HB interval:\t30000ms\nConfigured node list:\n{configured}Heuristics:\t\tDisabled\nRing ID:\t\t\
         {lowest}.{ring:x}\nMembership node list:\t{ids}\nQuorate:\t\t{}\nQuorum node list:\n{quorum}Expected votes:\t\t\
         {}\n\nQdevice-net information\n----------------------\nCluster name:\t\t{}\nQNetd host:\t\t{host}:5403\n\
         Connect timeout:\t8000ms\nHB interval:\t\t8000ms\nVQ vote timer interval:\t5000ms\nTLS:\t\t\t{}\nAlgorithm:\t\t\
         {}\nTie-breaker:\t\tNode with lowest node ID\nPoll timer running:\t{polls}\nState:\t\t\t{}\n",
        if quorum::has_votes(world, at) { "Yes" } else { "No" },
        all.len() + corosync.conf.device_votes(),
        corosync.conf.cluster(),
        match tls.as_str() {
            "off" => "Unsupported",
            "on" => "Supported",
            _ => "Required",
        },
        if algorithm == "lms" { "LMS" } else { "Fifty-Fifty split" },
        if connected { "Connected" } else { "Connect failed" },
    ))
}

/// Simulates `certutil -L -d FOLDER -n NICKNAME`.
pub fn certutil(world: &mut World, at: &NodeName, _: &Call<'_>) -> Output {
    match world.nodes[at].files.get(CERTIFICATES) {
        None => failed(255, "certutil: function failed: SEC_ERROR_BAD_DATABASE: security library: bad database.\n"),
        Some(file) => printed(format!(
            "Certificate:\n    Data:\n        Issuer: \"CN=QNet CA\"\n        Subject: \"CN={}\"\n\n    Certificate Trust \
             Flags:\n        SSL Flags:\n            User\n        Email Flags:\n            User\n\n",
            file.text
        )),
    }
}
