//! The owner and the mode of a file or a directory in a spec.

use std::fmt;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::model::{AccountName, InvalidValue};

/// The argument of `chown`. Without a group, it selects the primary group of the owner.
pub(crate) fn ownership(owner: Option<&AccountName>, group: Option<&AccountName>) -> String {
    format!("{}:{}", owner.map_or("root", AccountName::as_str), group.map_or("", AccountName::as_str))
}

/// Always octal, however YAML would read the number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FileMode(pub(crate) u32);

impl fmt::Display for FileMode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:04o}", self.0)
    }
}

impl Serialize for FileMode {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for FileMode {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        let digits = text.strip_prefix("0o").unwrap_or(&text);
        let is_number = digits.len() >= 3 && digits.bytes().all(|byte| byte.is_ascii_digit());
        let mode = u32::from_str_radix(digits, 8).ok().filter(|mode| is_number && *mode <= 0o7777);
        let hint = "write three or four octal digits, as for `chmod`: `0640`";
        mode.map(Self).ok_or_else(|| InvalidValue::new(format!("`{text}` is not a mode"), hint).into_error())
    }
}

impl JsonSchema for FileMode {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "FileMode".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "anyOf": [{ "type": "string", "pattern": "^(0o|0)?[0-7]{3,4}$" }, { "type": "integer" }],
            "description": "Permissions as three or four octal digits, as for `chmod`: `0640`.",
        })
    }
}
