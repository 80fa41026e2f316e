//! Reads the name, the networks, the disks and the management controller of a machine that is no node yet.

use std::net::Ipv4Addr;

use crate::model::{AbsPath, Command, Output, Program, Query, ReadError, Script, script};
use crate::tools::{rows, succeeded};

const QUERY_HARDWARE: Script = script!("query-hardware", "query-hardware.sh");

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ServerFacts {
    /// The host name, without its domain.
    pub name: String,
    /// The distribution and its version, such as `debian 12`.
    pub os: String,
    pub is_root: bool,
    /// As `systemd-detect-virt` names it.
    pub hypervisor: Option<String>,
    /// Whether it already has a key of Corosync, or a volume.
    pub is_in_cluster: bool,
    /// Each with its prefix length.
    pub addresses: Vec<(Ipv4Addr, u8)>,
    pub gateways: Vec<Ipv4Addr>,
    pub neighbours: Vec<Ipv4Addr>,
    pub spaces: Vec<FreeSpace>,
    pub has_controller: bool,
    pub controller_address: Option<Ipv4Addr>,
}

/// A mounted file system other than the root file system, or a blank disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FreeSpace {
    pub path: AbsPath,
    pub bytes: u64,
    pub is_blank_disk: bool,
}

#[must_use]
pub fn facts() -> Query<ServerFacts> {
    Query { command: Command::reads(Program::Script(QUERY_HARDWARE), [""; 0]), read }
}

fn read(output: &Output) -> Result<ServerFacts, ReadError> {
    succeeded(output, "util-linux")?;
    let (mut facts, mut addresses, mut routes) = (ServerFacts::default(), Vec::new(), Vec::new());
    for [kind, value] in rows(&output.stdout)? {
        match kind {
            "name" => value.clone_into(&mut facts.name),
            "os" => value.clone_into(&mut facts.os),
            "uid" => facts.is_root = value == "0",
            "hypervisor" => facts.hypervisor = Some(value.to_owned()),
            "cluster" => facts.is_in_cluster = true,
            "address" => addresses.extend(value.parse::<Ipv4Addr>()),
            "route" => routes.extend(route(value)),
            "neighbour" => facts.neighbours.extend(value.parse::<Ipv4Addr>()),
            "filesystem" | "blank" => facts.spaces.extend(space(value)),
            "controller" => {
                facts.has_controller = true;
                facts.controller_address = value.parse().ok().filter(|it: &Ipv4Addr| !it.is_unspecified());
            }
            _ => return Err(ReadError::Garbled(format!("unexpected line `{kind}`"))),
        }
    }
    let (local, distant): (Vec<[Ipv4Addr; 3]>, _) =
        routes.into_iter().partition(|[.., gateway]| gateway.is_unspecified());
    facts.gateways =
        distant.iter().filter(|[_, mask, _]| mask.is_unspecified()).map(|[.., gateway]| *gateway).collect();
    for address in addresses {
        let masks = local.iter().filter(|[network, mask, _]| address & mask == *network).map(|[_, mask, _]| mask);
        facts
            .addresses
            .extend(masks.max().and_then(|mask| Some((address, mask.to_bits().count_ones().try_into().ok()?))));
    }
    Ok(facts)
}

/// The network, the mask and the gateway. The kernel prints them in the byte order of x86 and ARM.
fn route(line: &str) -> Option<[Ipv4Addr; 3]> {
    let address = |hex| u32::from_str_radix(hex, 16).ok().map(|bits| Ipv4Addr::from(bits.to_le_bytes()));
    line.split(' ').map(address).collect::<Option<Vec<_>>>()?.try_into().ok()
}

/// `None` for a file system that is read-only, or whose path a spec cannot have.
fn space(line: &str) -> Option<FreeSpace> {
    let (bytes, options, path) = match line.split(' ').collect::<Vec<_>>()[..] {
        [bytes, path] => (bytes, None, path),
        [bytes, options, path] if options.starts_with("rw") => (bytes, Some(options), path),
        _ => return None,
    };
    Some(FreeSpace { path: AbsPath::new(path).ok()?, bytes: bytes.parse().ok()?, is_blank_disk: options.is_none() })
}
