//! The section `transport` of a spec.

use std::path::PathBuf;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::MapAccess;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::desired::format::short_form::{MapReader, word_or_map};
use crate::model::{Findings, InvalidValue, SpecPath};

/// How bricklayer connects to the nodes. There is no default, so that a spec never changes real nodes by accident.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum TransportSpec {
    /// A simulated cluster inside bricklayer.
    Simulated,
    /// This machine is the only node.
    Local,
    /// bricklayer connects to the nodes through the `ssh` program of this machine.
    Ssh(SshSpec),
}

/// How to log in to the nodes. Every key that you leave out follows your own SSH configuration.
///
/// ```yaml
/// transport:
///   ssh:
///     user: root
///     port: 22
///     identityFile: ./keys/id_ed25519
///     knownHosts: ./keys/known_hosts
///     sudo: false
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct SshSpec {
    /// The user to log in as: root, or a user who can run `sudo` without a password. By default, your SSH configuration
    /// decides.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// The port of the SSH server on the nodes. By default, your SSH configuration decides.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub port: Option<u16>,
    /// The private key, as a path relative to the spec. By default, your SSH configuration decides.
    #[serde(skip_serializing_if = "Option::is_none", serialize_with = "lossy_path")]
    pub identity_file: Option<PathBuf>,
    /// The file with the known host keys, as a path relative to the spec. By default, your SSH configuration decides.
    /// Host keys are always checked.
    #[serde(skip_serializing_if = "Option::is_none", serialize_with = "lossy_path")]
    pub known_hosts: Option<PathBuf>,
    /// Whether to run commands with `sudo -n`. Set it to `true` if `user` is not root. The default is `false`.
    pub sudo: bool,
}

/// `import` takes paths from the command line, where they need not be UTF-8.
#[expect(clippy::ref_option, reason = "serde passes a reference to the field")]
fn lossy_path<S: Serializer>(path: &Option<PathBuf>, serializer: S) -> Result<S::Ok, S::Error> {
    path.as_ref().map(|path| path.to_string_lossy()).serialize(serializer)
}

impl<'de> Deserialize<'de> for TransportSpec {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct TransportMap;
        impl<'de> MapReader<'de, TransportSpec> for TransportMap {
            fn read<A: MapAccess<'de>>(self, mut entries: A) -> Result<TransportSpec, A::Error> {
                let transport = match entries.next_key::<String>()?.as_deref() {
                    Some("ssh") => TransportSpec::Ssh(entries.next_value()?),
                    Some(other) => return Err(unknown_transport(other).into_error()),
                    None => return Err(unknown_transport("{}").into_error()),
                };
                match entries.next_key::<String>()? {
                    None => Ok(transport),
                    Some(_) => {
                        Err(InvalidValue::new("a spec has exactly one transport", "remove the others").into_error())
                    }
                }
            }
        }
        let word = |word: &str| match word {
            "simulated" => Ok(Self::Simulated),
            "local" => Ok(Self::Local),
            "ssh" => Ok(Self::Ssh(SshSpec::default())),
            other => Err(unknown_transport(other)),
        };
        word_or_map(deserializer, "`ssh`, `local`, `simulated` or `ssh: {…}`", word, TransportMap)
    }
}

impl TransportSpec {
    pub(crate) fn check(&self, findings: &mut Findings) {
        if let Self::Ssh(ssh) = self {
            check_ssh(ssh, &SpecPath::of(["transport", "ssh"]), findings);
        }
    }

    /// The hint for a spec without a transport.
    pub(crate) const HINT: &str = "write how to connect to the nodes: `transport: {ssh: {user: root}}`, \
                                   `transport: local`, or `transport: simulated` to try things out";
}

fn unknown_transport(word: &str) -> InvalidValue {
    InvalidValue::new(format!("`{word}` is not a transport"), "write `ssh: {user: root}`, `local` or `simulated`")
}

impl JsonSchema for TransportSpec {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "Transport".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let ssh = generator.subschema_for::<SshSpec>();
        json_schema!({
            "description": concat!(
                "How bricklayer connects to the nodes:\n\n",
                "- `ssh: {user: root}` connects through SSH. `ssh` alone uses your SSH configuration.\n",
                "- `local` is for a cluster whose only node is this machine.\n",
                "- `simulated` is for trying things out. bricklayer then simulates all nodes."
            ),
            "oneOf": [
                { "enum": ["ssh", "local", "simulated"] },
                { "type": "object", "properties": { "ssh": ssh }, "required": ["ssh"], "additionalProperties": false }
            ]
        })
    }
}

pub(crate) fn check_ssh(ssh: &SshSpec, path: &SpecPath, findings: &mut Findings) {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "_-.@".contains(c);
    if let Some(user) = &ssh.user
        && (user.is_empty() || user.starts_with('-') || !user.chars().all(is_allowed))
    {
        let hint = "use letters, digits and `_ - . @`, not starting with `-`";
        findings.error(path.at("user"), "bad-name", format!("`{user}` is not a valid user name"), hint);
    }
    if ssh.port == Some(0) {
        findings.error(
            path.at("port"),
            "bad-value",
            "port 0 is not a valid port",
            "write the port of the SSH server, usually 22",
        );
    }
    for (key, file) in [("identityFile", &ssh.identity_file), ("knownHosts", &ssh.known_hosts)] {
        let text = file.as_ref().map(|file| file.to_string_lossy());
        if text.is_some_and(|text| text.is_empty() || text.starts_with('-') || text.contains(['%', '"', '\n'])) {
            let hint =
                "write an absolute path or one relative to the spec, without `%` and `\"`, not starting with `-`";
            findings.error(path.at(key), "bad-value", format!("ssh does not accept the path in `{key}`"), hint);
        }
    }
}
