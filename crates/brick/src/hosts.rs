//! Finds the addresses of a host.

use std::net::IpAddr;
use std::process::{Command, Stdio};

/// A client asks glusterd for the port of a brick.
pub const GLUSTERD_PORT: u16 = 24007;

/// Empty if the name is unknown. `database` is `ahosts`, `ahostsv4` or `ahostsv6`.
///
/// A static program cannot load the modules that `/etc/nsswitch.conf` names, so this asks `getent`.
#[must_use]
pub fn addresses_of(database: &str, host: &str) -> Vec<IpAddr> {
    if let Ok(address) = host.parse() {
        return vec![address];
    }
    #[expect(clippy::disallowed_methods, reason = "this crate runs on the nodes")]
    let output = Command::new("timeout").args(["8", "getent", database, host]).stderr(Stdio::null()).output();
    let text = output.ok().and_then(|it| String::from_utf8(it.stdout).ok()).unwrap_or_default();
    text.lines()
        .filter(|line| line.contains(" STREAM"))
        .filter_map(|line| line.split(' ').next()?.parse().ok())
        .collect()
}
