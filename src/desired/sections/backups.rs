//! The section `backups` of a spec.

use std::fmt;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::de::{self, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize};

use super::retention::Retention;
use super::schedule::{BackupSchedule, CheckSchedule};
use crate::model::{AbsPath, Address, InvalidValue, RepositoryPath, SecretRef, ServiceName, VolumeName};

/// An encrypted backup of a service or a volume. pgBackRest backs up a database, and archives its changes at least
/// every minute. restic backs up files. The nodes run both by themselves.
///
/// ```yaml
/// backups:
///   nightly:
///     service: service01
///     repository: {directory: /mnt/nas}
///     password: {file: ./backup.password}
/// ```
///
/// The first backup of a running database needs a restart, and so `--allow disruptive`. `state: absent` ends the
/// backups, and keeps those in the repository.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Backup {
    /// Several services to back up, instead of one: `all`. It stands for a backup `NAME-SERVICE` of each, and
    /// `NAME-SERVICE-files` if a service has both a database and other files. Keep this key when you add
    /// `state: absent`.
    #[serde(default, skip_serializing)]
    pub(crate) services: Option<BackedUpServices>,
    /// The service to back up: `db`. That is its database, or the files of its volume if it has no database.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub service: Option<ServiceName>,
    /// The volume whose files to back up, instead of a service: `shared`. It needs an entry in `mounts`. The data
    /// directory of a `postgresql` or `mariadb` is left out, and needs a backup with `service`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub volume: Option<VolumeName>,
    /// When to back up: `daily 02:30`. The default is `daily`.
    #[serde(default)]
    pub schedule: BackupSchedule,
    /// How far back a restore can go: `8w`. The default is `14d`. If a change lets backups expire, it needs
    /// `--allow destructive`.
    #[serde(default)]
    pub keep: Retention,
    /// When to test a restore, as `bricklayer backup verify` does: `monthly`, or `never`. The default is `weekly`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub verify: Option<CheckSchedule>,
    /// For files, a command that runs before each backup: `mariadb-dump -A --single-transaction >dump.sql`. Bash runs
    /// it as root, in the folder of the mount. If it fails, so does the backup. Plans show it, so leave out passwords.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub before: Option<String>,
    /// For files, whether each backup stops the programs of the service: `true`. On storage with snapshots, the default
    /// is `false`, and they are down only while it takes one. Elsewhere, they are down while it saves what has changed
    /// since a first pass. There, the default is `true` for `compose`, and without `before` also if a `container` or a
    /// database writes to the volume.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stop: Option<bool>,
    /// Where the backups are stored. Each backup has the folder `CLUSTER/NAME` there.
    pub repository: BackupRepository,
    /// Whether a `directory` may be on a disk of the nodes, where the backups are lost with a node. The default is `false`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub allow_local_repository: bool,
    /// A reference to the password that encrypts the backups: `{file: ./backup.password}`. It cannot be changed later.
    /// Keep a copy outside the cluster, because nothing can be restored without it.
    pub password: SecretRef,
    /// A local directory of the nodes, with room for a test restore: `/srv/scratch`. The default is `/var/cache`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub scratch: Option<AbsPath>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum BackedUpServices {
    All,
    Listed(Vec<ServiceName>),
}

impl<'de> Deserialize<'de> for BackedUpServices {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct AllOrList;
        impl<'de> Visitor<'de> for AllOrList {
            type Value = BackedUpServices;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("`all`, or a list of services")
            }

            fn visit_str<E: de::Error>(self, word: &str) -> Result<Self::Value, E> {
                let invalid =
                    InvalidValue::new(format!("`{word}` is not a list"), format!("write `[{word}]`, or `all`"));
                if word == "all" { Ok(BackedUpServices::All) } else { Err(invalid.into_error()) }
            }

            fn visit_seq<A: SeqAccess<'de>>(self, items: A) -> Result<Self::Value, A::Error> {
                Vec::deserialize(de::value::SeqAccessDeserializer::new(items)).map(BackedUpServices::Listed)
            }
        }
        deserializer.deserialize_any(AllOrList)
    }
}

impl JsonSchema for BackedUpServices {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "BackedUpServices".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "description": "`all` for each service with storage, or a list such as `[files, db]`.",
            "oneOf": [{"type": "string", "const": "all"}, generator.subschema_for::<Vec<ServiceName>>()]
        })
    }
}

/// The place of the backups: a map with one of the keys `directory`, `ssh` and `s3`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum BackupRepository {
    /// A directory that is mounted on every node, for example with NFS: `/mnt/nas`.
    Directory(RepositoryPath),
    /// A directory on another host, which needs only an SSH server with SFTP:
    /// `{host: nas, user: backup, path: /srv/backups, key: {file: ./backup.key}, hostKey: ssh-ed25519 AAAAC3Nz}`.
    Ssh(SshRepository),
    /// A bucket of Amazon S3, or of a compatible server:
    /// `{endpoint: s3.example.com, bucket: backups, key: {file: ./s3.key}, secret: {file: ./s3.secret}}`.
    S3(S3Repository),
}

/// A directory on another host, which needs only an SSH server with SFTP.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct SshRepository {
    /// The name or address of the host: `backup.example.com`.
    pub host: Address,
    /// The port of its SSH server. The default is 22.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub port: Option<u16>,
    /// The user on that host: `backup`.
    pub user: String,
    /// An existing directory in which the user can write: `/srv/backups`. A relative one begins where SFTP logs in.
    pub path: RepositoryPath,
    /// A reference to the user's private key, without a passphrase: `{file: ./backup.key}`.
    pub key: SecretRef,
    /// The public key of the host, as ssh-keyscan prints it: `ssh-ed25519 AAAAC3Nz`.
    pub host_key: String,
}

/// A bucket of Amazon S3, or of a compatible server.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct S3Repository {
    /// The server: `https://s3.eu-central-1.amazonaws.com`. A database needs HTTPS, and a host name.
    pub endpoint: String,
    /// An existing bucket: `backups`.
    pub bucket: String,
    /// The region of the bucket: `eu-central-1`. The default is the one in an endpoint of Amazon, or `us-east-1`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub region: Option<String>,
    /// A folder in the bucket: `/production`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub path: Option<RepositoryPath>,
    /// Where requests have the name of the bucket: `host`. The default is `path`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub uri_style: Option<UriStyle>,
    /// A reference to the ID of the access key: `{file: ./s3.key}`.
    pub key: SecretRef,
    /// A reference to the secret of the access key: `{file: ./s3.secret}`.
    pub secret: SecretRef,
    /// The certificate of the authority that has signed the server's, as PEM text:
    /// `"-----BEGIN CERTIFICATE-----\nMIIB..."`. By default, the nodes use the authorities of their distribution.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ca: Option<String>,
}

/// Where a request to S3 has the name of the bucket.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum UriStyle {
    /// In front of the name of the server.
    Host,
    /// At the start of the path.
    Path,
}

impl UriStyle {
    pub(crate) fn word(self) -> &'static str {
        match self {
            Self::Host => "host",
            Self::Path => "path",
        }
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawRepository {
    directory: Option<RepositoryPath>,
    ssh: Option<SshRepository>,
    s3: Option<S3Repository>,
}

impl<'de> Deserialize<'de> for BackupRepository {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let RawRepository { directory, ssh, s3 } = RawRepository::deserialize(deserializer)?;
        match (directory, ssh, s3) {
            (Some(directory), None, None) => Ok(Self::Directory(directory)),
            (None, Some(ssh), None) => Ok(Self::Ssh(ssh)),
            (None, None, Some(s3)) => Ok(Self::S3(s3)),
            _ => {
                let hint = "write one of `directory`, `ssh` and `s3`";
                Err(InvalidValue::new("a backup has exactly one repository", hint).into_error())
            }
        }
    }
}

pub(crate) struct S3Server {
    pub(crate) has_tls: bool,
    pub(crate) host: Address,
    pub(crate) port: u16,
}

impl S3Repository {
    /// `None` if `endpoint` is not a server.
    pub(crate) fn server(&self) -> Option<S3Server> {
        let (scheme, server) = self.endpoint.split_once("://").unwrap_or(("https", &self.endpoint));
        let (has_tls, default_port) = match scheme.to_ascii_lowercase().as_str() {
            "https" => (true, "443"),
            "http" => (false, "80"),
            _ => return None,
        };
        let server = server.trim_end_matches('/');
        let (host, port) = match server.strip_prefix('[') {
            Some(rest) => rest.split_once("]:").or_else(|| Some((rest.strip_suffix(']')?, default_port)))?,
            None => server.split_once(':').unwrap_or((server, default_port)),
        };
        Some(S3Server { has_tls, host: Address::new(host).ok()?, port: port.parse().ok().filter(|port| *port > 0)? })
    }

    /// Amazon refuses a request that is signed for another region than this one.
    pub(crate) fn region_of_endpoint(&self) -> Option<String> {
        let host = self.server()?.host.as_str().to_ascii_lowercase();
        let front = host.trim_end_matches(".cn").strip_suffix(".amazonaws.com")?;
        // Amazon also has names for the servers of its customers.
        let labels = front.split('.').skip_while(|label| *label != "s3" && !label.starts_with("s3-"));
        let mut names = labels.map(|label| label.trim_start_matches("s3-").trim_start_matches("fips-"));
        names
            .find(|name| name.matches('-').count() >= 2 && name.ends_with(|c: char| c.is_ascii_digit()))
            .filter(|_| !front.contains(".elb"))
            .map(str::to_owned)
    }

    pub(crate) fn region(&self) -> String {
        self.region.clone().or_else(|| self.region_of_endpoint()).unwrap_or_else(|| "us-east-1".to_owned())
    }

    /// `path` with a slash in front, or nothing for the whole bucket.
    pub(crate) fn folder(&self) -> String {
        match self.path.as_ref().map_or("", |path| path.as_str().trim_start_matches('/')) {
            "" | "." => String::new(),
            path => format!("/{path}"),
        }
    }
}

pub(crate) struct BackupSecret<'a> {
    /// The name of its file on the nodes.
    pub(crate) file: &'static str,
    /// Its position below the backup in the spec.
    pub(crate) keys: &'static [&'static str],
    pub(crate) reference: &'a SecretRef,
    pub(crate) is_one_line: bool,
}

impl Backup {
    /// When the nodes test a restore.
    pub(crate) fn verify_schedule(&self) -> Option<BackupSchedule> {
        self.verify.clone().map_or_else(|| Some(BackupSchedule::weekly()), |it| it.0)
    }

    pub(crate) fn secrets(&self) -> Vec<BackupSecret<'_>> {
        let line = |file, keys, reference| BackupSecret { file, keys, reference, is_one_line: true };
        let mut all = vec![line("password", &["password"], &self.password)];
        match &self.repository {
            BackupRepository::Directory(_) => {}
            BackupRepository::Ssh(ssh) => {
                all.push(BackupSecret {
                    is_one_line: false,
                    ..line("ssh-key", &["repository", "ssh", "key"], &ssh.key)
                });
            }
            BackupRepository::S3(s3) => all.extend([
                line("s3-key", &["repository", "s3", "key"], &s3.key),
                line("s3-secret", &["repository", "s3", "secret"], &s3.secret),
            ]),
        }
        all
    }
}
