//! The configurations through which a running Corosync gets from its links to those of the spec.

use std::collections::btree_map::Entry;

use crate::model::NodeName;
use crate::observed::addresses::is_same_address;
use crate::observed::corosync::CorosyncState;
use crate::tools::corosync::Cmap;
use crate::tools::corosync::links::{self, Link, Links};

/// The number of the link that carries the cluster while the others are replaced. A spec has at most two.
pub(super) const SPARE: u8 = 2;

/// One configuration on the way.
pub(super) struct Hop {
    /// The word in the IDs of its steps.
    pub(super) name: &'static str,
    pub(super) summary: &'static str,
    pub(super) links: Links,
    /// A link that stays while others go. It must be connected first.
    pub(super) relies_on: Option<u8>,
}

/// The remaining configurations, of which the last is that of the spec. Empty if one reload is enough.
///
/// A node that has booted between the write and the reload is one hop ahead, so the node that is furthest behind counts.
pub(super) fn of_cluster(state: &CorosyncState<'_>) -> Vec<Hop> {
    let desired = links::of(&state.desired);
    let running = state.running().filter(|(name, _)| state.nodes[name].is_ours());
    let of_node = |(name, cmap): (&NodeName, &Cmap)| {
        route(links::of(&cmap.keys), &desired, |old, new| changed_address(state, name, old, new).is_some())
    };
    running.map(of_node).max_by_key(Vec::len).unwrap_or_default()
}

/// A node that has another address in the `new` link, with both addresses. Another name for an address is no change.
pub(super) fn changed_address<'l>(
    state: &CorosyncState<'_>,
    viewer: &NodeName,
    old: &'l Link,
    new: &'l Link,
) -> Option<(&'l String, &'l String, &'l String)> {
    let mut pairs = old.iter().filter_map(|(node, old)| Some((node, old, new.get(node)?)));
    pairs.find(|(_, old, new)| !is_same_address(state.cx, viewer, old, new))
}

fn route(mut now: Links, desired: &Links, differs: impl Fn(&Link, &Link) -> bool) -> Vec<Hop> {
    let mut hops = Vec::new();
    let Some(first) = desired.get(&0) else { return hops };
    let mut hop =
        |name, summary, links: &Links, relies_on| hops.push(Hop { name, summary, links: links.clone(), relies_on });
    let is_changed = |(number, link): (&u8, &Link)| desired.get(number).is_some_and(|new| differs(link, new));
    if now.iter().any(is_changed) {
        if now.get(&SPARE).is_some_and(|spare| differs(spare, first)) {
            now.remove(&SPARE);
            hop("abandon", "remove the temporary link of an earlier run", &now, now.keys().next().copied());
        }
        if let Entry::Vacant(spare) = now.entry(SPARE) {
            spare.insert(first.clone());
            hop("bridge", "add a temporary link with the new addresses", &now, None);
        }
        now.retain(|number, link| *number == SPARE || (desired.contains_key(number) && !is_changed((number, link))));
        hop("old", "remove the links with the old addresses", &now, Some(SPARE));
    }
    if let Some(spare) = now.get(&SPARE).cloned() {
        if desired.keys().any(|number| !now.contains_key(number)) {
            now.clone_from(desired);
            now.insert(SPARE, spare);
            hop("new", "add the links of the spec", &now, None);
        }
        hop("end", "remove the temporary link", desired, Some(0));
    }
    hops
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each link is a digit for its number and a letter for its addresses.
    fn hops(now: &str, desired: &str) -> Vec<String> {
        let link = |word: &str| (word.as_bytes()[0] - b'0', Link::from([("node".to_owned(), word[1..].to_owned())]));
        let read = |text: &str| text.split(' ').map(link).collect::<Links>();
        let word = |(number, link): (&u8, &Link)| format!("{number}{}", link["node"]);
        let route = route(read(now), &read(desired), |old, new| old != new);
        route.iter().map(|hop| hop.links.iter().map(word).collect::<Vec<_>>().join(" ")).collect()
    }

    #[test]
    fn no_reload_changes_the_addresses_of_a_link_or_removes_all_links() {
        assert_eq!(hops("0a", "0b 1a"), ["0a 2b", "2b", "0b 1a 2b", "0b 1a"]);
        assert_eq!(hops("0a 1s", "0b 1s"), ["0a 1s 2b", "1s 2b", "0b 1s 2b", "0b 1s"]);
        assert_eq!(hops("0a 2b", "0c"), ["0a", "0a 2c", "2c", "0c 2c", "0c"]);
        assert_eq!(hops("0a 2b", "0a"), ["0a"]);
        assert_eq!(hops("2b", "0a"), ["0a 2b", "0a"]);
        assert!(hops("0a", "0a 1b").is_empty());
    }
}
