//! Keeps the ids that nodes and resources have in the `cluster.conf` that is replaced.
//!
//! The spec alone can number them only by their position. After one is removed, that would give its id to the next one,
//! and rgmanager restarts a resource whose name has changed.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use crate::desired::{Spec, pacemaker_ids};
use crate::model::{NodeName, ServiceName};
use crate::tools::xml::Element;

/// The attributes that say which mount, export, volume or server a resource is. The others only configure it.
const IDENTIFYING: [&str; 6] = ["mountpoint", "path", "target", "vg_name", "lv_name", "config_file"];

/// The `nodeid` of each node: that in the spec, that in the `previous` file, or the first free one from its position.
pub(super) fn node_ids<'a>(spec: &'a Spec, previous: &Element) -> impl Iterator<Item = (&'a NodeName, u32)> + use<'a> {
    let elements = previous.each("clusternodes").flat_map(|nodes| nodes.each("clusternode"));
    let old: BTreeMap<&str, u32> =
        elements.filter_map(|node| Some((node.get("name")?, node.get("nodeid")?.parse().ok()?))).collect();
    let mut taken: BTreeSet<u32> = spec.nodes.values().filter_map(|node| node.id).collect();
    let mut ids = Vec::new();
    for (name, node) in &spec.nodes {
        let kept = || old.get(spec.cluster_address_of(name)).copied().filter(|id| taken.insert(*id));
        ids.push((name, node.id.or_else(kept)));
    }
    ids.into_iter().zip(1..).map(move |((name, id), position)| {
        (name, id.or_else(|| (position..=u32::MAX).find(|id| taken.insert(*id))).unwrap_or(position))
    })
}

/// The resources of the previous file.
pub(super) struct PreviousNames<'a> {
    by_service: BTreeMap<&'a str, Vec<&'a Element>>,
    /// The names in use. It starts with all derived names, so that no service takes a name from another one.
    taken: BTreeSet<String>,
}

impl<'a> PreviousNames<'a> {
    pub(super) fn of(spec: &Spec, previous: &'a Element) -> Self {
        let sections = |name| previous.each("rm").flat_map(move |manager| manager.each(name));
        let shared = sections("resources").flat_map(|resources| &resources.children);
        let shared: BTreeMap<_, _> = shared.map(|it| ((it.name.as_str(), it.get("name")), it)).collect();
        let resolve = |it: &'a Element| match it.get("ref") {
            Some(name) => shared.get(&(it.name.as_str(), Some(name))).copied(),
            None => Some(it),
        };
        let by_service = sections("service")
            .filter_map(|it| Some((it.get("name")?, descendants(it).into_iter().filter_map(resolve).collect())))
            .collect();
        let taken = spec.present_services().flat_map(|(name, service)| pacemaker_ids::members(name, service)).collect();
        Self { by_service, taken }
    }

    /// Gives each of the `elements` of `service` the name of the same resource in the previous file. A new one keeps
    /// its derived name if that is free.
    pub(super) fn restore(&mut self, service: &ServiceName, mut elements: Vec<&mut Element>) {
        let Some(old) = self.by_service.get(service.as_str()) else { return };
        for element in &elements {
            self.taken.remove(&element.attributes["name"]);
        }
        for key in [settings, identity] {
            let mut names: BTreeMap<_, VecDeque<&str>> = BTreeMap::new();
            for element in old {
                names.entry(key(element)).or_default().extend(element.get("name"));
            }
            elements.retain_mut(|element| {
                let Some(names) = names.get_mut(&key(element)) else { return true };
                let free = std::iter::from_fn(|| names.pop_front()).find(|name| self.taken.insert((*name).to_owned()));
                free.map(|name| element.attributes.insert("name".to_owned(), name.to_owned())).is_none()
            });
        }
        elements.retain(|element| !self.taken.insert(element.attributes["name"].clone()));
        let mut numbers = 2..usize::MAX;
        for element in elements {
            let stem = format!("{service}-{}", element.name);
            let mut names = numbers.by_ref().map(|number| pacemaker_ids::numbered(&stem, number));
            let name = names.find(|name| self.taken.insert(name.clone()));
            element.attributes.extend(name.map(|name| ("name".to_owned(), name)));
        }
    }
}

fn descendants(element: &Element) -> Vec<&Element> {
    element.children.iter().flat_map(|child| std::iter::once(child).chain(descendants(child))).collect()
}

/// The type of an element, and all its attributes except its name.
fn settings(element: &Element) -> (String, BTreeMap<String, String>) {
    let mut attributes = element.attributes.clone();
    attributes.remove("name");
    (element.name.clone(), attributes)
}

fn identity(element: &Element) -> (String, BTreeMap<String, String>) {
    let (kind, mut attributes) = settings(element);
    attributes.retain(|name, _| IDENTIFYING.contains(&name.as_str()));
    (kind, attributes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::features::rgmanager::export::cluster_conf;
    use crate::spec;
    use crate::tools::xml;

    /// Renders a service with a file system for each letter. A capital letter has another mount option.
    fn render(nodes: &str, disks: &str, previous: &Element) -> Element {
        let disk = |letter: char| {
            let name = letter.to_ascii_lowercase();
            let parameters = format!("device: /dev/{name}, directory: /{name}, options: x-{letter}");
            format!("{{ocf: {{agent: heartbeat:Filesystem, parameters: {{{parameters}}}}}}}")
        };
        let text = format!(
            "apiVersion: bricklayer/v1\ncluster: c\ntransport: simulated\nnodes: {{{nodes}}}\nfencing: {{none: test}}\n\
             services: {{s: {{resources: [{}]}}}}",
            disks.chars().map(disk).collect::<Vec<_>>().join(", ")
        );
        let loaded = spec::from_bytes("t", text.into());
        let spec = loaded.spec.unwrap_or_else(|| panic!("{:?}", loaded.findings));
        parse(&cluster_conf(&spec, 1, Some(previous), &|_| Ok(String::new())).unwrap().text)
    }

    fn parse(text: &str) -> Element {
        Element::of(xml::parse(text).unwrap().root_element())
    }

    fn values(file: &Element, kind: &str, attribute: &str) -> String {
        let elements = descendants(file).into_iter().filter(|element| element.name == kind);
        elements.filter_map(|element| element.get(attribute)).collect::<Vec<_>>().join(" ")
    }

    const NODES: &str = "a: {id: 1}, b: {id: 2}";

    #[test]
    fn similar_resources_keep_their_names_if_others_are_removed_added_or_moved() {
        let first = render(NODES, "abc", &Element::new("cluster"));
        let names = |disks| values(&render(NODES, disks, &first), "fs", "name");
        assert_eq!(names("abc"), "s-Filesystem s-Filesystem-2 s-Filesystem-3");
        assert_eq!(names("bc"), "s-Filesystem-2 s-Filesystem-3");
        assert_eq!(names("Ca"), "s-Filesystem-3 s-Filesystem");
        assert_eq!(names("dabc"), "s-fs-2 s-Filesystem s-Filesystem-2 s-Filesystem-3");
    }

    #[test]
    fn a_resource_keeps_the_name_that_a_person_has_given_it() {
        let previous = "<cluster><rm><resources><fs name='www' mountpoint='/b'/></resources>\
                        <service name='s'><ip address='10.0.0.1'><fs ref='www'/></ip></service></rm></cluster>";
        assert_eq!(values(&render(NODES, "ab", &parse(previous)), "fs", "name"), "s-Filesystem www");
    }

    #[test]
    fn nodes_without_an_id_keep_their_numbers() {
        let render = |nodes: &str, previous: &Element| {
            let text = format!("apiVersion: bricklayer/v1\ncluster: c\ntransport: simulated\nnodes: {{{nodes}}}");
            let spec = spec::from_bytes("t", text.into()).spec.unwrap();
            parse(&cluster_conf(&spec, 1, Some(previous), &|_| Ok(String::new())).unwrap().text)
        };
        let first = render("b: {}, c: {}, d: {}", &Element::new("cluster"));
        let ids = |nodes| values(&render(nodes, &first), "clusternode", "nodeid");
        assert_eq!(values(&first, "clusternode", "nodeid"), "1 2 3");
        assert_eq!(ids("c: {}, d: {}"), "2 3");
        assert_eq!(ids("a: {}, b: {}, c: {}, d: {}"), "4 1 2 3");
    }
}
