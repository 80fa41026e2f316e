//! The key `storage` of a service: a volume on the `disk` of each node, and its mount with an image.

use super::{Expansion, ValuesAt, is_absent, take_from_each};
use crate::desired::sections::images::{ImageSize, Storage};
use crate::desired::sections::nodes::Disk;
use crate::model::{MountName, Position, ServiceName, SpecPath, SubjectKind, VolumeName};
use crate::spec::yaml_tree::{YamlEntry, YamlMap, YamlNode, YamlValue};

/// The default `dataDir` of each type of database, below the mount.
const DATA_DIRECTORIES: [(&str, &str); 2] = [("postgresql", "pgsql"), ("mariadb", "mysql")];

struct NodeDisk {
    node: String,
    at: Position,
    /// `None` after an error. The brick then gets some valid path, so that the error causes no others.
    disk: Option<Disk>,
}

impl Expansion {
    pub(super) fn storage(&mut self, root: &mut YamlMap) {
        let (written, services) = (take_from_each(root, "nodes", "disk"), take_from_each(root, "services", "storage"));
        let nodes = root.get("nodes").map_or(&[][..], |it| it.value.entries()).iter();
        let nodes: Vec<String> = nodes.filter(|it| !is_absent(&it.value)).map(|it| it.key.clone()).collect();
        let mut disks = Vec::new();
        for (node, entry) in written.into_iter().filter(|(node, _)| nodes.contains(node)) {
            let disk = self.read(SpecPath::of(["nodes", &node, "disk"]), &entry);
            disks.push(NodeDisk { node, at: entry.value_position().clone(), disk });
        }
        let Some((first, entry)) = services.first() else { return };
        if !(2..=3).contains(&disks.len()) {
            let message = format!("`storage` needs two or three nodes with a `disk`, not {}", disks.len());
            let hint = match nodes.iter().find(|node| disks.iter().all(|it| it.node != **node)) {
                _ if disks.len() > 3 => {
                    "remove `disk` from the other nodes, or write `volumes` and `mounts`".to_owned()
                }
                Some(node) => format!("name the folder for the data of each: `{node}: {{disk: /data1, …}}`"),
                None => "add a second node to `nodes`".to_owned(),
            };
            self.error((&entry.at, SpecPath::of(["services", first, "storage"])), "storage-disks", message, hint);
            self.invalid.extend(services.iter().map(|(name, _)| SpecPath::of(["volumes", name])));
            let stand_in = |node: &String| NodeDisk { node: node.clone(), at: entry.at.clone(), disk: None };
            disks = nodes.iter().take(2).map(stand_in).collect();
        }
        for (name, entry) in &services {
            self.add_storage(root, (name, entry), &disks);
        }
    }

    fn add_storage(&mut self, root: &mut YamlMap, (name, entry): (&str, &YamlEntry), disks: &[NodeDisk]) {
        let at = ValuesAt(entry.value_position());
        let image = match self.read(SpecPath::of(["services", name, "storage"]), entry) {
            Some(Storage(_)) if matches!(entry.value.value, YamlValue::Map(_)) => entry.value.clone(),
            read => at.map([("size", at.word(read.map_or(ImageSize::of_bytes(1 << 30), |it| it.0.size).to_string()))]),
        };
        let (service, name) = (name, &*self.storage_name(name, entry));
        let bricks = at.node(YamlValue::List(disks.iter().map(|disk| brick(disk, name)).collect()));
        let volume = [("replica", at.word(disks.len().to_string())), ("bricks", bricks)];
        self.add_object(root, (SubjectKind::Volume, name), at, volume, None);

        let is_removed = root.get("services").and_then(|it| it.value.get(service)).is_some_and(is_absent);
        // A volume with another `state` is one that the user keeps.
        let volume = root.get("volumes").and_then(|it| it.value.get(name));
        if is_removed && volume.is_none_or(|it| it.get("state").is_none() || is_absent(it)) {
            self.removed_storage.extend(VolumeName::new(name).ok());
        }
        let mount = [("volume", at.word(name)), ("image", image)];
        let state = is_removed.then(|| ("state", at.word("absent")));
        let defaults = [("path", at.word(format!("/srv/{name}")))].into_iter().chain(state);
        self.add_object(root, (SubjectKind::Mount, name), at, mount, defaults);

        let path = root.get("mounts").and_then(|it| it.value.get(name)?.get("path")?.text());
        let path = path.unwrap_or("/srv").trim_end_matches('/').to_owned();
        let service = root.value_mut("services").and_then(|it| it.as_map_mut()?.value_mut(service)?.as_map_mut());
        if let Some(service) = service {
            _ = service.add(at.entry("resources", at.node(YamlValue::List(Vec::new()))));
            if let Some(YamlNode { value: YamlValue::List(resources), .. }) = service.value_mut("resources") {
                use_mount(resources, name, &path, at);
            }
        }
    }

    /// The name of the service. If a volume or a mount cannot have that, some valid name, so that it causes one error.
    fn storage_name(&mut self, service: &str, entry: &YamlEntry) -> String {
        if VolumeName::new(service).is_ok() && MountName::new(service).is_ok() {
            return service.to_owned();
        }
        if ServiceName::new(service).is_ok() {
            let message = format!("the storage of a service gets its name, which cannot be `{service}`");
            let hint = format!("rename the service to `{}`", service.trim_start_matches('_').replace('.', "-"));
            self.error((&entry.at, SpecPath::of(["services", service, "storage"])), "storage-name", message, hint);
        }
        let name = format!("line-{}-{}", entry.at.line, entry.at.column);
        self.invalid.push(SpecPath::of(["volumes", &name]));
        name
    }

    /// Adds a volume or a mount. The spec can have an entry for it too, with any key that is not among `fixed`.
    fn add_object<'k>(
        &mut self,
        root: &mut YamlMap,
        (kind, name): (SubjectKind, &str),
        at: ValuesAt<'_>,
        fixed: [(&'k str, YamlNode); 2],
        defaults: impl IntoIterator<Item = (&'k str, YamlNode)>,
    ) {
        let section = format!("{kind}s");
        let Some(object) = at.map_in(root, &section).and_then(|all| at.map_in(all, name)) else { return };
        if let Some(own) = fixed.iter().find_map(|(key, _)| object.get(key)) {
            let message = format!("`storage` of service {name} already sets `{}` of {kind} {name}", own.key);
            let hint = format!("remove either `{name}` from `{section}`, or `storage` from the service");
            self.error((&own.at, SpecPath::of([&section, name, &own.key])), "storage-conflict", message, hint);
            self.invalid.push(SpecPath::of([&section, name]));
        }
        let defaults = defaults.into_iter().filter(|(key, _)| object.get(key).is_none());
        let added = at.map(fixed.into_iter().chain(defaults));
        self.note(kind, name, &added);
        for entry in added.entries() {
            _ = object.add(entry.clone());
        }
    }
}

fn brick(NodeDisk { node, at, disk }: &NodeDisk, service: &str) -> YamlNode {
    let (at, folder) = (ValuesAt(at), disk.as_ref().map_or("/unread", |it| it.path.as_str().trim_end_matches('/')));
    let path = format!("{folder}/{service}");
    match disk.as_ref().and_then(|it| it.device.as_ref()) {
        Some(device) => {
            at.map([("node", at.word(node)), ("path", at.word(path)), ("device", at.word(device.as_str()))])
        }
        None => at.word(format!("{node}:{path}")),
    }
}

/// Lists the mount before the first resource that can have files, and puts the databases on it.
fn use_mount(resources: &mut Vec<YamlNode>, name: &str, path: &str, at: ValuesAt<'_>) {
    let is_own = |mount: &YamlNode| mount.get("name").unwrap_or(mount).is_text(name);
    if !resources.iter().any(|resource| resource.get("mount").is_some_and(is_own)) {
        let addresses = resources.iter().take_while(|resource| resource.get("ip").is_some()).count();
        resources.insert(addresses, at.map([("mount", at.word(name))]));
    }
    for resource in resources.iter_mut().filter_map(YamlNode::as_map_mut) {
        for (key, folder) in DATA_DIRECTORIES {
            if let Some(database) = resource.get(key).is_some().then(|| at.map_in(resource, key)).flatten() {
                _ = database.add(at.entry("dataDir", at.word(format!("{path}/{folder}"))));
            }
        }
    }
}
