//! Checks the lines of `pg_hba.conf`. With an invalid line, the server does not start on any node.

use std::net::{IpAddr, Ipv4Addr};

use super::hba::{self, HbaRule};
use crate::desired::resources::postgresql::Postgresql;
use crate::features::postgresql::server::FIRST_ACCESS_RULE;
use crate::features::postgresql::server::settings::parse_bool;
use crate::model::secret_masking::is_secret;
use crate::model::{Findings, SpecPath};

pub(super) fn check_access(server: &Postgresql, has_tls: bool, path: &SpecPath, findings: &mut Findings) {
    let ssl = server.settings.iter().find(|(name, _)| name.eq_ignore_ascii_case("ssl"));
    let has_tls = ssl.map_or(has_tls, |(_, value)| parse_bool(value) == Some(true));
    let first = hba::parse(FIRST_ACCESS_RULE, None).ok().flatten();
    // Only lines for all databases or users hide others in practice, and real files have few of them.
    let mut broad: Vec<(&str, HbaRule)> = first.map(|rule| (FIRST_ACCESS_RULE, rule)).into_iter().collect();
    for (index, line) in server.access.iter().enumerate() {
        let path = path.at(index);
        match hba::parse(line, server.version) {
            Err(message) => {
                let hint = "write `host DATABASE USER ADDRESS METHOD`, such as `host all all 10.0.0.0/8 scram-sha-256`";
                findings.error(path, "bad-access", message, hint);
            }
            Ok(None) => {}
            Ok(Some(rule)) => {
                check_match(has_tls, &rule, &broad, &path, findings);
                check_entry(&rule, path, findings);
                if broad.len() < MAX_COMPARED && (rule.databases == "all" || rule.users == "all") {
                    broad.push((line, rule));
                }
            }
        }
    }
}

/// With how many earlier lines a line is compared at most.
const MAX_COMPARED: usize = 100;

/// Warns about a line that no connection matches, unless an earlier one has the same effect.
fn check_match(has_tls: bool, rule: &HbaRule, earlier: &[(&str, HbaRule)], path: &SpecPath, findings: &mut Findings) {
    let (message, hint) = match earlier.iter().find(|(_, earlier)| earlier.covers(rule)) {
        Some((_, other)) if (&other.method, &other.options) == (&rule.method, &rule.options) => return,
        Some(_) if rule.kind == "local" => (
            format!("this line never matches: bricklayer puts `{FIRST_ACCESS_RULE}` first, which the agent needs"),
            "connect to 127.0.0.1 instead, and write `host DATABASE USER 127.0.0.1/32 METHOD`",
        ),
        Some((line, _)) => (format!("this line never matches, because `{line}` comes first"), "move it up"),
        None if rule.kind == "hostssl" && !has_tls => (
            "this line matches only if `ssl` is on".to_owned(),
            "write `tls: true` at the top of the spec, or write `host`",
        ),
        None => return,
    };
    findings.warn(path.clone(), "unmatched-access", message, hint);
}

fn check_entry(entry: &HbaRule, path: SpecPath, findings: &mut Findings) {
    if let Some(address) = entry.address.as_deref().filter(|address| entry.method == "trust" && !is_loopback(address)) {
        let message =
            format!("`trust` allows everyone from {address} to log in without a password, even as a superuser");
        let hint = "write `scram-sha-256`, and add a role with a password to `roles`";
        findings.warn(path.clone(), "trust-beyond-loopback", message, hint);
    }
    let is_secret = |option: &String| option.split_once('=').is_some_and(|(name, _)| is_secret(name));
    if let Some((name, _)) = entry.options.iter().find(|option| is_secret(option)).and_then(|o| o.split_once('=')) {
        let message = format!("`{name}` is a secret, and must not be in the spec");
        findings.error(path, "inline-secret", message, "use an authentication method that needs no secret here");
    }
}

/// Whether an address belongs to the node itself: `127.0.0.1/32`, `127.0.0.0 255.0.0.0`, `::1/128`.
fn is_loopback(address: &str) -> bool {
    let (address, size) = address.split_once(['/', ' ']).unwrap_or((address, ""));
    let prefix_of = |mask: Ipv4Addr| mask.to_bits().leading_ones();
    let prefix = size.parse().ok().or_else(|| size.parse().ok().map(prefix_of));
    match address.parse() {
        Ok(IpAddr::V4(v4)) => v4.is_loopback() && prefix.is_some_and(|prefix| prefix >= 8),
        Ok(IpAddr::V6(v6)) => v6.is_loopback() && prefix == Some(128),
        Err(_) => matches!(address, "samehost" | "localhost"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_addresses_of_the_node_itself_are_loopback() {
        for own in ["127.0.0.1/32", "127.0.0.0/8", "127.0.0.1 255.255.255.255", "::1/128", "samehost", "localhost"] {
            assert!(is_loopback(own), "{own}");
        }
        for other in
            ["192.168.7.0/24", "127.0.0.0/7", "127.0.0.1 0.0.0.0", "::1/0", "::/0", "all", "samenet", "db.local"]
        {
            assert!(!is_loopback(other), "{other}");
        }
    }
}
