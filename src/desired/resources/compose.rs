//! The resource `compose`: an application that a Compose file describes.

use std::collections::BTreeMap;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::application::Application;
use super::container::{Container, PROGRAM};
use super::files::ProgramFiles;
use super::health_check::HealthCheck;
use super::resource_type::{
    FileAccess, FromWord, LocatedSecret, Operations, ResourceType, SpecForm, StorageSections, Timeouts, package_names,
    secrets_in,
};
use super::systemd::{UNIT_MIN_STOP, UNIT_OPERATIONS};
use crate::model::{
    Agent, Concealed, InvalidValue, PackageName, ResourceId, SecretForm, SecretRef, ServiceName, SpecPath,
};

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
    /// Any text, such as a date: `2027-01-31`. When it changes, `apply` pulls all container images again, for tags such
    /// as `latest`.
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
    /// The keys of a resource `container`, which has no files.
    #[serde(skip)]
    pub(crate) short_form: Option<Box<Container>>,
    /// Whether that container still runs with the unit of an earlier release.
    #[serde(skip)]
    pub(crate) keeps_old_unit: bool,
    /// What the files say. It is empty for a service that the spec omits.
    #[serde(skip)]
    pub(crate) application: Concealed<Arc<Application>>,
}

impl Compose {
    /// The name of the application on the nodes. No name of a service has an `@`.
    pub(crate) fn name(&self, service: &ServiceName) -> String {
        self.short_form.as_ref().map_or_else(|| service.to_string(), |it| format!("{service}@{}", it.name))
    }

    pub(crate) fn unit_name(&self, service: &ServiceName) -> String {
        match &self.short_form {
            Some(container) if self.keeps_old_unit => container.old_unit(),
            _ => format!("bricklayer-compose-{}", self.name(service)),
        }
    }
}

impl SpecForm<Compose> for Container {
    fn read(self) -> Compose {
        Compose {
            login: self.login.clone(),
            mariadb_defaults: self.mariadb_defaults,
            id: self.id.clone(),
            timeouts: self.timeouts.clone(),
            short_form: Some(Box::new(self)),
            ..Compose::default()
        }
    }
}

impl FromWord for Compose {
    type Word = String;
    const EXPECTED: &'static str = "the path of a Compose file, or a map with `file`";
    fn from_word(word: &str) -> Result<Self, InvalidValue> {
        Ok(Self { file: word.to_owned(), ..Self::default() })
    }
}

impl ResourceType for Compose {
    fn label(&self) -> &str {
        self.short_form.as_ref().map_or("compose", |it| it.name.as_str())
    }

    fn files(&self) -> &ProgramFiles {
        static NONE: ProgramFiles = ProgramFiles::new();
        self.short_form.as_ref().map_or(&NONE, |it| &it.files)
    }

    fn health_check(&self, service: &ServiceName) -> Option<HealthCheck> {
        let command = vec![PROGRAM.to_owned(), "check".to_owned(), self.name(service)];
        let own = (!self.keeps_old_unit).then(|| HealthCheck { command, ..HealthCheck::default() });
        self.short_form.as_ref().and_then(|it| it.check.clone()).or(own)
    }

    /// No Compose file shows whether an image has a database, such as `SQLite`, in it.
    fn is_database(&self) -> bool {
        self.short_form.as_deref().is_none_or(Container::is_database)
    }

    fn secrets(&self, path: &SpecPath) -> Vec<LocatedSecret<'_>> {
        let variables = self.short_form.iter().flat_map(|it| &it.secrets);
        let variables = variables.map(|(name, it)| LocatedSecret::password(path.at("secrets").at(name), it));
        let login = self.login.iter().map(|reference| LocatedSecret {
            path: path.at("login"),
            reference,
            form: SecretForm::Text,
            is_by_value: false,
        });
        variables.chain(login).chain(secrets_in(self.files(), path)).collect()
    }

    fn forget_secrets(&mut self) {
        let mut short_form = self.short_form.take();
        if let Some(it) = &mut short_form {
            it.login = None;
            it.environment.clear();
            it.secrets.clear();
            it.files.clear();
        }
        let (file, id, timeouts) = (self.file.clone(), self.id.clone(), self.timeouts.clone());
        *self = Self { file, id, timeouts, short_form, ..Self::default() };
    }

    fn packages(&self) -> &[PackageName] {
        static ALL: LazyLock<Vec<PackageName>> = LazyLock::new(|| {
            package_names(&[
                "podman",
                "ca-certificates",
                "crun",
                "iptables",
                "netavark",
                "nftables",
                "aardvark-dns",
                "catatonit",
            ])
        });
        &ALL
    }

    fn unit(&self, service: &ServiceName) -> Option<String> {
        Some(format!("{}.service", self.unit_name(service)))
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
        (Agent::Systemd(self.unit_name(service)), BTreeMap::new())
    }

    fn manual_start(&self, _: StorageSections<'_>, service: &ServiceName) -> Option<String> {
        Some(format!("systemctl start {}", self.unit_name(service)))
    }
}
