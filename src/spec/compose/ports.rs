//! Brings the `ports` of a Compose service into one form.

use std::collections::BTreeSet;
use std::net::IpAddr;

use super::value::{KeyReader, Value};
use crate::desired::resources::application::AppContainer;
use crate::desired::resources::ports::{PortMapping, parts};

pub(super) fn read(keys: &KeyReader<'_>, container: &mut AppContainer) {
    let (ports, is_private) = (keys.items("ports"), container.networks.values().all(|it| it.internal));
    if container.network_mode.as_deref() == Some("host") {
        container.host_ports = ports.iter().chain(&keys.items("expose")).filter_map(inner_ports).flatten().collect();
    } else if let Some(first) = ports.first().filter(|_| is_private) {
        first.differs("as in Docker, a container in this network publishes no ports", "remove `ports`");
    }
    if is_private {
        return;
    }
    let mut seen = BTreeSet::new();
    for value in ports {
        if let Some(text) = port(&value).filter(|text| seen.insert(text.clone())) {
            container.ports.push((value.path, text));
        }
    }
}

/// The ports on which the program itself listens, each with whether it is of UDP.
fn inner_ports(value: &Value<'_>) -> Option<impl Iterator<Item = (u16, bool)> + use<>> {
    let [_, _, inside, protocol] = if value.is_map() { long_form(value)? } else { parts(value.text()?) };
    let (first, last) = inside.split_once('-').unwrap_or((inside, inside));
    let is_udp = protocol.eq_ignore_ascii_case("udp");
    Some((first.parse().ok()?..=last.parse().ok()?).map(move |port| (port, is_udp)))
}

fn port(value: &Value<'_>) -> Option<String> {
    let [address, outside, inside, protocol] = if value.is_map() { long_form(value)? } else { parts(value.text()?) };
    let address = address.trim_matches(['[', ']']);
    let address = match address.parse::<IpAddr>() {
        Ok(IpAddr::V6(address)) if !address.is_unspecified() => {
            value.differs("a port is not published on IPv6", "write an IPv4 address, or none");
            return None;
        }
        // That is each address of a single server, and here each address of the service.
        Ok(address) if address.is_unspecified() => String::new(),
        _ if address.is_empty() => String::new(),
        _ => format!("{address}:"),
    };
    let is_random = matches!(outside, "" | "0");
    // For one port of the container, Docker takes the first free port of a range.
    let outside = if inside.contains('-') { outside } else { outside.split('-').next().unwrap_or(outside) };
    let text =
        format!("{address}{}:{inside}/{}", if is_random { inside } else { outside }, protocol.to_ascii_lowercase());
    if PortMapping::parse(&text).is_none() {
        value.invalid("this is not a pair of ports", "write `\"8080:80\"`, `\"53:53/udp\"` or `\"127.0.0.1:8080:80\"`");
    } else if is_random {
        let hint = format!("a random port would change with each failover; write `\"{inside}:{inside}\"`");
        value.differs(format!("port {inside} is not published"), hint);
    } else {
        return Some(text);
    }
    None
}

fn long_form<'a>(value: &Value<'a>) -> Option<[&'a str; 4]> {
    let keys = value.keys();
    let [address, outside] = ["host_ip", "published"].map(|key| keys.text(key).unwrap_or_default());
    let (inside, protocol) = (keys.required("target").and_then(|it| it.text()), keys.text("protocol"));
    keys.accept(&["name", "app_protocol", "mode"]);
    keys.finish();
    Some([address, outside, inside?, protocol.unwrap_or("tcp")])
}
