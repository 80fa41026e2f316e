//! The resource `postgresql`: its settings in a spec, and its agent in Pacemaker.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::resource_type::{FileAccess, LocatedSecret, Operations, ResourceType, StorageSections, Timeouts, heartbeat};
use crate::desired::format::options_schema;
use crate::model::{AbsPath, Agent, PackageName, ResourceId, SecretForm, SecretRef, ServiceName, SpecPath, SqlName};

/// The system user that owns the data directories and runs the servers.
pub const USER: &str = "postgres";
/// The directory for the servers' sockets. The resource agent and users on the node connect through it.
pub const SOCKETS: &str = "/var/run/postgresql";
/// The installed `pg-ctl.sh`, which replaces `pg_ctl` for databases on a volume.
pub const CONTROL_FILE: &str = "/usr/local/lib/bricklayer/pg_ctl";

/// A PostgreSQL server with its data on a volume. List the mount of the volume before the server.
///
/// ```yaml
/// resources:
///   - mount: gldata00
///   - postgresql:
///       dataDir: /gldata00/pgsql
///       settings: {shared_buffers: 256MB}
///       access: [host all all 192.168.7.0/24 scram-sha-256]
///       roles: {app: {password: {file: ./app.password}}}
///       databases: {app: {owner: app}}
/// ```
///
/// A setting that needs a restart of the server is a disruptive change. So is a changed password or owner.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Postgresql {
    /// The data directory: a directory below the path of the mount. bricklayer creates the database there once. If the
    /// database is lost later, bricklayer reports it and does not create an empty one in its place. With
    /// `storage`, the default is `/srv/NAME/pgsql`.
    #[schemars(with = "Option<AbsPath>")]
    pub data_dir: AbsPath,
    /// The major version of PostgreSQL: `15`. By default, a new database gets the version that the distribution of
    /// the nodes provides, and keeps it. A higher version upgrades the database, which is disruptive. The previous
    /// version brings back the database from before the upgrade, which is destructive.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(range(min = 10))]
    pub version: Option<u32>,
    /// The addresses on which the server listens, as `listen_addresses` accepts them. The default is `*`, all
    /// addresses.
    #[serde(default = "default_listen")]
    pub listen: String,
    /// The port on which the server listens. The default is 5432.
    #[serde(default = "default_port")]
    pub port: u16,
    /// Settings as `postgresql.conf` accepts them: `{shared_buffers: 256MB}`. They override the `postgresql.conf` in
    /// the data directory.
    ///
    /// A new database gets sizes for its caches and its WAL that fit the memory of its nodes. `bricklayer plan -v`
    /// shows each calculation, and the manual's page `postgresql.md` explains them.
    #[serde(default)]
    #[schemars(schema_with = "options_schema::schema")]
    pub settings: BTreeMap<String, String>,
    /// Who can log in from where, as lines of `pg_hba.conf`: `host all all 192.168.7.0/24 scram-sha-256`. A line that
    /// lets local users log in under their own name always comes first.
    #[serde(default)]
    pub access: Vec<String>,
    /// Roles with a password, by name. bricklayer creates them and updates their passwords. A role that you
    /// remove loses its login, and keeps its tables. bricklayer never changes other roles.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub roles: BTreeMap<SqlName, SqlRole>,
    /// Databases, by name. bricklayer creates them and updates their owners and readers. It never changes other
    /// databases, and never drops a database.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub databases: BTreeMap<SqlName, SqlDatabase>,
    /// The packages with further extensions, for every node that may run the server: `[postgresql-15-postgis-3]`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub packages: Vec<PackageName>,
    /// The id of the resource in Pacemaker. By default, it follows from the names of the service and of the resource
    /// type: `service01-postgresql`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<ResourceId>,
    /// How long operations on the server may take.
    #[serde(default)]
    pub timeouts: Timeouts,
}

/// A role that logs in with a password.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct SqlRole {
    /// A reference to the password: `{file: ./app.password}` or `{env: APP_PASSWORD}`. If the password there changes,
    /// `bricklayer apply --allow disruptive` changes it in the database.
    pub password: SecretRef,
}

/// A database of a PostgreSQL server.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct SqlDatabase {
    /// The owner of the database: a role from `roles`.
    pub owner: SqlName,
    /// The roles from `roles` that can read all its tables, views and sequences, including those that the owner creates
    /// later: `[reports]`. A role that you remove from the list loses that right.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub read: BTreeSet<SqlName>,
    /// The language in whose order a new database sorts texts, as ICU names it: `de-DE`. It needs PostgreSQL 15, and
    /// cannot be changed later. By default, texts are sorted by their bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub locale: Option<String>,
    /// The extensions of the database: `[pg_trgm]`. bricklayer creates them, and never updates or drops one.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub extensions: BTreeSet<SqlName>,
}

impl Postgresql {
    /// Whether the spec has a value for `setting`. PostgreSQL ignores the case of names.
    pub(crate) fn sets(&self, setting: &str) -> bool {
        self.settings.keys().any(|name| name.eq_ignore_ascii_case(setting))
    }
}

fn default_listen() -> String {
    "*".to_owned()
}

fn default_port() -> u16 {
    5432
}

impl ResourceType for Postgresql {
    fn label(&self) -> &'static str {
        "postgresql"
    }

    /// Long start and stop timeouts for PostgreSQL. After a crash, the server reads its log through the mount and syncs
    /// every file before it starts. A stop in `fast` mode writes all changes to disk. After 90 s, the agent `pgsql`
    /// itself switches to `immediate` mode (`stop_escalate` in its metadata).
    fn default_operations(&self) -> Operations {
        Operations::seconds(300, 120, 60, 10)
    }

    fn packages(&self) -> &[PackageName] {
        &self.packages
    }

    fn port(&self) -> Option<u16> {
        Some(self.port)
    }

    fn is_database(&self) -> bool {
        true
    }

    /// As of resource-agents 4.16.
    fn needs_files_to_stop(&self) -> bool {
        true
    }

    fn secrets(&self, path: &SpecPath) -> Vec<LocatedSecret<'_>> {
        let at = path.at("roles");
        let all = self.roles.iter().map(|(name, it)| LocatedSecret::password(at.at(name).at("password"), &it.password));
        all.map(|secret| LocatedSecret { form: SecretForm::Line, ..secret }).collect()
    }

    /// The server runs without its roles and databases, whose password files may be deleted together with the lines of
    /// the spec.
    fn forget_secrets(&mut self) {
        self.roles.clear();
        self.databases.clear();
    }

    fn file_access(&self) -> FileAccess {
        FileAccess::Always
    }

    fn min_stop(&self) -> Option<(Duration, &'static str)> {
        Some((Duration::from_secs(90), "the server has 90 s to write its data to disk"))
    }

    /// The `pgsql` agent and its parameters. Planning adds the paths of the programs, which depend on the nodes.
    fn agent(&self, _: StorageSections<'_>, service: &ServiceName) -> (Agent, BTreeMap<String, String>) {
        let parameters = [
            ("pgdata", self.data_dir.to_string()),
            ("pgdba", USER.to_owned()),
            ("pgport", self.port.to_string()),
            ("config", settings_file(service)),
            ("socketdir", SOCKETS.to_owned()),
            ("pgctl", CONTROL_FILE.to_owned()),
        ];
        (heartbeat("pgsql"), parameters.into_iter().map(|(name, value)| (name.to_owned(), value)).collect())
    }

    fn manual_start(&self, _: StorageSections<'_>, service: &ServiceName) -> Option<String> {
        Some(format!(
            "su postgres -c '{} -D {} -o \"-c \
             config_file=/etc/bricklayer/postgresql/{service}/postgresql.conf\" start'",
            program_for("pg_ctl", self.data_dir.as_str()),
            self.data_dir
        ))
    }
}

/// The folder on each node with the configuration files of a service's PostgreSQL server.
pub(crate) fn config_folder(service: &ServiceName) -> String {
    format!("/etc/bricklayer/postgresql/{service}")
}

pub(crate) fn settings_file(service: &ServiceName) -> String {
    config_folder(service) + "/postgresql.conf"
}

pub(crate) fn access_file(service: &ServiceName) -> String {
    config_folder(service) + "/pg_hba.conf"
}

/// The start of a shell command that runs `program` in the version of a data directory. Debian has a folder for each
/// version, and Red Hat has the programs on the `PATH`.
#[must_use]
pub fn program_for(program: &str, data_dir: &str) -> String {
    format!("PATH=/usr/lib/postgresql/$(cat {data_dir}/PG_VERSION)/bin:$PATH {program}")
}
