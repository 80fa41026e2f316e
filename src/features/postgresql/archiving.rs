//! The settings with which PostgreSQL archives its write-ahead log (WAL).

use std::collections::{BTreeMap, BTreeSet};

use crate::desired::Spec;
use crate::desired::resources::postgresql::Postgresql;
use crate::features::backups::program::FILE;
use crate::model::{BackupName, ServiceName};

/// The command after a backup was removed. Turning `archive_mode` off would need a restart, and until then the WAL
/// would fill the volume. The file makes a backup that is added later begin with a full one.
const DISCARD: &str = "touch bricklayer-archive-gap # bricklayer has no backup of this database";
const PUSH: &str = "pgbackrest-push %p";

/// The backups that a server archives to, by the text of its `postgresql.conf`.
pub(super) fn backups_in(config: &str) -> Vec<BackupName> {
    let (first, further) =
        command_in(config).and_then(|it| it.strip_prefix(FILE)?.split_once(PUSH)).unwrap_or_default();
    first.split(' ').chain(further.split(' ')).filter_map(|name| BackupName::new(name).ok()).collect()
}

/// The backups that a server should archive to, if it now archives to `running`.
pub(super) fn desired_backups(spec: &Spec, service: &ServiceName, running: &[BackupName]) -> BTreeSet<BackupName> {
    let own = spec.backups.iter().filter(|(_, backup)| backup.service.as_ref() == Some(service));
    let mut names: BTreeSet<BackupName> = own.map(|(name, _)| name.clone()).collect();
    let is_omitted = |name: &&BackupName| !spec.absent.backups.contains(*name) && !spec.backups.contains_key(*name);
    // A backup with a new name replaces the omitted ones, whose repositories may be gone.
    if names.iter().all(|name| running.contains(name)) {
        names.extend(running.iter().filter(is_omitted).cloned());
    }
    names
}

fn command_in(config: &str) -> Option<&str> {
    config.lines().find_map(|line| line.strip_prefix("archive_command = '")?.strip_suffix('\''))
}

/// The settings to add to those of the spec. `current` is the `postgresql.conf` on the node, from which a backup that
/// the spec omits keeps its settings.
pub(crate) fn settings(
    spec: &Spec,
    (service, database): (&ServiceName, &Postgresql),
    current: Option<&str>,
) -> BTreeMap<String, String> {
    let has_backup = spec.backups.values().any(|backup| backup.service.as_ref() == Some(service));
    if !has_backup && ["archive_mode", "archive_command"].iter().any(|it| database.sets(it)) {
        return BTreeMap::new();
    }
    let running = current.map(backups_in).unwrap_or_default();
    let backups = desired_backups(spec, service, &running);
    let mut names = backups.iter().map(BackupName::as_str);
    let command = match names.next() {
        Some(first) => [FILE, first, PUSH].into_iter().chain(names).collect::<Vec<_>>().join(" "),
        None if !running.is_empty() || current.and_then(command_in) == Some(DISCARD) => DISCARD.to_owned(),
        None => return BTreeMap::new(),
    };
    let timeout = (command != DISCARD && !database.sets("archive_timeout")).then(|| ("archive_timeout", "1min".into()));
    let all = [("archive_mode", "on".to_owned()), ("archive_command", command)].into_iter().chain(timeout);
    all.map(|(name, value)| (name.to_owned(), value)).collect()
}
