//! Names the files that an application needs, and that are not beside its Compose file.
//!
//! Docker makes an empty folder for each missing path in `volumes`. That is meant for data. In place of a file, it keeps the
//! container from starting, or lets a database start without its tables.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::folder::{DATA_MARK, ProjectFolder};
use super::interpolation::VariableUse;
use super::value::FindingLog;
use crate::desired::resources::application::AppContainer;
use crate::model::{Position, shell_word};

const CODE: &str = "compose-missing";
const FILE_ENDINGS: &str = "acl alloy bash caddy cer cf cfg cnf conf cql crt css csv db env gz hcl hjson htm html ico ini jar \
    jks jpg js json json5 jsonc key ldif list log lua p12 pem pfx php pl png properties pub py rb rules secret sh sql sqlite \
    sqlite3 svg template tmpl toml tpl ts txt vcl xml yaml yml zone";
const FILE_NAMES: &str =
    ".env .htaccess .htpasswd Caddyfile Corefile Gemfile Procfile authorized_keys crontab htpasswd known_hosts passwd";
/// The words with which a project marks a file that its users copy.
const EXAMPLE_WORDS: [&str; 7] = ["example", "sample", "dist", "template", "tmpl", "default", "defaults"];

/// A relative path in `volumes` that does not exist.
pub(super) struct MissingPath {
    pub(super) at: Position,
    pub(super) path: PathBuf,
    /// Its path in the container.
    pub(super) target: PathBuf,
    pub(super) read_only: bool,
    /// Whether the Compose file forbids to create it.
    pub(super) is_required: bool,
}

pub(super) fn is_file_name(path: &Path) -> bool {
    path.extension().is_some_and(|end| FILE_ENDINGS.split_whitespace().any(|it| end.eq_ignore_ascii_case(it)))
        || FILE_NAMES.split(' ').any(|it| path.ends_with(it))
}

/// The name of an example for the missing file `path`, such as `.env.example` or `config.sample.yaml`.
fn example(folder: &ProjectFolder<'_>, path: &Path) -> Option<PathBuf> {
    let words = |name: &str| -> Vec<String> {
        name.split(['.', '-', '_']).filter(|it| !it.is_empty()).map(str::to_ascii_lowercase).collect()
    };
    let own = words(path.file_name()?.to_str()?);
    let is_example = |name: &String| {
        let (marks, others): (Vec<_>, Vec<_>) = words(name).into_iter().partition(|it| EXAMPLE_WORDS.contains(&&**it));
        marks.len() == 1 && others == own
    };
    let names = folder.names_beside(path).into_iter().filter(is_example);
    names.map(|name| path.with_file_name(name)).find(|it| folder.has_file(it))
}

/// The hint for a missing file that has an example beside it. The copy can get passwords.
pub(super) fn from_example(folder: &ProjectFolder<'_>, path: &Path) -> Option<String> {
    let [from, to] = [&*example(folder, path)?, path].map(|it| shell_word(Path::new(&folder.name(it))));
    Some(format!("run `install -m 600 {from} {to}`, and adapt the copy"))
}

pub(super) fn check_volumes<'a>(
    (log, folder): (&FindingLog, &ProjectFolder<'_>),
    missing: &[MissingPath],
    containers: impl Iterator<Item = &'a AppContainer>,
) {
    let writable = containers.flat_map(|it| it.volumes.values()).filter(|it| !it.read_only);
    let written: Vec<&Path> = writable.filter_map(|it| Path::new(&it.source).strip_prefix("project").ok()).collect();
    for MissingPath { at, path, target, read_only, is_required } in missing {
        let is_filled = written.iter().any(|it| it.starts_with(path) || path.starts_with(it));
        let is_for_scripts = target.iter().any(|it| it.to_string_lossy().starts_with("docker-entrypoint"));
        let (name, copy) = (folder.name(path), from_example(folder, path));
        let is_file = is_file_name(path) || is_file_name(target) || copy.is_some();
        if is_file || is_for_scripts || *is_required || (*read_only && !is_filled) {
            let message = format!("{name} does not exist, so {} would be an empty folder", target.display());
            let [new, mark] = [path, &path.join(DATA_MARK)].map(|it| shell_word(Path::new(&folder.name(it))));
            let hint = copy.unwrap_or_else(|| {
                format!(
                    "put it there, or correct the path; if it is only on the storage, or may be empty, run `mkdir -p {new} && touch {mark}`"
                )
            });
            log.error_if_new(at, CODE, message, hint);
        }
    }
}

/// `path` is a missing `.env`. Its example shows that the application expects one.
pub(super) fn check_variables(
    (log, folder): (&FindingLog, &ProjectFolder<'_>),
    (path, at): &(PathBuf, Position),
    uses: &BTreeMap<Position, Vec<VariableUse>>,
) {
    let Some(hint) = from_example(folder, path) else { return };
    let name = folder.name(path);
    if uses.values().flatten().any(|it| it.value.is_none()) {
        let hint = format!("{hint}; if all variables may be empty, create an empty file instead");
        log.error_if_new(at, CODE, format!("{name} does not exist, so its variables are empty"), hint);
    } else {
        log.warn(at, CODE, format!("{name} does not exist, so all variables have their defaults"), hint);
    }
}
