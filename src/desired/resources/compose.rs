//! The resource `compose`: an application that a Compose file describes.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::application::Application;
use super::container::{PACKAGES, PROGRAM, login_secret};
use super::health_check::HealthCheck;
use super::resource_type::{
    FileAccess, FromWord, LocatedSecret, Operations, ResourceType, StorageSections, Timeouts, package_names,
};
use super::systemd::{UNIT_MIN_STOP, UNIT_OPERATIONS};
use crate::model::{Agent, Concealed, InvalidValue, PackageName, ResourceId, SecretRef, ServiceName, SpecPath};

/// An application with a Compose file: `compose: ./compose.yaml`. Its volumes and relative folders are on the storage of
/// the service. After an edit of the file or of its `.env`, `apply` restarts only the containers that have changed.
///
/// ```yaml
/// resources:
///   - mount: gldata00
///   - compose: {file: ./photos/compose.yaml, profiles: [search]}
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Compose {
    /// The Compose file, relative to the spec: `./compose.yaml`. All files that it names must be in its folder.
    pub file: String,
    /// Further Compose files to merge into it, relative to its folder: `[compose.production.yaml]`. The default is
    /// `compose.override.yaml` or `docker-compose.override.yml`, if that exists.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub overrides: Option<Vec<String>>,
    /// The file with the values of variables, relative to its folder: `production.env`. The default is `.env`. The
    /// variables of your shell are not used.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub env_file: Option<String>,
    /// The profiles whose containers also run: `[search]`. The default is `COMPOSE_PROFILES` in `.env`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub profiles: Option<Vec<String>>,
    /// Any text, such as a date: `2027-01-31`. When it changes, `apply` pulls all images again, for tags such as `latest`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub refresh: Option<String>,
    /// A reference to the file that `podman login --authfile` writes, for private registries: `{file: ./auth.json}`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub login: Option<SecretRef>,
    /// `false` leaves MariaDB in a container without `innodb_log_file_buffering=ON`, so that a power cut can corrupt its
    /// tables. The default is `true`.
    #[serde(default, skip_serializing)]
    pub mariadb_defaults: Option<bool>,
    /// Whether the nodes still have it without that setting.
    #[serde(skip)]
    pub(crate) lacks_mariadb_defaults: bool,
    /// The id of the resource in Pacemaker. By default, it follows from the name of the service: `service01-compose`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<ResourceId>,
    /// How long operations on the resource may take.
    #[serde(default)]
    pub timeouts: Timeouts,
    /// What the files say. It is empty for a service that the spec omits.
    #[serde(skip)]
    pub(crate) application: Concealed<Arc<Application>>,
}

pub(crate) fn unit_name(service: &ServiceName) -> String {
    format!("bricklayer-compose-{service}")
}

impl FromWord for Compose {
    type Word = String;
    const EXPECTED: &'static str = "the path of a Compose file, or a map with `file`";
    fn from_word(word: &str) -> Result<Self, InvalidValue> {
        Ok(Self { file: word.to_owned(), ..Self::default() })
    }
}

impl ResourceType for Compose {
    fn label(&self) -> &'static str {
        "compose"
    }

    fn health_check(&self, service: &ServiceName) -> Option<HealthCheck> {
        let command = [PROGRAM, "check", service.as_str()].map(str::to_owned).into();
        Some(HealthCheck { command, ..HealthCheck::default() })
    }

    /// Nothing shows whether an image has a database, such as `SQLite`, in it.
    fn is_database(&self) -> bool {
        true
    }

    fn secrets(&self, path: &SpecPath) -> Vec<LocatedSecret<'_>> {
        login_secret(self.login.as_ref(), path).into_iter().collect()
    }

    fn forget_secrets(&mut self) {
        *self =
            Self { file: self.file.clone(), id: self.id.clone(), timeouts: self.timeouts.clone(), ..Self::default() };
    }

    fn packages(&self) -> &[PackageName] {
        static ALL: LazyLock<Vec<PackageName>> =
            LazyLock::new(|| package_names(&[&PACKAGES[..], &["aardvark-dns", "catatonit"]].concat()));
        &ALL
    }

    fn unit(&self, service: &ServiceName) -> Option<String> {
        Some(format!("{}.service", unit_name(service)))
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

    fn agent(&self, _: StorageSections<'_>, service: &ServiceName) -> (Agent, BTreeMap<String, String>) {
        (Agent::Systemd(unit_name(service)), BTreeMap::new())
    }

    fn manual_start(&self, _: StorageSections<'_>, service: &ServiceName) -> Option<String> {
        Some(format!("systemctl start {}", unit_name(service)))
    }
}
