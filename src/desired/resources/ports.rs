//! The `ports` of a container.

use std::fmt;
use std::net::{IpAddr, SocketAddr};

/// One line of `ports`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PortMapping {
    pub(crate) address: Option<IpAddr>,
    /// The first port on the node, and in the container.
    pub(crate) outside: u16,
    pub(crate) inside: u16,
    /// How many ports follow the first one.
    pub(crate) further: u16,
    pub(crate) is_udp: bool,
}

/// Splits `[[ADDRESS:]PORTS:]CONTAINER_PORTS[/PROTOCOL]` into these four parts.
pub(crate) fn parts(text: &str) -> [&str; 4] {
    let (numbers, protocol) = text.split_once('/').unwrap_or((text, "tcp"));
    let (rest, inside) = numbers.rsplit_once(':').unwrap_or(("", numbers));
    let (address, outside) = rest.rsplit_once(':').unwrap_or(("", rest));
    [address, outside, inside, protocol]
}

impl PortMapping {
    /// Reads `[ADDRESS:]PORT[-PORT]:CONTAINER_PORT[-PORT][/udp]`.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let range = |text: &str| {
            let (first, last) = text.split_once('-').unwrap_or((text, text));
            let first = first.parse::<u16>().ok().filter(|port| *port > 0)?;
            Some((first, last.parse::<u16>().ok()?.checked_sub(first)?))
        };
        let [address, outside, inside, protocol] = parts(text);
        let address = match address {
            "" => None,
            _ => Some(format!("{address}:1").parse::<SocketAddr>().ok()?.ip()),
        };
        let ((outside, further), (inside, as_many)) = (range(outside)?, range(inside)?);
        let is_valid = further == as_many && ["tcp", "udp"].contains(&protocol);
        is_valid.then_some(Self { address, outside, inside, further, is_udp: protocol == "udp" })
    }
}

impl fmt::Display for PortMapping {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let last = |first: u16| if self.further > 0 { format!("-{}", first + self.further) } else { String::new() };
        match self.address {
            Some(address) => SocketAddr::new(address, self.outside).fmt(f)?,
            None => self.outside.fmt(f)?,
        }
        let protocol = if self.is_udp { "udp" } else { "tcp" };
        write!(f, "{}:{}{}/{protocol}", last(self.outside), self.inside, last(self.inside))
    }
}
