use std::fs;

use tempfile::TempDir;

use crate::model::{Health, NodeFailure, Verdict};
use crate::simulation::failover::cluster::{Cluster, assert_shows, report_text, validate};
use crate::spec::templates;

const PROXY: &str = "  web: {resources: [{ip: {address: 192.168.7.80/24}}, {proxy: {}}]}\n";
const ONE_PORT: &str = "services: {web: {image: nginx, ports: ['8080:80']}}";
const SETTINGS: &str = super::settings::FILE;

/// Each service has this one Compose file.
struct Applications(TempDir);

impl Applications {
    fn new(compose: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("compose.yaml"), compose).unwrap();
        Self(folder)
    }

    /// Each service has its name and its further keys.
    fn spec(&self, services: &[(&str, &str)]) -> String {
        let file = self.0.path().join("compose.yaml");
        let lines = services.iter().map(|(name, keys)| {
            format!("  {name}: {{storage: 512MiB, resources: [compose: {}], {keys}}}\n", file.display())
        });
        format!("{}\nservices:\n{PROXY}{}", templates::simulated_nodes("test"), lines.collect::<Vec<_>>().concat())
    }
}

/// The published ports of service `app`, with `LOOP` for its addresses on loopback.
fn published(compose: &str, backend: &str) -> Vec<String> {
    let files = Applications::new(compose);
    let spec = Cluster::blank(&files.spec(&[("app", &format!("https: {{a.lan: '{backend}'}}"))])).spec;
    let resources = spec.services["app"].resources.iter();
    let mut applications =
        resources.filter_map(|it| if let crate::desired::Resource::Compose(it) = it { Some(it) } else { None });
    let lines = applications.next().unwrap().application.0.containers.iter().flat_map(|(name, it)| {
        it.ports.iter().map(move |(_, port)| {
            let rest = port.split_once(':').filter(|(address, _)| address.starts_with("127.")).map(|(_, rest)| rest);
            format!("{name} {}", rest.map_or(port.clone(), |it| format!("LOOP:{it}")))
        })
    });
    lines.collect()
}

#[test]
fn each_container_of_a_service_can_have_a_name() {
    let container = |name| format!("container: {{name: {name}, image: docker.io/a/b:1}}");
    for (resources, names) in
        [(container("a"), "a.lan: 80"), (container("a") + ", " + &container("b"), "a.lan: 'a:80', b.lan: 'b:80'")]
    {
        let service = format!("  app: {{storage: 1GiB, https: {{{names}}}, resources: [{resources}]}}\n");
        let text = validate(&format!("{}\nservices:\n{PROXY}{service}", templates::simulated_nodes("test")));
        assert!(!text.contains("error["), "{text}");
    }
}

#[test]
fn the_port_behind_a_name_moves_to_loopback_and_the_others_to_the_address_of_the_proxy() {
    for backend in ["8080", "80", "web:80", "web:8080", "http://web:80"] {
        assert_eq!(published(ONE_PORT, backend), ["web LOOP:80:80/tcp"], "{backend}");
    }
    let git = "services: {git: {image: git, ports: ['127.0.0.1:3000:3000', '2222:22', '443:443', '443:443/udp']}}";
    assert_eq!(published(git, "3000"), ["git 192.168.7.80:2222:22/tcp", "git LOOP:3000:3000/tcp"]);
    let range = "services: {a: {image: a, ports: ['7000-7004:8000-8004']}}";
    let split = ["a 192.168.7.80:7000:8000/tcp", "a 192.168.7.80:7002-7004:8002-8004/tcp", "a LOOP:8001:8001/tcp"];
    assert_eq!(published(range, "7001"), split);
    let joined = "services: {vpn: {image: vpn}, web: {image: web, network_mode: 'service:vpn'}}";
    assert_eq!(published(joined, "web:81"), ["vpn LOOP:81:81/tcp"]);
}

#[test]
fn each_mistake_in_https_has_a_hint() {
    let two = Applications::new(
        "services: {a: {image: a, ports: ['81:80']}, b: {image: b, ports: ['82:80']}, c: {image: c, networks: [in]}}\n\
         networks: {in: {internal: true}}",
    );
    for (https, hint) in [
        ("a.lan: 80", "write `a:80` or `b:80`"),
        ("a.lan: 99", "write `a:99` or `b:99` or `c:99`"),
        ("a.lan: d:80", "has no container d"),
        ("a.lan: c:80", "a network without `internal`"),
        ("a.lan: 0", "write a port"),
        ("a.lan: 'ftp://a:80'", "write a port"),
        ("'https://a.lan': 81", "without `https://`"),
        ("192.168.7.80: 81", "not a valid host name"),
        ("'a.lan {': 81", "not a valid host name"),
        ("a.example.com: 81", "`certificates: {a.example.com: cluster}`"),
    ] {
        assert_shows(&validate(&two.spec(&[("app", &format!("https: {{{https}}}"))])), &["error", hint]);
    }
    let one = Applications::new(ONE_PORT);
    let spec = one.spec(&[("app", "https: {a.lan: 80}")]);
    assert!(!validate(&spec).contains("error"), "{}", validate(&spec));
    for (text, hint) in [
        (spec.replace(PROXY, ""), "`proxy: {resources: [{ip: {address: ADDRESS/24}}, {proxy: {}}]}`"),
        (spec.replace("{ip: {address: 192.168.7.80/24}}, ", ""), "list an `ip` before `proxy`"),
        (spec.replace("proxy: {}", "proxy: {acme: {}}"), "add `storage: 1GiB` to service web"),
        (spec.replace("proxy: {}", "proxy: {acme: {server: 'http://ca'}}"), "begins with `https://`"),
        (spec.replace("storage: 512MiB, ", ""), "a cluster without storage has no authority"),
        (spec.clone() + "tls: false\n", "remove `tls: false`"),
        (one.spec(&[("app", "https: {a.lan: 80}"), ("two", "https: {A.lan.: 80}")]), "service app has this name too"),
        (one.spec(&[("app", "https: {a.lan: 80}, with: two"), ("two", "")]), "add `with: web` to service two"),
    ] {
        assert_shows(&validate(&text), &["error", hint]);
    }
}

#[test]
fn a_program_with_a_port_on_the_node_never_runs_without_the_proxy() {
    let files = Applications::new(ONE_PORT);
    let program = "{systemd: {unit: pages}}";
    let spec = files.spec(&[("app", "https: {a.lan: 80}")]);
    let apart = format!("{spec}  pages: {{https: {{b.lan: 8000}}, resources: [{program}]}}\n");
    let services = Cluster::blank(&apart).spec.services.clone();
    assert!(services["pages"].after.contains("web") && services["app"].after.is_empty());
    assert_shows(&validate(&apart.replace("web: {", "web: {after: [pages], ")), &["proxy-order", "nor `after`"]);

    let beside = |resources: String| spec.replace("{proxy: {}}]", &format!("{resources}], https: {{b.lan: 8000}}"));
    assert!(!validate(&beside(format!("{{proxy: {{}}}}, {program}"))).contains("error"));
    assert_shows(&validate(&beside(format!("{program}, {{proxy: {{}}}}"))), &["proxy-order", "list `proxy` before"]);
}

#[test]
fn the_labels_of_traefik_become_lines_that_work_when_pasted() {
    let files = Applications::new(
        "services:
  front: {image: 'traefik:v3.3', ports: ['80:80'], labels: {traefik.http.routers.d.rule: Host(`d.lan`), traefik.http.routers.d.service: api@internal}}
  one:
    image: one
    labels:
      - traefik.http.routers.a.rule=Host(`a.${DOMAIN}`) || Host(`www.${DOMAIN}`)
      - traefik.http.routers.a.middlewares=auth
      - traefik.http.services.a.loadbalancer.server.port=3000
  two: {image: two, expose: [8000], labels: {traefik.frontend.rule: 'Host:b.lan'}}
  off: {image: off, labels: [traefik.enable=false, traefik.http.routers.c.rule=Host(`c.lan`)]}",
    );
    fs::write(files.0.path().join(".env"), "DOMAIN=office.lan").unwrap();
    let (https, without) = (
        "https: {a.office.lan: one:3000, b.lan: two:8000, www.office.lan: one:3000}",
        "services: {front: !reset null}",
    );
    assert_shows(&validate(&files.spec(&[("app", "")])), &["traefik-labels", https, without, "ask for a password"]);
    fs::write(files.0.path().join("compose.override.yaml"), without).unwrap();
    let followed = validate(&files.spec(&[("app", https)]));
    assert!(!followed.contains("error") && !followed.contains("traefik-labels"), "{followed}");
}

#[test]
fn applications_with_the_same_port_come_and_go_without_a_restart_of_the_others() {
    let files = Applications::new(ONE_PORT);
    let (app, wiki) = (("app", "https: {a.lan: 8080}"), ("wiki", "https: {wiki.lan: 8080}"));
    let mut cluster = Cluster::blank(&files.spec(&[app]));
    cluster.converge();
    for services in [&[app, wiki][..], &[wiki]] {
        cluster.set_spec(&files.spec(services));
        let report = cluster.apply_safe_steps();
        assert_eq!(report.verdict, Verdict::UpToDate, "{}", report_text(&report));
        // A service that the spec omits keeps its name.
        assert_shows(
            &cluster.file("node02", SETTINGS).unwrap(),
            &["name a.lan http://127.", "name wiki.lan http://127."],
        );
    }
    cluster.set_spec(&files.spec(&[app, wiki]));
    cluster.pass(30);
    assert_eq!(cluster.status().health, Health::Healthy, "{}", cluster.status_text());
    let active = cluster.active_node().unwrap();
    assert!(cluster.node_after(NodeFailure::Crash).is_some_and(|it| it != active));

    cluster.change_nodes(|node| node.put("/run/missing-records", "wiki.lan\n", "644"));
    assert_shows(
        &cluster.status_text(),
        &["degraded", "wiki.lan has no DNS record: add `wiki.lan. IN A 192.168.7.80`"],
    );
    cluster.set_spec(&files.spec(&[("app", "state: absent"), wiki]));
    cluster.converge();
    assert!(!cluster.file("node02", SETTINGS).unwrap().contains("a.lan"));
}

#[test]
fn the_proxy_follows_an_application_that_cannot_run_on_its_node() {
    let files = Applications::new(ONE_PORT);
    let cluster = Cluster::blank(&files.spec(&[("app", "https: {a.lan: 80}")]));
    cluster.converge();
    let active = cluster.active_node().unwrap();
    cluster.change_node(active.as_str(), |node| node.broken.insert("app-compose".to_owned(), "no start".to_owned()));
    simulator::kill_resource(&mut cluster.sim.world(), &active, "app-compose");
    cluster.pass(120);
    assert!(cluster.active_node().is_some_and(|it| it != active), "{}", cluster.status_text());
}
