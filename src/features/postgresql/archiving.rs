//! The settings with which PostgreSQL archives its write-ahead log (WAL).

use std::collections::BTreeMap;

use crate::desired::Spec;
use crate::desired::resources::postgresql::Postgresql;
use crate::features::backups::program::FILE;
use crate::model::{BackupName, ServiceName};

/// The command after a backup was removed. Turning `archive_mode` off would need a restart, and until then the WAL
/// would fill the volume. The file makes a backup that is added later begin with a full one.
const DISCARD: &str = "touch bricklayer-archive-gap # bricklayer has no backup of this database";
const PUSH: &str = "pgbackrest-push %p";

/// The backup that a server archives to, by the text of its `postgresql.conf`.
pub(super) fn backup_in(config: &str) -> Option<BackupName> {
    let name = command_in(config)?.strip_prefix(FILE)?.strip_suffix(PUSH)?;
    BackupName::new(name.trim()).ok()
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
    let push = |name: &BackupName| format!("{FILE} {name} {PUSH}");
    let job = spec.backups.iter().find(|(_, backup)| backup.service.as_ref() == Some(service));
    let command = match (job, current.and_then(backup_in)) {
        (Some((name, _)), _) => push(name),
        _ if ["archive_mode", "archive_command"].iter().any(|it| database.sets(it)) => return BTreeMap::new(),
        (None, Some(name)) if !spec.absent.backups.contains(&name) && !spec.backups.contains_key(&name) => push(&name),
        (None, Some(_)) => DISCARD.to_owned(),
        (None, None) if current.and_then(command_in) == Some(DISCARD) => DISCARD.to_owned(),
        (None, None) => return BTreeMap::new(),
    };
    let timeout = (command != DISCARD && !database.sets("archive_timeout")).then(|| ("archive_timeout", "1min".into()));
    let all = [("archive_mode", "on".to_owned()), ("archive_command", command)].into_iter().chain(timeout);
    all.map(|(name, value)| (name.to_owned(), value)).collect()
}
