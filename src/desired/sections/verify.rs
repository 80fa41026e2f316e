//! The key `verify` of a volume.

use std::str::FromStr;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::schedule::BackupSchedule;

/// Compares the replicas regularly, as `bricklayer volume verify` does. The nodes do that by themselves.
///
/// ```yaml
/// volumes:
///   data00:
///     replica: 2
///     bricks: [node01:/glvol00/brick, node02:/glvol00/brick]
///     verify: {schedule: saturday 03:00, rate: 20MB}
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct VerifySchedule {
    /// When a comparison begins. One that was missed, or had no result, is repeated as soon as possible.
    pub schedule: BackupSchedule,
    /// How much it reads from each brick per second, at most. The default is `50MB`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rate: Option<ReadRate>,
}

/// An amount of data per second: `50MB` or `1GB`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(try_from = "String", into = "String")]
pub struct ReadRate {
    mib: u32,
}

impl ReadRate {
    pub(crate) fn bytes(self) -> u64 {
        u64::from(self.mib) << 20
    }
}

impl Default for ReadRate {
    fn default() -> Self {
        Self { mib: 50 }
    }
}

impl FromStr for ReadRate {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let number = |unit| text.trim_end_matches("/s").strip_suffix(unit)?.trim().parse::<u32>().ok();
        match number("MB").or_else(|| number("GB")?.checked_mul(1024)) {
            Some(mib @ 1..) => Ok(Self { mib }),
            _ => Err(format!("`{text}` is not a rate: write `50MB` or `1GB`")),
        }
    }
}

impl TryFrom<String> for ReadRate {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<ReadRate> for String {
    fn from(rate: ReadRate) -> Self {
        format!("{}MB", rate.mib)
    }
}
