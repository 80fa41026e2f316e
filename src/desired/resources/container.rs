//! The resource `container`: a container of Podman.

use std::collections::BTreeMap;
use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::sync::LazyLock;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::files::ProgramFiles;
use super::health_check::HealthCheck;
use super::known_databases::is_well_known;
use super::resource_type::{
    FileAccess, LocatedSecret, Operations, ResourceType, StorageSections, Timeouts, package_names, secrets_in,
};
use super::systemd::{UNIT_MIN_STOP, UNIT_OPERATIONS};
use crate::desired::format::variables;
use crate::model::{
    Agent, ContainerName, PackageName, ResourceId, SecretForm, SecretRef, ServiceName, SpecPath, VariableName,
};

/// A container of Podman. `apply` puts the same image on all nodes, so a failover needs no registry. Each start makes a
/// new container, so only its `volumes` keep data. A change restarts it. The containers of a service reach each other by
/// their names.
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
    /// The image with its registry, and a tag or a digest. The nodes keep their image until you change this text.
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
    /// The command in place of that of the image: `[httpd, -f]`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub command: Vec<String>,
    /// As in a Compose file: `unless-stopped`. Pacemaker restarts a container that ends, so `no` is not allowed.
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
    /// Whether the nodes still have it without that setting.
    #[serde(skip)]
    pub(crate) lacks_mariadb_defaults: bool,
    /// The id of the resource in Pacemaker. By default, it follows from the names of the service and of the container:
    /// `service01-site`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<ResourceId>,
    /// How long operations on the resource may take.
    #[serde(default)]
    pub timeouts: Timeouts,
}

/// The values of `restart` that say what Pacemaker does anyway.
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
    pub(crate) fn unit_name(&self) -> String {
        format!("bricklayer-container-{}", self.name)
    }
}

/// One line of `ports`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PortMapping {
    pub(crate) address: Option<IpAddr>,
    /// The first port on the node, and in the container.
    pub(crate) outside: u16,
    pub(crate) inside: u16,
    /// How many ports follow the first one.
    pub(crate) further: u16,
    pub(crate) is_udp: bool,
}

impl PortMapping {
    /// Reads `[ADDRESS:]PORT[-PORT]:CONTAINER_PORT[-PORT][/udp]`.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let range = |text: &str| {
            let (first, last) = text.split_once('-').unwrap_or((text, text));
            let first = first.parse::<u16>().ok().filter(|port| *port > 0)?;
            Some((first, last.parse::<u16>().ok()?.checked_sub(first)?))
        };
        let (numbers, protocol) = text.split_once('/').unwrap_or((text, "tcp"));
        let (rest, inside) = numbers.rsplit_once(':')?;
        let (address, outside) = match rest.rsplit_once(':') {
            Some((address, ports)) => (Some(format!("{address}:1").parse::<SocketAddr>().ok()?.ip()), ports),
            None => (None, rest),
        };
        let ((outside, further), (inside, as_many)) = (range(outside)?, range(inside)?);
        let is_valid = further == as_many && ["tcp", "udp"].contains(&protocol);
        is_valid.then_some(Self { address, outside, inside, further, is_udp: protocol == "udp" })
    }
}

impl fmt::Display for PortMapping {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let last = |first: u16| if self.further > 0 { format!("-{}", first + self.further) } else { String::new() };
        match self.address {
            Some(address) => SocketAddr::new(address, self.outside).fmt(f)?,
            None => self.outside.fmt(f)?,
        }
        let protocol = if self.is_udp { "udp" } else { "tcp" };
        write!(f, "{}:{}{}/{protocol}", last(self.outside), self.inside, last(self.inside))
    }
}

/// Starts and cleans up after containers, and runs Compose applications.
pub(crate) const PROGRAM: &str = "/usr/local/lib/bricklayer/containers";
pub(super) const PACKAGES: [&str; 6] = ["podman", "ca-certificates", "crun", "iptables", "netavark", "nftables"];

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

pub(super) fn login_secret<'a>(login: Option<&'a SecretRef>, path: &SpecPath) -> Option<LocatedSecret<'a>> {
    Some(LocatedSecret { path: path.at("login"), reference: login?, form: SecretForm::Text, is_by_value: false })
}

impl ResourceType for Container {
    fn label(&self) -> &str {
        self.name.as_str()
    }

    fn files(&self) -> &ProgramFiles {
        &self.files
    }

    fn health_check(&self, _: &ServiceName) -> Option<HealthCheck> {
        self.check.clone()
    }

    fn is_database(&self) -> bool {
        let name = repository(&self.image).rsplit('/').next().unwrap_or_default();
        self.database.unwrap_or_else(|| is_well_known(name) || ["mongo", "postgres"].contains(&name))
    }

    fn secrets(&self, path: &SpecPath) -> Vec<LocatedSecret<'_>> {
        let variables = self.secrets.iter().map(|(name, it)| LocatedSecret::password(path.at("secrets").at(name), it));
        variables.chain(login_secret(self.login.as_ref(), path)).chain(secrets_in(&self.files, path)).collect()
    }

    fn forget_secrets(&mut self) {
        self.login = None;
        self.environment.clear();
        self.secrets.clear();
        self.files.clear();
    }

    fn packages(&self) -> &[PackageName] {
        static ALL: LazyLock<Vec<PackageName>> =
            LazyLock::new(|| package_names(&[&PACKAGES[..], &["catatonit"]].concat()));
        // Podman only recommends the program for `--init`.
        let has_init = self.options.iter().any(|it| it == "--init" || it == "--init=true");
        &ALL[..ALL.len() - usize::from(!has_init)]
    }

    fn unit(&self, _: &ServiceName) -> Option<String> {
        Some(format!("{}.service", self.unit_name()))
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
        (Agent::Systemd(self.unit_name()), BTreeMap::new())
    }

    fn manual_start(&self, _: StorageSections<'_>, _: &ServiceName) -> Option<String> {
        Some(format!("systemctl start {}", self.unit_name()))
    }
}
