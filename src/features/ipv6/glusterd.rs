//! Reads and changes the address family of glusterd. With `inet6`, it accepts both families, but connects only by IPv6.

use crate::model::{Command, Output, Program, Query, ReadError, Script, script};
use crate::tools::{rows, succeeded};

const QUERY_FAMILY: Script = script!("query-family", "query-family.sh");
const LISTEN_ON_IPV6: Script = script!("listen-on-ipv6", "../../tools/node/put.sh", "listen-on-ipv6.sh");

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AddressFamily {
    Ipv4,
    Ipv6,
}

/// The address families of one node's glusterd.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct GlusterdFamilies {
    /// The family for the next start. `None` if glusterd is not installed.
    pub configured: Option<AddressFamily>,
    /// The family on which it listens. `None` if it does not run.
    pub running: Option<AddressFamily>,
}

#[must_use]
pub fn families() -> Query<GlusterdFamilies> {
    Query { command: Command::reads(Program::Script(QUERY_FAMILY), [""; 0]), read }
}

fn read(output: &Output) -> Result<GlusterdFamilies, ReadError> {
    succeeded(output, "iproute2")?;
    let family = |word| match word {
        "inet" => Ok(Some(AddressFamily::Ipv4)),
        "inet6" => Ok(Some(AddressFamily::Ipv6)),
        "-" => Ok(None),
        other => Err(ReadError::Garbled(format!("`{other}` is not an address family"))),
    };
    match rows(&output.stdout)?[..] {
        [[configured, running]] => Ok(GlusterdFamilies { configured: family(configured)?, running: family(running)? }),
        _ => Err(ReadError::Garbled("expected one line with two address families".to_owned())),
    }
}

/// Configures IPv6, and restarts glusterd if it listens only on IPv4.
#[must_use]
pub fn listen_on_ipv6() -> Command {
    Command::changes(Program::Script(LISTEN_ON_IPV6), [""; 0])
}
