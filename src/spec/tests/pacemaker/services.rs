//! Tests of services and their resources.

use super::*;

const IP: &str = "- ip: {address: 192.168.7.99/24}";
const MOUNT: &str = "- mount: gldata00";
const DATA: &str = "dataDir: /gldata00/pgsql";
const ACCESS: &str = "access: [host all all 192.168.7.0/24 scram-sha-256]";
const RECOVERY: &str = "autostart: false";
/// The text that ends the service's `resources` in the test spec. Tests insert more lines after it.
const END: &str = "scram-sha-256]\n";

/// The PostgreSQL test spec, plus a second service with these `resources`.
fn with_second_service(resources: &str) -> String {
    format!("{POSTGRES_HA}  service02: {{resources: [{resources}]}}\n")
}

#[test]
fn a_service_needs_resources_and_an_existing_failover_domain() {
    let with_list = |list: &str| {
        let (head, _) = POSTGRES_HA.split_once("    resources:").unwrap();
        findings_in(&format!("{head}{list}"))
    };
    assert_eq!(with_list("    resources: []\n"), ["no-resources @ resources"]);
    assert_eq!(with_list("    state: started\n"), ["no-resources @ service01"]);
    assert_eq!(with_list("    state: absent\n"), [""; 0]);
    assert_eq!(with_list("    resources: [{}]\n"), ["bad-value @ {}"]);
    assert_eq!(with_list("    resources: [{disk: a}]\n"), ["bad-value @ {disk: a}"]);
    assert_eq!(with_list("    resources: [{systemd: a, lsb: b}]\n"), ["bad-value @ {systemd: a, lsb: b}"]);
    assert_findings_after("failoverDomain: dom01", "failoverDomain: dom1", &["unknown-domain @ failoverDomain: dom1"]);
    assert!(message(&[("Domain: dom01", "Domain: dom1")], "unknown-domain").ends_with("(did you mean `dom01`?)"));
    for bad in ["-x", "1st", "'a b'", "'a:b'", "'<a>'", "'a\"b'"] {
        assert_findings_after("  service01:", &format!("  {bad}:"), &[&format!("bad-name @ {bad}")]);
    }
}

#[test]
fn recovery_settings_must_not_contradict_each_other() {
    assert_findings_after(RECOVERY, "maxRestarts: 3\n    restartWindow: 30m", &[]);
    assert_findings_after(RECOVERY, "maxRestarts: 0", &["bad-value @ maxRestarts: 0"]);
    for recovery in ["relocate", "disable"] {
        let text = format!("recovery: {recovery}\n    maxRestarts: 3");
        assert_findings_after(RECOVERY, &text, &["max-restarts-alone @ maxRestarts: 3"]);
    }
    assert_findings_after(
        RECOVERY,
        "recovery: disable\n    restartWindow: 30m",
        &["restart-window-alone @ restartWindow: 30m"],
    );
    assert!(is_rejected(RECOVERY, "recovery: later"));
    assert_findings_after(RECOVERY, "restartWindow: 1m", &["short-restart-window @ restartWindow: 1m"]);
    assert!(message(&[(RECOVERY, "restartWindow: 1m")], "short-restart-window").contains("may take 300 s"));
}

#[test]
fn floating_addresses_must_be_valid_and_unused() {
    let address = |address: &str| format!("- ip: {{address: {address}}}");
    for bad in ["192.168.7", "192.168.7.99/33", "192.168.7.256/24", "'fe80::1/129'", "192.168.7.99/+8", "/24"] {
        assert_findings_after(IP, &address(bad), &[&format!("bad-value @ {bad}")]);
    }
    for bad in ["127.0.0.1/8", "192.168.7.0/24", "192.168.7.255/24", "0.0.0.0/8", "224.0.0.1/24", "'::1/128'"] {
        assert_findings_after(IP, &address(bad), &[&format!("bad-ip @ address: {bad}")]);
    }
    assert_findings_after(IP, &address("192.168.7.99"), &[]);
    assert_findings_after(IP, &address("192.168.8.11"), &["ip-is-taken @ address: 192.168.8.11"]);
    assert_findings_after(IP, &address("192.168.8.11/24"), &["ip-is-taken @ address: 192.168.8.11/24"]);
    assert_findings_after(IP, &address("192.168.8.1/24"), &["ip-is-taken @ address: 192.168.8.1/24"]);
    let interface = "- ip: {address: 192.168.7.99/24, interface: an-interface-of-many}";
    assert_findings_after(IP, interface, &["bad-interface @ interface: an-interface-of-many"]);
    let twice = with_second_service("{ip: {address: 192.168.7.99/16}}");
    assert_eq!(findings_in(&twice), ["duplicate-ip @ address: 192.168.7.99/16"]);
    let by_name = postgres_ha_with(&[("storage: node01m", "storage: {name: node01m, ip: 192.168.7.99}")]);
    assert_eq!(findings_in(&by_name), ["ip-is-taken @ address: 192.168.7.99/24"]);
}

#[test]
fn a_service_needs_existing_mounts_of_its_own() {
    let dangling = ["unknown-mount @ mount: gldata0", "data-dir-not-on-mount @ dataDir: /gldata00/pgsql"];
    assert_findings_after(MOUNT, "- mount: gldata0", &dangling);
    assert!(message(&[(MOUNT, "- mount: gldata0")], "unknown-mount").ends_with("(did you mean `gldata00`?)"));
    assert_findings_after(MOUNT, "- mount: gldata00\n      - mount: {name: gldata00}", &["shared-mount @ mount"]);
    assert_eq!(findings_in(&with_second_service("{mount: gldata00}")), ["shared-mount @ mount: gldata00"]);
    assert_findings_after(
        "path: /gldata00\n",
        "path: /gldata00\n    state: absent\n",
        &["mount-is-absent @ mount: gldata00"],
    );
    let stopped = ("profile: postgresql", "profile: postgresql\n    state: stopped");
    let both = ["mount-of-stopped-volume @ volume: data00", "service-on-stopped-volume @ mount: gldata00"];
    assert_findings_after(stopped.0, stopped.1, &both);
    assert_eq!(findings_in(&postgres_ha_with(&[stopped, (RECOVERY, "state: stopped")])), both[..1]);
    assert_findings_after(
        "  gldata00:\n    volume: data00",
        "  gldata00:\n    volme: data00",
        &["unknown-key @ volme"],
    );
}

#[test]
fn a_data_directory_must_be_on_an_earlier_mount_of_the_same_service() {
    for elsewhere in ["/var/lib/pgsql", "/gldata000/pgsql"] {
        let finding = format!("data-dir-not-on-mount @ dataDir: {elsewhere}");
        assert_findings_after(DATA, &format!("dataDir: {elsewhere}"), &[&finding]);
    }
    assert_findings_after(DATA, "dataDir: /gldata00", &["data-dir-is-mount @ dataDir: /gldata00"]);
    assert_findings_after(DATA, "dataDir: pgsql", &["bad-value @ pgsql"]);
    assert_findings_after(DATA, "dataDir: /gldata00/../etc", &["bad-value @ /gldata00/../etc"]);
    let mount = format!("      {MOUNT}\n");
    let late = postgres_ha_with(&[(&mount, ""), (END, "scram-sha-256]\n      - mount: gldata00\n")]);
    assert_eq!(findings_in(&late), ["mount-after-database @ dataDir: /gldata00/pgsql"]);
    let of_another = postgres_ha_with(&[(&mount, "")]);
    let of_another = format!("{of_another}  service02: {{resources: [{{mount: gldata00}}]}}\n");
    assert_eq!(findings_in(&of_another), ["data-dir-not-on-mount @ dataDir: /gldata00/pgsql"]);
}

#[test]
fn two_servers_cannot_share_a_port_or_a_data_directory() {
    let second = |more: &str| {
        let mounts = "  more: {volume: data00, path: /more}\n\nfenceDevices:";
        let text = postgres_ha_with(&[("\nfenceDevices:", mounts)]);
        findings_in(&format!("{text}  service02: {{resources: [{{mount: more}}, {{postgresql: {{{more}}}}}]}}\n"))
    };
    assert_eq!(second("dataDir: /more/pgsql, port: 5433"), [""; 0]);
    assert_eq!(second("dataDir: /more/pgsql"), ["duplicate-port @ postgresql"]);
    assert_eq!(second("dataDir: /more/pgsql, port: 0"), ["bad-value @ port: 0"]);
    assert_eq!(second("dataDir: /more/pgsql, port: 65536"), ["wrong-type @ 65536"]);
    let within = second("dataDir: /gldata00/pgsql/more, port: 5433");
    assert!(within.contains(&"duplicate-data-dir @ dataDir: /gldata00/pgsql/more".to_owned()), "{within:?}");
}

#[test]
fn a_server_only_listens_on_addresses_that_move_with_its_service() {
    let listen = |listen: &str| format!("{DATA}\n          listen: {listen}");
    for good in ["'*'", "192.168.7.99", "'192.168.7.99, localhost'", "0.0.0.0", "'::, 0.0.0.0'"] {
        assert_findings_after(DATA, &listen(good), &[]);
    }
    // This is every IPv6 address, and the service has none.
    assert_findings_after(DATA, &listen("'::'"), &["unused-address @ address: 192.168.7.99/24"]);
    for bad in ["''", "'a b'", "\"a\\nport=1\"", "\"a'\"", "'a,'"] {
        assert_findings_after(DATA, &listen(bad), &[&format!("bad-listen @ listen: {bad}")]);
    }
    for node in ["192.168.8.11", "node01m"] {
        assert_findings_after(DATA, &listen(node), &[&format!("listen-on-node @ listen: {node}")]);
    }
    assert_findings_after(DATA, &listen("10.0.0.1"), &["listen-elsewhere @ listen: 10.0.0.1"]);
    let late = postgres_ha_with(&[
        (&format!("      {IP}\n"), ""),
        (DATA, &listen("192.168.7.99")),
        (END, "scram-sha-256]\n      - ip: {address: 192.168.7.99/24}\n"),
    ]);
    assert_eq!(findings_in(&late), ["ip-after-database @ listen: 192.168.7.99"]);
}

#[test]
fn settings_that_lose_data_are_rejected_with_the_reason() {
    let settings = |settings: &str| format!("{DATA}\n          settings: {{{settings}}}");
    assert_findings_after(DATA, &settings("shared_buffers: 256MB, work_mem: 4MB, pg_stat_statements.max: 100"), &[]);
    for bad in [
        "recovery_init_sync_method: syncfs",
        "Recovery_Init_Sync_Method: SyncFS",
        "fsync: off",
        "fsync: 'no'",
        "FSYNC: f",
        "full_page_writes: 0",
    ] {
        assert_findings_after(DATA, &settings(bad), &[&format!("unsafe-setting @ {bad}")]);
        assert!(is_rejected(DATA, &settings(bad)), "{bad}");
    }
    assert!(message(&[(DATA, &settings("recovery_init_sync_method: syncfs"))], "unsafe-setting").contains("0 of 966"));
    assert_findings_after(DATA, &settings("fsync: on, full_page_writes: true, recovery_init_sync_method: fsync"), &[]);
    assert_findings_after(DATA, &settings("synchronous_commit: off"), &["unsafe-setting @ synchronous_commit: off"]);
    assert!(
        !is_rejected(DATA, &settings("synchronous_commit: off")),
        "this loses rows, but does not damage the database"
    );
    for bad in ["data_directory: /x", "port: 1", "include: x.conf", "Listen_Addresses: a"] {
        assert_findings_after(DATA, &settings(bad), &[&format!("reserved-setting @ {bad}")]);
    }
    for bad in ["'-x': 1", "'a b': 1", "'a=b': 1", "1a: 1"] {
        assert_findings_after(DATA, &settings(bad), &[&format!("bad-name @ {bad}")]);
    }
    assert_findings_after(
        DATA,
        &settings("work_mem: \"4MB\\nfsync=off\""),
        &["setting-value @ work_mem: \"4MB\\nfsync=off\""],
    );
    assert_findings_after(DATA, &settings("fsync: \"'off'\""), &["setting-value @ fsync: \"'off'\""]);
    assert_findings_after(DATA, &settings("WORK_MEM: 1MB, work_mem: 4MB"), &["duplicate-setting @ work_mem: 4MB"]);
    assert_findings_after(DATA, &format!("{DATA}\n          version: 9"), &["bad-value @ version: 9"]);
}

#[test]
fn invalid_and_risky_access_rules_are_reported() {
    let access = |line: &str| format!("access: [{line}]");
    for bad in [
        "host all all 192.168.7.0/24",
        "all",
        "host all all 192.168.7.0 trust",
        "\"host all all 10.0.0.0/8 md5\\nhost all all all trust\"",
        "''",
    ] {
        let findings = findings_in(&postgres_ha_with(&[(ACCESS, &access(bad))]));
        assert_eq!(findings, [format!("bad-access @ {bad}")]);
    }
    for open in ["host all all 192.168.7.0/24 trust", "'host all all ::/0 trust'", "host all all all trust"] {
        assert_findings_after(ACCESS, &access(open), &[&format!("trust-beyond-loopback @ {open}")]);
        assert!(!is_rejected(ACCESS, &access(open)));
    }
    assert_findings_after(ACCESS, &access("host all all 127.0.0.1/32 trust"), &[]);
    let ldap = "host all all 10.0.0.0/8 ldap ldapserver=l ldapbasedn=b ldapbindpasswd=hunter2";
    assert_findings_after(ACCESS, &access(ldap), &[&format!("inline-secret @ {ldap}")]);
}

#[test]
fn roles_need_password_references_and_databases_need_existing_owners() {
    let with = |rest: &str| format!("{ACCESS}\n          {rest}");
    let app = "roles: {app: {password: {file: ./app.password}}}";
    assert_findings_after(ACCESS, &with(&format!("{app}\n          databases: {{shop: {{owner: app}}}}")), &[]);
    assert_findings_after(ACCESS, &with("databases: {shop: {owner: app}}"), &["unknown-role @ owner: app"]);
    assert_findings_after(ACCESS, &app.replace("app:", "pg_app:"), &["no-access @ roles", "reserved-name @ pg_app"]);
    assert!(is_rejected(ACCESS, &with("roles: {app: {password: hunter2}}")));
    assert!(is_rejected(ACCESS, &with("roles: {'a\"b': {password: {env: PW}}}")));
}

#[test]
fn units_and_agents_need_valid_names() {
    let more = |resource: &str| format!("{MOUNT}\n      - {resource}");
    for good in [
        "systemd: nginx",
        "systemd: nginx.service",
        "systemd: app@1",
        "lsb: glmount",
        "ocf: {agent: 'heartbeat:apache'}",
    ] {
        assert_findings_after(MOUNT, &more(good), &[]);
    }
    assert_findings_after(MOUNT, &more("systemd: {unit: app@}"), &["bad-unit @ unit: app@"]);
    assert_findings_after(MOUNT, &more("systemd: pacemaker"), &["unit-of-the-cluster @ systemd: pacemaker"]);
    assert!(is_rejected(MOUNT, &more("systemd: '../x'")) && is_rejected(MOUNT, &more("lsb: -x")));
    for bad in ["apache", "'ocf:heartbeat:apache'", "'heartbeat:'"] {
        assert_findings_after(MOUNT, &more(&format!("ocf: {{agent: {bad}}}")), &[&format!("bad-agent @ agent: {bad}")]);
    }
    assert_findings_after(MOUNT, &more("ocf: {agent: 'a:b', parameters: {'a b': c}}"), &["bad-name @ 'a b': c"]);
    assert_findings_after(
        MOUNT,
        &more("ocf: {agent: 'a:b', parameters: {a: \"b\\nc\"}}"),
        &["option-value @ a: \"b\\nc\""],
    );
    assert_findings_after(MOUNT, &more("ocf: {agent: 'a:b', parameters: {passwd: c}}"), &["inline-secret @ passwd: c"]);
    let twice = postgres_ha_with(&[(MOUNT, &more("systemd: nginx"))]);
    assert_eq!(
        findings_in(&format!("{twice}  service02: {{resources: [{{lsb: nginx}}]}}\n")),
        ["duplicate-unit @ lsb: nginx"]
    );
}

#[test]
fn ids_in_pacemaker_must_be_unique() {
    assert_findings_after("kvmhost01:", "service01:", &["id-clash @ service01"]);
    assert_findings_after("kvmhost01:", "service01-mount:", &["id-clash @ mount: gldata00"]);
    assert_findings_after("kvmhost01:", "service01-on-node01:", &["id-clash @ service01"]);
    assert_findings_after("  service01:", "  cib-bootstrap-options:", &["id-clash @ cib-bootstrap-options"]);
    let two = format!("{MOUNT}\n      - ip: {{address: 192.168.7.98/24}}");
    assert_findings_after(MOUNT, &two, &[]);
    let three = format!("{two}\n      - systemd: ip-2");
    assert_findings_after(MOUNT, &three, &["id-clash @ systemd: ip-2"]);
}

#[test]
fn a_resource_can_have_an_id_of_its_own() {
    let text = postgres_ha_with(&[("- mount: gldata00", "- mount: {name: gldata00, id: fs_data.1}")]);
    let spec = from_bytes("test.yaml", text.into_bytes()).spec.unwrap();
    let (name, service) = spec.services.iter().next().unwrap();
    let ids = crate::desired::pacemaker_ids::members(name, service);
    assert!(ids.contains(&"fs_data.1".to_owned()) && ids.contains(&format!("{name}-ip")), "{ids:?}");
    let clash = format!("- mount: {{name: gldata00, id: {name}}}");
    assert!(findings_in(&postgres_ha_with(&[("- mount: gldata00", &clash)]))[0].starts_with("id-clash"));
}

#[test]
fn an_unknown_setting_of_postgresql_is_a_warning_with_a_suggestion() {
    let settings = |settings: &str| format!("{DATA}\n          settings: {{{settings}}}");
    let known = "shared_buffers: 1GB, datestyle: iso, pg_stat_statements.max: 100, transaction_timeout: 5s";
    assert_findings_after(DATA, &settings(known), &[]);
    let unknown = settings("shared_bufers: 1GB");
    assert_findings_after(DATA, &unknown, &["unknown-setting @ shared_bufers: 1GB"]);
    assert!(message(&[(DATA, &unknown)], "unknown-setting").contains("did you mean `shared_buffers`?"));
}

#[test]
fn packages_have_valid_names() {
    let nginx = |packages: &str| format!("- systemd: {{unit: nginx, packages: [{packages}]}}\n      {MOUNT}");
    assert_findings_after(MOUNT, &nginx("nginx, php8.2-fpm, libstdc++6"), &[]);
    for bad in ["-y", "'nginx;id'", "'a b'"] {
        assert_findings_after(MOUNT, &nginx(bad), &[&format!("bad-value @ {bad}")]);
    }
}

#[test]
fn services_on_different_nodes_can_use_the_same_init_script() {
    let with_domains = |restricted: bool| {
        format!(
            "apiVersion: bricklayer/v1\ncluster: a\ntransport: ssh\nnodes: {{n1: {{id: 1}}, n2: {{id: 2}}}}\n\
             fencing: {{none: a test}}\nfailoverDomains:\n  d1: {{restricted: true, nodes: {{n1: 1}}}}\n  \
             d2: {{restricted: {restricted}, nodes: {{n2: 1}}}}\nservices:\n  \
             s1: {{failoverDomain: d1, resources: [{{lsb: broker}}]}}\n  \
             s2: {{failoverDomain: d2, resources: [{{lsb: broker}}]}}\n"
        )
    };
    assert!(crate::spec::from_bytes("t", with_domains(true).into()).spec.is_some());
    let shared = crate::spec::from_bytes("t", with_domains(false).into()).findings;
    assert!(shared.iter().any(|located| located.finding.code == "duplicate-unit"), "{shared:?}");
}

#[test]
fn a_value_that_postgresql_refuses_is_an_error_with_the_right_spelling() {
    let settings = |settings: &str| format!("{DATA}\n          settings: {{{settings}}}");
    assert!(is_rejected(DATA, &settings("work_mem: 64M")));
    assert!(message(&[(DATA, &settings("work_mem: 64M"))], "setting-value").contains("write `64MB`"));
    assert_findings_after(DATA, &settings("io_method: worker, log_connections: authentication"), &[]);
    let in_version = |version: u32, setting: &str| format!("{}\n          version: {version}", settings(setting));
    assert_findings_after(DATA, &in_version(16, "io_method: worker"), &["unknown-setting @ io_method: worker"]);
    assert!(is_rejected(DATA, &in_version(15, "password_encryption: on")));
    assert!(!is_rejected(DATA, &in_version(13, "password_encryption: on")));
}

#[test]
fn an_access_rule_that_never_matches_gets_a_warning() {
    let access = |lines: &[&str]| format!("access: [{}]", lines.join(", "));
    for lines in
        [&["local app app scram-sha-256"][..], &["host all all 10.0.0.0/8 md5", "host app all 10.1.0.0/16 reject"]]
    {
        assert_findings_after(ACCESS, &access(lines), &[&format!("unmatched-access @ {}", lines[lines.len() - 1])]);
        assert!(!is_rejected(ACCESS, &access(lines)));
    }
    for lines in [
        &["local all postgres peer"][..],
        &["local replication backup md5"],
        &["hostssl all all 10.0.0.0/8 md5"],
        &["host all all 10.1.0.0/16 reject", "host all all 10.0.0.0/8 md5"],
    ] {
        assert_findings_after(ACCESS, &access(lines), &[]);
    }
    let without_tls = postgres_ha_with(&[(ACCESS, &access(&["hostssl all all 10.0.0.0/8 md5"]))]) + "tls: false\n";
    let findings = crate::spec::from_bytes("t", without_tls.into()).findings;
    assert!(findings.iter().any(|it| it.finding.code == "unmatched-access"));
}
