//! Imports GlusterFS mounts from `/etc/fstab`. Skips entries that are not mounted, because `apply` would mount them.

use std::collections::{BTreeMap, BTreeSet};

use super::{MountTables, SpecBuilder};
use crate::desired::Mount;
use crate::model::{AbsPath, ImportResult, ImportedElement, NodeName, VolumeName};
use crate::tools::mount::{self, FSTAB, FstabMount};

impl SpecBuilder<'_> {
    /// Imports the mounts in each node's `/etc/fstab`. Import the services first, so that their mount points are
    /// skipped.
    pub(super) fn fstab(&mut self, tables: &BTreeMap<NodeName, MountTables>) {
        let mut found: BTreeMap<FstabMount, BTreeSet<NodeName>> = BTreeMap::new();
        for (node, tables) in tables {
            let all = mount::fstab(&tables.fstab).into_iter();
            for mount in all.filter(|mount| self.why_unmanaged(mount, tables).is_none()) {
                found.entry(mount).or_default().insert(node.clone());
            }
        }
        for (mount, nodes) in found {
            let (Ok(volume), Ok(path)) = (VolumeName::new(mount.volume), AbsPath::new(mount.path)) else { continue };
            let options = mount.options.into_iter().collect();
            let nodes = (nodes.len() < self.spec.nodes.len()).then_some(nodes);
            self.add_mount(Mount { nodes, ..Mount::new(volume, path, options) });
        }
    }

    fn why_unmanaged(&self, mount: &FstabMount, tables: &MountTables) -> Option<&'static str> {
        let mut of_services = self.spec.mounts.iter().filter(|(name, _)| self.spec.is_managed(name));
        if !self.spec.volumes.contains_key(mount.volume.as_str()) {
            Some("its volume is not in the spec")
        } else if of_services.any(|(_, other)| other.path.as_str() == mount.path) {
            Some("a service mounts this path")
        } else {
            (!tables.mounted.contains(&mount.path)).then_some("it is not mounted")
        }
    }

    /// The import result for each GlusterFS line in the nodes' `/etc/fstab`.
    pub(super) fn report_fstab(&self, tables: &BTreeMap<NodeName, MountTables>) -> Vec<ImportedElement> {
        let mut elements = Vec::new();
        for (node, tables) in tables {
            for (line, text) in (1..).zip(tables.fstab.lines()) {
                let Some(mount) = mount::fstab(text).pop() else { continue };
                let is_here = |other: &&Mount| other.nodes.as_ref().is_none_or(|nodes| nodes.contains(node));
                let is_in_spec = self.spec.mounts.values().filter(is_here).any(|it| it.path.as_str() == mount.path);
                let rejected = (!is_in_spec).then_some("bricklayer does not accept its path or its options");
                let reason = self.why_unmanaged(&mount, tables).or(rejected);
                elements.push(ImportedElement {
                    file: Some(format!("{node}:{FSTAB}")),
                    line: Some(line),
                    element: format!("mount {}", mount.path),
                    result: if reason.is_some() { ImportResult::Unmanaged } else { ImportResult::Imported },
                    reason: reason.map(str::to_owned),
                });
            }
        }
        elements
    }
}
