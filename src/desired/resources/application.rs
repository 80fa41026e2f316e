//! A Compose application, after its files are merged and its variables are replaced.
//!
//! Compose calls its containers services. Here that word is taken, so they are containers. The nodes get these types as
//! JSON, and `node/bricklayer_node/containers/settings.py` reads them. Any value can be a secret, so none has `Debug`.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv4Addr;
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;

use serde::Serialize;

use crate::model::{FileContents, HostName, SecretRef, SpecPath};

/// Many files mount these paths of the node without `:ro`. A container works without them, and Debian 13 has no
/// `/etc/timezone`. `launch.py` has the same list.
pub(crate) const SYSTEM_PATHS: [&str; 3] = ["/etc/localtime", "/etc/timezone", "/lib/modules"];

/// A file of a stored spec is executable if it begins with `#!`. An entry for it in this folder reverses that.
pub(crate) const MODE_MARKS: &str = ".modes";

/// A stored spec has only files, so this one stands for the empty folder that it is in. No container gets it.
pub(crate) const EMPTY_MARK: &str = ".bricklayer-empty";

pub(crate) fn is_executable(stored: &FileContents, path: &Path) -> bool {
    stored.get(path).is_some_and(|it| it.starts_with(b"#!")) != stored.contains_key(&Path::new(MODE_MARKS).join(path))
}

/// An absolute path without `.` and `..`.
pub(crate) fn normalized(path: &str) -> PathBuf {
    Path::new(path).components().fold(PathBuf::new(), |mut path, part| {
        if part == Component::ParentDir {
            _ = path.pop();
        } else {
            path.push(part);
        }
        path
    })
}

/// A folder on the storage to suggest for a path outside of it. Two paths must never get the same one.
pub(crate) fn relative_twin(path: &str) -> String {
    let names = path.split('/').filter(|it| !["", "."].contains(it)).map(|name| match name {
        ".." => "parent",
        "~" => "home",
        _ => name,
    });
    format!("./host/{}", names.collect::<Vec<_>>().join("/").replace(':', "-"))
}

#[derive(Clone, Default, PartialEq, Eq)]
pub(crate) struct Application {
    pub(crate) containers: BTreeMap<String, AppContainer>,
    /// The values that no message may show.
    pub(crate) secrets: BTreeSet<String>,
    /// All files that were read, for a stored spec.
    pub(crate) sources: FileContents,
    /// A checksum of the Compose files alone.
    pub(crate) version: String,
}

#[derive(Clone, Default, PartialEq, Eq, Serialize)]
pub(crate) struct AppContainer {
    #[serde(skip)]
    pub(crate) at: SpecPath,
    /// With its registry, and a tag or a digest.
    #[serde(skip)]
    pub(crate) image: String,
    /// As [`PortMapping`](super::ports::PortMapping) reads them.
    #[serde(skip)]
    pub(crate) ports: Vec<(SpecPath, String)>,
    /// The host names in its labels for Traefik.
    #[serde(skip)]
    pub(crate) routes: Vec<LabelledRoute>,
    /// The ports that the file lists for a container in the network of the node, each with whether it is of UDP.
    #[serde(skip)]
    pub(crate) host_ports: BTreeSet<(u16, bool)>,
    pub(crate) command: Option<Vec<String>>,
    pub(crate) entrypoint: Option<Vec<String>>,
    pub(crate) environment: BTreeMap<String, String>,
    /// Further variables, whose values only the transport reads.
    #[serde(skip)]
    pub(crate) secret_variables: BTreeMap<String, SecretRef>,
    pub(crate) user: Option<String>,
    /// Options of `podman run`, by the key that they come from.
    pub(crate) options: BTreeMap<&'static str, Vec<String>>,
    /// The same for the options that need a control group.
    pub(crate) limits: BTreeMap<&'static str, String>,
    /// By their path in the container.
    pub(crate) volumes: BTreeMap<String, AppVolume>,
    /// The options of each folder in memory, by its path in the container.
    pub(crate) tmpfs: BTreeMap<String, Vec<String>>,
    /// The containers whose volumes it also has, each with whether it may only read them. `volumes` already has all but
    /// those that an image declares.
    pub(crate) volumes_from: BTreeMap<String, bool>,
    /// The files beside the Compose file that `volumes` name, by their relative path.
    #[serde(skip)]
    pub(crate) files: BTreeMap<String, Arc<[u8]>>,
    /// Those of `files` that are executable.
    #[serde(skip)]
    pub(crate) executables: BTreeSet<String>,
    /// The empty folders within the folders that `volumes` name, by their relative path.
    #[serde(skip)]
    pub(crate) folders: BTreeSet<String>,
    /// Its `secrets` and `configs`, by their path in the container.
    pub(crate) secrets: BTreeMap<String, AppSecret>,
    /// `host`, `none`, `service:NAME`, or the network that the `options` of a `container` name, in place of `networks`.
    pub(crate) network_mode: Option<String>,
    pub(crate) networks: BTreeMap<String, AppNetwork>,
    pub(crate) depends_on: BTreeMap<String, AppDependency>,
    pub(crate) healthcheck: AppHealthCheck,
    pub(crate) restart: RestartPolicy,
    /// Whether another container waits for it to complete.
    pub(crate) is_job: bool,
    /// In seconds.
    pub(crate) stop_grace_period: u64,
}

impl AppContainer {
    /// Whether Podman can publish its ports. Without any network, a `container` is in the default one.
    pub(crate) fn is_reachable(&self) -> bool {
        match self.network_mode.as_deref() {
            Some(mode) => !["none", "container"].contains(&mode) && !mode.starts_with("service:"),
            None => self.networks.is_empty() || self.networks.values().any(|it| !it.internal),
        }
    }
}

#[derive(Clone, PartialEq, Eq)]
pub(crate) struct LabelledRoute {
    pub(crate) name: HostName,
    pub(crate) port: Option<u16>,
    pub(crate) has_tls: bool,
}

#[derive(Clone, PartialEq, Eq, Serialize)]
pub(crate) struct AppVolume {
    #[serde(skip)]
    pub(crate) at: SpecPath,
    pub(crate) kind: VolumeKind,
    /// An absolute path for [`VolumeKind::Host`], and otherwise one below the application's folder on the storage.
    /// For [`VolumeKind::Nas`], it is the device.
    pub(crate) source: String,
    pub(crate) read_only: bool,
    /// `z` or `Z`, with which Podman gives the files a label for `SELinux`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) label: Option<char>,
    #[serde(skip)]
    pub(crate) nas: Option<NasMount>,
}

/// A folder on an NFS or SMB server, which the application mounts itself.
#[derive(Clone, PartialEq, Eq, Serialize)]
pub(crate) struct NasMount {
    #[serde(rename = "type")]
    pub(crate) kind: String,
    /// `SERVER:/PATH` or `//SERVER/SHARE`.
    pub(crate) device: String,
    /// Without the password.
    pub(crate) options: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) password: Option<String>,
    pub(crate) subpath: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum VolumeKind {
    /// A folder that begins with the files of the image.
    Volume,
    /// A folder that begins empty.
    Folder,
    /// A file or a folder with a copy of the user's files.
    Copy,
    Host,
    Nas,
}

#[derive(Clone, PartialEq, Eq, Serialize)]
pub(crate) struct AppSecret {
    pub(crate) base64: String,
    pub(crate) mode: u32,
    pub(crate) uid: u32,
    pub(crate) gid: u32,
}

/// A network, and the place of one container in it.
#[derive(Clone, Default, PartialEq, Eq, Serialize)]
pub(crate) struct AppNetwork {
    pub(crate) internal: bool,
    pub(crate) subnet: Option<String>,
    pub(crate) gateway: Option<Ipv4Addr>,
    pub(crate) aliases: BTreeSet<String>,
    pub(crate) address: Option<Ipv4Addr>,
    /// The address from which its connections leave the node, with the key that asks for it.
    #[serde(skip)]
    pub(crate) source: Option<(Ipv4Addr, SpecPath)>,
}

#[derive(Clone, PartialEq, Eq, Serialize)]
pub(crate) struct AppDependency {
    pub(crate) condition: StartCondition,
    pub(crate) required: bool,
    /// Whether an update of the other container also restarts this one.
    pub(crate) restart: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum StartCondition {
    Started,
    Healthy,
    Completed,
}

/// A missing value comes from the image. Times are in milliseconds.
#[derive(Clone, Default, PartialEq, Eq, Serialize)]
pub(crate) struct AppHealthCheck {
    /// It begins with `CMD`, `CMD-SHELL` or `NONE`.
    pub(crate) test: Option<Vec<String>>,
    pub(crate) interval: Option<u64>,
    pub(crate) timeout: Option<u64>,
    pub(crate) start_period: Option<u64>,
    pub(crate) start_interval: Option<u64>,
    pub(crate) retries: Option<u64>,
}

/// Unlike in Docker, a container that fails restarts by default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum RestartPolicy {
    Never,
    #[default]
    OnFailure,
    Always,
}
