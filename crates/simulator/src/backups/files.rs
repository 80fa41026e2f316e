//! Simulates the search for a path in the backups, and its restore. Names must be typed exactly.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::installation::Installation;
use super::state::RemoteRepository;

/// The rest of each file at or below `path` that existed at this time.
fn files_below<'a>(repository: &'a RemoteRepository, path: &'a str, at: u64) -> impl Iterator<Item = &'a str> {
    let present = repository.files.iter().filter(move |(_, deleted)| deleted.is_none_or(|deleted| at < deleted));
    present.filter_map(move |(file, _)| {
        let rest = file.strip_prefix(path)?;
        if path.is_empty() || rest.is_empty() { Some(rest) } else { rest.strip_prefix('/') }
    })
}

/// A simulated file never changes, so the names in a folder are its fingerprint.
fn describe(repository: Option<&RemoteRepository>, (name, at): (String, u64), paths: &[&str]) -> Value {
    let describe = |path: &&str| {
        let files: Vec<_> = files_below(repository?, path, at).collect();
        let (kind, count) = if files == [""] { ("file", None) } else { ("folder", Some(files.len())) };
        let fingerprint = files.join("\n");
        let found =
            json!({"path": path, "kind": kind, "modified": 0, "size": 0, "files": count, "fingerprint": fingerprint});
        (path.is_empty() || !files.is_empty()).then_some(found)
    };
    json!({"name": name, "found": paths.iter().map(describe).collect::<Vec<_>>()})
}

impl Installation<'_> {
    pub(super) fn stored_versions(&self, paths: &[&str]) -> Result<String, String> {
        let repository = self.open()?.ok_or("the repository does not exist")?;
        let copies = repository.backups.iter().map(|it| describe(Some(repository), (self.label(*it), it.0), paths));
        Ok(format!("{}\n", json!({"now": self.now(), "copies": copies.collect::<Value>()})))
    }

    pub(super) fn current_versions(&self, paths: &[&str]) -> Result<String, String> {
        self.volume_id()?;
        let copy = describe(self.world.backups.repositories.get(&self.location()), (String::new(), self.now()), paths);
        Ok(format!("{}\n", json!({"now": self.now(), "copies": [copy]})))
    }

    pub(super) fn search(&self, label: &str, paths: &[&str], lists: bool) -> Result<String, String> {
        let repository = self.open()?.ok_or("the repository does not exist")?;
        let last = repository.backups.iter().position(|it| self.label(*it) == label);
        let backups = &repository.backups[..=last.ok_or(format!("the repository no longer has backup {label}"))?];
        let find = |path: &&str| {
            let has_it =
                |(at, _): &&(u64, bool)| path.is_empty() || files_below(repository, path, *at).next().is_some();
            let backup = backups.iter().rfind(has_it)?;
            let entry = |rest| match str::split_once(rest, '/') {
                Some((folder, _)) => (folder, ("folder", None)),
                None if rest.is_empty() => (path.rsplit('/').next().unwrap_or(path), ("file", Some(0))),
                None => (rest, ("file", Some(0))),
            };
            let names: BTreeMap<_, _> = files_below(repository, path, backup.0).filter(|_| lists).map(entry).collect();
            let entries = names.into_iter().map(|(name, (kind, size))| {
                json!({"name": name, "kind": kind, "size": size, "modified": "2026-01-01T00:00:00Z"})
            });
            Some(json!({"label": self.label(*backup), "path": path, "entries": entries.collect::<Value>()}))
        };
        Ok(format!("{}\n", json!(paths.iter().map(find).collect::<Vec<_>>())))
    }

    pub(super) fn put_back(&mut self, path: &str, note: &str, is_share: bool) -> Result<String, String> {
        self.volume_id()?;
        let (now, repository) = (self.now(), self.repository_mut()?);
        let (folder, name) = path.split_at(path.rfind('/').map_or(0, |at| at + 1));
        let is_file = repository.files.contains_key(path);
        let (stem, extension) = name.split_at(name.rfind('.').filter(|at| is_file && *at > 0).unwrap_or(name.len()));
        let folder = if is_share { format!("{path}/") } else { folder.to_owned() };
        let noted = |count: u32| {
            let count = if count > 1 { format!(", {count}") } else { String::new() };
            format!("{folder}{stem} ({note}{count}){extension}")
        };
        let mut names = std::iter::once(path.to_owned()).chain((1..u32::MAX).map(noted));
        let placed = names.find(|it| files_below(repository, it, now).next().is_none()).unwrap_or_default();
        let restored = files_below(repository, path, 0).map(|rest| format!("{placed}/{rest}"));
        let restored: Vec<_> = restored.map(|file| (file.trim_end_matches('/').to_owned(), None)).collect();
        repository.files.extend(restored);
        Ok(json!(placed).to_string())
    }
}
