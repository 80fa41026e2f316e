//! The networks of a Compose application, and the names of its containers in them.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};

use super::value::{KeyReader, Value};
use crate::desired::Cidr;
use crate::desired::resources::application::{AppContainer, AppNetwork};

const ONLY_IPV4: &str = "the networks of containers have only IPv4";
const ADDRESS: &str = "an IPv4 address";

pub(super) type NamedNetworks = BTreeMap<String, AppNetwork>;

/// Whether it can be a part of the name of a file, a container or a host.
pub(super) fn is_name(name: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
    (1..=128).contains(&name.len()) && name.chars().all(is_allowed) && !name.starts_with(['.', '-'])
}

pub(super) fn named(section: Option<Value<'_>>) -> NamedNetworks {
    let mut all = NamedNetworks::from([("default".to_owned(), AppNetwork::default())]);
    for (name, value) in section.map(|it| it.entries()).unwrap_or_default() {
        let keys = value.keys();
        let mut network = AppNetwork { internal: keys.flag("internal"), ..AppNetwork::default() };
        if !is_name(name) {
            value
                .invalid(format!("`{name}` is not a valid name of a network"), "use letters, digits, `-`, `_` and `.`");
        }
        if let Some(driver) = keys.get("driver").filter(|it| !matches!(it.text(), None | Some("bridge" | "overlay"))) {
            driver.unsupported(
                "a network must be a bridge",
                "remove `driver`; `ip` in the spec gives the service its address",
            );
        }
        if let Some(external) = keys.get("external").filter(|it| it.is_map() || it.flag()) {
            let hint = "other services can be on other nodes, so they need its address and a published port";
            external.differs(format!("network {name} is private, like the others"), hint);
        }
        if let Some(flag) = keys.get("enable_ipv6").filter(Value::flag) {
            flag.differs(ONLY_IPV4, "remove `enable_ipv6`");
        }
        if let Some(flag) = keys.get("enable_ipv4").filter(|it| !it.flag()) {
            flag.unsupported(ONLY_IPV4, "remove `enable_ipv4`");
        }
        if let Some(addressing) = keys.get("ipam") {
            subnet(&addressing, &mut network);
        }
        keys.accept(&["name", "attachable"]);
        for (key, option) in keys.entries("driver_opts") {
            if key == "com.docker.network.host_ipv4" {
                network.source = option.parsed(ADDRESS, |text| text.parse().ok()).map(|it| (it, option.path));
            } else {
                option.differs(format!("`{key}` has no effect"), "each network is a plain bridge");
            }
        }
        keys.ignore(&["labels"], "each network is a plain bridge");
        keys.finish();
        all.insert(name.to_owned(), network);
    }
    all
}

fn cidr(text: &str) -> Option<Cidr> {
    let (address, bits) = text.split_once('/')?;
    Some(Cidr { address: address.parse().ok()?, prefix: Some(bits.parse().ok()?) })
}

fn subnet(addressing: &Value<'_>, network: &mut AppNetwork) {
    let keys = addressing.keys();
    if let Some(driver) = keys.get("driver").filter(|it| !it.node.is_text("default")) {
        driver.unsupported("this driver is not supported", "remove it");
    }
    keys.ignore(&["options"], "each network is a plain bridge");
    for item in keys.items("config") {
        let own = item.keys();
        let is_usable = |it: &Cidr| it.address.is_ipv6() || it.prefix.is_some_and(|bits| (8..30).contains(&bits));
        match own
            .get("subnet")
            .and_then(|it| it.parsed("a network such as `172.20.0.0/24`", |it| cidr(it).filter(is_usable)))
        {
            Some(subnet) if subnet.address.is_ipv6() => {
                item.differs(ONLY_IPV4, "remove this subnet");
                continue;
            }
            subnet => network.subnet = subnet.and_then(Cidr::network).map(String::from),
        }
        network.gateway = own.get("gateway").and_then(|it| address(&it, network));
        own.ignore(&["ip_range", "aux_addresses"], "containers without an address get the last ones of the subnet");
        own.finish();
    }
    keys.finish();
}

fn address(value: &Value<'_>, network: &AppNetwork) -> Option<Ipv4Addr> {
    let address: Ipv4Addr = value.parsed(ADDRESS, |text| text.parse().ok())?;
    let host = Cidr { address: IpAddr::V4(address), prefix: Some(32) };
    if !network.subnet.as_deref().and_then(cidr).is_some_and(|it| it.contains(host)) {
        value.invalid("this address is in no subnet of its network", "add the subnet to `ipam.config` of the network");
    }
    Some(address)
}

pub(super) fn read(
    (declared, project): (&NamedNetworks, &str),
    name: &str,
    keys: &KeyReader<'_>,
    container: &mut AppContainer,
) {
    let (mut listed, own_name) = (keys.entries("networks"), keys.text("container_name"));
    keys.ignore(&["mac_address"], "only the containers of the application would see it");
    if let Some((mode, value)) = keys.get("network_mode").and_then(|it| Some((it.text()?, it))) {
        match mode.split(':').next().unwrap_or_default() {
            "bridge" | "default" | "" => {}
            _ if !listed.is_empty() => value.invalid("the service also has `networks`", "remove one of them"),
            "none" | "service" => container.network_mode = Some(mode.to_owned()),
            "host" => {
                let message = format!("all ports of {name} are open on all addresses of the node");
                value.differs(message, "unless it needs the network of the node, remove this and list `ports`");
                container.network_mode = Some(mode.to_owned());
            }
            _ => {
                value
                    .unsupported("this network is not a part of the application", "write `service:NAME`, or remove it");
            }
        }
    }
    if container.network_mode.is_some() {
        return;
    }
    let numbered = format!("{project}-{name}-1");
    let names = [Some(name), own_name, keys.text("hostname"), Some(&numbered)].into_iter().flatten();
    let names: Vec<String> = names.filter(|it| is_name(it)).map(str::to_owned).collect();
    let mut join = |name: &str, mut network: AppNetwork| {
        network.aliases.extend(names.clone());
        container.networks.insert(name.to_owned(), network);
    };
    if listed.is_empty() {
        join("default", declared["default"].clone());
    }
    for (name, value) in listed.drain(..) {
        let Some(mut network) = declared.get(name).cloned() else {
            value.invalid(format!("there is no network `{name}`"), "add it to `networks` at the top level");
            continue;
        };
        let own = value.keys();
        let alias = |it: &Value<'_>| it.parsed("a host name", |text| is_name(text).then(|| text.to_owned()));
        network.aliases.extend(own.items("aliases").iter().filter_map(alias));
        network.address = own.get("ipv4_address").and_then(|it| address(&it, &network));
        own.ignore(&["ipv6_address"], ONLY_IPV4);
        let others = ["driver_opts", "gw_priority", "interface_name", "link_local_ips", "mac_address", "priority"];
        own.ignore(&others, "each network is a plain bridge");
        own.finish();
        join(name, network);
    }
}
