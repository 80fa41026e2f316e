//! Keeps the secrets and the state beside a spec out of Git.

use std::fs::{self, OpenOptions};
use std::io::{self, ErrorKind, Write};
use std::path::Path;

/// The state folder, the passwords of `init` and of `import`, the variables of Compose, and the key of a client.
const PATTERNS: [&str; 5] = [".bricklayer/", "*.password", "*.secrets/", ".env", "glusterfs.key"];

/// Appends the lines that the file at `path` lacks. Returns the verb for what it did, if anything.
pub(super) fn extend<'a>(path: &Path, secrets: impl Iterator<Item = &'a str>) -> io::Result<Option<&'static str>> {
    let (old, verb) = match fs::read(path) {
        Ok(bytes) => (String::from_utf8_lossy(&bytes).into_owned(), "extended"),
        Err(error) if error.kind() == ErrorKind::NotFound => (String::new(), "created"),
        Err(error) => return Err(error),
    };
    let others = secrets.filter(|name| !name.ends_with(".password")).map(|name| format!("/{name}"));
    let mut missing = String::new();
    for line in PATTERNS.map(str::to_owned).into_iter().chain(others) {
        if !old.lines().chain(missing.lines()).any(|it| it.trim_end() == line) {
            missing += &(line + "\n");
        }
    }
    if missing.is_empty() {
        return Ok(None);
    }
    let gap = if old.is_empty() || old.ends_with('\n') { "" } else { "\n" };
    let text = format!("{gap}# The secrets and the state of bricklayer\n{missing}");
    OpenOptions::new().append(true).create(true).open(path)?.write_all(text.as_bytes())?;
    Ok(Some(verb))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_existing_file_keeps_its_lines_and_gets_each_missing_one_once() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join(".gitignore");
        fs::write(&path, ".env\r\ntarget").unwrap();
        let secrets = ["app.password", "pdu.community", "pdu.community"];
        assert_eq!([0, 1].map(|_| extend(&path, secrets.into_iter()).unwrap()), [Some("extended"), None]);
        let text = fs::read_to_string(path).unwrap();
        let lines: Vec<&str> = text.lines().filter(|line| !line.starts_with('#')).collect();
        assert_eq!(
            lines,
            [".env", "target", ".bricklayer/", "*.password", "*.secrets/", "glusterfs.key", "/pdu.community"]
        );
    }
}
