//! Finds Compose files from different folders that would share data once they are merged.
//!
//! With Docker, each of them has run as a project of its own, with its own folder, volumes and containers.

use std::path::{Path, PathBuf};

use super::folder::inside;
use super::value::FindingLog;
use crate::spec::yaml_tree::{YamlEntry, YamlNode};

const CODE: &str = "compose-shared";

/// A Compose file before it is merged.
pub(super) struct ProjectPart {
    /// Relative to the folder of the first Compose file.
    pub(super) file: PathBuf,
    pub(super) tree: YamlNode,
    pub(super) is_override: bool,
}

impl ProjectPart {
    fn section(&self, key: &str) -> &[YamlEntry] {
        self.tree.get(key).map_or(&[], YamlNode::entries)
    }

    fn find(&self, section: &str, name: &str) -> Option<&YamlNode> {
        self.tree.get(section)?.get(name)
    }
}

pub(super) fn check(log: &FindingLog, earlier: &[ProjectPart], later: &ProjectPart) {
    let is_new = |it: &&YamlEntry| earlier.iter().all(|other| other.find("services", &it.key).is_none());
    let added: Vec<&YamlEntry> = later.section("services").iter().filter(is_new).collect();
    // An override beside the first file is meant to change what that file includes.
    if later.is_override && (added.is_empty() || earlier.iter().any(|it| it.file.parent() == later.file.parent())) {
        return;
    }
    let name = later.file.file_name().unwrap_or_default().to_string_lossy();
    let is_application = !later.is_override || ["compose.y", "docker-compose.y"].iter().any(|it| name.starts_with(it));
    for other in earlier.iter().filter(|it| it.file.parent() != later.file.parent()) {
        let (first, second) = (other.file.display(), later.file.display());
        // Two files can include the same third one.
        let twin = |section, entry: &YamlEntry| other.find(section, &entry.key).filter(|it| it.at != entry.value.at);
        for entry in later.section("services").iter().filter(|it| is_application && it.value.get("image").is_some()) {
            if twin("services", entry).is_some_and(|it| it.get("image").is_some()) {
                let message =
                    format!("{first} and {second} both have a service `{}`, and would get only one", entry.key);
                let hint = "rename it in one of them, or give each file a service of its own in the spec";
                log.error_if_new(&entry.at, CODE, message, hint);
            }
        }
        let is_private = |it: &YamlNode| it.get("name").is_none() && it.get("external").is_none();
        for entry in later.section("volumes").iter().filter(|it| is_private(&it.value)) {
            if twin("volumes", entry).is_some_and(is_private) {
                let message =
                    format!("{first} and {second} both have a volume `{}`, and would share its data", entry.key);
                log.error_if_new(
                    &entry.at,
                    CODE,
                    message,
                    "rename it in one of them; to share it, declare it only once",
                );
            }
        }
        let taken: Vec<PathBuf> = other.section("services").iter().flat_map(written_folders).map(|it| it.0).collect();
        for (path, line) in added.iter().filter(|_| later.is_override).flat_map(|it| written_folders(it)) {
            if taken.iter().any(|it| it.starts_with(&path) || path.starts_with(it)) {
                let message = format!("{first} and {second} would both write to ./{}", path.display());
                let hint = format!(
                    "remove {second} from `overrides`, and add `include: [{second}]` to {first}, so that each keeps its own folder"
                );
                log.error_if_new(&line.at, CODE, message, hint);
            }
        }
    }
}

/// The relative paths to which a service may write, each with its item in `volumes`.
fn written_folders(service: &YamlEntry) -> impl Iterator<Item = (PathBuf, &YamlNode)> {
    service.value.get("volumes").map_or(&[][..], YamlNode::items).iter().filter_map(|item| {
        let (source, is_read_only) = match item.text() {
            Some(text) => (text.split(':').next()?, text.split([':', ',']).skip(2).any(|it| it == "ro")),
            None => (item.get("source")?.text()?, item.get("read_only").is_some_and(|it| it.is_text("true"))),
        };
        Some((inside(Path::new(""), source).filter(|_| source.starts_with('.') && !is_read_only)?, item))
    })
}
