//! Gives a template names, addresses, ports, ids and files of secrets that the spec does not use yet.

use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::path::Path;

use super::network::ClientNetwork;
use super::source::{TemplateError, parse, secret_files};
use crate::desired::sections::images::ImageSize;
use crate::desired::{Brick, Cidr};
use crate::spec::yaml_deserializer::read;
use crate::spec::yaml_tree::{YamlNode, YamlValue};

/// Each type of database, with its default port.
const PORTS: [(&str, u16); 2] = [("postgresql", 5432), ("mariadb", 3306)];

const COMPOSE_LINE: &str = "- compose: ./compose.yaml";

/// What is known about the place of a spec, beyond its text.
#[derive(Clone, Debug, Default)]
pub struct Surroundings {
    /// By default, it follows from the addresses in the spec.
    pub network: Option<ClientNetwork>,
    /// The addresses of other machines.
    pub neighbours: BTreeSet<Ipv4Addr>,
    /// The `storage` of a new service. By default, it is the smallest in the spec.
    pub size: Option<ImageSize>,
    /// The Compose file of a new application, relative to the spec. The default is `./compose.yaml`.
    pub compose_file: Option<String>,
}

/// The lines of the template with this name and text, for the spec `root`.
pub(super) fn adapt(
    (template, text): (&str, &str),
    root: &YamlNode,
    surroundings: &Surroundings,
) -> Result<String, TemplateError> {
    // An application in a subfolder gets its name.
    let folder = surroundings.compose_file.as_deref().and_then(|it| Path::new(it).parent()?.file_name()?.to_str());
    let folder = folder.filter(|it| text.contains(COMPOSE_LINE) && is_plain_name(it));
    let text = &folder.map_or(text.to_owned(), |it| text.replace("\n  app:", &format!("\n  {it}:")));
    let template = folder.unwrap_or(template);
    let own = parse(text)?;
    refuse_second(root, &own)?;
    let mut words = BTreeSet::new();
    add_words(root, &mut words);
    let (mut text, mut owner) = (text.to_owned(), template.to_owned());
    for section in ["services", "backups", "notify"] {
        for old in entries(&own, section).map(|(name, _)| name) {
            let is_free = |name: &String| !is_taken(root, section, name);
            let new = numbered(template).find(is_free).filter(|_| !is_free(&old.to_owned())).unwrap_or(old.to_owned());
            text = text.replace(&format!("\n  {old}:"), &format!("\n  {new}:"));
            text = text.replace(&format!("/srv/{old}/"), &format!("/srv/{new}/"));
            owner = new;
        }
    }
    if let Some(name) =
        numbered("site").find(|it| resources(root, "container").all(|(_, c)| text_at(c, "name") != Some(it)))
    {
        text = text.replace("name: site", &format!("name: {name}"));
    }
    for file in secret_files(&text.clone()).collect::<BTreeSet<_>>() {
        let mut names = [file.to_owned()].into_iter().chain(numbered(&owner).map(|it| format!("{it}-{file}")));
        if let Some(name) = names.find(|name| !words.contains(name.as_str())) {
            text = text.replace(&format!("./{file}}}"), &format!("./{name}}}"));
        }
    }
    let sizes = entries(root, "services").filter_map(|(_, it)| text_at(it, "storage")?.parse::<ImageSize>().ok());
    if let Some(size) = surroundings.size.or_else(|| sizes.min()) {
        text = text.replace("storage: 1GiB", &format!("storage: {size}"));
    }
    // Without TLS, a database has no certificate.
    if root.get("tls").is_some_and(|tls| tls.is_text("false")) {
        text = text.replace("hostssl", "host");
    }
    let text = with_addresses(&with_accounts(&with_ports(text, root), root), root, &words, surroundings);
    let Some(file) = &surroundings.compose_file else { return Ok(text) };
    let is_plain = file.chars().all(|c| c.is_ascii_alphanumeric() || "./-_".contains(c));
    let file = if is_plain { file.clone() } else { serde_json::Value::from(file.as_str()).to_string() };
    Ok(text.replace(COMPOSE_LINE, &format!("- compose: {file}")))
}

/// Whether it is valid for a service and its volume, and YAML reads it as text.
fn is_plain_name(name: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    name.starts_with(|c: char| c.is_ascii_lowercase())
        && name.len() <= 24
        && name.chars().all(is_allowed)
        && !["all", "null", "true", "false"].contains(&name)
}

/// The Compose files that the text of a spec names.
#[must_use]
pub fn compose_files(spec: &str) -> Vec<String> {
    let Ok(root) = parse(spec) else { return Vec::new() };
    resources(&root, "compose").filter_map(|(_, it)| it.get("file").unwrap_or(it).text().map(str::to_owned)).collect()
}

fn refuse_second(root: &YamlNode, template: &YamlNode) -> Result<(), TemplateError> {
    let present = |holder: &str, what| Err(TemplateError::Present { holder: holder.to_owned(), what });
    for kind in ["samba", "nfs"] {
        if let Some((service, _)) = resources(root, kind).next().filter(|_| resources(template, kind).next().is_some())
        {
            return present(&format!("service {service}"), kind);
        }
    }
    let covers_all = |(_, it): &(&str, &YamlNode)| text_at(it, "services") == Some("all");
    if let Some((name, _)) = entries(root, "backups").find(covers_all).filter(|_| template.get("backups").is_some()) {
        return present(&format!("backup {name}"), "services: all");
    }
    let is_apache = |(_, it): &(&str, &YamlNode)| {
        it.get("unit").unwrap_or(it).text().is_some_and(|unit| unit.trim_end_matches(".service") == "apache2")
    };
    match resources(root, "systemd").find(is_apache).filter(|_| resources(template, "systemd").any(|it| is_apache(&it)))
    {
        Some((service, _)) => present(&format!("service {service}"), "apache2"),
        None => Ok(()),
    }
}

/// `name`, `name2`, `name3`, and so on.
fn numbered(name: &str) -> impl Iterator<Item = String> {
    (1..u32::MAX).map(move |number| if number == 1 { name.to_owned() } else { format!("{name}{number}") })
}

fn entries<'a>(root: &'a YamlNode, section: &str) -> impl Iterator<Item = (&'a str, &'a YamlNode)> + use<'a> {
    root.get(section).map_or(&[][..], YamlNode::entries).iter().map(|it| (it.key.as_str(), &it.value))
}

fn text_at<'a>(map: &'a YamlNode, key: &str) -> Option<&'a str> {
    map.get(key)?.text()
}

/// The resources of one type, each with the name of its service.
fn resources<'a>(root: &'a YamlNode, kind: &'a str) -> impl Iterator<Item = (&'a str, &'a YamlNode)> {
    entries(root, "services").flat_map(move |(name, service)| {
        let all = service.get("resources").map_or(&[][..], YamlNode::items);
        all.iter().filter_map(move |resource| Some((name, resource.get(kind)?)))
    })
}

/// The names, numbers and addresses in all values.
fn add_words<'a>(node: &'a YamlNode, words: &mut BTreeSet<&'a str>) {
    if let YamlValue::Scalar { text, .. } = &node.value {
        words.extend(text.split(|c: char| !c.is_alphanumeric() && !"._-".contains(c)));
    }
    node.items().iter().chain(node.entries().iter().map(|it| &it.value)).for_each(|it| add_words(it, words));
}

/// The name of a service is also that of its volume, its mount, and their folders.
fn is_taken(root: &YamlNode, section: &str, name: &str) -> bool {
    let has = |section| entries(root, section).any(|(key, _)| key == name);
    let has_folder = || {
        let is_mounted = |(_, mount): (_, &YamlNode)| text_at(mount, "path") == Some(&format!("/srv/{name}"));
        let is_brick = |brick: &Brick| brick.path.as_str().ends_with(&format!("/{name}"));
        entries(root, "mounts").any(is_mounted) || bricks(root).flatten().any(|it| is_brick(&it))
    };
    has(section) || (section == "services" && (has("volumes") || has("mounts") || has_folder()))
}

fn bricks(root: &YamlNode) -> impl Iterator<Item = Vec<Brick>> {
    entries(root, "volumes").filter_map(|(_, volume)| read(volume.entries().iter().find(|it| it.key == "bricks")?).ok())
}

/// A `disk` for two nodes, if none has one: the place of the first bricks, which are no arbiters.
pub(super) fn missing_disks(root: &YamlNode) -> Vec<(String, String)> {
    if entries(root, "nodes").any(|(_, node)| node.get("disk").is_some()) {
        return Vec::new();
    }
    let place = |Brick { node, path, device, .. }: &Brick| {
        let folder = path.parent()?;
        let disk = device.as_ref().map_or(folder.to_string(), |it| format!("{{device: {it}, path: {folder}}}"));
        Some((node.to_string(), disk))
    };
    let pair = bricks(root).find(|it| matches!(&it[..], [a, b, ..] if a.node != b.node));
    let examples = || entries(root, "nodes").take(2).map(|(node, _)| (node.to_owned(), "/data1".to_owned())).collect();
    pair.and_then(|it| it[..2].iter().map(place).collect()).unwrap_or_else(examples)
}

/// After a failover, all databases run on one node.
fn with_ports(mut text: String, root: &YamlNode) -> String {
    for (kind, usual) in PORTS {
        let port_of = |(_, database)| text_at(database, "port").and_then(|it| it.parse().ok()).unwrap_or(usual);
        let taken: BTreeSet<u16> = resources(root, kind).map(port_of).chain(published_ports(root)).collect();
        if let Some(port) = (usual..u16::MAX).find(|port| !taken.contains(port)).filter(|port| *port != usual) {
            text = text.replace(&format!("- {kind}:\n"), &format!("- {kind}:\n          port: {port}\n"));
            text = text.replace(&format!("127.0.0.1:{usual}"), &format!("127.0.0.1:{port}"));
        }
    }
    text
}

fn published_ports(root: &YamlNode) -> impl Iterator<Item = u16> {
    let lines = resources(root, "container").flat_map(|(_, it)| it.get("ports").map_or(&[][..], YamlNode::items));
    lines.filter_map(|line| line.text()?.rsplit(':').nth(1)?.parse().ok())
}

/// Leaves out the accounts that the spec has, and gives the others free ids.
fn with_accounts(text: &str, root: &YamlNode) -> String {
    let ids = entries(root, "accounts").flat_map(|(_, it)| ["uid", "gid"].map(|key| text_at(it, key)?.parse().ok()));
    let first = ids.flatten().filter(|id: &u32| (3000..60_000).contains(id)).max().map_or(3000, |id| id + 1);
    let is_known = |line: &&str| entries(root, "accounts").any(|(name, _)| line.starts_with(&format!("  {name}: {{")));
    let text: String = text.split_inclusive('\n').filter(|line| !is_known(line)).collect();
    let text = text.replace("uid: 3001", &format!("uid: {}", first + 1)).replace("gid: 3000", &format!("gid: {first}"));
    // An existing user is not in the new group.
    let text = if text.contains("  ann: {uid") { text } else { text.replace("write: [team]", "write: [ann]") };
    text.replace("accounts:\nservices:", "services:")
}

/// The network of the other services, or else that of real nodes.
fn network(root: &YamlNode) -> Option<ClientNetwork> {
    let is_real = root.get("transport").is_some_and(|it| !it.is_text("simulated"));
    let of_nodes = entries(root, "nodes").filter(|_| is_real).filter_map(|(_, it)| it.get("addresses"));
    let places = resources(root, "ip").map(|(_, ip)| (ip, "address")).chain(of_nodes.map(|it| (it, "management")));
    let address = |(map, key): (&YamlNode, &str)| read::<Cidr>(map.entries().iter().find(|it| it.key == key)?).ok();
    places.filter_map(address).find_map(ClientNetwork::of)
}

fn with_addresses(text: &str, root: &YamlNode, words: &BTreeSet<&str>, surroundings: &Surroundings) -> String {
    let network = surroundings.network.or_else(|| network(root)).unwrap_or(ClientNetwork::EXAMPLE);
    let is_free = |it: &Ipv4Addr| !words.contains(it.to_string().as_str()) && !surroundings.neighbours.contains(it);
    let mut parts = text.split("192.168.7.");
    let mut adapted = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (number, rest) = part.split_at(part.find(|c: char| !c.is_ascii_digit()).unwrap_or(part.len()));
        let address = match number.parse().unwrap_or(0) {
            0 => network.to_string(),
            number => {
                // In a full network, the example stays, and `apply` refuses it.
                let address = network.addresses(number).find(is_free).unwrap_or(Ipv4Addr::new(192, 168, 7, number));
                if rest.starts_with("/24") { format!("{address}/{}", network.prefix) } else { address.to_string() }
            }
        };
        adapted.extend([&address, rest.trim_start_matches("/24")]);
    }
    adapted
}
