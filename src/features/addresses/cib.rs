//! The storage addresses in Pacemaker's configuration: in the heal gates, and in the options of mounts.

use std::collections::BTreeSet;

use super::state::StoredAddresses;
use crate::desired::pacemaker_ids;
use crate::model::{Difference, VolumeName};
use crate::tools::mount::{BACKUP_SERVERS, backup_servers};
use crate::tools::pacemaker::Cib;
use crate::tools::xml::Element;

impl StoredAddresses<'_> {
    /// The configuration with the addresses of the spec, and what changes in it.
    pub(crate) fn in_cib(&self, cib: &Cib) -> (Element, Vec<Difference>) {
        let (mut configuration, mut why) = (Element::clone(&cib.configuration), Vec::new());
        let mut edit_list = |id: &str, name: &str, separator: &str, edit: &dyn Fn(&str) -> Option<String>| {
            let Some(old) = cib.parameter(id, name) else { return };
            let items = old.split(separator).map(|item| edit(item).unwrap_or_else(|| item.to_owned()));
            let new = items.collect::<Vec<_>>().join(separator);
            if new != old {
                set_parameter(&mut configuration, id, name, &new);
                why.push(Difference::changed(format!("{id} {name}"), old, new));
            }
        };
        for volume in self.cx.spec.volumes.keys() {
            edit_list(&pacemaker_ids::gate(volume), "hosts", " ", &|pair| {
                let (node, _) = pair.split_once('=')?;
                Some(format!("{node}={}", self.host_of(node)?))
            });
            for mount in cib.mounts_of(volume.as_str()).into_iter().map(Element::id) {
                let servers = cib.parameter(mount, "directory").and_then(|path| self.backup_servers(volume, path));
                edit_list(mount, "options", ",", &|it| servers.clone().filter(|_| it.starts_with(BACKUP_SERVERS)));
            }
        }
        (configuration, why)
    }

    /// The option for the mount of the spec at `path`.
    fn backup_servers(&self, volume: &VolumeName, path: &str) -> Option<String> {
        let spec = self.cx.spec;
        let mount = spec.mounts.values().find(|mount| mount.path.as_str() == path)?;
        let configured = mount.options.iter().find(|option| option.starts_with(BACKUP_SERVERS)).cloned();
        let bricks = self.stores.values().find_map(|store| store.volumes.get(volume.as_str()))?;
        let nodes: BTreeSet<_> = bricks.iter().filter_map(|brick| self.by_uuid.get(&brick.uuid)).collect();
        configured.or_else(|| Some(backup_servers(nodes.into_iter().map(|node| spec.storage_of(node)))))
    }
}

fn set_parameter(element: &mut Element, id: &str, name: &str, value: &str) {
    if element.name != "primitive" || element.id() != id {
        return element.children.iter_mut().for_each(|child| set_parameter(child, id, name, value));
    }
    let sets = element.children.iter_mut().filter(|child| child.name == "instance_attributes");
    for pair in sets.flat_map(|set| &mut set.children).filter(|pair| pair.get("name") == Some(name)) {
        pair.attributes.insert("value".to_owned(), value.to_owned());
    }
}
