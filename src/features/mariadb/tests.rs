//! Tests the rules and the files of the resource.

use std::collections::BTreeMap;

use super::config;
use crate::desired::resources::{Cidr, Mariadb};
use crate::spec::{LoadedSpec, from_bytes};

fn load(from: &str, to: &str) -> LoadedSpec {
    let text = crate::spec::released_template("mariadb");
    assert!(text.contains(from), "{from}");
    from_bytes("t.yaml", text.replace(from, to).into())
}

#[test]
fn each_mistake_has_one_finding() {
    let setting = "require_secure_transport: ON";
    for (from, to, code) in [
        ("/srv/db/mysql", "/srv/db", "mariadb-data"),
        ("/srv/db/mysql", "/srv/other", "mariadb-data"),
        ("/srv/db", "/var/lib/mysql", "mariadb-data"),
        ("image:", "# image:", "mariadb-data"),
        (setting, "Loose-Skip-Grant: 1", "mariadb-setting"),
        (setting, "'!include /x': 1", "mariadb-setting"),
        (setting, r#"sql_mode: "a\nb""#, "mariadb-setting"),
        (setting, "sync-binlog: 0", "mariadb-durability"),
        ("7.0/24]", "7.1/24]", "mariadb-access"),
        ("192.168.7.0/24]", "'fd00:7::/64']", "mariadb-access"),
        ("owner: app", "owner: ap", "mariadb-name"),
        ("{app: {owner", "{mysql: {owner", "mariadb-name"),
    ] {
        let codes = load(from, to).findings.into_iter().map(|it| it.finding.code);
        assert_eq!(codes.filter(|it| it.starts_with("mariadb")).collect::<Vec<_>>(), [code], "{to}");
    }
}

#[test]
fn a_value_stays_text() {
    let spec = load("require_secure_transport: ON", r#"Init-Connect: 'do "\n" # x'"#).spec.unwrap();
    let (entry, server) = config::all(&spec).next().unwrap();
    assert!(config::settings(entry.service_name, server, &[]).contains(r#"init_connect="do \"\\n\" # x""#));
}

#[test]
fn a_network_becomes_a_netmask_or_a_pattern() {
    for (address, prefix, host) in [
        ("10.0.0.1", 32, "10.0.0.1"),
        ("10.0.4.0", 22, "10.0.4.0/255.255.252.0"),
        ("0.0.0.0", 0, "%.%"),
        ("2001:db8:7::", 48, "2001:db8:7:%"),
    ] {
        assert_eq!(config::host(Cidr { address: address.parse().unwrap(), prefix: Some(prefix) }).unwrap(), host);
    }
}

#[test]
fn only_a_user_on_the_network_makes_tls_required() {
    for (from, is_required) in [("127.0.0.1, '::1'", false), ("127.0.0.1, 10.88.0.0/16", true), ("0.0.0.0/0", true)] {
        let spec = load("192.168.7.0/24]", &format!("{from}]")).spec.unwrap();
        let (entry, server) = config::all(&spec).next().unwrap();
        let server = Mariadb { settings: BTreeMap::new(), ..server.clone() };
        let text = config::settings(entry.service_name, &server, &[]);
        assert_eq!(text.contains("require_secure_transport"), is_required, "{from}");
    }
}
