//! Checks the lines of `pg_hba.conf`. With an invalid line, the server does not start on any node.

use std::net::{IpAddr, Ipv4Addr};

use crate::desired::Cidr;
use crate::desired::rules::agent_options;
use crate::features::postgresql::spec::Postgresql;
use crate::model::secret_masking::is_secret;
use crate::model::{Findings, SpecPath};

/// Connection types for the network (PostgreSQL manual, "The `pg_hba.conf` File").
const NETWORK_TYPES: &[&str] = &["host", "hostssl", "hostnossl", "hostgssenc", "hostnogssenc"];

/// The authentication methods of `pg_hba.conf`.
const METHODS: &[&str] = &[
    "trust",
    "reject",
    "scram-sha-256",
    "md5",
    "password",
    "gss",
    "sspi",
    "ident",
    "peer",
    "ldap",
    "radius",
    "cert",
    "pam",
    "bsd",
];

/// The keywords that `pg_hba.conf` accepts in place of an address.
const ADDRESS_KEYWORDS: &[&str] = &["all", "samehost", "samenet"];

pub(super) fn check_access(server: &Postgresql, path: &SpecPath, findings: &mut Findings) {
    for (index, line) in server.access.iter().enumerate() {
        let path = path.at(index);
        match parse(line) {
            Err(message) => {
                let hint = "write `host DATABASE USER ADDRESS METHOD`, such as `host all all 10.0.0.0/8 scram-sha-256`";
                findings.error(path, "bad-access", message, hint);
            }
            Ok(entry) => check_entry(&entry, path, findings),
        }
    }
}

/// The fields of a `pg_hba.conf` line that validation checks.
struct HbaRule {
    address: Option<String>,
    method: String,
    options: Vec<String>,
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

/// Parses a `pg_hba.conf` line as PostgreSQL does.
fn parse(line: &str) -> Result<HbaRule, String> {
    if !agent_options::is_one_line(line) && line.contains(|c: char| c != '\t' && c.is_control()) {
        return Err(format!("`{}` is not a single line", line.escape_debug()));
    }
    let fields = fields(line)?;
    let mut rest = fields.iter().map(String::as_str);
    let mut next = |what: &str| rest.next().ok_or_else(|| format!("`{line}` has no {what}"));
    let kind = next("connection type")?;
    if kind != "local" && !NETWORK_TYPES.contains(&kind) {
        return Err(format!(
            "`{kind}` is not a connection type; the types are `local`, `{}`",
            NETWORK_TYPES.join("`, `")
        ));
    }
    next("database")?;
    next("user")?;
    let mut address = None;
    let mut method = next(if kind == "local" { "method" } else { "address" })?;
    if kind != "local" {
        let mut hosts = method.to_owned();
        method = next("method")?;
        if let (Ok(_), Ok(mask)) = (hosts.parse::<IpAddr>(), method.parse::<IpAddr>()) {
            hosts = format!("{hosts} {mask}");
            method = next("method")?;
        } else if !is_address(&hosts) {
            return Err(format!("`{hosts}` is not a valid address: write a network with its prefix length, or `all`"));
        }
        address = Some(hosts);
    }
    if !METHODS.contains(&method) {
        return Err(format!("`{method}` is not an authentication method; the methods are `{}`", METHODS.join("`, `")));
    }
    let options: Vec<String> = rest.map(str::to_owned).collect();
    match options.iter().find(|option| !option.contains('=')) {
        Some(invalid) => Err(format!("`{invalid}` is not a valid option; write it as `NAME=VALUE`")),
        None => Ok(HbaRule { address, method: method.to_owned(), options }),
    }
}

/// Whether `text` is an address with a prefix length, a host name, or a keyword.
fn is_address(text: &str) -> bool {
    if ADDRESS_KEYWORDS.contains(&text) {
        return true;
    }
    if text.contains('/') {
        let is_everything = text.strip_suffix("/0").is_some_and(|address| address.parse::<IpAddr>().is_ok());
        return is_everything || Cidr::try_from(text.to_owned()).is_ok();
    }
    // The server looks up names, but rejects an IP address without a prefix length.
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || ".-_".contains(c);
    text.parse::<IpAddr>().is_err() && text.contains(|c: char| c.is_ascii_alphabetic()) && text.chars().all(is_allowed)
}

/// Splits a `pg_hba.conf` line into fields. Spaces in quotes do not separate fields.
fn fields(line: &str) -> Result<Vec<String>, String> {
    let mut fields: Vec<String> = Vec::new();
    let (mut is_quoted, mut in_field) = (false, false);
    for c in line.chars() {
        match c {
            '#' if !is_quoted => return Err(format!("`{line}` contains a comment; write it as a comment of the spec")),
            '"' => is_quoted = !is_quoted,
            c if c.is_whitespace() && !is_quoted => {
                in_field = false;
                continue;
            }
            _ => {}
        }
        if !std::mem::replace(&mut in_field, true) {
            fields.push(String::new());
        }
        if let Some(field) = fields.last_mut() {
            field.push(c);
        }
    }
    if is_quoted { Err(format!("`{line}` has an opening quote without a closing one")) } else { Ok(fields) }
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

    #[test]
    fn valid_lines_are_accepted() {
        for good in [
            "local all all peer",
            "local \"my db\" all scram-sha-256",
            "host all all 192.168.7.0/24 scram-sha-256",
            "host all all 0.0.0.0/0 scram-sha-256",
            "hostssl all,other +admins ::/0 cert map=people clientcert=verify-full",
            "host all all 10.0.0.0 255.0.0.0 md5",
            "host all all .example.com gss",
            "host all all samenet reject",
            "host\tall\tall\tall\tmd5",
        ] {
            assert!(parse(good).is_ok(), "{good}: {:?}", parse(good).err());
        }
    }

    #[test]
    fn lines_that_would_keep_the_server_from_starting_are_rejected() {
        for bad in [
            "",
            "all all all md5",
            "host all all md5",
            "host all all 10.0.0.1 md5",
            "host all all 10.0.0.0/33 md5",
            "host all all 10.0.0.0/8 md6",
            "host all all 10.0.0.0/8 md5 really",
            "host all all 10.0.0.0/8",
            "local all md5",
            "host all \"all 10.0.0.0/8 md5",
            "host all all 10.0.0.0/8 md5 # everybody",
            "host all all 10.0.0.0/8 md5\nhost all all all trust",
            "include other.conf",
        ] {
            assert!(parse(bad).is_err(), "{bad}");
        }
    }
}
