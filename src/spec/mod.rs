//! Reads a spec from a file. The result is either a valid [`Spec`], or everything that is wrong with it at once.
//!
//! ```text
//! bytes ─load→ tree ─expand→ tree without short keys ─read→ Spec ─check→ findings with positions
//! ```
//!
//! `write` does the opposite. Only `yaml_parser` and `yaml_syntax` depend on the YAML crate. `reader` and
//! `yaml_deserializer` convert each entry to its type in `desired`, and `validation` runs the rules of `desired` on the
//! whole spec. Before that, `compose` reads the Compose files that the spec names. A rule does not know line numbers; it reports a path of keys.

mod characters;
mod compose;
mod explain;
mod fence_programs;
mod folder;
pub(crate) mod history;
mod image_variables;
pub(crate) mod passwords;
pub(crate) mod schema;
mod short_keys;
mod yaml_deserializer;
mod yaml_parser;
mod yaml_syntax;
mod yaml_tree;

use std::io;
use std::path::{Path, PathBuf};

pub use compose::SpecFolder;
pub use explain::{UnknownKey, explain, explain_all};
pub use folder::{Listing, SkippedFile};
pub use schema::SCHEMA;
pub use writer::{Comments, write};

use crate::desired::Spec;
use crate::input::{self, DecodeError, InputKind};
use crate::model::{ClusterName, Findings, Located, Position, Severity, Source, SpecPath, SpecText, WrittenText};
use yaml_tree::{YamlValue, located_error, position_at};

/// The maximum size of a spec in bytes.
pub const MAX_SIZE: usize = InputKind::Spec.max_size();

/// The result of reading a spec.
#[derive(Clone, Debug)]
pub struct LoadedSpec {
    /// The spec, if it has no errors. It can have warnings.
    pub spec: Option<Spec>,
    pub source: Source,
    /// All errors and warnings, sorted by position.
    pub findings: Vec<Located>,
}

impl LoadedSpec {
    /// Adds findings that do not follow from the text alone. With an error, the spec is no longer valid.
    pub fn add(&mut self, findings: Findings) {
        if findings.0.is_empty() {
            return;
        }
        let (mut root, _) = yaml_parser::parse(&self.source.text);
        root.as_mut().map(short_keys::expand);
        let locate = |path: &SpecPath| root.as_ref().map_or_else(Position::first, |root| root.locate(path));
        self.findings.extend(findings.0.into_iter().map(|finding| Located { at: locate(&finding.path), finding }));
        sort(&mut self.findings);
        if has_errors(&self.findings) {
            self.spec = None;
        }
    }
}

#[derive(Debug, thiserror::Error)]
pub enum LoadError {
    #[error("`{0}` does not exist; `bricklayer init {0}` creates a spec to start from")]
    NotFound(PathBuf),
    #[error("cannot read `{path}`")]
    Unreadable { path: PathBuf, source: io::Error },
}

/// Another file defines the same cluster. bricklayer would otherwise apply both, and each would undo the
/// changes of the other.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("cluster {cluster} is also defined in {}", by.display())]
pub struct DuplicateCluster {
    pub cluster: ClusterName,
    /// The file that defines the cluster.
    pub by: PathBuf,
}

/// Checks that no file in `others` defines the same cluster.
///
/// # Errors
/// Returns [`DuplicateCluster`] if one does.
pub fn check_only_spec_of<'a>(
    cluster: &ClusterName,
    others: impl IntoIterator<Item = (&'a Path, &'a ClusterName)>,
) -> Result<(), DuplicateCluster> {
    match others.into_iter().find(|(_, other)| *other == cluster) {
        Some((by, _)) => Err(DuplicateCluster { cluster: cluster.clone(), by: by.to_owned() }),
        None => Ok(()),
    }
}

/// Reads and checks a spec.
///
/// # Errors
/// Returns [`LoadError`] if the file cannot be read. Mistakes in its text are findings.
pub fn load(path: &Path) -> Result<LoadedSpec, LoadError> {
    Ok(in_folder(&input::name(path), bytes(path)?, SpecFolder::of(path)))
}

/// Reads the bytes of a spec, up to one more than the maximum size, so that [`from_bytes`] can report a file that is
/// too large.
///
/// # Errors
/// Returns [`LoadError`] if the file cannot be read.
pub fn bytes(path: &Path) -> Result<Vec<u8>, LoadError> {
    input::bytes(path, InputKind::Spec).map_err(|error| unreadable(path, error))
}

/// The specs at `path`: the file itself, or those in a folder.
///
/// # Errors
/// Returns [`LoadError`] if the folder cannot be read.
pub fn list(path: &Path) -> Result<Listing, LoadError> {
    Listing::of(path).map_err(|error| unreadable(path, error))
}

/// The cluster that a spec names, even if the rest of it is invalid.
#[must_use]
pub fn cluster_name(bytes: &[u8]) -> Option<ClusterName> {
    let (root, _) = yaml_parser::parse(&input::decode(bytes, InputKind::Spec).ok()?);
    let YamlValue::Map(map) = root?.value else { return None };
    yaml_deserializer::read(map.get("cluster")?).ok()
}

/// False if the spec cannot depend on a Compose file or a fence agent.
#[must_use]
pub fn may_name_files(bytes: &[u8]) -> bool {
    input::decode(bytes, InputKind::Spec).is_ok_and(|text| text.contains("compose") || text.contains("program"))
}

fn unreadable(path: &Path, source: io::Error) -> LoadError {
    match source.kind() {
        io::ErrorKind::NotFound => LoadError::NotFound(path.to_owned()),
        _ => LoadError::Unreadable { path: path.to_owned(), source },
    }
}

/// Parses and validates a spec. Findings refer to it by `name`.
#[must_use]
pub fn from_bytes(name: &str, bytes: Vec<u8>) -> LoadedSpec {
    in_folder(name, bytes, SpecFolder::of(Path::new(name)))
}

/// The same for a spec whose Compose files are in `folder`.
#[must_use]
pub fn in_folder(name: &str, bytes: Vec<u8>, folder: SpecFolder<'_>) -> LoadedSpec {
    let decoded = input::decode(&bytes, InputKind::Spec);
    drop(bytes);
    let ((spec, findings), text) = match decoded {
        Ok(text) => (from_text(&text, folder), text),
        Err(DecodeError::TooLarge) => {
            let hint = "write one file for each cluster";
            let error = located_error(Position::first(), "too-large", "the file is larger than 1 MiB", hint);
            ((None, vec![error]), String::new())
        }
        Err(DecodeError::Invalid { encoding, before }) => {
            let message = format!("the file is not valid {encoding} from here on");
            let error = located_error(position_at(&before, before.len()), "not-utf8", &message, "save it as UTF-8");
            ((None, vec![error]), before)
        }
    };
    LoadedSpec { spec, source: Source { name: name.to_owned(), text }, findings }
}

fn from_text(text: &str, folder: SpecFolder<'_>) -> (Option<Spec>, Vec<Located>) {
    if let Some(error) = characters::control_character(text) {
        return (None, vec![error]);
    }
    let (root, mut findings) = yaml_parser::parse(text);
    let mut spec = None;
    if let Some(mut root) = root {
        let transport = root.entry_range("transport", text);
        let expansion = short_keys::expand(&mut root);
        match reader::read(&root) {
            Ok(mut parsed) => {
                findings.append(&mut parsed.findings);
                let is_certain = |it: &Located| !validation::follows_from(&it.finding, &parsed.invalid);
                findings.extend(expansion.findings.into_iter().filter(is_certain));
                parsed.invalid.extend(expansion.invalid);
                parsed.spec.absent.storage = expansion.removed_storage;
                findings.extend(compose::read_all(&mut parsed.spec, &mut root, folder));
                findings.extend(fence_programs::read_all(&mut parsed.spec, &root, folder));
                findings.extend(validation::check(&mut parsed, &root));
                parsed.spec.written = WrittenText(SpecText::new(text, transport).into(), expansion.long_forms.into());
                spec = parsed.invalid.is_empty().then_some(parsed.spec);
            }
            Err(finding) => findings.push(*finding),
        }
    }
    sort(&mut findings);
    characters::explain_errors(text, &mut findings);
    if let Some(spec) = &mut spec {
        let errors = findings.iter().filter(|it| it.finding.severity == Severity::ErrorIfNew);
        spec.errors_if_new = errors.map(|it| it.finding.clone()).collect();
    }
    (spec.filter(|_| !has_errors(&findings)), findings)
}

/// Sorts findings by position, with errors first, and removes duplicates.
fn sort(findings: &mut Vec<Located>) {
    findings.sort_by(|a, b| {
        let key = |l: &Located| (l.at.start, l.finding.severity);
        a.at.file.cmp(&b.at.file).then(key(a).cmp(&key(b))).then_with(|| a.cmp(b))
    });
    // The keys that one short key stands for can have the same fault.
    findings
        .dedup_by(|a, b| a.at == b.at && (a.finding.code, &a.finding.message) == (b.finding.code, &b.finding.message));
}

fn has_errors(findings: &[Located]) -> bool {
    findings.iter().any(|located| located.finding.severity == Severity::Error)
}

/// A spec with a volume and no service.
#[cfg(test)]
pub(crate) fn three_nodes(cluster: &str) -> String {
    include_str!("../../tests/specs/three-nodes.yaml").replace("my-cluster", cluster)
}

/// What `init --template` of release 0.2.0 wrote. It has no short key, so a test can change each part.
#[cfg(test)]
pub(crate) fn released_template(name: &str) -> String {
    let read =
        |name| std::fs::read_to_string(format!("{}/tests/specs/templates/{name}.yaml", env!("CARGO_MANIFEST_DIR")));
    [read("nodes").unwrap().replace("my-cluster", "test"), read(name).unwrap()].join("\n")
}

#[cfg(test)]
mod example_tests;
mod reader;
pub mod templates;
#[cfg(test)]
mod tests;
mod validation;
mod writer;
