//! The key `controls` of a spec.

use std::num::NonZeroU16;
use std::path::PathBuf;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::MapAccess;
use serde::de::value::MapAccessDeserializer;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::desired::format::short_form::{MapReader, word_or_map};
use crate::model::{InvalidValue, SecretRef};

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ControlsSpec {
    Off,
    On(ControlsSettings),
}

/// Puts the controls on the nodes, with settings.
///
/// ```yaml
/// controls: {password: {file: ./status.password}, port: 8443}
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct ControlsSettings {
    /// A reference to the password of the status page and the metrics: `{file: ./status.password}`. By default, the nodes
    /// create one, in `/etc/bricklayer/controls/password`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub password: Option<SecretRef>,
    /// The port of the status page: `8443`. The default is 9751.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub port: Option<NonZeroU16>,
    /// With `false`, the nodes only report what differs from the spec. The default is `true`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub correct_drift: Option<bool>,
    /// The path of a bricklayer for the processor of the nodes, relative to the spec: `./bricklayer-arm64`. It must have
    /// the same sources as the one that you run. By default, the nodes get a copy of that.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub binary: Option<PathBuf>,
}

impl ControlsSpec {
    pub(crate) fn settings(&self) -> Option<&ControlsSettings> {
        match self {
            Self::Off => None,
            Self::On(settings) => Some(settings),
        }
    }
}

impl Serialize for ControlsSpec {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.settings() {
            Some(settings) if *settings != ControlsSettings::default() => settings.serialize(serializer),
            settings => serializer.serialize_bool(settings.is_some()),
        }
    }
}

impl<'de> Deserialize<'de> for ControlsSpec {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct ControlsReader;
        impl<'de> MapReader<'de, ControlsSpec> for ControlsReader {
            fn read<A: MapAccess<'de>>(self, entries: A) -> Result<ControlsSpec, A::Error> {
                ControlsSettings::deserialize(MapAccessDeserializer::new(entries)).map(ControlsSpec::On)
            }
        }
        let from_word = |word: &str| match word {
            "true" | "True" | "TRUE" => Ok(Self::On(ControlsSettings::default())),
            "false" | "False" | "FALSE" => Ok(Self::Off),
            _ => Err(InvalidValue::new(format!("`{word}` is not a value of `controls`"), "write `true` or `false`")),
        };
        word_or_map(deserializer, "`true`, `false`, or a map with settings", from_word, ControlsReader)
    }
}

impl JsonSchema for ControlsSpec {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "ControlsSpec".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let switch = json_schema!({ "description": "Installs or removes the controls.", "type": "boolean" });
        json_schema!({
            "description": "Whether the nodes run bricklayer: `true`, `false`, or a map with settings.",
            "oneOf": [switch, generator.subschema_for::<ControlsSettings>()]
        })
    }
}
