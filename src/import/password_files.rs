//! Passwords that an import finds. They are written only to files that their owner alone can read, and the spec refers
//! to these files.

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};

use crate::model::SecretRef;
use crate::model::secret_masking::is_secret;

/// Whether a parameter may have a secret: as its value, or within a command line, a list of options or a URL.
pub(crate) fn may_have_secret(name: &str, value: &str) -> bool {
    let (name, value) = (name.to_lowercase(), value.to_lowercase());
    let last_word = name.rsplit(['_', '-']).next().unwrap_or_default();
    let is_named = is_secret(&name) || ["community", "pass", "pw", "pwd", "token"].contains(&last_word);
    let is_path = value.starts_with('/') && !value.contains([' ', '=']);
    let has_word = !is_path && ["passw", "pass=", "pwd=", "secret", "token"].iter().any(|word| value.contains(word));
    let login = value.split_once("://").and_then(|(_, rest)| rest.split_once('@'));
    is_named || has_word || login.is_some_and(|(login, _)| login.contains(':')) || prints_password(&name, &value)
}

/// Whether the password script of a fence agent has the password in its command line.
fn prints_password(name: &str, value: &str) -> bool {
    name.ends_with("_script") && ["echo ", "printf "].iter().any(|program| value.contains(program))
}

/// The files for passwords, in a folder next to the spec.
#[derive(Clone, PartialEq, Eq)]
pub struct SecretFiles {
    folder: PathBuf,
    /// The passwords by the name of their file.
    values: BTreeMap<String, String>,
}

/// Prints the folder and the file names, but never the passwords.
impl fmt::Debug for SecretFiles {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SecretFiles").field("folder", &self.folder).field("files", &self.values.keys()).finish()
    }
}

impl SecretFiles {
    /// Creates an empty set of secret files. `folder` is relative to the spec: `cluster01.secrets`.
    #[must_use]
    pub fn new(folder: impl Into<PathBuf>) -> Self {
        Self { folder: folder.into(), values: BTreeMap::new() }
    }

    /// Adds a password. Returns the reference to its file. `name` says what the password is for: `apc.password`.
    pub fn add(&mut self, name: &str, value: &str) -> SecretRef {
        let name: String =
            name.chars().map(|c| if c.is_ascii_alphanumeric() || "_-.".contains(c) { c } else { '-' }).collect();
        let numbered = (2..).map(|number| format!("{name}-{number}"));
        let is_free = |name: &String| self.values.get(name).is_none_or(|other| other == value);
        let file = std::iter::once(name.clone()).chain(numbered).find(is_free).unwrap_or(name);
        let path = Path::new(".").join(&self.folder).join(&file);
        self.values.insert(file, value.to_owned());
        SecretRef::File(path)
    }

    #[must_use]
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// The passwords by the name of their file.
    #[must_use]
    pub fn values(&self) -> &BTreeMap<String, String> {
        &self.values
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn passwords_within_values_are_recognised_and_paths_are_not_secret() {
        for (name, value) in [
            ("options", "user=a,pass=b"),
            ("db_pwd", "b"),
            ("statusurl", "http://a:b@localhost/status"),
            ("password_script", "/bin/echo b"),
        ] {
            assert!(may_have_secret(name, value), "{name}");
        }
        for (name, value) in [("directory", "/srv/tokens"), ("bypass", "1"), ("statusurl", "http://localhost:80/")] {
            assert!(!may_have_secret(name, value), "{name}");
        }
    }

    #[test]
    fn different_passwords_get_different_files_and_are_never_printed() {
        let mut files = SecretFiles::new("db.secrets");
        let names = [("apc/../x", "one"), ("apc/../x", "two"), ("apc/../x", "one")].map(|(name, value)| {
            let SecretRef::File(path) = files.add(name, value) else { panic!() };
            path.display().to_string()
        });
        assert_eq!(names, ["./db.secrets/apc-..-x", "./db.secrets/apc-..-x-2", "./db.secrets/apc-..-x"]);
        assert!(!format!("{files:?}").contains("two"), "{files:?}");
    }
}
