//! References to secrets. Only the transport reads the value of a secret, right before it sends the value to a node.
//! The value is never in a plan, in a log or in a file that bricklayer writes.

use std::fmt;
use std::path::{Path, PathBuf};

use schemars::JsonSchema;
use serde::{Deserialize, Serialize, Serializer};

use super::{AbsPath, NodeName};

/// A reference to a secret: `{file: ./bmc.pw}`, relative to the spec, or `{env: BMC_PASSWORD}`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", try_from = "RawSecretRef")]
#[schemars(!try_from)]
pub enum SecretRef {
    /// The path of a file with the secret, relative to the spec. Its mode must be 0600 or 0400. A line break after a
    /// password is ignored.
    File(#[serde(serialize_with = "lossy_path")] PathBuf),
    /// The name of an environment variable with the secret: `BMC_PASSWORD`. It must be set where bricklayer runs.
    Env(String),
}

/// `import` takes paths from the command line, where they need not be UTF-8.
fn lossy_path<S: Serializer>(path: &Path, serializer: S) -> Result<S::Ok, S::Error> {
    path.to_string_lossy().serialize(serializer)
}

/// A [`SecretRef`] before validation: a map that should have exactly one key.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct RawSecretRef {
    file: Option<PathBuf>,
    env: Option<String>,
}

impl TryFrom<RawSecretRef> for SecretRef {
    type Error = &'static str;

    fn try_from(raw: RawSecretRef) -> Result<Self, Self::Error> {
        let is_variable_name = |name: &String| {
            let is_allowed = |c: char| c.is_ascii_alphanumeric() || c == '_';
            !name.is_empty() && name.chars().all(is_allowed) && !name.starts_with(|c: char| c.is_ascii_digit())
        };
        match raw {
            RawSecretRef { file: Some(file), env: None } if !file.as_os_str().is_empty() => Ok(Self::File(file)),
            RawSecretRef { file: None, env: Some(env) } if is_variable_name(&env) => Ok(Self::Env(env)),
            _ => Err("refer to a secret with `{file: ./PATH}` or `{env: NAME}`; do not write its value here"),
        }
    }
}

impl fmt::Display for SecretRef {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::File(path) => write!(f, "file {}", path.display()),
            Self::Env(name) => write!(f, "environment variable {name}"),
        }
    }
}

/// Why a secret cannot be read. No error contains any part of the secret. The part after the semicolon is a hint.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Serialize)]
#[serde(rename_all = "camelCase")]
pub enum SecretError {
    #[error("the secret file {0} cannot be read: {1}; its path is relative to the spec")]
    Unreadable(PathBuf, String),
    #[error("the secret file {0} is not a regular file; links and directories are not accepted")]
    NotAFile(PathBuf),
    /// The file's mode is neither 0600 nor 0400.
    #[error("the secret file {0} must have mode 0600 or 0400, not {1:04o}; run `chmod 600 {0}`")]
    Open(PathBuf, u32),
    #[error("the environment variable {0} is not set; set it before you start bricklayer")]
    NoVariable(String),
    #[error("{0} is empty; it must contain the secret")]
    Empty(SecretRef),
    /// The secret is not UTF-8, contains NUL or exceeds 64 KiB, so it cannot be passed to a program.
    #[error("{0} does not contain a valid secret; it must be UTF-8 text without NUL, at most 64 KiB long")]
    NotText(SecretRef),
    /// Not every database client can send this password.
    #[error("{0} does not contain a valid password; it must be one line of printable ASCII characters")]
    NotAPassword(SecretRef),
    /// A file to copy from another node, such as the Corosync key, cannot be read there.
    #[error("{1} of {0} cannot be read: {2}")]
    NoFile(NodeName, AbsPath, String),
}

impl SecretError {
    /// The message, split into what is wrong and how to fix it.
    pub(crate) fn message_and_hint(&self) -> (String, String) {
        let text = self.to_string();
        let (message, hint) = text.split_once("; ").unwrap_or((&text, ""));
        (message.to_owned(), hint.to_owned())
    }
}
