//! Gives MariaDB in a container `innodb_log_file_buffering=ON`. `mariadb/defaults.cnf` says why it needs that.
//!
//! The server reads `$MARIADB_HOME/my.cnf` after its other files, whatever its command is and whichever folders the user
//! mounts. Only `--defaults-file` prevents that, and Bitnami's image uses it.

pub(crate) mod deployed;

use std::borrow::Cow;
use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;

use crate::desired::Resource;
use crate::desired::resources::application::{AppContainer, AppSecret};
use crate::desired::resources::container::repository;
use crate::desired::resources::{Compose, ResourceType as _};
use crate::desired::rules::services::ServiceResource;
use crate::model::{Findings, SpecPath};

/// With `loose`, a version without this setting still starts.
const TEXT: &str = "[mariadb]\nloose_innodb_log_file_buffering=ON\n";
const FILE: &str = "/etc/bricklayer-mariadb/my.cnf";
const OPTION: &str = "--loose-innodb-log-file-buffering=ON";
const HOME: &str = "MARIADB_HOME";
const BITNAMI_OPTIONS: &str = "MARIADB_EXTRA_FLAGS";
/// The images that are known to take the setting.
const IMAGES: [&str; 4] = ["library/mariadb", "linuxserver/mariadb", "bitnami/mariadb", "bitnamilegacy/mariadb"];
const FIRST_VERSION: (u32, u32) = (10, 8);

/// What a container shows of its database.
struct DatabaseView<'a> {
    at: SpecPath,
    image: &'a str,
    environment: BTreeMap<&'a str, &'a str>,
    words: Vec<&'a String>,
    files: Vec<Cow<'a, [u8]>>,
}

#[derive(PartialEq)]
enum SettingNeed {
    Nothing,
    Automatic,
    ByUser,
}

impl<'a> DatabaseView<'a> {
    fn of(compose: &'a Compose, it: &'a AppContainer) -> Self {
        let configs = it.secrets.values().filter_map(|it| Some(BASE64.decode(&it.base64).ok()?.into()));
        let listed = compose.files().values().filter_map(|it| Some(it.content.as_ref()?.as_bytes().into()));
        let secrets = it.secret_variables.keys().map(|name| (name.as_str(), ""));
        Self {
            at: it.at.clone(),
            image: &it.image,
            environment: it.environment.iter().map(|(name, it)| (&**name, &**it)).chain(secrets).collect(),
            words: it.command.iter().chain(&it.entrypoint).chain(it.options.get("options")).flatten().collect(),
            files: it.files.values().map(|it| Cow::Borrowed(&**it)).chain(configs).chain(listed).collect(),
        }
    }

    fn need(&self) -> SettingNeed {
        let repository = repository(self.image);
        let is_known =
            IMAGES.iter().any(|it| repository.ends_with(&format!("/{it}"))) || repository == "docker.io/mariadb";
        let name = repository.rsplit('/').next().unwrap_or_default();
        let has_root = |prefix| self.environment.keys().any(|it| it.starts_with(prefix) && it.contains("ROOT_PASS"));
        let is_server = is_known || name == "mariadb" || (name.contains("mariadb") && has_root(""));
        let mut numbers =
            self.image[repository.len()..].split([':', '.', '-']).skip(1).map(|it| it.parse::<u32>().ok());
        let version = numbers.next().flatten().zip(numbers.next().flatten());
        if !is_server || version.is_some_and(|it| it < FIRST_VERSION) || self.has_setting() {
            return SettingNeed::Nothing;
        }
        let reads_other_files = self.environment.keys().any(|it| [HOME, "MYSQL_HOME"].contains(it))
            || self.words.iter().any(|it| it.contains("--defaults-file") || it.contains("--no-defaults"));
        if is_known && !reads_other_files { SettingNeed::Automatic } else { SettingNeed::ByUser }
    }

    fn has_setting(&self) -> bool {
        let files = self.files.iter().filter_map(|it| str::from_utf8(it).ok()).flat_map(str::lines);
        let lines = files.filter(|it| !it.trim_start().starts_with(['#', ';']));
        let mut texts = self.words.iter().map(|it| it.as_str()).chain(self.environment.values().copied()).chain(lines);
        texts.any(|it| it.replace('-', "_").contains("innodb_log_file_buffering"))
    }

    /// The variables that make the server read [`FILE`]. There are none if it does not get that file.
    fn variables(&self, is_wanted: bool) -> Vec<(String, String)> {
        if !is_wanted || self.need() != SettingNeed::Automatic {
            return Vec::new();
        }
        let own = self.environment.get(BITNAMI_OPTIONS).unwrap_or(&"");
        let options = (BITNAMI_OPTIONS.to_owned(), format!("{OPTION} {own}").trim_end().to_owned());
        let home = (HOME.to_owned(), FILE.trim_end_matches("/my.cnf").to_owned());
        [home].into_iter().chain(self.image.contains("/bitnami").then_some(options)).collect()
    }
}

pub(super) fn with_setting<'a>(compose: &Compose, container: &'a AppContainer) -> Cow<'a, AppContainer> {
    let variables = DatabaseView::of(compose, container).variables(compose.mariadb_defaults != Some(false));
    if variables.is_empty() {
        return Cow::Borrowed(container);
    }
    let mut container = container.clone();
    container.environment.extend(variables);
    container.secrets.insert(FILE.to_owned(), AppSecret { base64: BASE64.encode(TEXT), mode: 0o444, uid: 0, gid: 0 });
    Cow::Owned(container)
}

/// Whether [`with_setting`] changes this key of the settings.
pub(super) fn is_own_key(key: &str) -> bool {
    key.split_once(' ').is_some_and(|(_, name)| [HOME, BITNAMI_OPTIONS, FILE].contains(&name))
}

fn views<'a>(entry: &ServiceResource<'a>) -> Vec<DatabaseView<'a>> {
    match entry.resource {
        Resource::Compose(it) if it.mariadb_defaults != Some(false) => {
            it.application.0.containers.values().map(|own| DatabaseView::of(it, own)).collect()
        }
        _ => Vec::new(),
    }
}

pub(super) fn check(entry: &ServiceResource<'_>, findings: &mut Findings) {
    for view in views(entry).into_iter().filter(|it| it.need() == SettingNeed::ByUser) {
        let message = "a power cut can corrupt the tables of this MariaDB, and bricklayer cannot configure it";
        let hint = format!(
            "add `{OPTION}` to the options of its server, in `command` or in a configuration file that it mounts"
        );
        findings.error_if_new(view.at.at("image"), "container-mariadb", message, hint);
    }
}
