//! Imports the services of a `cluster.conf`, with their resources in the order in which rgmanager starts them.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use roxmltree::{Node as Xml, NodeId};

use super::attributes::{flag, text};
use super::failover_domains::ImportedDomains;
use super::resources::{self, ResourceElement};
use crate::desired::{HealGate, Lsb, Recovery, Resource, Service};
use crate::import::element_log::ElementLog;
use crate::import::names::free_name;
use crate::model::{Interval, ServiceName, SpecPath};
use crate::tools::rgmanager::mappings::start_order;

#[derive(Default)]
pub(super) struct ImportedServices {
    pub services: BTreeMap<ServiceName, Service>,
    /// The source XML element of each service, and those of its resources.
    pub elements: BTreeMap<ServiceName, (NodeId, Vec<NodeId>)>,
}

/// The resources that services can refer to, by their type and name.
type Definitions<'a> = HashMap<(&'a str, &'a str), Xml<'a, 'a>>;

impl ImportedServices {
    pub fn read<'a>(
        rm: Xml<'a, 'a>,
        domains: &ImportedDomains,
        taken: &mut BTreeSet<String>,
        log: &mut ElementLog<'_>,
    ) -> Self {
        let definitions = definitions(rm, log);
        let mut found = Self::default();
        let (mut used, mut names) = (HashSet::new(), HashSet::new());
        for element in rm.children().filter(Xml::is_element) {
            match element.tag_name().name() {
                "service" if !names.insert(text(element, "name")) => {
                    log.dropped(element, "another service has the same name");
                }
                "service" => found.add(element, &definitions, domains, taken, &mut used, log),
                "vm" => log.dropped(element, "bricklayer does not manage virtual machines"),
                _ => {}
            }
        }
        for definition in definitions.values().filter(|definition| !used.contains(&definition.id())) {
            log.dropped(*definition, "no service uses it");
        }
        found
    }

    fn add<'a>(
        &mut self,
        element: Xml<'a, 'a>,
        definitions: &Definitions<'a>,
        domains: &ImportedDomains,
        taken: &mut BTreeSet<String>,
        used: &mut HashSet<NodeId>,
        log: &mut ElementLog<'_>,
    ) {
        let wanted = text(element, "name").unwrap_or_default();
        let mut members = Vec::new();
        flatten(element, None, definitions, log, &mut members);
        used.extend(members.iter().map(|member| member.definition.id()));
        let name: ServiceName = free_name(wanted, "service", |name| taken.contains(name));
        taken.insert(name.to_string());
        let path = SpecPath::of(["services", name.as_str()]);
        let (mut resources, mut elements) = (Vec::new(), Vec::new());
        for member in &members {
            if let Some(resource) = resources::convert(member, &path.at("resources").at(resources.len()), log) {
                resources.push(resource);
                elements.push(member.element.id());
            }
        }
        if resources.is_empty() {
            log.dropped(element, "it has no resources that Pacemaker can run");
            return;
        }
        if name.as_str() != wanted {
            log.changed(
                element,
                &path,
                format!("`{wanted}` is invalid or already used; the service is now called {name}"),
            );
        }
        log.changed(element, &path, format!("if {name} fails to stop, Pacemaker fences the node"));
        suggest(&resources, &members, &elements, log);
        let service = settings(element, domains, &path, resources, log);
        self.services.insert(name.clone(), service);
        self.elements.insert(name, (element.id(), elements));
    }
}

fn definitions<'a>(rm: Xml<'a, 'a>, log: &mut ElementLog<'_>) -> Definitions<'a> {
    let mut definitions = Definitions::new();
    for list in rm.children().filter(|node| node.has_tag_name("resources")) {
        log.check_attributes(list, &SpecPath::of(["services"]), &[]);
        for element in list.children().filter(Xml::is_element) {
            let key = if element.has_tag_name("ip") { "address" } else { "name" };
            let name = text(element, key).unwrap_or_default();
            if definitions.contains_key(&(element.tag_name().name(), name)) {
                log.dropped(element, "another resource has the same name");
                continue;
            }
            definitions.insert((element.tag_name().name(), name), element);
        }
    }
    definitions
}

/// Adds the resources below `parent` in their start order: parents before children, then by type, then by line.
fn flatten<'a>(
    parent: Xml<'a, 'a>,
    mount: Option<Xml<'a, 'a>>,
    definitions: &Definitions<'a>,
    log: &mut ElementLog<'_>,
    members: &mut Vec<ResourceElement<'a>>,
) {
    let mut children: Vec<Xml<'a, 'a>> = parent.children().filter(Xml::is_element).collect();
    children.sort_by_key(|child| start_order(child.tag_name().name()));
    for element in children {
        let wanted = text(element, "ref");
        let referred =
            wanted.map_or(Some(element), |name| definitions.get(&(element.tag_name().name(), name)).copied());
        let Some(definition) = referred else {
            log.dropped(element, format!("there is no resource `{}` of this type", wanted.unwrap_or_default()));
            // Its children can still be started.
            flatten(element, mount, definitions, log, members);
            continue;
        };
        members.push(ResourceElement { element, definition, mount });
        let mount = if text(definition, "mountpoint").is_some() { Some(definition) } else { mount };
        flatten(element, mount, definitions, log, members);
    }
}

fn settings(
    element: Xml<'_, '_>,
    domains: &ImportedDomains,
    path: &SpecPath,
    resources: Vec<Resource>,
    log: &mut ElementLog<'_>,
) -> Service {
    let failover_domain = text(element, "domain").and_then(|wanted| {
        let domain = domains.named(wanted).cloned();
        if domain.is_none() {
            log.changed(
                element,
                path,
                format!("there is no failover domain `{wanted}`, so the service may run on any node"),
            );
        }
        domain
    });
    let recovery = match text(element, "recovery") {
        Some("relocate") => Recovery::Relocate,
        Some("disable") => Recovery::Disable,
        Some("restart-disable") => {
            let reason = "if a restart fails, the service moves to another node, and is not disabled";
            log.changed(element, path, reason);
            Recovery::Restart
        }
        Some("restart") | None => Recovery::Restart,
        Some(_) => {
            log.left_out(element, path, "recovery", "its value is unknown; the service is restarted");
            Recovery::Restart
        }
    };
    let number = |name| text(element, name).and_then(|number| number.parse::<u32>().ok()).filter(|number| *number > 0);
    let max_restarts = number("max_restarts").filter(|_| recovery == Recovery::Restart);
    let window = number("restart_expire_time").filter(|_| max_restarts.is_some());
    let window = window.and_then(|seconds| Interval::try_from(format!("{seconds}s")).ok());
    for (name, is_imported, because) in [
        ("max_restarts", max_restarts.is_some(), "it needs a number and `recovery=\"restart\"`"),
        ("restart_expire_time", window.is_some(), "it needs a number and `max_restarts`"),
    ] {
        if !is_imported && text(element, name) != Some("0") {
            log.left_out(element, path, name, because);
        }
    }
    if flag(element, "exclusive").unwrap_or_default() {
        log.changed(element, path, "other services may now run on the same node");
    }
    if let Some(other) = text(element, "depend") {
        log.changed(element, path, format!("the service no longer waits for {other}"));
    }
    let known =
        ["name", "domain", "autostart", "recovery", "max_restarts", "restart_expire_time", "exclusive", "depend"];
    log.check_attributes(element, path, &known);
    Service {
        storage: None,
        is_omitted: false,
        failover_domain,
        autostart: flag(element, "autostart").unwrap_or(true),
        state: None,
        recovery,
        max_restarts,
        restart_window: window,
        heal_gate: HealGate::default(),
        accept_data_loss: None,
        after: BTreeSet::new(),
        with: None,
        apart_from: BTreeSet::new(),
        needs_mounts: BTreeSet::new(),
        https: BTreeMap::new(),
        gateway: None,
        resources,
    }
}

/// Suggests `mount` and `postgresql` in place of init scripts with matching names. Import never replaces them itself.
fn suggest(resources: &[Resource], members: &[ResourceElement<'_>], elements: &[NodeId], log: &mut ElementLog<'_>) {
    let has_word = |resource: &Resource, words: &[&str]| match resource {
        Resource::Lsb(Lsb { script, .. }) => {
            words.iter().any(|word| script.as_str().to_ascii_lowercase().contains(word))
        }
        _ => false,
    };
    let find = |words: &[&str]| resources.iter().position(|resource| has_word(resource, words));
    let (mount, database) = (find(&["mount", "gluster"]), find(&["postgres", "pgsql"]));
    let text = match (mount, database) {
        (Some(_), Some(_)) => "replace these init scripts with mount and postgresql",
        (Some(_), None) => "if this init script mounts a GlusterFS volume, replace it with mount",
        (None, Some(_)) => "if the database is on a GlusterFS volume, replace this init script with postgresql",
        (None, None) => return,
    };
    let first = mount.into_iter().chain(database).min().and_then(|index| elements.get(index));
    if let Some(member) = members.iter().find(|member| Some(&member.element.id()) == first) {
        log.suggest(member.element, text);
    }
}
