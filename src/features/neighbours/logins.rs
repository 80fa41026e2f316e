//! Whether a database admits its clients wherever they run.
//!
//! Podman masquerades only packets that leave the node. So a database sees a container of another node with the address
//! of that node, and a container of its own node with an address in Podman's network.

use std::collections::BTreeMap;
use std::net::IpAddr;

use super::role::{Admission, DatabaseNeighbour};
use crate::desired::rules::services::{ServiceResource, all_resources};
use crate::desired::{Cidr, Resource, Service, Spec};
use crate::features::containers::mappings::PODMAN;
use crate::model::{Findings, SecretRef, ServiceName, SpecPath};
use crate::observed::failover::takeover::{Gaps, Takeover};

/// What shows which database the containers of a resource use.
struct ClientSettings<'a> {
    environment: Vec<(&'a str, &'a str)>,
    texts: Vec<&'a str>,
    secrets: Vec<&'a SecretRef>,
}

impl<'a> ClientSettings<'a> {
    /// `None` unless the resource has a container in a network of Podman.
    fn of(resource: &'a Resource) -> Option<Self> {
        let Resource::Compose(compose) = resource else { return None };
        let all = || compose.application.0.containers.values().filter(|it| it.network_mode.is_none());
        let listed = || resource.settings().files().values();
        let words = all().flat_map(|it| it.command.iter().chain(it.options.get("options")).flatten());
        let files = all().flat_map(|it| it.files.values()).filter_map(|it| str::from_utf8(it).ok());
        let secrets = all().flat_map(|it| it.secret_variables.values());
        all().next().map(|_| Self {
            environment: all().flat_map(|it| &it.environment).map(|(name, value)| (&**name, &**value)).collect(),
            texts: words
                .chain(listed().filter_map(|it| it.content.as_ref()))
                .map(String::as_str)
                .chain(files)
                .collect(),
            secrets: secrets.chain(listed().filter_map(|it| it.secret.as_ref())).collect(),
        })
    }
}

/// A container that its database would refuse.
struct RefusedLogin {
    client: ServiceName,
    database: ServiceName,
    /// Whether it is refused on the node of the database, or else on the other nodes.
    is_beside: bool,
    at: SpecPath,
    message: String,
    hint: String,
}

pub(super) fn check(spec: &Spec, findings: &mut Findings) {
    for RefusedLogin { at, message, hint, .. } in refusals(spec) {
        findings.warn(at, "container-login", message, hint);
    }
    let floating: BTreeMap<IpAddr, &ServiceName> =
        spec.present_services().flat_map(|(name, it)| it.addresses().map(move |it| (it.address, name))).collect();
    for entry in all_resources(spec) {
        check_loopback(&entry, findings);
        let (all, network) = (admissions(&entry).unwrap_or_default(), node_network(entry.service));
        for admission in &all {
            let Some(Cidr { address, prefix: None | Some(32) }) = admission.network else { continue };
            let Some(service) = floating.get(&address).filter(|_| address.is_ipv4()) else { continue };
            let is_for_nodes = |it: &Admission| admits_nodes(spec, it, network) && it.user == admission.user;
            if let Some(network) = network.filter(|_| !all.iter().any(is_for_nodes)) {
                let message = format!("the programs of service {service} connect from their node, not from {address}");
                findings.warn(admission.at.clone(), "floating-client", message, admission.hint(network));
            }
        }
    }
}

/// A container has a loopback address of its own.
fn check_loopback(entry: &ServiceResource<'_>, findings: &mut Findings) {
    let Resource::Compose(compose) = entry.resource else { return };
    let has_database = entry.service.resources.iter().any(|it| it.as_database::<dyn DatabaseNeighbour>().is_some());
    let containers = compose.application.0.containers.values().filter(|it| has_database && it.network_mode.is_none());
    for (container, (key, value)) in containers.flat_map(|own| own.environment.iter().map(move |it| (own, it))) {
        let is_for_database = ["DB", "DATABASE", "SQL", "POSTGRES", "PGHOST"].iter().any(|it| key.contains(it));
        let is_named = |host: &&str| value.split(['@', '/', ':', '=', ';']).any(|word| word == *host);
        if let Some(host) = ["localhost", "127.0.0.1"].into_iter().find(is_named).filter(|_| is_for_database) {
            let hint = match entry.service.addresses().next() {
                Some(own) => format!("write {} instead", own.address),
                None => "give the service an `ip`, and write that instead".to_owned(),
            };
            let message = format!("in a container, {host} is the container itself, and not the database");
            findings.warn(container.at.at("environment").at(key), "container-login", message, hint);
        }
    }
}

pub(super) fn check_takeover(&Takeover { cx, pacemaker, name, from, to, .. }: &Takeover<'_>, gaps: &mut Gaps) {
    for it in cx.of_spec(refusals).iter().filter(|it| [&it.client, &it.database].contains(&name)) {
        let other = if it.client == *name { &it.database } else { &it.client };
        let Some(node) = pacemaker.state.owner(other.as_str()) else { continue };
        if it.is_beside == [from.as_str(), to.as_str()].contains(&node) {
            gaps.on_node.push(format!("{}: {}", it.message, it.hint));
        }
    }
}

fn refusals(spec: &Spec) -> Vec<RefusedLogin> {
    let containers: Vec<_> =
        all_resources(spec).filter_map(|it| Some((ClientSettings::of(it.resource)?, it))).collect();
    let mut found: Vec<RefusedLogin> = Vec::new();
    for database in all_resources(spec).filter(|_| !containers.is_empty()) {
        let Some(admissions) = admissions(&database) else { continue };
        for refusal in containers.iter().flat_map(|client| refusals_of(spec, client, &database, &admissions)) {
            if !found.iter().any(|it| (&it.client, &it.hint) == (&refusal.client, &refusal.hint)) {
                found.push(refusal);
            }
        }
    }
    found
}

fn refusals_of(
    spec: &Spec,
    (container, client): &(ClientSettings<'_>, ServiceResource<'_>),
    database: &ServiceResource<'_>,
    admissions: &[Admission],
) -> Vec<RefusedLogin> {
    let users = users_of(container, database);
    let is_certain = database.service.addresses().any(|it| mentions(container, &it.address.to_string()))
        || passwords(database).iter().any(|(_, password)| container.secrets.contains(password));
    if !(is_certain || is_probable_client(client, database)) {
        return Vec::new();
    }
    let is_for_client = |it: &&Admission| users.is_empty() || it.user.as_ref().is_none_or(|it| users.contains(it));
    let own: Vec<&Admission> = admissions.iter().filter(is_for_client).collect();
    let network = node_network(database.service);
    let for_nodes = own.iter().find(|it| admits_nodes(spec, it, network));
    let for_podman = own.iter().find(|it| it.network.is_some_and(|it| it.contains(PODMAN)));
    let Some(model) = for_nodes.or(for_podman).or(own.first().filter(|_| is_certain)) else { return Vec::new() };
    let (name, id) = (database.service_name, client.id());
    let refusal = |is_beside, message, network| RefusedLogin {
        client: client.service_name.clone(),
        database: name.clone(),
        is_beside,
        at: model.at.clone(),
        message,
        hint: model.hint(network),
    };
    let [of_client, of_database] = [client, database].map(|it| spec.eligible_nodes(it.service));
    let can_meet = of_client.iter().any(|node| of_database.contains(node));
    let can_part = client.service_name != name
        && client.service.with.as_ref() != Some(name)
        && database.service.with.as_ref() != Some(client.service_name)
        && (of_client.len() > 1 || of_client != of_database);
    let beside = (can_meet && for_podman.is_none()).then(|| {
        let message =
            format!("{id} cannot log in to service {name} on the same node, where it has an address of Podman");
        refusal(true, message, PODMAN)
    });
    let apart = network.filter(|_| can_part && for_nodes.is_none()).map(|network| {
        let message = format!("{id} cannot log in to service {name} from another node, whose address it then has");
        refusal(false, message, network)
    });
    beside.into_iter().chain(apart).collect()
}

/// Whether the services depend on each other, and no other program than a container can be the reason.
fn is_probable_client(client: &ServiceResource<'_>, database: &ServiceResource<'_>) -> bool {
    let is_other_program = |it: &Resource| matches!(it, Resource::Systemd(_) | Resource::Lsb(_) | Resource::Ocf(_));
    client.service.relations().any(|(_, other)| other == database.service_name)
        && !client.service.resources.iter().any(is_other_program)
}

/// The network from which the nodes connect to a service. Podman's default network has only IPv4.
fn node_network(service: &Service) -> Option<Cidr> {
    service.addresses().find(|it| it.address.is_ipv4() && it.prefix.is_some_and(|bits| bits < 31))?.network()
}

/// The spec need not have the addresses of the nodes in `network`, so any part of it counts.
fn admits_nodes(spec: &Spec, admission: &Admission, network: Option<Cidr>) -> bool {
    let Some(own) = admission.network else { return true };
    let is_floating = matches!(own.prefix, None | Some(32))
        && spec.present_services().flat_map(|(_, it)| it.addresses()).any(|it| it.address == own.address);
    let is_remote = !own.address.is_loopback() && !PODMAN.contains(own);
    !is_floating && network.map_or(is_remote, |it| it.contains(own) || own.contains(it))
}

fn admissions(entry: &ServiceResource<'_>) -> Option<Vec<Admission>> {
    entry.resource.as_database::<dyn DatabaseNeighbour>()?.admissions(&entry.path)
}

fn passwords<'a>(database: &ServiceResource<'a>) -> Vec<(&'a str, &'a SecretRef)> {
    database.resource.as_database::<dyn DatabaseNeighbour>().map(DatabaseNeighbour::passwords).unwrap_or_default()
}

/// The users whose password the container has, or else those that a variable such as `DB_USER` or a URL names.
fn users_of(container: &ClientSettings<'_>, database: &ServiceResource<'_>) -> Vec<String> {
    let is_named = |user: &str| {
        let is_in_url = |url: &str| url.split_once("://").and_then(|(_, it)| it.split([':', '@']).next()) == Some(user);
        container.environment.iter().any(|(key, it)| (key.contains("USER") && *it == user) || is_in_url(it))
    };
    let mut all = passwords(database);
    let has_any = all.iter().any(|(_, password)| container.secrets.contains(password));
    all.retain(|(user, password)| if has_any { container.secrets.contains(password) } else { is_named(user) });
    all.into_iter().map(|(user, _)| user.to_owned()).collect()
}

/// Whether the settings of the container have `address`, other than as that of its own service.
fn mentions(container: &ClientSettings<'_>, address: &str) -> bool {
    let mut texts = container.environment.iter().map(|(_, value)| value).chain(&container.texts);
    texts.any(|text| {
        let is_whole = |(at, _): (usize, &str)| {
            let (before, after) = (&text[..at], &text[at + address.len()..]);
            let is_website = ["http://", "https://"].iter().any(|scheme| before.ends_with(scheme));
            !is_website && !before.ends_with(char::is_numeric) && !after.starts_with(char::is_numeric)
        };
        text.match_indices(address).any(is_whole)
    })
}
