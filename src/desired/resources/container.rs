//! The resource `container`: the short form of a Compose application with one container.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::files::ProgramFiles;
use super::health_check::HealthCheck;
use super::known_databases::is_well_known;
use super::resource_type::Timeouts;
use crate::desired::format::variables;
use crate::model::{ContainerName, ResourceId, SecretRef, VariableName};

/// A Compose application with one container, without a Compose file. `apply` puts the same container image on all nodes,
/// so a failover needs no registry. Each start makes a new container, so only its `volumes` keep data. A change restarts it.
/// The containers of a service reach each other by their names.
///
/// ```yaml
/// resources:
///   - mount: gldata00
///   - container:
///       name: site
///       image: docker.io/library/nginx:1.28
///       ports: ["80:80"]
///       volumes: ["/gldata00/site:/usr/share/nginx/html"]
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Container {
    /// A name that no other container of the cluster has. On the nodes, it is `bricklayer-NAME`.
    pub name: ContainerName,
    /// The container image with its registry, and a tag or a digest. The nodes keep what they have pulled until you change this text.
    pub image: String,
    /// A reference to the file that `podman login --authfile` writes, for a private registry: `{file: ./auth.json}`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub login: Option<SecretRef>,
    /// The ports to publish, as `[ADDRESS:]PORT:CONTAINER_PORT[/udp]`, also with ranges. Without an address, a port is open
    /// on each `ip` that the service lists before the container, or else only on 127.0.0.1.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ports: Vec<String>,
    /// The directories of the container, as `PATH:CONTAINER_PATH[:ro]`. Without `:ro`, PATH must be in a mount that the
    /// service uses, and is created if it is missing.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub volumes: Vec<String>,
    /// Environment variables: `{TZ: Europe/Berlin}`. A list of `NAME=VALUE` also works. `$` has no special meaning.
    /// No plan shows the values, and only root can read them on the nodes.
    #[serde(default, deserialize_with = "variables::deserialize", skip_serializing_if = "BTreeMap::is_empty")]
    #[schemars(schema_with = "variables::schema")]
    pub environment: BTreeMap<VariableName, String>,
    /// Environment variables whose values are secrets of one line: `{DB_PASSWORD: {file: ./app.password}}`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub secrets: BTreeMap<VariableName, SecretRef>,
    /// The command in place of that of the container image: `[httpd, -f]`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub command: Vec<String>,
    /// As in a Compose file: `unless-stopped`. A container that ends always restarts, so `no` is not allowed.
    #[serde(default, skip_serializing)]
    pub restart: Option<ContainerRestart>,
    /// Further options of `podman run`: `[--user=901, --stop-timeout=60]`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub options: Vec<String>,
    /// Files on the nodes, which `volumes` can pass to the container: `{/etc/app.conf: {content: "port = 80"}}`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub files: ProgramFiles,
    /// A check that the program answers. It runs on the node: `{http: "http://192.168.7.83/"}`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub check: Option<HealthCheck>,
    /// Whether the program is a database. A database needs a replicated volume, which gets safe options, and it stops
    /// while bricks are added or files move. By default, bricklayer recognises the well-known databases by their names.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub database: Option<bool>,
    /// `false` leaves MariaDB in a container without `innodb_log_file_buffering=ON`, so that a power cut can corrupt its
    /// tables. The default is `true`.
    #[serde(default, skip_serializing)]
    pub mariadb_defaults: Option<bool>,
    /// The id of the resource in Pacemaker. By default, it follows from the names of the service and of the container:
    /// `service01-site`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<ResourceId>,
    /// How long operations on the resource may take.
    #[serde(default)]
    pub timeouts: Timeouts,
}

/// The values of `restart` that say what happens anyway.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ContainerRestart {
    /// It restarts whenever it ends.
    Always,
    /// The same, unless you disable the service.
    UnlessStopped,
    /// The same as `always`.
    OnFailure,
}

impl Container {
    /// The unit that release 0.3.0 has given it.
    pub(crate) fn old_unit(&self) -> String {
        format!("bricklayer-container-{}", self.name)
    }

    pub(super) fn is_database(&self) -> bool {
        let name = repository(&self.image).rsplit('/').next().unwrap_or_default();
        self.database.unwrap_or_else(|| is_well_known(name) || ["mongo", "postgres"].contains(&name))
    }
}

/// Runs the containers of an application.
pub(crate) const PROGRAM: &str = "/usr/local/lib/bricklayer/containers";

/// An image without its tag and its digest.
pub(crate) fn repository(image: &str) -> &str {
    let name = image.split_once('@').map_or(image, |(name, _)| name);
    name.rsplit_once(':').filter(|(_, tag)| !tag.contains('/')).map_or(name, |(repository, _)| repository)
}

/// Whether `image` has only the characters of an image's name, and cannot be taken for an option.
pub(crate) fn is_reference(image: &str) -> bool {
    image.starts_with(|c: char| c.is_ascii_alphanumeric())
        && image.chars().all(|c| c.is_ascii_alphanumeric() || "._-:/@".contains(c))
        && !image.contains("//")
}
