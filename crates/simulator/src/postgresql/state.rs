//! The state of a database on a brick.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// A `PostgreSQL` data directory on a volume.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DataDirectory {
    /// Major version, such as `15`.
    pub version: String,
    /// The unique system identifier that `initdb` gives to the database.
    pub identifier: String,
    /// The lines that were appended to the `postgresql.conf` in the data directory.
    #[serde(default)]
    pub config: String,
    /// Roles that can log in, with their password verifiers.
    #[serde(default)]
    pub roles: BTreeMap<String, String>,
    /// Databases with their owners.
    #[serde(default)]
    pub databases: BTreeMap<String, String>,
}
