//! The key `tls` of a spec.

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::MapAccess;
use serde::de::value::MapAccessDeserializer;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::desired::format::short_form::{MapReader, word_or_map};
use crate::model::{Address, InvalidValue, SecretRef};

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TlsSpec {
    Off,
    On(TlsSettings),
}

/// Turns TLS on, with settings.
///
/// ```yaml
/// tls: {authority: {file: ./authority.pem}, names: [db.example.com]}
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct TlsSettings {
    /// Your own certificate authority in PEM format: its key without a passphrase, its certificate, and those of
    /// all authorities above it, in any order. Every node stores this key, so use an authority for this cluster alone.
    /// By default, bricklayer creates one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub authority: Option<SecretRef>,
    /// Further names under which clients reach PostgreSQL: `[db.example.com]`. Its certificates always have the floating
    /// addresses of the databases, and the name of the node.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub names: Vec<Address>,
}

impl TlsSpec {
    pub(crate) fn settings(&self) -> Option<&TlsSettings> {
        match self {
            Self::Off => None,
            Self::On(settings) => Some(settings),
        }
    }
}

impl Serialize for TlsSpec {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.settings() {
            Some(settings) if *settings != TlsSettings::default() => settings.serialize(serializer),
            settings => serializer.serialize_bool(settings.is_some()),
        }
    }
}

impl<'de> Deserialize<'de> for TlsSpec {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct TlsReader;
        impl<'de> MapReader<'de, TlsSpec> for TlsReader {
            fn read<A: MapAccess<'de>>(self, entries: A) -> Result<TlsSpec, A::Error> {
                TlsSettings::deserialize(MapAccessDeserializer::new(entries)).map(TlsSpec::On)
            }
        }
        let from_word = |word: &str| match word {
            "true" | "True" | "TRUE" => Ok(Self::On(TlsSettings::default())),
            "false" | "False" | "FALSE" => Ok(Self::Off),
            _ => Err(InvalidValue::new(format!("`{word}` is not a value of `tls`"), "write `true` or `false`")),
        };
        word_or_map(deserializer, "`true`, `false`, or a map with `authority` or `names`", from_word, TlsReader)
    }
}

impl JsonSchema for TlsSpec {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "TlsSpec".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let switch = json_schema!({ "description": "Turns TLS on or off.", "type": "boolean" });
        json_schema!({
            "description": "Whether GlusterFS and PostgreSQL use TLS: `true`, `false`, or a map with settings.",
            "oneOf": [switch, generator.subschema_for::<TlsSettings>()]
        })
    }
}
