//! Reads the state of corosync-qdevice, the daemon that gets a vote from a quorum device, and its TLS certificate.
//!
//! corosync-qdevice reads its settings only when it starts. A reload of Corosync does not change them.

use crate::model::{Command, Output, Program, Query, ReadError};
use crate::tools::succeeded;

/// The name of the quorum device's client daemon, its package and its systemd unit (without `.service`).
pub const QDEVICE: &str = "corosync-qdevice";
/// The NSS database with the TLS certificates of corosync-qdevice.
const CERTIFICATES: &str = "/etc/corosync/qdevice/net/nssdb";
/// The nickname of the cluster's certificate in the NSS database.
const CLUSTER_CERTIFICATE: &str = "Cluster Cert";

/// The settings that a running corosync-qdevice uses, and the state of its connection to the quorum device.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QuorumDeviceState {
    /// The host of the quorum device.
    pub host: String,
    /// The algorithm by which the quorum device picks the partition to vote for, as named in `corosync.conf`.
    pub algorithm: String,
    /// Whether the connection to the quorum device uses TLS, as written in `corosync.conf`.
    pub tls: String,
    /// The state of the connection to corosync-qnetd, such as `Connected` or `Connect failed`.
    pub connection: String,
    /// Whether the quorum device gives its vote to this node.
    pub votes: bool,
}

impl QuorumDeviceState {
    #[must_use]
    pub fn is_connected(&self) -> bool {
        self.connection == "Connected"
    }
}

#[must_use]
pub fn device() -> Query<QuorumDeviceState> {
    Query { command: Command::reads(Program::Tool("corosync-qdevice-tool"), ["-sv"]), read: read_device }
}

fn read_device(output: &Output) -> Result<QuorumDeviceState, ReadError> {
    if output.status == 3 && output.stderr.contains("is QDevice running?") {
        return Err(ReadError::Off(QDEVICE));
    }
    succeeded(output, QDEVICE)?;
    let get = |key: &str| {
        let found = output.stdout.lines().find_map(|line| line.split_once(':').filter(|(name, _)| *name == key));
        found.map(|(_, value)| value.trim()).ok_or_else(|| ReadError::Garbled(format!("no `{key}`")))
    };
    // Translates a printed value to the one in `corosync.conf`.
    let translate = |value: &str, names: &[(&str, &str)]| {
        let name = names.iter().find(|(printed, _)| *printed == value).map_or(value, |(_, name)| *name);
        name.to_owned()
    };
    let host = get("QNetd host")?;
    Ok(QuorumDeviceState {
        host: host.rsplit_once(':').map_or(host, |(host, _port)| host).to_owned(),
        algorithm: translate(get("Algorithm")?, &[("Fifty-Fifty split", "ffsplit"), ("LMS", "lms")]),
        tls: translate(get("TLS")?, &[("Unsupported", "off"), ("Supported", "on"), ("Required", "required")]),
        connection: get("State")?.to_owned(),
        votes: get("Poll timer running")? == "Yes (cast vote)",
    })
}

/// Reads the cluster name in the node's qdevice TLS certificate. `None` if it or its private key is missing.
#[must_use]
pub fn certificate() -> Query<Option<String>> {
    let args = ["-L", "-d", CERTIFICATES, "-n", CLUSTER_CERTIFICATE];
    Query { command: Command::reads(Program::Tool("certutil"), args), read: read_certificate }
}

fn read_certificate(output: &Output) -> Result<Option<String>, ReadError> {
    let missing = ["SEC_ERROR_BAD_DATABASE", "Could not find cert"];
    if output.status == 255 && missing.iter().any(|message| output.stderr.contains(message)) {
        return Ok(None);
    }
    succeeded(output, QDEVICE)?;
    let lines = || output.stdout.lines().map(str::trim);
    let name = lines().find_map(|line| line.strip_prefix("Subject: \"CN=")?.strip_suffix('"'));
    let Some(name) = name else { return Err(ReadError::Garbled("no `Subject`".to_owned())) };
    // `User` means that the database also has the private key of the certificate.
    let has_key = lines().skip_while(|line| *line != "SSL Flags:").nth(1) == Some("User");
    Ok(has_key.then(|| name.to_owned()))
}

/// The command with which a user creates the certificate of `cluster`, signed by `host`, and installs it on all
/// `nodes`.
#[must_use]
pub fn certify(cluster: &str, host: &str, nodes: &[&str]) -> String {
    format!("{QDEVICE}-net-certutil -Q -n {cluster} {host} {}", nodes.join(" "))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tools::recorded_output;

    #[test]
    fn parses_a_connected_an_unreachable_and_a_stopped_device() {
        let connected = read_device(&recorded_output::read("92-quorum-device/corosync-qdevice-tool.txt")).unwrap();
        let expected = QuorumDeviceState {
            host: "admin".to_owned(),
            algorithm: "ffsplit".to_owned(),
            tls: "required".to_owned(),
            connection: "Connected".to_owned(),
            votes: true,
        };
        assert_eq!(connected, expected);
        for state in ["91-quorum-device-waiting", "93-quorum-device-lost"] {
            let unreachable =
                read_device(&recorded_output::read(&format!("{state}/corosync-qdevice-tool.txt"))).unwrap();
            let expected =
                QuorumDeviceState { connection: "Connect failed".to_owned(), votes: false, ..expected.clone() };
            assert_eq!(unreachable, expected, "{state}");
        }
        let off = read_device(&recorded_output::read("90-quorum-device-off/corosync-qdevice-tool.txt"));
        assert_eq!(off, Err(ReadError::Off("corosync-qdevice")));
    }

    #[test]
    fn a_certificate_counts_only_with_its_private_key() {
        let read = |name: &str| read_certificate(&recorded_output::read(&format!("90-quorum-device-off/{name}.txt")));
        assert_eq!(read("certutil"), Ok(Some("cluster01".to_owned())));
        assert_eq!([read("certutil-nothing"), read("certutil-lacking")], [Ok(None), Ok(None)]);
        let mut keyless = recorded_output::read("90-quorum-device-off/certutil.txt");
        keyless.stdout = keyless.stdout.replace("            User\n", "            Valid CA\n");
        assert_eq!(read_certificate(&keyless), Ok(None));
    }
}
