//! The files of the controls on a node, and the commands that read and change them. `README.md` describes both.

use std::collections::BTreeSet;
use std::num::NonZeroU16;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::report::{NodeControls, Site};
use crate::desired::Spec;
use crate::desired::sections::controls::ControlsSettings;
use crate::model::{
    AbsPath, BUILD, CONTROLS_FOLDER, Command, NodeName, Output, Program, Query, Script, SpecContent, Stdin,
    StoredFiles, VersionName, script,
};
use crate::tools::node::installation::{Installation, OwnFile, owned};
use crate::tools::{node, succeeded};

const QUERY: Script = script!("query-controls", "scripts/files.sh", "scripts/query-controls.sh");
const CHECK_SPEC: Script = script!("check-spec", "scripts/check-spec.sh");
const STORE_SPEC: Script =
    script!("store-spec", "scripts/files.sh", "../../tools/node/put.sh", "scripts/store-spec.sh");
const INSTALL_BINARY: Script =
    script!("install-binary", "scripts/files.sh", "../../tools/node/put.sh", "scripts/install-binary.sh");
const LINK_COMMAND: Script = script!("link-command", "scripts/files.sh", "scripts/link-command.sh");
const MAKE_LOGIN: Script = script!(
    "make-login",
    "scripts/files.sh",
    "../../tools/node/put.sh",
    "../tls/scripts/files.sh",
    "../tls/scripts/sign.sh",
    "scripts/make-login.sh"
);
const USE_NEXT_KEY: Script = script!("use-next-key", "scripts/use-next-key.sh");
const TRUST_NODES: Script = script!(
    "trust-nodes",
    "scripts/files.sh",
    "../../tools/node/put.sh",
    "scripts/authorize.sh",
    "scripts/trust-nodes.sh"
);
const MAKE_PASSWORD: Script = script!("make-password", "../../tools/node/put.sh", "scripts/make-password.sh");
const REMOVE: Script = script!(
    "remove-controls",
    "scripts/files.sh",
    "../../tools/node/put.sh",
    "../../tools/node/owned.sh",
    "scripts/authorize.sh",
    "scripts/remove-controls.sh"
);

pub(crate) const BINARY: &str = "/usr/local/lib/bricklayer/bricklayer";
/// The state folder of the commands on a node.
pub(crate) const STATE: &str = "/var/lib/bricklayer/controls";
/// The folder in which `watch` reports to the login message and to `status`.
pub(crate) const REPORTS: &str = "/run/bricklayer-watch";
/// The certificate of the status page, if the cluster has an authority.
pub(crate) const SIGNED_CERTIFICATE: &str = "/etc/bricklayer/tls/page.pem";
pub(super) const UNIT: &str = "bricklayer-watch.service";
/// The name of the latest version, among bricklayer's properties in the CIB.
pub(super) const PROPERTY: &str = "spec-version";

pub(crate) const WATCH: Installation = Installation {
    purpose: "[`watch` and the status page](controls.md#the-nodes-correct-drift)",
    files: &[OwnFile::plain("/etc/systemd/system/bricklayer-watch.service", include_str!("watch.service"))],
    triggers: &[(UNIT, "`watch` and the status page")],
    state: &[SIGNED_CERTIFICATE],
    ..Installation::NOTHING
};

/// A node loses both in a step of its own, which also removes the keys of its peers.
pub(crate) const INSTALLATION: Installation = Installation {
    purpose: "[the spec](controls.md); with `controls` also bricklayer, a link in `/usr/local/bin` and lines in `authorized_keys`",
    files: &[OwnFile::program("/etc/update-motd.d/90-bricklayer", include_str!("motd.sh"))],
    state: &[BINARY, STATE, CONTROLS_FOLDER],
    ..Installation::NOTHING
};

/// What `controls: false` removes: all but the versions of the spec. The last three show that something is left.
pub(super) const BESIDE_VERSIONS: Installation = Installation {
    state: &[
        STATE,
        "/etc/bricklayer/controls/unpacked",
        "/etc/bricklayer/controls/key*",
        "/etc/bricklayer/controls/known_hosts",
        "/etc/bricklayer/controls/settings",
        "/etc/bricklayer/controls/password",
        "/etc/bricklayer/controls/page.pem",
        "/etc/bricklayer/controls/offered",
        "/etc/bricklayer/controls/runbook.md",
        "/etc/bricklayer/controls/spec",
        "/etc/bricklayer/controls/current",
        "/etc/bricklayer/controls/site",
        BINARY,
    ],
    ..INSTALLATION
};

/// The settings of `watch` on a node. They are a file, because they stay if the spec omits them.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct NodeSettings {
    pub(crate) port: u16,
    pub(crate) correct_drift: bool,
}

impl NodeSettings {
    pub(crate) fn of(settings: &ControlsSettings) -> Self {
        Self { port: settings.port.map_or(9751, NonZeroU16::get), correct_drift: settings.correct_drift != Some(false) }
    }

    pub(super) fn text(self) -> String {
        format!("{:#}\n", serde_json::json!(self))
    }
}

/// The URL of the status page of `node`. `None` without `controls`.
pub(crate) fn page_url(spec: &Spec, node: &NodeName) -> Option<String> {
    let (port, host) = (NodeSettings::of(spec.controls_settings()?).port, spec.nodes.get(node)?.management(node));
    Some(if host.contains(':') { format!("https://[{host}]:{port}/") } else { format!("https://{host}:{port}/") })
}

/// The end of the lines about `node` in the `authorized_keys` and `known_hosts` of the others.
pub(crate) fn key_comment(node: &NodeName) -> String {
    format!(" bricklayer-node:{node}")
}

pub(crate) fn path(name: &str) -> String {
    format!("{CONTROLS_FOLDER}/{name}")
}

pub(super) fn absolute(name: &str) -> AbsPath {
    AbsPath::new(path(name)).expect("the names are constants or those of versions")
}

/// The address at which the other nodes log in to `name`. A host name may be known only on the operator's computer, but
/// the nodes must resolve the names of their storage.
pub(crate) fn peer_address(spec: &Spec, name: &NodeName) -> String {
    let node = spec.nodes.get(name).cloned().unwrap_or_else(|| spec.absent.node(name));
    let management = node.management(name);
    if management.parse::<std::net::IpAddr>().is_ok() { management } else { node.storage(name) }.to_owned()
}

/// Whether the node stores a spec. This costs less than [`state`].
pub(super) fn has_spec() -> Query<bool> {
    node::exists(&path("format"))
}

pub(crate) fn state() -> Query<NodeControls> {
    Query { command: Command::reads(Program::Script(QUERY), [""; 0]), read: NodeControls::read }
}

/// The versions with this content.
pub(super) fn same_versions(content: Arc<SpecContent>) -> Query<BTreeSet<VersionName>> {
    let read = |output: &Output| {
        succeeded(output, "awk")?;
        Ok(output.stdout.lines().filter_map(|name| name.parse().ok()).collect())
    };
    let command = Command::reads(Program::Script(CHECK_SPEC), [""; 0]);
    Query { command: Command { stdin: Stdin::SpecChecksum { content }, ..command }, read }
}

/// The spec of a version, and its secrets if they are asked for.
pub(crate) fn files(version: &VersionName, with_secrets: bool) -> Query<StoredFiles> {
    let (fields, file) = (if with_secrets { "10-" } else { "10" }, path(&format!("versions/{version}")));
    let read = |output: &Output| succeeded(output, "coreutils").and_then(|()| StoredFiles::read(&output.stdout));
    Query { command: Command::reads(Program::Tool("cut"), ["-f", fields, &file]), read }
}

/// Adds the versions of `stdin`, and makes `current` the one that the node uses.
pub(super) fn store(stdin: Stdin, current: Option<&VersionName>) -> Command {
    Command { stdin, ..Command::changes(Program::Script(STORE_SPEC), current.map(ToString::to_string)) }
}

pub(super) fn install_binary(id: &str, stdin: Stdin) -> Command {
    // A slow line to an office needs minutes.
    Command { stdin, ..Command::changes(Program::Script(INSTALL_BINARY), [id, BUILD]).within(Duration::from_secs(900)) }
}

pub(super) fn link_command() -> Command {
    Command::changes(Program::Script(LINK_COMMAND), [""; 0])
}

pub(super) fn make_login(Site { node, user, port }: &Site, with_next_key: bool) -> Command {
    let args = [node.to_string(), user.clone(), port.to_string()];
    Command::changes(Program::Script(MAKE_LOGIN), args.into_iter().chain(with_next_key.then(|| "next".to_owned())))
}

pub(super) fn use_next_key() -> Command {
    Command::changes(Program::Script(USE_NEXT_KEY), [""; 0])
}

pub(super) fn trust_nodes(rows: &BTreeSet<String>) -> Command {
    let text: String = rows.iter().flat_map(|row| [row, "\n"]).collect();
    Command::changes(Program::Script(TRUST_NODES), [""; 0]).with_input(text)
}

pub(super) fn make_password() -> Command {
    Command::changes(Program::Script(MAKE_PASSWORD), [path("password")])
}

pub(super) fn remove(installation: Installation) -> Command {
    Command::changes(Program::Script(REMOVE), [""; 0]).with_input(owned(&[WATCH, installation]))
}
