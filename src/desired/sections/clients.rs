//! An entry of `clients`.

use std::net::{IpAddr, Ipv4Addr};

use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize};

use crate::model::{InvalidValue, canonical_host};
use crate::tools::gluster::names::is_valid_host;

pub(crate) const ANYONE: &str = "*";

/// A host name, an IP address, an IPv4 network with a prefix of 8, 16 or 24 bits, or `"*"` for any machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct VolumeClient(String);

impl VolumeClient {
    pub(crate) fn new(text: &str) -> Result<Self, InvalidValue> {
        let host = canonical_host(text);
        let is_number = host.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
        let is_host = if is_number { host.parse::<IpAddr>().is_ok() } else { is_valid_host(&host) };
        match text.split_once('/') {
            None if text == ANYONE || (is_host && host.len() <= 253) => Ok(Self(host)),
            // `gf_is_ip_in_net` applies its mask in the wrong byte order, so other prefixes admit the wrong machines.
            Some((address, "8" | "16" | "24")) if address.parse::<Ipv4Addr>().is_ok() => Ok(Self(host)),
            Some((address, _)) if address.parse::<IpAddr>().is_ok() => Err(InvalidValue::new(
                format!("GlusterFS cannot match the network `{text}`"),
                "write single addresses, or IPv4 networks with `/8`, `/16` or `/24`",
            )),
            _ => Err(InvalidValue::new(
                format!("`{text}` is not a host name, an address or a network"),
                "write one client in each item, such as `[app01, 192.168.7.0/24]`",
            )),
        }
    }

    pub(crate) fn anyone() -> Self {
        Self(ANYONE.to_owned())
    }

    pub(crate) fn as_str(&self) -> &str {
        &self.0
    }

    pub(crate) fn is_network(&self) -> bool {
        self.0.contains('/')
    }

    pub(crate) fn is_anyone(&self) -> bool {
        self.0 == ANYONE
    }
}

impl<'de> Deserialize<'de> for VolumeClient {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::new(&String::deserialize(deserializer)?).map_err(InvalidValue::into_error)
    }
}
