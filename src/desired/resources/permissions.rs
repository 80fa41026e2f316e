//! The owner and the mode of a file or a directory in a spec.

use std::fmt;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::model::{AccountName, InvalidValue};

/// The argument of `chown`. Without a group, it selects the primary group of the owner. An id has none, so its group has
/// the same number.
pub(crate) fn ownership(owner: Option<&FileOwner>, group: Option<&FileOwner>) -> String {
    let group = group.or(owner.filter(|it| it.name().is_none())).map(ToString::to_string);
    format!("{}:{}", owner.map_or("root".to_owned(), ToString::to_string), group.unwrap_or_default())
}

/// A user or a group. The users of an image have no names on the nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FileOwner {
    Name(AccountName),
    Id(u32),
}

impl FileOwner {
    pub(crate) fn name(&self) -> Option<&AccountName> {
        if let Self::Name(name) = self { Some(name) } else { None }
    }
}

impl fmt::Display for FileOwner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Name(name) => name.fmt(f),
            Self::Id(id) => id.fmt(f),
        }
    }
}

impl Serialize for FileOwner {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for FileOwner {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        // For `chown`, the last number means no change.
        let id = text.parse().ok().filter(|id: &u32| *id < u32::MAX && id.to_string() == text);
        id.map(Self::Id).or_else(|| AccountName::new(&*text).ok().map(Self::Name)).ok_or_else(|| {
            let hint = match text.split_once(':') {
                Some(_) => "write the user in `owner`, and the group in `group`",
                None => "write a name such as `www-data`, or an id such as `1000`",
            };
            InvalidValue::new(format!("`{text}` is not a valid name or id of a user or group"), hint).into_error()
        })
    }
}

impl JsonSchema for FileOwner {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "FileOwner".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "anyOf": [
                { "type": "string", "pattern": "^([A-Za-z_][A-Za-z0-9_.-]{0,31}|0|[1-9][0-9]{0,9})$" },
                { "type": "integer", "minimum": 0 },
            ],
            "description": "The name or the id of a user or group: `www-data` or `1000`.",
        })
    }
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
