//! The edits that put the addresses of the spec into the files of the nodes.

use std::collections::BTreeSet;

use super::state::{StoredAddresses, desired_links, known, links_in, text_of};
use super::store;
use crate::features::lockstep::program as lockstep;
use crate::model::{Blocked, Command, Difference, NodeName};
use crate::observed::addresses::managed_names;
use crate::tools::corosync::links::{self, Link};
use crate::tools::corosync::{self};
use crate::tools::{MARK, guard, node};

pub(crate) struct AddressEdit<'a> {
    pub(crate) node: &'a NodeName,
    pub(crate) path: String,
    pub(crate) why: Vec<Difference>,
    pub(crate) command: Command,
}

impl<'a> StoredAddresses<'a> {
    /// Empty if all nodes that answer have the addresses of the spec.
    pub(crate) fn edits(&self) -> Result<Vec<AddressEdit<'a>>, Blocked> {
        let mut edits = Vec::new();
        for (node, store) in &self.stores {
            edits.extend([self.hosts(node), Ok(self.glusterd(node))]);
            if self.cx.spec.has_manager() {
                edits.extend([self.corosync(node), self.guard(node)]);
                edits.extend(store.volumes.keys().map(|volume| self.lockstep(node, volume)));
            }
        }
        edits.into_iter().filter_map(Result::transpose).collect()
    }

    /// Other names stay, until `apply` sees that nothing uses them.
    fn hosts(&self, node: &'a NodeName) -> Result<Option<AddressEdit<'a>>, Blocked> {
        let (cx, cluster) = (self.cx, self.cx.spec.cluster.as_str());
        let block = node::hosts_block(&known(cx.query(node, &node::hosts_file()))?, cluster).unwrap_or_default();
        let (mut lines, mut why) = (block.lines().map(str::to_owned).collect::<Vec<_>>(), Vec::new());
        for (name, ip) in managed_names(cx) {
            let line = format!("{ip}\t{name}");
            if !lines.contains(&line) {
                lines.retain(|old| old.split('\t').nth(1) != Some(name));
                lines.push(line);
                why.push(Difference::new(name, ip.to_string()));
            }
        }
        let command = node::write_hosts(cluster, &(lines.join("\n") + "\n"));
        Ok((!why.is_empty()).then(|| AddressEdit { node, path: "/etc/hosts".to_owned(), why, command }))
    }

    fn glusterd(&self, node: &'a NodeName) -> Option<AddressEdit<'a>> {
        let spec = self.cx.spec;
        let change = |(moved, old): (&NodeName, &str)| Difference::changed(moved.as_str(), old, spec.storage_of(moved));
        let mut why: Vec<Difference> = self.moved(node).into_iter().map(change).collect();
        if self.stores[node].is_unfinished {
            why.push(Difference::state("last change", "interrupted", "complete"));
        }
        let command = store::rewrite(self.by_uuid.iter().map(|(uuid, node)| (uuid, spec.storage_of(node))));
        (!why.is_empty()).then(|| AddressEdit { node, path: store::FOLDER.to_owned(), why, command })
    }

    fn corosync(&self, node: &'a NodeName) -> Result<Option<AddressEdit<'a>>, Blocked> {
        let (now, desired) = (links_in(&text_of(self.cx, node, corosync::CONF)?), desired_links(self.cx));
        let list = |link: Option<&Link>| {
            link.map_or("none".to_owned(), |it| it.values().cloned().collect::<Vec<_>>().join(", "))
        };
        let changed: BTreeSet<&u8> =
            now.keys().chain(desired.keys()).filter(|n| now.get(n) != desired.get(n)).collect();
        let change = |n| Difference::changed(format!("link {n}"), list(now.get(n)), list(desired.get(n)));
        let edit = self.file(node, corosync::CONF, |text| Some(links::replace(text, &desired)))?;
        Ok(edit.map(|edit| AddressEdit { why: changed.into_iter().map(change).collect(), ..edit }))
    }

    fn guard(&self, node: &'a NodeName) -> Result<Option<AddressEdit<'a>>, Blocked> {
        let store = &self.stores[node];
        let other_host = |volume: &str, here: &str| {
            let bricks = store.volumes.get(volume)?;
            let own = bricks.iter().position(|it| Some(&it.uuid) == store.own.as_ref() && it.path == here)?;
            // Only sets of two have a guard.
            Some(self.cx.spec.storage_of(self.by_uuid.get(&bricks.get(own ^ 1)?.uuid)?))
        };
        self.file(node, guard::UNIT_FILE, |text| guard::with_hosts(text, other_host))
    }

    fn lockstep(&self, node: &'a NodeName, volume: &str) -> Result<Option<AddressEdit<'a>>, Blocked> {
        self.file(node, &lockstep::unit_file(volume), |text| lockstep::with_hosts(text, |name| self.host_of(name)))
    }

    /// Edits a file if bricklayer has written it.
    fn file(
        &self,
        node: &'a NodeName,
        path: &str,
        edit: impl FnOnce(&str) -> Option<String>,
    ) -> Result<Option<AddressEdit<'a>>, Blocked> {
        let old = text_of(self.cx, node, path)?;
        if !old.starts_with(MARK) {
            return Ok(None);
        }
        let why = vec![Difference::file(path, true)];
        let new = edit(&old).filter(|new| *new != old);
        Ok(new.map(|new| AddressEdit { node, path: path.to_owned(), why, command: node::write(path, &new) }))
    }
}
