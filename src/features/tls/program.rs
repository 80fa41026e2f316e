//! The commands that read and change the files for TLS on a node. `scripts/README.md` describes them.

use std::net::IpAddr;

use super::report::{Generation, NodeTls, Purpose};
use crate::model::{
    AbsPath, ClusterName, Command, NodeName, Output, Program, Query, ReadError, Script, SecretRef, script,
};
use crate::tools::node::installation::{Installation, OwnFile, owned};
use crate::tools::{node, rows, succeeded};

const QUERY_TLS: Script =
    script!("query-tls", "scripts/files.sh", "scripts/pem.sh", "scripts/records.sh", "scripts/query-tls.sh");
const CERTIFICATES: Script = script!(
    "certificates",
    "scripts/header.sh",
    "scripts/files.sh",
    "../../tools/node/put.sh",
    "scripts/pem.sh",
    "scripts/records.sh",
    "scripts/sign.sh",
    "scripts/certificates.sh"
);
const CHECK_AUTHORITY: Script =
    script!("check-authority", "scripts/files.sh", "scripts/pem.sh", "scripts/sign.sh", "scripts/check-authority.sh");
const MAKE_AUTHORITY: Script = script!(
    "make-authority",
    "scripts/files.sh",
    "../../tools/node/put.sh",
    "scripts/pem.sh",
    "scripts/sign.sh",
    "scripts/trust.sh",
    "scripts/make-authority.sh"
);
const ADD_AUTHORITY: Script = script!(
    "add-authority",
    "scripts/files.sh",
    "../../tools/node/put.sh",
    "scripts/pem.sh",
    "scripts/trust.sh",
    "scripts/add-authority.sh"
);
const KEEP_AUTHORITIES: Script = script!(
    "keep-authorities",
    "scripts/files.sh",
    "../../tools/node/put.sh",
    "scripts/pem.sh",
    "scripts/trust.sh",
    "scripts/keep-authorities.sh"
);
const MAKE_CERTIFICATE: Script = script!(
    "make-certificate",
    "scripts/files.sh",
    "../../tools/node/put.sh",
    "scripts/pem.sh",
    "scripts/sign.sh",
    "scripts/make-certificate.sh"
);
const SIGN_CLIENT: Script =
    script!("sign-client", "scripts/files.sh", "scripts/pem.sh", "scripts/sign.sh", "scripts/sign-client.sh");
const SWITCH_TLS: Script = script!(
    "switch-tls",
    "../../tools/gluster/end-bricks.sh",
    "scripts/files.sh",
    "../../tools/node/put.sh",
    "scripts/switch-tls.sh"
);
const REMOVE_TLS: Script =
    script!("remove-tls", "scripts/files.sh", "../../tools/node/owned.sh", "scripts/remove-tls.sh");

pub(crate) const FOLDER: &str = "/etc/bricklayer/tls";
pub(super) const SWITCH_FILE: &str = "/run/bricklayer/tls-switch";

pub(super) const AUTHORITY_DAYS: i64 = 10 * 365;
/// A node has to work also after it was off for a long time.
pub(crate) const CERTIFICATE_DAYS: i64 = 3 * 365;
/// A certificate or an authority is replaced once it has fewer days left.
pub(super) const RENEWAL_DAYS: i64 = 2 * 365;

/// A node loses it in a step of its own, which also removes the links to its keys.
pub(crate) const INSTALLATION: Installation = Installation {
    purpose: "the keys and certificates for [TLS](security.md), and [their renewal](security.md#renew-and-replace-keys)",
    files: &[
        OwnFile::program("/usr/local/lib/bricklayer/certificates", CERTIFICATES.text),
        OwnFile::plain("/etc/systemd/system/bricklayer-certificates.service", include_str!("certificates.service")),
        OwnFile::plain("/etc/systemd/system/bricklayer-certificates.timer", include_str!("certificates.timer")),
    ],
    triggers: &[("bricklayer-certificates.timer", "the timer that renews the certificates")],
    state: &["/run/bricklayer-tls-records", FOLDER],
    ..Installation::NOTHING
};

pub(super) fn on_or_off(is_on: bool) -> &'static str {
    if is_on { "on" } else { "off" }
}

/// Whether bricklayer has ever set up TLS on the node. This costs less than [`state`].
pub(super) fn has_files() -> Query<bool> {
    node::exists("/etc/bricklayer/tls/ca.pem")
}

pub(super) fn state() -> Query<NodeTls> {
    Query { command: Command::reads(Program::Script(QUERY_TLS), [""; 0]), read: NodeTls::read }
}

#[derive(Clone, Default)]
pub(super) struct CheckedAuthority {
    pub(super) fingerprint: Option<String>,
    pub(super) problem: Option<String>,
}

/// Checks that the user's authority can sign certificates for `hosts`.
pub(super) fn check_authority<'a>(
    secret: &SecretRef,
    hosts: impl IntoIterator<Item = &'a str>,
) -> Query<CheckedAuthority> {
    let read = |output: &Output| {
        succeeded(output, "openssl")?;
        let rows = rows::<2>(&output.stdout)?;
        match ["fingerprint", "problem"].map(|kind| Some(rows.iter().find(|row| row[0] == kind)?[1].to_owned())) {
            [None, None] => Err(ReadError::Garbled("expected a fingerprint or a problem".to_owned())),
            [fingerprint, problem] => Ok(CheckedAuthority { fingerprint, problem }),
        }
    };
    let command = Command::reads(Program::Script(CHECK_AUTHORITY), [alternative_names(hosts)]);
    Query { command: command.with_secret(secret.clone()), read }
}

pub(super) fn make_authority(cluster: &ClusterName, generation: Generation) -> Command {
    // The name in a certificate has at most 64 characters.
    let name = format!("{cluster:.48} authority {generation}");
    Command::changes(Program::Script(MAKE_AUTHORITY), [generation.to_string(), AUTHORITY_DAYS.to_string(), name])
}

pub(super) fn import_authority(secret: &SecretRef, generation: Generation) -> Command {
    Command::changes(Program::Script(ADD_AUTHORITY), [generation.to_string()]).with_secret(secret.clone())
}

pub(super) fn copy_authority(from: &NodeName, generation: Generation) -> Command {
    let path = AbsPath::new(format!("{FOLDER}/authority-{generation}.pem")).expect("the folder is absolute");
    Command::changes(Program::Script(ADD_AUTHORITY), [&generation.to_string(), "base64"])
        .with_file_of(from.clone(), path)
}

pub(super) fn keep_authorities(oldest: Generation) -> Command {
    Command::changes(Program::Script(KEEP_AUTHORITIES), [oldest.to_string()])
}

pub(super) fn alternative_names<'a>(hosts: impl IntoIterator<Item = &'a str>) -> String {
    let typed = |host: &str| format!("{}:{host}", if host.parse::<IpAddr>().is_ok() { "IP" } else { "DNS" });
    hosts.into_iter().map(typed).collect::<Vec<_>>().join(",")
}

fn signing_arguments<'a>(signer: Generation, name: &str, hosts: impl IntoIterator<Item = &'a str>) -> [String; 4] {
    [signer.to_string(), CERTIFICATE_DAYS.to_string(), name.to_owned(), alternative_names(hosts)]
}

pub(super) fn make_certificate<'a>(
    (purpose, node): (Purpose, &NodeName),
    signer: Generation,
    hosts: impl IntoIterator<Item = &'a str>,
) -> Command {
    let name = purpose.subject(node);
    let arguments = std::iter::once(purpose.word().to_owned()).chain(signing_arguments(signer, &name, hosts));
    Command::changes(Program::Script(MAKE_CERTIFICATE), arguments)
}

/// The files of a client, in PEM format.
#[derive(Clone)]
pub(crate) struct ClientFiles {
    pub(crate) key: String,
    pub(crate) certificate: String,
    pub(crate) authorities: String,
}

pub(super) fn sign_client(signer: Generation, name: &str) -> Query<ClientFiles> {
    let read = |output: &Output| {
        succeeded(output, "openssl")?;
        let parts: Vec<String> = output.stdout.trim_end().split("\n\n").map(|part| format!("{part}\n")).collect();
        // The error must not contain the output, which has a key.
        let garbled = |_| ReadError::Garbled("expected a key, a certificate and the authorities".to_owned());
        let [key, certificate, authorities] = parts.try_into().map_err(garbled)?;
        Ok(ClientFiles { key, certificate, authorities })
    };
    Query { command: Command::reads(Program::Script(SIGN_CLIENT), signing_arguments(signer, name, [name])), read }
}

pub(super) fn mark_switch(with_tls: bool) -> Command {
    node::write(SWITCH_FILE, &format!("{}\n", on_or_off(with_tls)))
}

pub(super) fn switch<'a>(with_tls: bool, volumes: impl IntoIterator<Item = &'a str>) -> Command {
    Command::changes(Program::Script(SWITCH_TLS), std::iter::once(on_or_off(with_tls)).chain(volumes))
}

pub(crate) fn remove() -> Command {
    Command::changes(Program::Script(REMOVE_TLS), [""; 0]).with_input(owned(&[INSTALLATION]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_timer_renews_a_certificate_when_and_as_apply_would() {
        assert!(INSTALLATION.files[1].text.contains(&format!(" renew {RENEWAL_DAYS} {CERTIFICATE_DAYS}\n")));
    }
}
