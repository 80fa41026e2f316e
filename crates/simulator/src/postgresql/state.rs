//! The state of a database on a brick.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

/// A `PostgreSQL` data directory on a volume.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct DataDirectory {
    /// Major version, such as `15`.
    pub version: String,
    /// The unique system identifier that `initdb` gives to the database.
    pub identifier: String,
    /// The lines that were appended to the `postgresql.conf` in the data directory.
    #[serde(default)]
    pub config: String,
    /// Roles with their password verifiers. That of a role without a login is empty.
    #[serde(default)]
    pub roles: BTreeMap<String, String>,
    /// The members of the role `bricklayer_managed`.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub managed: BTreeSet<String>,
    /// The tables of MariaDB with another engine than `InnoDB`.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub unsafe_tables: BTreeSet<String>,
    /// Databases with their owners.
    #[serde(default)]
    pub databases: BTreeMap<String, String>,
    /// The locales of the databases that have their own.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub locales: BTreeMap<String, String>,
    /// The extensions that were added to each database.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub extensions: BTreeMap<String, BTreeSet<String>>,
    /// The members of each role that stands for the readers of a database.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub readers: BTreeMap<String, BTreeSet<String>>,
    /// For each such role, the owner whose later tables it can read.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub default_privileges: BTreeMap<String, String>,
    /// The version of glibc in the file `bricklayer-libc`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub libc: Option<String>,
    /// The identifiers in the file `bricklayer-predecessors`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub predecessors: Vec<String>,
    /// The libraries of its extensions.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub libraries: Vec<String>,
    /// Whether a unique index cannot be rebuilt.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_duplicate_keys: bool,
}
