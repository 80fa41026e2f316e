//! Checks what an application needs from its nodes: ports, subnets, an outgoing address, owners and images.

use std::fs;

use super::cluster::{Cluster, assert_shows, replaced, validate};
use crate::model::{Health, NodeFailure, Work};
use crate::spec::templates;

/// The folder with the Compose files of a spec.
struct Applications(tempfile::TempDir);

impl Applications {
    fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    /// A service for each text, which has the keys of one container, and can go on with further sections.
    fn spec(&self, texts: &[&str]) -> String {
        let service = |(index, text): (usize, &&str)| {
            let file = self.0.path().join(format!("{index}.yaml"));
            fs::write(&file, format!("services:\n  web:\n    image: web\n    {text}\n")).unwrap();
            let resources = format!("ip: {{address: 192.168.7.8{index}/24}}, compose: {}", file.display());
            format!("  app{index}: {{storage: 1GiB, resources: [{resources}]}}\n")
        };
        let services: String = texts.iter().enumerate().map(service).collect();
        format!("{}\nservices:\n{services}", templates::simulated_nodes("test"))
    }
}

fn listen(cluster: &Cluster, node: &str, unit: &str, socket: &str) {
    cluster.change_node(node, |it| it.host.programs.entry(unit.into()).or_default().sockets = vec![socket.into()]);
}

#[test]
fn validate_refuses_only_the_ports_that_cannot_work_on_one_node() {
    let (folder, host) = (Applications::new(), |key: &str| format!("network_mode: host\n    {key}"));
    let errors = |text: &str| Some(validate(text)).filter(|it| it.contains("error[")).unwrap_or_default();
    for (first, second, part) in [
        (host("ports: ['80:80']"), host("expose: [79-81]"), "remove `network_mode: host`"),
        (host("expose: [80]"), "ports: ['127.0.0.1:80:80']".into(), "listens on 127.0.0.1:80"),
        (host("ports: ['53:53/udp']"), "init: true".into(), "for the name server of its containers"),
        ("ports: ['127.0.0.1:80:80']".into(), "ports: ['127.0.0.1:80:81']".into(), "published twice"),
    ] {
        assert_shows(&errors(&folder.spec(&[&first, &second])), &[part]);
    }
    let both = "ports: ['80:80', '53:53/udp', '445:445', '5432:5432']";
    let mut text = folder.spec(&[both, both, &host("expose: [80]")]);
    for template in ["samba", "postgresql"] {
        text = templates::add(&text, template, &templates::Surroundings::default()).unwrap();
    }
    assert!(!validate(&text).contains("port-conflict") && errors(&text).is_empty(), "{}", validate(&text));
    folder.spec(&["ports: ['127.0.0.1:5432:5432']"]);
    assert_shows(&errors(&text), &["error[port-conflict]", "db-postgresql listens on port 5432"]);
}

#[test]
fn a_port_of_a_service_works_beside_a_program_of_the_node_and_others_are_refused() {
    let folder = Applications::new();
    for (keys, socket, part) in [
        ("ports: ['127.0.0.1:25:25']", "tcp 127.0.0.1:25", "needs 127.0.0.1:25, but other.service listens"),
        ("network_mode: host\n    expose: [22]", "tcp 0.0.0.0:22", "remove `network_mode: host`"),
        ("init: true", "udp 0.0.0.0:53", "for the name server of its containers"),
    ] {
        let cluster = Cluster::blank(&folder.spec(&[keys]));
        listen(&cluster, "node02", "other.service", socket);
        cluster.assert_refused(&[part]);
    }
    let subnet = "init: true\nnetworks: {default: {ipam: {config: [subnet: 192.168.9.0/24]}}}";
    Cluster::blank(&folder.spec(&[subnet])).assert_refused(&["the subnet 192.168.9.0/24 of app0-compose overlaps"]);

    let cluster = Cluster::blank(&folder.spec(&["ports: ['22:22']"]));
    for node in ["node01", "node02"] {
        listen(&cluster, node, "other.service", "tcp 0.0.0.0:22");
    }
    cluster.converge();
    assert_eq!(cluster.status().health, Health::Healthy, "{}", cluster.status_text());
    let standby = cluster.node_after(NodeFailure::Crash).unwrap();
    listen(&cluster, standby.as_str(), "dnsmasq.service", "udp 0.0.0.0:53");
    assert_shows(&cluster.status_text(), &["degraded", "name server of its containers, but dnsmasq.service listens"]);
}

#[test]
fn connections_can_leave_only_from_an_address_of_the_service() {
    let folder = Applications::new();
    let keys = "init: true\nnetworks: {default: {driver_opts: {com.docker.network.host_ipv4: 192.168.7.80}}}";
    assert_shows(&validate(&folder.spec(&[&keys.replace("7.80", "7.9")])), &["error[", "write 192.168.7.80"]);
    let cluster = Cluster::deployed(&folder.spec(&[keys]));
    let settings = cluster.file("node02", "/etc/bricklayer/compose/app0").unwrap();
    assert!(settings.contains("web\toutgoing default\t\"192.168.7.80\"\n"), "{settings}");
}

#[test]
fn an_owner_can_be_an_id_without_an_account() {
    let folder = Applications::new();
    let more =
        "directory: {path: /srv/app0/a, owner: 1000}, directory: {path: /srv/app0/b, owner: 7, group: root}, compose";
    let text = replaced(&folder.spec(&["init: true"]), " compose", &format!(" {more}"));
    let cib = Cluster::deployed(&text).run("node01", "cibadmin --query");
    assert_shows(&cib, &["\"1000:1000\"", "\"7:root\""]);
    assert_shows(&validate(&replaced(&text, "1000", "'1000:1000'")), &["and the group in `group`"]);
}

#[test]
fn an_image_is_copied_only_after_its_pull_has_failed() {
    let folder = Applications::new();
    let cluster = Cluster::deployed(&folder.spec(&["init: true"]));
    let standby = cluster.node_after(NodeFailure::Crash).unwrap();
    let command = || {
        let steps = cluster.plan().steps.into_iter();
        let mut commands =
            steps.filter_map(|it| if let Work::Run(run) = it.work.clone() { Some(run.command) } else { None });
        commands.next().unwrap()
    };
    cluster.change_node(standby.as_str(), |it| it.files.retain(|path, _| !path.starts_with("/var/lib/containers/")));
    let pull = command();
    assert_eq!(pull.program.name(), "pull-container-image");
    cluster.change_node(standby.as_str(), |it| it.put(&pull.args[4], "", "600"));
    assert_eq!(command().program.name(), "load-container-image");
    assert_shows(&cluster.plan_text(), &["copy docker.io/library/web:latest from node0"]);
}
