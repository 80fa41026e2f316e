//! The spec files that `watch` reads: which files exist, what has changed, and to which cluster each file belongs.
//!
//! # Guarantees
//! - While a file is invalid, its last valid version remains in use.
//! - No two files define the same cluster. A file that is in use stays in use; otherwise neither is used.
//! - A problem with a file is logged once, and again only when it changes.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use crate::desired::Spec;
use crate::model::{ClusterName, Concealed, FileContents, Located, Severity};
use crate::spec::{self, DuplicateCluster, Listing, LoadError, LoadedSpec, SkippedFile, SpecFolder};
use crate::view::{count, diagnostics};

/// One spec file, or all spec files in a folder.
#[derive(Debug)]
pub struct SpecFiles {
    path: PathBuf,
    is_folder: bool,
    files: BTreeMap<PathBuf, SpecFile>,
    /// The skipped files of the folder, which are already in the log.
    skipped: BTreeSet<SkippedFile>,
}

#[derive(Debug, Default)]
struct SpecFile {
    /// The spec file's content when it was last read, or why it could not be read. `None` if it was never read.
    content: Option<Result<FileContent, String>>,
    /// The name of the cluster that the last valid version of this spec file defines.
    cluster: Option<ClusterName>,
    /// The cluster that the current version names, even if that version is invalid or was not read yet.
    named: Option<ClusterName>,
    /// The current problem with the file, which is already in the log.
    problem: Option<Problem>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct FileContent {
    bytes: Vec<u8>,
    /// What the Compose files that it names are now, and what is wrong with them.
    applications: Option<(Concealed<FileContents>, Vec<Located>)>,
}

/// Why a spec file cannot be used.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Problem {
    Unreadable(String),
    /// The spec has errors. Each text starts with its line and column.
    Invalid(Vec<String>),
    /// Another file defines the same cluster.
    Duplicate(DuplicateCluster),
}

/// The spec files that were added, changed or removed since `watch` last read them.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct ChangedFiles {
    /// The spec files that were added or changed since `watch` last read them.
    pub changed: Vec<PathBuf>,
    pub removed: Vec<PathBuf>,
}

impl SpecFiles {
    /// The spec file `path`, or all spec files in the folder `path`. The folder may be empty: files can be added later.
    ///
    /// # Errors
    /// If `path` does not exist or is a folder that cannot be read.
    pub fn at(path: &Path) -> Result<Self, LoadError> {
        let files =
            Self { path: path.to_owned(), is_folder: path.is_dir(), files: BTreeMap::new(), skipped: BTreeSet::new() };
        files.list()?;
        if !path.exists() {
            return Err(LoadError::NotFound(path.to_owned()));
        }
        Ok(files)
    }

    fn list(&self) -> Result<Listing, LoadError> {
        if !self.is_folder {
            let specs = self.path.exists().then(|| self.path.clone()).into_iter().collect();
            return Ok(Listing { specs, skipped: Vec::new() });
        }
        let mut listing = spec::list(&self.path)?;
        listing.specs.retain(|file| *file != self.path);
        Ok(listing)
    }

    fn log_skipped(&mut self, skipped: BTreeSet<SkippedFile>) {
        for skipped in skipped.difference(&self.skipped) {
            let file = skipped.path.display();
            tracing::warn!(target: "bricklayer::watch", %file, what = "file-skipped", "{skipped}");
        }
        self.skipped = skipped;
    }

    /// Finds the files that were added, changed or removed. If the folder cannot be read, only logs that.
    pub fn find_changes(&mut self) -> ChangedFiles {
        let Ok(Listing { specs, skipped }) = self.list() else {
            self.log_skipped(BTreeSet::from([SkippedFile::folder(&self.path)]));
            return ChangedFiles::default();
        };
        self.log_skipped(skipped.into_iter().collect());
        let removed: Vec<PathBuf> =
            self.files.keys().filter(|file| specs.binary_search(file).is_err()).cloned().collect();
        let mut changed = Vec::new();
        for path in specs {
            let (content, file) = (read_bytes(&path), self.files.entry(path.clone()).or_default());
            if file.content.as_ref() != Some(&content) {
                file.named = content.ok().and_then(|it| spec::cluster_name(&it.bytes));
                changed.push(path);
            } else if let Some(Problem::Duplicate(duplicate)) = &file.problem
                && removed.contains(&duplicate.by)
            {
                changed.push(path);
            }
        }
        ChangedFiles { changed, removed }
    }

    /// Reads the file `path` again. Returns its spec if the file has changed and is valid.
    pub fn read(&mut self, path: &Path) -> Option<Spec> {
        let content = read_bytes(path);
        let file = self.files.get(path)?;
        // The other file of the same cluster may be gone by now.
        let was_duplicate = matches!(file.problem, Some(Problem::Duplicate(..)));
        if file.content.as_ref() == Some(&content) && !was_duplicate {
            return None;
        }
        let spec = content.clone().map_err(Problem::Unreadable).and_then(|it| self.parse(path, it.bytes));
        let file = self.files.get_mut(path)?;
        file.named = match &spec {
            Ok(spec) => Some(spec.cluster.clone()),
            Err(_) => content.as_ref().ok().and_then(|it| spec::cluster_name(&it.bytes)),
        };
        file.content = Some(content);
        match spec {
            Ok(spec) => {
                file.problem = None;
                file.cluster = Some(spec.cluster.clone());
                Some(spec)
            }
            Err(problem) => {
                if file.problem.as_ref() != Some(&problem) {
                    problem.log(path, file.cluster.as_ref());
                    file.problem = Some(problem);
                }
                None
            }
        }
    }

    fn parse(&self, path: &Path, bytes: Vec<u8>) -> Result<Spec, Problem> {
        let loaded = spec::in_folder(&path.display().to_string(), bytes, SpecFolder::of(path));
        let open_warnings = loaded.findings.len();
        let LoadedSpec { spec, source: _, findings } = loaded;
        let Some(spec) = spec else {
            return Err(Problem::Invalid(findings.iter().filter(|l| is_error(l)).map(one_line).collect()));
        };
        // Of two new files for one cluster, either can be the stale copy.
        let is_in_use = self.cluster(path) == Some(&spec.cluster);
        let others = self.files.iter().filter(|(other, _)| !is_in_use && *other != path);
        let others =
            others.flat_map(|(other, file)| file.cluster.iter().chain(&file.named).map(|name| (&**other, name)));
        spec::check_only_spec_of(&spec.cluster, others).map_err(Problem::Duplicate)?;
        if open_warnings > 0 {
            let (name, warnings) = (path.display(), count(open_warnings, "warning"));
            tracing::info!(
                target: "bricklayer::watch", file = %name,
                "{name} has {warnings}; run `bricklayer validate {name}` to see details"
            );
        }
        Ok(spec)
    }

    /// The cluster in the last valid version of the file `path`.
    #[must_use]
    pub fn cluster(&self, path: &Path) -> Option<&ClusterName> {
        self.files.get(path)?.cluster.as_ref()
    }

    /// The files that were read, each with whether its current version is in use.
    pub fn validity(&self) -> impl Iterator<Item = (&Path, bool)> {
        let read = self.files.iter().filter(|(_, file)| file.content.is_some());
        read.map(|(path, file)| (path.as_path(), file.problem.is_none()))
    }

    /// Forgets the file `path`, so that another file may define its cluster. Returns the name of the cluster.
    pub fn remove(&mut self, path: &Path) -> Option<ClusterName> {
        self.files.remove(path)?.cluster
    }
}

impl Problem {
    /// Logs the problem and its consequence. `cluster` is the cluster in the last valid version of the file.
    fn log(&self, path: &Path, cluster: Option<&ClusterName>) {
        let name = path.display();
        let consequence = match cluster {
            Some(_) => format!("the last valid version of {name} remains in use"),
            None => format!("{name} is ignored"),
        };
        macro_rules! error {
            ($($words:tt)*) => {
                tracing::error!(target: "bricklayer::watch", file = %name, $($words)*)
            };
        }
        match self {
            Self::Unreadable(why) => error!("{name} cannot be read: {why}; {consequence}"),
            Self::Duplicate(taken) => error!(cluster = %taken.cluster, "{name} is refused: {taken}; {consequence}"),
            Self::Invalid(lines) => {
                error!("{name} is invalid: {}; {consequence}", count(lines.len(), "error"));
                for line in lines.iter().take(diagnostics::MAX_SHOWN) {
                    error!("{name}:{line}");
                }
            }
        }
    }
}

fn is_error(located: &Located) -> bool {
    located.finding.severity == Severity::Error
}

/// Formats a finding as one line: `12:3: message (hint)`.
fn one_line(Located { at, finding }: &Located) -> String {
    let hint = finding.hint.as_ref().map(|hint| format!(" ({})", hint.replace('\n', " "))).unwrap_or_default();
    let file = at.file.as_ref().map(|file| format!(" {}:", file.0.name)).unwrap_or_default();
    format!("{file}{}:{}: {}{hint}", at.line, at.column, finding.message)
}

fn read_bytes(path: &Path) -> Result<FileContent, String> {
    let bytes = spec::bytes(path).map_err(|error| match &error {
        LoadError::Unreadable { path: _, source } => source.to_string(),
        LoadError::NotFound(_) => "it does not exist".to_owned(),
    })?;
    let names_files = spec::may_name_files(&bytes);
    let loaded = names_files.then(|| spec::in_folder("", bytes.clone(), SpecFolder::of(path)));
    let applications =
        loaded.map(|it| (Concealed(it.spec.as_ref().map(Spec::source_files).unwrap_or_default()), it.findings));
    Ok(FileContent { bytes, applications })
}

#[cfg(test)]
mod tests {
    use std::fs;

    use tempfile::TempDir;

    use super::*;

    /// Creates a folder with a spec file for each pair of a file name and a cluster name.
    fn folder_with(files: &[(&str, &str)]) -> TempDir {
        let folder = tempfile::tempdir().unwrap();
        for (name, cluster) in files {
            fs::write(folder.path().join(name), spec::three_nodes(cluster)).unwrap();
        }
        folder
    }

    fn names(folder: &TempDir, paths: &[PathBuf]) -> Vec<String> {
        paths.iter().map(|path| path.strip_prefix(folder.path()).unwrap().display().to_string()).collect()
    }

    #[test]
    fn a_file_has_changed_only_if_its_content_has_changed() {
        let folder = folder_with(&[("a.yaml", "c1")]);
        let path = folder.path().join("a.yaml");
        let mut files = SpecFiles::at(folder.path()).unwrap();
        assert_eq!(names(&folder, &files.find_changes().changed), ["a.yaml"]);
        assert!(files.read(&path).is_some() && files.read(&path).is_none());
        fs::write(&path, spec::three_nodes("c1")).unwrap();
        assert_eq!(files.find_changes(), ChangedFiles::default());
        fs::write(&path, spec::three_nodes("c1") + "# more\n").unwrap();
        assert_eq!(names(&folder, &files.find_changes().changed), ["a.yaml"]);
    }

    #[test]
    fn an_invalid_file_returns_no_spec_until_it_is_valid_again() {
        let folder = folder_with(&[("a.yaml", "c1")]);
        let path = folder.path().join("a.yaml");
        let mut files = SpecFiles::at(&path).unwrap();
        files.find_changes();
        files.read(&path).unwrap();
        fs::write(&path, "cluster: c1\n").unwrap();
        assert_eq!(files.find_changes().changed.len(), 1);
        assert!(files.read(&path).is_none());
        assert!(matches!(files.files[&path].problem, Some(Problem::Invalid(_))));
        fs::write(&path, spec::three_nodes("c1")).unwrap();
        assert!(files.read(&path).is_some() && files.files[&path].problem.is_none());
    }

    #[test]
    fn a_second_file_for_the_same_cluster_is_refused_until_the_first_is_removed() {
        let folder = folder_with(&[("b.yaml", "c1"), ("note.txt", "c2")]);
        let [a, b] = ["a.yaml", "b.yaml"].map(|name| folder.path().join(name));
        let mut files = SpecFiles::at(folder.path()).unwrap();
        assert_eq!(names(&folder, &files.find_changes().changed), ["b.yaml"]);
        assert!(files.read(&b).is_some());
        fs::copy(&b, &a).unwrap();
        fs::write(&b, spec::three_nodes("c1") + "# more\n").unwrap();
        assert_eq!(names(&folder, &files.find_changes().changed), ["a.yaml", "b.yaml"]);
        assert!(files.read(&a).is_none() && files.read(&b).is_some() && files.read(&a).is_none());
        fs::remove_file(&b).unwrap();
        assert_eq!(names(&folder, &files.find_changes().removed), ["b.yaml"]);
        assert_eq!(files.remove(&b).unwrap().as_str(), "c1");
        assert!(files.read(&a).is_some());
    }

    #[test]
    fn of_two_new_files_for_one_cluster_neither_is_used_until_one_is_removed() {
        for text in [spec::three_nodes("c1"), spec::three_nodes("c1") + "mistake: 1\n"] {
            let folder = folder_with(&[("a - Copy.yaml", "c1"), ("b.yaml", "c2")]);
            let [copy, a, b] = ["a - Copy.yaml", "a.yaml", "b.yaml"].map(|name| folder.path().join(name));
            fs::write(&a, text).unwrap();
            let mut files = SpecFiles::at(folder.path()).unwrap();
            files.find_changes();
            assert!(files.read(&copy).is_none() && files.read(&a).is_none() && files.read(&b).is_some());
            fs::remove_file(&a).unwrap();
            assert_eq!(files.find_changes(), ChangedFiles { changed: vec![copy.clone()], removed: vec![a.clone()] });
            files.remove(&a);
            assert!(files.read(&copy).is_some());
        }
    }

    #[test]
    fn a_folder_may_be_empty_and_a_missing_path_is_an_error() {
        let folder = folder_with(&[]);
        assert_eq!(SpecFiles::at(folder.path()).unwrap().find_changes(), ChangedFiles::default());
        assert!(SpecFiles::at(&folder.path().join("a.yaml")).is_err());
    }
}
