//! Checks services that meet on one node: their ports, their memory, their logins and their addresses.

use super::cluster::{Cluster, SMALL, assert_shows, replaced, report_text, validate};
use crate::model::{Health, NodeFailure, Request, Verdict};
use crate::simulation::node;

const APACHE: &str = "      - systemd: {unit: apache2, packages: [apache2]}\n";
const SITE: &str = "  web:
    apartFrom: [db]
    resources:
      - ip: {address: 192.168.7.83/24}
      - container: {name: site, image: docker.io/library/busybox:1.37, ports: ['80:80']}
";
const WEB: &str = "  web:\n    apartFrom: [db]\n    resources:\n      - ip: {address: 192.168.7.83/24}\n";
const NGINX: &str = "      - systemd:
          unit: nginx
          packages: [nginx]
          files: {/etc/nginx/sites-enabled/default: {content: 'server { listen 192.168.7.83:80; }'}}
";
const STORAGE: &str = "volumes: {data: {replica: 2, bricks: [node01:/data1/b, node02:/data1/b]}}
mounts: {data: {volume: data, path: /srv/data, image: {size: 1GiB}}}
";
const MARIADB: &str = "      - mount: data
      - mariadb: {dataDir: /srv/data/mysql, users: {app: {password: {env: PW}, from: [192.168.7.0/24]}}}
";
const POSTGRESQL: &str = "      - mount: data
      - postgresql: {dataDir: /srv/data/pg, access: [host all app 192.168.7.0/24 scram-sha-256]}
";

fn database(resources: &str) -> String {
    format!("{STORAGE}{SMALL}{resources}")
}

fn with_client(resources: &str) -> String {
    database(resources) + &replaced(SITE, "ports:", "environment: {DB_HOST: 192.168.7.99}, ports:")
}

fn codes(text: &str) -> Vec<&'static str> {
    crate::spec::from_bytes("test.yaml", text.into()).findings.iter().map(|it| it.finding.code).collect()
}

/// Asserts that `text` is valid, and has the warning until it is edited as its hint says.
#[track_caller]
fn assert_warns(text: &str, code: &str, parts: &[&str], (from, to): (&str, &str)) {
    assert!(crate::spec::from_bytes("test.yaml", text.into()).spec.is_some(), "{}", validate(text));
    assert_eq!(codes(text).iter().filter(|it| **it == code).count(), 1, "{}", validate(text));
    assert_shows(&validate(text), parts);
    let corrected = replaced(text, from, to);
    assert!(crate::spec::from_bytes("test.yaml", corrected.clone().into()).spec.is_some(), "{}", validate(&corrected));
    assert!(!codes(&corrected).contains(&code), "{}", validate(&corrected));
}

fn active_and_standby(cluster: &Cluster) -> [&'static str; 2] {
    if cluster.active_node().unwrap().as_str() == "node01" { ["node01", "node02"] } else { ["node02", "node01"] }
}

#[test]
fn validate_finds_a_port_that_two_services_need() {
    assert!(!codes(&format!("{SMALL}{APACHE}{SITE}")).contains(&"port-conflict"));
    let ports = "/etc/apache2/ports.conf: {content: \"Listen 192.168.7.99:80\\nListen 127.0.0.1:80\"}";
    let site = format!("{WEB}{NGINX}");
    let (text, files) = (format!("{SMALL}{APACHE}{site}"), format!("[apache2], files: {{{ports}}}"));
    assert_warns(
        &text,
        "port-conflict",
        &["db-apache2 listens on port 80 of all addresses", ports],
        ("[apache2]", &files),
    );

    let site = "[nginx], files: {/etc/nginx/sites-enabled/default: {content: 'server { listen 192.168.7.99:80; }'}}}";
    let local = format!("{SMALL}{}{}", APACHE.replace("apache2", "nginx"), SITE.replace("80:80", "127.0.0.1:80:80"));
    assert_warns(&local, "port-conflict", &["`listen 192.168.7.99:80;`"], ("[nginx]}", site));

    for (resources, port, key) in [
        (POSTGRESQL, "5432", "listen: \"192.168.7.99\""),
        (MARIADB, "3306", "settings: {bind_address: \"192.168.7.99\"}"),
    ] {
        let text = database(resources) + &SITE.replace("80:80", &format!("127.0.0.1:{port}:80"));
        assert_warns(&text, "port-conflict", &[key], ("dataDir", &format!("{key}, dataDir")));
    }
    let other = "      - container: {name: all, image: docker.io/library/busybox:1.37, ports: ['0.0.0.0:80:80']}\n";
    assert_warns(&format!("{SMALL}{other}{SITE}"), "port-conflict", &["only on 192.168.7.99"], ("0.0.0.0:", ""));
    assert_warns(&local, "port-conflict", &["failover"], ("80:80", "80:80/udp"));
}

#[test]
fn validate_finds_an_address_that_nothing_uses_or_that_does_not_move() {
    let site = |ports: &str| format!("{SMALL}{}", SITE.replace("80:80", ports));
    let fix = ("127.0.0.1:8080", "80");
    assert_warns(&site("127.0.0.1:8080:80"), "unused-address", &["listens on 192.168.7.83"], fix);
    let proxy = ("8080:80']}", "8080:80']}\n      - systemd: nginx");
    assert_warns(&site("127.0.0.1:8080:80"), "unused-address", &["[\"80:80\"]"], proxy);
    assert_warns(&site("192.168.7.99:80:80"), "listen-elsewhere", &["does not move"], ("192.168.7.99:", ""));
    for (resources, key) in [
        (POSTGRESQL, "listen: localhost, "),
        (MARIADB, "settings: {bind-address: 127.0.0.1}, "),
        (MARIADB, "settings: {skip_networking: ON}, "),
    ] {
        let text = database(resources).replace("dataDir", &format!("{key}dataDir"));
        assert_warns(&text, "unused-address", &["clients get no answer"], (key, ""));
    }
}

#[test]
fn validate_finds_options_and_checks_that_a_container_cannot_have() {
    for (key, code, part) in [
        ("options: [--network=host], ", "container-option", "publishes no port"),
        ("options: [--network=backend], ", "container-option", "the network backend"),
        ("options: [--env-file=app.env], ", "container-option", "is not copied"),
        ("check: {http: 'http://localhost/up'}, ", "bad-check", "`http://192.168.7.83/up`"),
    ] {
        assert_warns(&format!("{SMALL}{}", SITE.replace("ports", &format!("{key}ports"))), code, &[part], (key, ""));
    }
    let elsewhere = SITE.replace("ports", "check: {tcp: 80, host: localhost}, ports");
    assert_shows(&validate(&format!("{SMALL}{elsewhere}")), &["write `host: 192.168.7.83`"]);
}

#[test]
fn validate_finds_a_container_that_logs_in_only_on_some_nodes() {
    let text = with_client(MARIADB);
    let both = ("7.0/24]", "7.0/24, 10.88.0.0/16]");
    assert_warns(&text, "container-login", &["add `10.88.0.0/16` to `from` of user app"], both);
    assert_warns(&(database(MARIADB) + SITE), "container-login", &["same node"], ("    apartFrom: [db]\n", ""));
    assert_warns(&text, "container-login", &[], ("192.168.7.0/24", "0.0.0.0/0"));
    let only_beside = text.replace("192.168.7.0/24", "10.88.0.0/16");
    assert_warns(&only_beside, "container-login", &["add `192.168.7.0/24`"], ("apartFrom: [db]", "with: db"));
    let floating = text.replace("192.168.7.0/24", "192.168.7.83");
    assert_warns(&floating, "floating-client", &["add `192.168.7.0/24`"], ("7.83]", "7.83, 192.168.7.0/24]"));

    let line = "host all app 10.88.0.0/16 scram-sha-256";
    assert_warns(&with_client(POSTGRESQL), "container-login", &[line], ("access: [", &format!("access: [{line}, ")));
    assert_warns(&with_client(POSTGRESQL), "container-login", &[], ("192.168.7.0/24", "samenet"));

    let roles = "roles: {app: {password: {env: A}}}, access: [host all other 10.88.0.0/16 md5, ";
    let by_url =
        with_client(POSTGRESQL).replace("access: [", roles).replace("T: 192.168.7.99", "T: 'pg://app@192.168.7.99/a'");
    assert_warns(&by_url, "container-login", &[line], ("all other", "all all"));
    let beside =
        "      - container: {name: c, image: docker.io/library/busybox:1.37, environment: {DB_HOST: localhost}}\n";
    let text = database(&MARIADB.replace("192.168.7.0/24", "0.0.0.0/0")) + beside;
    assert_warns(&text, "container-login", &["write 192.168.7.99"], ("localhost", "192.168.7.99"));
}

#[test]
fn validate_finds_the_files_of_a_wiki_that_an_edit_has_left_behind() {
    let wiki = crate::spec::templates::text("mediawiki", "test").unwrap();
    let moved = replaced(&wiki, "192.168.7.80/24", "192.168.7.70/24");
    assert_warns(
        &moved,
        "listen-elsewhere",
        &["replace it with 192.168.7.70"],
        ("Listen 192.168.7.80", "Listen 192.168.7.70"),
    );
    let renamed = replaced(&wiki, "\n  wiki:\n", "\n  intranet:\n");
    assert_shows(&validate(&renamed), &["/srv/wiki/ is not on the storage", "write /srv/intranet/ instead"]);
    for text in [wiki, renamed.replace("/srv/wiki/", "/srv/intranet/")] {
        assert!(!codes(&text).contains(&"local-data"), "{}", validate(&text));
    }
}

#[test]
fn all_clients_can_be_admitted_and_patterns_get_a_hint_that_works() {
    let from = |text: &str| database(MARIADB).replace("192.168.7.0/24", text);
    for (pattern, hint) in [
        ("'%'", "0.0.0.0/0"),
        ("'*'", "\"::/0\""),
        ("192.168.%", "192.168.0.0/16"),
        ("192.168.7.*", "192.168.7.0/24"),
        ("10.0.0.0/255.0.0.0", "10.0.0.0/8"),
        ("localhost", "127.0.0.1"),
        ("pc.example.com", "192.168.7.13"),
    ] {
        assert_shows(&validate(&from(pattern)), &[&format!("`{hint}`")]);
        assert_eq!(codes(&from(hint)), codes(&database(MARIADB)), "{hint}");
    }
    assert!(codes(&SMALL.replace("99/24", "99/0")).contains(&"bad-ip"));
}

#[test]
fn a_service_cannot_fail_over_to_a_node_on_which_its_port_is_taken() {
    let mut cluster = Cluster::blank(&format!("{SMALL}{APACHE}{WEB}{NGINX}"));
    let own = || vec!["tcp 192.168.7.83:80".to_owned()];
    cluster.converge();
    let [active, standby] = active_and_standby(&cluster);
    cluster.change_node(standby, |it| it.host.programs.entry("nginx.service".into()).or_default().sockets = own());
    let reasons = [
        format!("db-apache2 needs port 80 of all addresses, but web-nginx listens on 192.168.7.83:80 on {standby}"),
        format!("web-nginx needs 192.168.7.83:80, but db-apache2 listens on port 80 of all addresses on {active}"),
    ];
    assert_shows(&cluster.status_text(), &["degraded", &reasons[0], &reasons[1]]);
    assert_eq!(cluster.node_after(NodeFailure::Crash), None);
    assert_shows(&report_text(&cluster.request(Request::Relocate(node("db"), node(standby)))), &[&reasons[0]]);

    cluster.edit("[apache2]", "[apache2], files: {/etc/apache2/ports.conf: {content: 'Listen 192.168.7.99:80'}}");
    cluster.converge();
    assert_eq!(cluster.status().health, Health::Healthy, "{}", cluster.status_text());
    assert!(cluster.node_after(NodeFailure::Crash).is_some());

    let sockets = vec!["tcp 0.0.0.0:80".to_owned()];
    cluster.change_node(standby, |it| it.host.programs.entry("caddy.service".into()).or_default().sockets = sockets);
    assert_shows(&cluster.status_text(), &["db-apache2 needs 192.168.7.99:80, but caddy.service listens"]);
}

#[test]
fn services_cannot_fail_over_to_a_node_that_is_too_small_for_all() {
    let cluster = Cluster::deployed(&format!("{SMALL}{APACHE}{}", SITE.replace("80:80", "81:80")));
    let use_gib = |gib: u64| {
        for unit in ["apache2.service", "bricklayer-compose-web@site.service"] {
            cluster.change_nodes(|it| it.host.programs.entry(unit.into()).or_default().memory = gib << 30);
        }
    };
    use_gib(3);
    assert_eq!(cluster.status().health, Health::Healthy, "{}", cluster.status_text());
    use_gib(5);
    assert_shows(&cluster.status_text(), &["cannot fail over", "has 8.0 GiB of memory", "(db 5.0 GiB, web 5.0 GiB)"]);
}

#[test]
fn a_container_cannot_fail_over_to_a_database_that_would_refuse_it() {
    let mut cluster = Cluster::deployed(&with_client(MARIADB));
    assert_eq!(cluster.status().manager.unwrap().failover.iter().filter(|it| it.ready == Some(false)).count(), 2);
    assert_shows(&cluster.status_text(), &["web-site cannot log in to service db", "10.88.0.0/16"]);
    cluster.edit("7.0/24]", "7.0/24, 10.88.0.0/16]");
    cluster.converge();
    assert_eq!(cluster.status().health, Health::Healthy, "{}", cluster.status_text());

    let [active, standby] = active_and_standby(&cluster);
    cluster.change_node(active, |it| it.closed_ports.insert("3306/tcp".into()));
    assert_shows(
        &cluster.status_text(),
        &["healthy", &format!("{standby} cannot reach service db on 192.168.7.99:3306")],
    );
    cluster.change_node(active, |it| it.host.silent_ports.insert("3306".into()));
    assert_shows(&cluster.status_text(), &["degraded", "service db does not answer on 192.168.7.99:3306"]);
    assert!(cluster.plan().is_empty(), "{}", cluster.plan_text());
}

#[test]
fn the_check_of_a_container_uses_the_address_of_its_port() {
    let cluster = Cluster::deployed(&format!("{SMALL}{}", SITE.replace("ports", "check: {tcp: 80}, ports")));
    assert_shows(&cluster.file("node01", "/etc/bricklayer/checks.json").unwrap(), &[r#"["192.168.7.83","80"]"#]);
}

#[test]
fn status_notices_a_program_on_loopback_and_one_from_before_an_update() {
    let cluster = Cluster::deployed(&format!("{SMALL}{APACHE}"));
    let now = cluster.sim.world().clock_ms;
    cluster.change_nodes(|it| {
        let apache = it.host.programs.entry("apache2.service".into()).or_default();
        apache.sockets = vec!["tcp 127.0.0.1:80".to_owned()];
        apache.updates = ["/usr/lib/libssl.so.3", "/usr/sbin/apache2"].map(|path| (path.to_owned(), now)).into();
    });
    let on_loopback = "service db answers no client on 192.168.7.99: db-apache2 listens only on 127.0.0.1:80";
    assert_shows(&cluster.status_text(), &[on_loopback, "still uses /usr/sbin/apache2", "service restart db"]);
    assert_eq!(cluster.request(Request::Restart(node("db"))).verdict, Verdict::UpToDate);
    assert!(!cluster.status_text().contains("still uses"), "{}", cluster.status_text());
}
