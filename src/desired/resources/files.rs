//! The key `files` of a resource: its configuration files and secrets on the nodes.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::permissions::{FileMode, FileOwner};
use crate::model::{AbsPath, SecretRef, Stdin};

pub type ProgramFiles = BTreeMap<AbsPath, ProgramFile>;

pub(crate) fn secret_paths(files: &ProgramFiles) -> Vec<&str> {
    files.iter().filter(|(_, file)| file.secret.is_some()).map(|(path, _)| path.as_str()).collect()
}

/// A file on every node that may run the service. bricklayer writes it after it has installed the packages. A file that
/// you leave out stays as it is.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct ProgramFile {
    /// The text of the file: `listen = 9000`. Plans show it, so use `secret` for a file with a password.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub content: Option<String>,
    /// A reference to the text, in place of `content`: `{file: ./site.key}`. No plan or log shows it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub secret: Option<SecretRef>,
    /// The user that owns the file, by name or by id: `www-data`. The default is `root`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub owner: Option<FileOwner>,
    /// The group of the file: `www-data`. The default is the primary group of its owner, or the same id.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub group: Option<FileOwner>,
    /// The permissions. The default is `0644`. For a secret, it is `0600`, or `0640` with a `group`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mode: Option<FileMode>,
    /// How the running program gets a changed file. The default is `restart`.
    pub on_change: OnChange,
    /// `absent` deletes the file, or a symbolic link. The default is `present`.
    pub state: FilePresence,
    /// For a generated file with secrets, in place of `content`.
    #[serde(skip)]
    pub(crate) concealed: Option<Stdin>,
}

/// The files that bricklayer generates. Their paths consist of valid names.
pub(crate) fn generated(files: impl IntoIterator<Item = (String, ProgramFile)>) -> ProgramFiles {
    files.into_iter().map(|(path, file)| (AbsPath::new(path).expect("a valid path"), file)).collect()
}

impl ProgramFile {
    pub(crate) fn of_text(text: impl Into<String>, on_change: OnChange) -> Self {
        Self { content: Some(text.into()), on_change, ..Self::default() }
    }

    pub(crate) fn of_secret(secret: &SecretRef, on_change: OnChange) -> Self {
        Self { secret: Some(secret.clone()), on_change, ..Self::default() }
    }

    pub(crate) fn of_concealed(text: Stdin, on_change: OnChange) -> Self {
        Self { concealed: Some(text), mode: Some(FileMode(0o600)), on_change, ..Self::default() }
    }

    /// A script of bricklayer. A new release replaces it without a restart.
    pub(crate) fn of_script(text: &str) -> Self {
        Self { mode: Some(FileMode(0o755)), ..Self::of_text(text, OnChange::Nothing) }
    }

    pub(crate) fn mode(&self) -> FileMode {
        self.mode.unwrap_or(FileMode(match (&self.secret, &self.group) {
            (None, _) => 0o644,
            (Some(_), Some(_)) => 0o640,
            (Some(_), None) => 0o600,
        }))
    }
}

/// How a running program gets a changed file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum OnChange {
    /// The program reads the file by itself.
    Nothing,
    /// systemd reloads the unit.
    Reload,
    /// Pacemaker restarts the resource and those after it. This needs `--allow disruptive`.
    #[default]
    Restart,
}

/// Whether a file exists.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub enum FilePresence {
    /// The file is written.
    #[default]
    Present,
    /// The file is deleted.
    Absent,
}
