//! The key `services` of a backup: a backup for the database and for the files of each service.

use std::collections::BTreeMap;

use super::{Expansion, ValuesAt, is_absent, take_from_each};
use crate::desired::database::DatabaseFiles;
use crate::desired::sections::backups::BackedUpServices;
use crate::desired::{Resource, Service};
use crate::model::{BackupName, ServiceName, SpecPath, SubjectKind, did_you_mean};
use crate::spec::yaml_deserializer;
use crate::spec::yaml_tree::{YamlEntry, YamlMap, YamlNode};

/// One backup of a service.
struct BackupSource {
    /// What follows the name of the entry.
    suffix: String,
    /// `service` or `volume`, and its value.
    key: (&'static str, String),
    is_database: bool,
}

impl Expansion {
    pub(super) fn backups(&mut self, root: &mut YamlMap) {
        let mut generated = BTreeMap::new();
        for (name, key) in take_from_each(root, "backups", "services") {
            // The reader reports such a name.
            if BackupName::new(&*name).is_err() {
                continue;
            }
            let Some(entry) = section(root).and_then(|all| all.remove(&name)) else { continue };
            let at = ValuesAt(key.value_position());
            for service in self.chosen_services(root, &entry, &key) {
                for source in sources(root, &service) {
                    let is_removed = is_absent(&service.value) || is_absent(&entry.value);
                    let own =
                        if is_removed { ("state", at.word("absent")) } else { (source.key.0, at.word(source.key.1)) };
                    let (name, mut backup) = (format!("{name}-{}", source.suffix), at.map([own]));
                    let shown = backup.clone();
                    if is_removed && BackupName::new(&*name).is_err() {
                        continue;
                    }
                    if BackupName::new(&*name).is_err() || generated.contains_key(&name) {
                        self.refuse_name((&entry.key, at), &name, &service.key, generated.get(&name));
                        continue;
                    }
                    generated.insert(name.clone(), service.key.clone());
                    let is_shared = |it: &&YamlEntry| !source.is_database || !["before", "stop"].contains(&&*it.key);
                    for shared in entry.value.entries().iter().filter(is_shared) {
                        _ = backup.as_map_mut().map(|it| it.add(shared.clone()));
                    }
                    // An entry that the user has written under this name takes precedence.
                    let backup = YamlEntry { key: name.clone(), value: backup, ..entry.clone() };
                    if section(root).is_some_and(|all| all.add(backup).is_ok()) {
                        self.note(SubjectKind::Backup, &name, &shown);
                    }
                }
            }
        }
    }

    /// Reports that the backup of `service` cannot have `name`, which can be that of the `other` service.
    fn refuse_name(&mut self, (entry, at): (&str, ValuesAt<'_>), name: &str, service: &str, other: Option<&String>) {
        let (message, hint) = match other {
            Some(other) => (
                format!("services {other} and {service} would both get the backup {name}"),
                "give one of them an entry with another name",
            ),
            // The name of the service has an error of its own.
            None if !self.invalid.is_empty() || ServiceName::new(service).is_err() => return,
            None => (
                format!("the backup of service {service} cannot have the name `{name}`"),
                "shorten the name of this entry, or write one with `service` for it",
            ),
        };
        let hint = format!("{hint}, and list the others in `services`");
        self.error((at.0, SpecPath::of(["backups", entry, "services"])), "backup-name", message, hint);
    }

    fn chosen_services(&mut self, root: &YamlMap, backup: &YamlEntry, key: &YamlEntry) -> Vec<YamlEntry> {
        let (at, path) = (key.value_position(), SpecPath::of(["backups", &backup.key, "services"]));
        let all = root.get("services").map_or(&[][..], |it| it.value.entries());
        if let Some(other) = ["service", "volume"].iter().find(|it| backup.value.get(it).is_some()) {
            let message = format!("a backup has either `services` or `{other}`");
            self.error((at, path), "backup-source", message, "remove one of them".to_owned());
            return Vec::new();
        }
        let names = match self.read(path.clone(), key) {
            Some(BackedUpServices::All) => return all.to_vec(),
            Some(BackedUpServices::Listed(names)) => names,
            None => return Vec::new(),
        };
        let mut chosen = Vec::new();
        for name in names {
            let (message, hint) = match all.iter().find(|it| it.key == name.as_str()) {
                Some(service) if is_absent(&service.value) || read(service).is_none_or(|it| has_mount(&it)) => {
                    chosen.push(service.clone());
                    continue;
                }
                Some(_) => (format!("service {name} has no storage"), "remove it from the list".to_owned()),
                None if name.as_str() == "all" => ("there is no service `all`".into(), "write `services: all`".into()),
                None => {
                    let hint = did_you_mean(name.as_str(), all.iter().map(|it| &*it.key), "add it to `services`");
                    (format!("there is no service `{name}`"), hint)
                }
            };
            self.error((at, path.clone()), "backup-source", message, hint);
        }
        chosen
    }
}

fn section(root: &mut YamlMap) -> Option<&mut YamlMap> {
    root.value_mut("backups").and_then(YamlNode::as_map_mut)
}

/// `None` for an invalid service, which the reader reports.
fn read(service: &YamlEntry) -> Option<Service> {
    yaml_deserializer::read(service).ok()
}

fn has_mount(service: &Service) -> bool {
    service.resources.iter().any(|it| matches!(it, Resource::Mount(_)))
}

fn sources(root: &YamlMap, entry: &YamlEntry) -> Vec<BackupSource> {
    let (name, Some(service)) = (&entry.key, read(entry)) else { return Vec::new() };
    let mounts =
        service.resources.iter().filter_map(|it| if let Resource::Mount(it) = it { Some(&it.name) } else { None });
    let mounts: Vec<_> = mounts.collect();
    // The other databases have no backups of their own.
    let is_server = |it: &Resource| it.as_database::<dyn DatabaseFiles>().is_some();
    let is_database = service.resources.iter().any(is_server);
    let of_service = BackupSource { suffix: name.clone(), key: ("service", name.clone()), is_database };
    match (&mounts[..], is_database) {
        ([], _) if !is_absent(&entry.value) => return Vec::new(),
        // The entry no longer shows whether the service had both a database and other files.
        ([], _) => {
            let suffix = format!("{name}-files");
            let is_free = root.get("services").is_none_or(|all| all.value.get(&suffix).is_none());
            let of_files = BackupSource { suffix, key: ("volume", name.clone()), is_database: false };
            return [of_service].into_iter().chain(is_free.then_some(of_files)).collect();
        }
        ([_], false) => return vec![of_service],
        _ => {}
    }
    let has_files = |it: &Resource| !matches!(it, Resource::Ip(_) | Resource::Mount(_)) && !is_server(it);
    let with_files = mounts.iter().filter(|_| !is_database || service.resources.iter().any(has_files));
    let of_files = with_files.filter_map(|mount| {
        let volume = root.get("mounts")?.value.get(mount.as_str())?.get("volume")?.text()?.to_owned();
        let suffix = format!("{name}-{}", if mounts.len() == 1 { "files" } else { mount.as_str() });
        Some(BackupSource { suffix, key: ("volume", volume), is_database: false })
    });
    is_database.then_some(of_service).into_iter().chain(of_files).collect()
}
