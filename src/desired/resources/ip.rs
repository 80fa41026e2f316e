//! The resource `ip`: a floating IP address.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};

use super::resource_type::{FileAccess, LocatedSecret, Operations, ResourceType, StorageSections, Timeouts, heartbeat};
use crate::desired::ipv6::address_parameter;
use crate::model::{Agent, AgentName, InvalidValue, ResourceId, ServiceName, SpecPath};
use crate::tools::node::helpers::{self, Helper};

/// An IP address that moves with the service, so that clients always find it.
///
/// ```yaml
/// resources:
///   - ip: {address: 192.168.7.99/24}
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Ip {
    /// The address: `192.168.7.99/24`. No other machine may use it. Without a prefix length, the one of the network
    /// with a route to the address applies.
    pub address: Cidr,
    /// The network interface: `eth0`. By default, the interface that has a route to the address.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub interface: Option<AgentName>,
    /// Whether the service moves to another node if the network interface has had no link for 10 to 20 seconds. If no
    /// node has a link, the service keeps running. The default is `true`.
    #[serde(default = "default_monitor_link")]
    pub monitor_link: bool,
    /// The id of the resource in Pacemaker. By default, it follows from the names of the service and of the resource
    /// type: `service01-ip`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<ResourceId>,
    /// How long operations on the address may take.
    #[serde(default)]
    pub timeouts: Timeouts,
}

fn default_monitor_link() -> bool {
    true
}

impl ResourceType for Ip {
    fn label(&self) -> &'static str {
        "ip"
    }

    /// `ethmonitor` refuses to run without `arping`, even if it only reads the state of the link.
    fn helpers(&self) -> &'static [Helper] {
        if self.monitor_link { &[helpers::IPROUTE, helpers::ARPING] } else { &[helpers::IPROUTE] }
    }

    /// Three times the timeouts that `IPaddr2` recommends in its metadata. The agent only talks to the kernel.
    fn default_operations(&self) -> Operations {
        Operations::seconds(60, 60, 60, 10)
    }

    fn secrets(&self, _: &SpecPath) -> Vec<LocatedSecret<'_>> {
        Vec::new()
    }

    fn forget_secrets(&mut self) {}

    fn file_access(&self) -> FileAccess {
        FileAccess::Never
    }

    fn agent(&self, storage: StorageSections<'_>, _: &ServiceName) -> (Agent, BTreeMap<String, String>) {
        let mut parameters = BTreeMap::from([("ip".to_owned(), self.address.address.to_string())]);
        parameters.extend(self.address.prefix.map(|prefix| ("cidr_netmask".to_owned(), prefix.to_string())));
        parameters.extend(self.interface.as_ref().map(|interface| ("nic".to_owned(), interface.to_string())));
        parameters.extend(address_parameter(storage.nodes, self.address.address));
        (heartbeat("IPaddr2"), parameters)
    }

    fn manual_start(&self, _: StorageSections<'_>, _: &ServiceName) -> Option<String> {
        let interface = self.interface.as_ref().map_or("INTERFACE", AgentName::as_str);
        Some(format!("ip address add {} dev {interface}", String::from(self.address)))
    }
}

/// An IP address, usually with the prefix length of its network: `192.168.7.99/24`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(into = "String")]
pub struct Cidr {
    pub address: IpAddr,
    /// The prefix length in bits. Without it, the resource agent reads it from the routing table (metadata of
    /// `IPaddr2`).
    pub prefix: Option<u8>,
}

impl Cidr {
    /// Reads an IPv4 address with a mask such as `255.255.255.0`.
    pub(crate) fn with_netmask(address: &str, mask: &str) -> Option<Self> {
        let mask = Some(mask.parse::<Ipv4Addr>().ok()?.to_bits()).filter(|it| it.leading_ones() == it.count_ones())?;
        Some(Self { address: IpAddr::V4(address.parse().ok()?), prefix: mask.count_ones().try_into().ok() })
    }

    /// Whether it has all addresses of `other`. Without a prefix length, each is one address.
    pub(crate) fn contains(self, other: Self) -> bool {
        let bits = |it: Self| it.prefix.unwrap_or(if it.address.is_ipv4() { 32 } else { 128 });
        let network = |it: Self| Self { prefix: Some(bits(self)), ..it }.network();
        bits(self) <= bits(other) && network(self) == network(other)
    }

    /// The network that contains the address. `None` without a prefix length.
    #[must_use]
    pub fn network(self) -> Option<Self> {
        let prefix = self.prefix?;
        let address = match self.address {
            IpAddr::V4(v4) => {
                let host_bits = 32 - u32::from(prefix.min(32));
                let mask = u32::MAX.checked_shl(host_bits).unwrap_or(0);
                IpAddr::V4((u32::from(v4) & mask).into())
            }
            IpAddr::V6(v6) => {
                let host_bits = 128 - u32::from(prefix.min(128));
                let mask = u128::MAX.checked_shl(host_bits).unwrap_or(0);
                IpAddr::V6((u128::from(v6) & mask).into())
            }
        };
        Some(Self { address, prefix: self.prefix })
    }
}

impl TryFrom<String> for Cidr {
    type Error = InvalidValue;

    fn try_from(text: String) -> Result<Self, InvalidValue> {
        let with_prefix = |(address, prefix): (&str, &str)| {
            let address: IpAddr = address.parse().ok()?;
            let digits = !prefix.is_empty() && prefix.bytes().all(|b| b.is_ascii_digit());
            let prefix = prefix.parse::<u8>().ok().filter(|_| digits)?;
            let longest = if address.is_ipv4() { 32 } else { 128 };
            (prefix <= longest).then_some(Self { address, prefix: Some(prefix) })
        };
        let parsed = match text.split_once('/') {
            Some(parts) => with_prefix(parts),
            None => text.parse().ok().map(|address| Self { address, prefix: None }),
        };
        parsed.ok_or_else(|| InvalidValue::new(format!("`{text}` is not an IP address"), correction(&text)))
    }
}

/// What to write for the patterns of MariaDB and of `/etc/exports`, and for other mistakes.
fn correction(text: &str) -> String {
    let is_wildcard = |part: &&str| ["%", "*"].contains(part);
    let parts: Vec<&str> = text.split('.').collect();
    let known = parts.iter().take_while(|part| !is_wildcard(part)).count();
    if parts.iter().all(is_wildcard) || ["all", "any"].contains(&text) {
        return "for all clients, write `0.0.0.0/0`, and for those with IPv6 `\"::/0\"`".to_owned();
    }
    let meant = match text.split_once('/') {
        Some((address, mask)) => Cidr::with_netmask(address, mask),
        None if text == "localhost" => Some(Cidr { address: Ipv4Addr::LOCALHOST.into(), prefix: None }),
        None if known < parts.len().min(4) && parts[known..].iter().all(is_wildcard) => {
            let address = [&parts[..known], &["0"; 4][known..]].concat().join(".").parse().ok();
            address.map(|address| Cidr { address, prefix: u8::try_from(8 * known).ok() })
        }
        None => None,
    };
    match meant {
        Some(meant) => format!("write `{}`", String::from(meant)),
        None => "write `192.168.7.99/24` for an `ip`, and `192.168.7.13` or `192.168.7.0/24` for clients".to_owned(),
    }
}

impl<'de> Deserialize<'de> for Cidr {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::try_from(String::deserialize(deserializer)?).map_err(InvalidValue::into_error)
    }
}

impl From<Cidr> for String {
    fn from(Cidr { address, prefix }: Cidr) -> Self {
        match prefix {
            Some(prefix) => format!("{address}/{prefix}"),
            None => address.to_string(),
        }
    }
}

impl JsonSchema for Cidr {
    fn schema_name() -> std::borrow::Cow<'static, str> {
        "Cidr".into()
    }

    fn json_schema(_: &mut SchemaGenerator) -> Schema {
        json_schema!({
            "type": "string",
            "pattern": "^[0-9A-Fa-f.:]+(/[0-9]{1,3})?$",
            "description": "A valid IP address, usually with the prefix length of its network: `192.168.7.99/24`."
        })
    }
}
