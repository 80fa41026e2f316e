//! Decides which files of a folder are specs, and notes the others that somebody may have meant as specs.

use std::fmt;
use std::io;
use std::path::{Path, PathBuf};

/// The specs at a path.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Listing {
    /// Sorted by name.
    pub specs: Vec<PathBuf>,
    /// Sorted by name. Files that do not look like specs at all, such as secrets, are not listed.
    pub skipped: Vec<SkippedFile>,
}

/// An entry of a folder that looks like a spec, and is not read.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SkippedFile {
    pub path: PathBuf,
    reason: &'static str,
}

impl fmt::Display for SkippedFile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} is skipped: {}", self.path.display(), self.reason)
    }
}

impl Listing {
    /// The file `path` itself, or the visible `*.yaml` and `*.yml` files in the folder `path`.
    pub(super) fn of(path: &Path) -> io::Result<Self> {
        if !path.is_dir() {
            return Ok(Self { specs: vec![path.to_owned()], skipped: Vec::new() });
        }
        let mut listing = Self::default();
        for path in entries(path)? {
            if is_spec(&path) {
                listing.specs.push(path);
            } else if let Some(reason) = reason_to_report(&path) {
                listing.skipped.push(SkippedFile { path, reason });
            }
        }
        Ok(listing)
    }
}

fn entries(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut paths = folder.read_dir()?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
    paths.sort();
    Ok(paths)
}

fn is_spec(path: &Path) -> bool {
    has_yaml_extension(path) && !is_hidden(path) && path.is_file()
}

fn has_yaml_extension(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == "yaml" || extension == "yml")
}

fn is_hidden(path: &Path) -> bool {
    path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"."))
}

/// Why `path` is not a spec, if a user could expect it to be one.
fn reason_to_report(path: &Path) -> Option<&'static str> {
    let name = path.file_name()?.to_string_lossy().to_lowercase();
    // Such as `db.YAML`, `db.yaml.txt` from Notepad, or `db.yaml.dpkg-new`.
    let is_similar = name.contains(".yaml") || name.contains(".yml") || name.rsplit('.').next() == Some("json");
    if is_hidden(path) {
        has_yaml_extension(path).then_some("its name starts with a dot")
    } else if path.is_dir() {
        let has_specs = entries(path).is_ok_and(|paths| paths.iter().any(|path| is_spec(path)));
        (has_specs || is_similar).then_some("subfolders are not read")
    } else if !has_yaml_extension(path) {
        is_similar.then_some("the name of a spec ends with `.yaml` or `.yml`")
    } else if path.exists() {
        Some("it is not a regular file")
    } else {
        path.is_symlink().then_some("the target of this link is missing or not accessible")
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn everything_that_looks_like_a_spec_is_read_or_reported() {
        let folder = tempfile::tempdir().unwrap();
        let at = |name: &str| folder.path().join(name);
        for name in ["east", "db.secrets", "..data"] {
            fs::create_dir(at(name)).unwrap();
        }
        let others = ["README.md", "db.secrets/a.pw", ".a.yaml.swp", "..data/linked.yaml"];
        let skipped = [".gitlab-ci.yml", "._a.yaml", "B.YAML", "c.yaml.txt", "d.json", "east/e.yaml"];
        for name in ["a.yaml", "z.yml"].iter().chain(&others).chain(&skipped) {
            fs::write(at(name), "").unwrap();
        }
        for (target, link) in [("..data/linked.yaml", "linked.yaml"), ("none", "gone.yaml"), ("/dev/null", "null.yml")]
        {
            symlink(target, at(link)).unwrap();
        }
        let listing = Listing::of(folder.path()).unwrap();
        assert_eq!(listing.specs, ["a.yaml", "linked.yaml", "z.yml"].map(at));
        let prefix = format!("{}/", folder.path().display());
        let skipped: Vec<String> = listing.skipped.iter().map(|file| file.to_string().replace(&prefix, "")).collect();
        assert_eq!(
            skipped,
            [
                "._a.yaml is skipped: its name starts with a dot",
                ".gitlab-ci.yml is skipped: its name starts with a dot",
                "B.YAML is skipped: the name of a spec ends with `.yaml` or `.yml`",
                "c.yaml.txt is skipped: the name of a spec ends with `.yaml` or `.yml`",
                "d.json is skipped: the name of a spec ends with `.yaml` or `.yml`",
                "east is skipped: subfolders are not read",
                "gone.yaml is skipped: the target of this link is missing or not accessible",
                "null.yml is skipped: it is not a regular file",
            ]
        );
        assert_eq!(Listing::of(&at("._a.yaml")).unwrap().specs, [at("._a.yaml")], "a named file is always read");
    }
}
