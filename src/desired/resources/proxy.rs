//! The resource `proxy`, and the key `https` with which a service gets a host name behind it.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::LazyLock;
use std::time::Duration;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::MapAccess;
use serde::de::value::MapAccessDeserializer;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::health_check::HealthCheck;
use super::resource_type::{
    FileAccess, LocatedSecret, Operations, ResourceType, StorageSections, Timeouts, package_names,
};
use super::systemd::{UNIT_MIN_STOP, UNIT_OPERATIONS};
use crate::desired::format::short_form::{MapReader, word_or_map};
use crate::model::{
    Agent, HostName, HostPattern, InvalidValue, MailAddress, PackageName, ResourceId, SecretForm, SecretRef,
    ServiceName, SpecPath,
};

pub(crate) const UNIT: &str = "bricklayer-proxy";
pub(crate) const PROGRAM: &str = "/usr/local/lib/bricklayer/proxy";
pub(crate) const PORTS: [u16; 2] = [80, 443];

/// No public authority certifies a name with one of these endings.
const INTERNAL_DOMAINS: [&str; 10] =
    ["corp", "home", "home.arpa", "internal", "intranet", "lan", "local", "localdomain", "private", "test"];

/// Serves the host names in `https` of all services, on the addresses that its service lists before it. It redirects HTTP
/// to HTTPS. A cluster has one proxy, and these services run on its node.
///
/// ```yaml
/// resources:
///   - mount: gldata00
///   - ip: {address: 192.168.7.80/24}
///   - proxy: {acme: {email: admin@example.com}}
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Proxy {
    /// Orders the certificates of public names, by default from Let's Encrypt. This accepts the terms of that authority,
    /// which publishes the names. The service of the proxy then needs storage.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub acme: Option<Acme>,
    /// Where the certificate of a name, or of all names in a domain, comes from:
    /// `{"*.example.com": {file: ./example.pem}}`. By default, internal names such as `wiki.lan` get `cluster`, and all
    /// others get `acme`.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub certificates: BTreeMap<HostPattern, CertificateSource>,
    /// The id of the resource in Pacemaker. By default, it follows from the name of the service: `service01-proxy`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<ResourceId>,
    /// How long operations on the resource may take.
    pub timeouts: Timeouts,
}

/// An authority that issues certificates by the protocol ACME. It must reach port 80 or 443 of each name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Acme {
    /// The address at which the authority can contact you: `admin@example.com`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub email: Option<MailAddress>,
    /// The URL of its directory: `https://ca.example.com/acme/directory`. The default is that of Let's Encrypt.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub server: Option<String>,
    /// A reference to its root certificates in PEM format, if the nodes do not trust them yet: `{file: ./root.pem}`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub trust: Option<SecretRef>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CertificateSource {
    Acme,
    Cluster,
    File(SecretRef),
}

impl Proxy {
    /// The entry of `certificates` for `name`. That of the name itself precedes that of its domain.
    pub(crate) fn entry_for(&self, name: &HostName) -> Option<(&HostPattern, &CertificateSource)> {
        let wildcard = || self.certificates.get_key_value(format!("*.{}", name.as_str().split_once('.')?.1).as_str());
        self.certificates.get_key_value(name.as_str()).or_else(wildcard)
    }

    pub(crate) fn source_of(&self, name: &HostName) -> &CertificateSource {
        let is_in = |domain: &&str| name.as_str().strip_suffix(domain).is_some_and(|it| it.ends_with('.'));
        match self.entry_for(name) {
            Some((_, source)) => source,
            None if !name.as_str().contains('.') || INTERNAL_DOMAINS.iter().any(is_in) => &CertificateSource::Cluster,
            None => &CertificateSource::Acme,
        }
    }
}

impl Serialize for CertificateSource {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Acme => serializer.serialize_str("acme"),
            Self::Cluster => serializer.serialize_str("cluster"),
            Self::File(secret) => secret.serialize(serializer),
        }
    }
}

impl<'de> Deserialize<'de> for CertificateSource {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct AsFile;
        impl<'de> MapReader<'de, CertificateSource> for AsFile {
            fn read<A: MapAccess<'de>>(self, entries: A) -> Result<CertificateSource, A::Error> {
                SecretRef::deserialize(MapAccessDeserializer::new(entries)).map(CertificateSource::File)
            }
        }
        let from_word = |word: &str| match word {
            "acme" => Ok(Self::Acme),
            "cluster" => Ok(Self::Cluster),
            _ => Err(InvalidValue::new(
                "this is no source of certificates",
                "write `acme`, `cluster` or `{file: ./PATH}`",
            )),
        };
        word_or_map(deserializer, "`acme`, `cluster` or `{file: ./PATH}`", from_word, AsFile)
    }
}

impl JsonSchema for CertificateSource {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "CertificateSource".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let word = |word: &str, description: &str| json_schema!({ "description": description, "type": "string", "const": word });
        json_schema!({
            "description": "Where a certificate comes from. A file has the key, its certificate, and those of the \
                authorities above it, in PEM format.",
            "oneOf": [
                word("acme", "The authority in `acme` issues it."),
                word("cluster", "The authority of the cluster signs it."),
                generator.subschema_for::<SecretRef>(),
            ]
        })
    }
}

/// The port behind a host name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Backend {
    /// In a valid spec, `None` is a program that listens on the node itself.
    pub(crate) container: Option<String>,
    pub(crate) port: u16,
    /// Whether the port expects HTTPS.
    pub(crate) has_tls: bool,
}

impl Backend {
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (has_tls, rest) = match text.split_once("://") {
            None => (false, text),
            Some((scheme @ ("http" | "https"), rest)) => (scheme == "https", rest),
            Some(_) => return None,
        };
        let (container, port) = rest.split_once(':').map_or((None, rest), |(name, port)| (Some(name), port));
        let is_name = |it: &str| !it.is_empty() && it.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c));
        let port = port.parse().ok().filter(|port| *port > 0 && container.is_none_or(is_name))?;
        Some(Self { container: container.map(str::to_owned), port, has_tls })
    }
}

impl fmt::Display for Backend {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(if self.has_tls { "https://" } else { "" })?;
        self.container.iter().try_for_each(|name| write!(f, "{name}:"))?;
        self.port.fmt(f)
    }
}

impl Serialize for Backend {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Backend {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let hint = "write a port, such as `8080`, or a container and its port, such as `web:80`";
        Self::parse(&String::deserialize(deserializer)?)
            .ok_or_else(|| InvalidValue::new("this is not a port", hint).into_error())
    }
}

impl JsonSchema for Backend {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "Backend".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "description": "The port behind a host name: `8080`, or `web:80` for a port in the container `web`. If that \
                port expects HTTPS, write `https://web:8443`.",
            "type": ["integer", "string"],
            "minimum": 1,
            "maximum": 65535,
            "pattern": "^(https?://)?([A-Za-z0-9_.-]+:)?[0-9]+$",
        })
    }
}

impl ResourceType for Proxy {
    fn label(&self) -> &'static str {
        "proxy"
    }

    fn conflicting_units(&self) -> &'static [&'static str] {
        &["caddy.service"]
    }

    fn port(&self) -> Option<u16> {
        Some(443)
    }

    fn health_check(&self, _: &ServiceName) -> Option<HealthCheck> {
        Some(HealthCheck { command: vec![PROGRAM.to_owned(), "check".to_owned()], ..HealthCheck::default() })
    }

    fn secrets(&self, path: &SpecPath) -> Vec<LocatedSecret<'_>> {
        let files = self.certificates.iter().filter_map(|(pattern, source)| match source {
            CertificateSource::File(secret) => Some((path.at("certificates").at(pattern), secret)),
            CertificateSource::Acme | CertificateSource::Cluster => None,
        });
        let trust = self.acme.iter().filter_map(|it| Some((path.at("acme").at("trust"), it.trust.as_ref()?)));
        let located = |(path, reference)| LocatedSecret { path, reference, form: SecretForm::Text, is_by_value: false };
        files.chain(trust).map(located).collect()
    }

    fn forget_secrets(&mut self) {
        self.certificates.retain(|_, source| !matches!(source, CertificateSource::File(_)));
        self.acme.iter_mut().for_each(|acme| acme.trust = None);
    }

    fn packages(&self) -> &[PackageName] {
        static ALL: LazyLock<Vec<PackageName>> =
            LazyLock::new(|| package_names(&["caddy", "ca-certificates", "nftables"]));
        &ALL
    }

    fn unit(&self, _: &ServiceName) -> Option<String> {
        Some(format!("{UNIT}.service"))
    }

    fn default_operations(&self) -> Operations {
        UNIT_OPERATIONS
    }

    fn file_access(&self) -> FileAccess {
        FileAccess::Possible
    }

    fn min_stop(&self) -> Option<(Duration, &'static str)> {
        Some(UNIT_MIN_STOP)
    }

    fn agent(&self, _: StorageSections<'_>, _: &ServiceName) -> (Agent, BTreeMap<String, String>) {
        (Agent::Systemd(UNIT.to_owned()), BTreeMap::new())
    }

    fn manual_start(&self, _: StorageSections<'_>, _: &ServiceName) -> Option<String> {
        Some(format!("systemctl start {UNIT}"))
    }
}
