//! Checks the behaviour of Docker that published Compose files rely on.

use std::fs;
use std::time::{Duration, Instant};

use super::{PDU, Shop};
use crate::lab::harness::Release;
use crate::lab::soak::office::guide::{Guide, NODES, RECOVERY, await_that};

/// The registry has `example/copy` only by its tag.
const COMPOSE: &str = r##"
x-idle: &idle {image: "example/copy:1", entrypoint: [sleep, infinity], init: true}
services:
  client: {<<: *idle}
  old: {<<: *idle, networks: {default: {aliases: [moving]}}}
  copies: {<<: *idle, scale: 2}
  nested: {<<: *idle, image: "postgres:15", volumes: ["./outer:/var/lib/postgresql"]}
  script: {<<: *idle, entrypoint: /start, configs: [{source: start, target: /start, mode: 0555}]}
  git: {<<: *idle, entrypoint: [httpd, -f, -p, "2222", -h, /opt], ports: ["22:2222"], volumes: ["./mq:/mq"]}
  checked:
    <<: *idle
    healthcheck: {test: "echo >>/tmp/checks; [ ! -e /tmp/hang ] || sleep 999", interval: 12s, timeout: 1s, retries: 9}
networks:
  default: {driver_opts: {com.docker.network.host_ipv4: 192.168.7.83}}
configs:
  start: {content: "#!/bin/sh\nexec sleep infinity\n"}
"##;
const PING: &str =
    r#"sh -c 'printf "\10\0\0\0\0\0\0\1" | socat -u - SOCKET-SENDTO:2:2:1:x00007f0000010000000000000000'"#;
/// Answers each connection with the address of its client.
const MIRROR: &str = "import socket
server = socket.create_server((\"\", 7007))
while True: client, (address, _) = server.accept(); client.send(address.encode()); client.close()";

impl Shop {
    fn output(&self, container: &str, command: &str) -> String {
        self.exec(container, command).exits(0).stdout.trim().to_owned()
    }

    /// The addresses of a name in the /etc/hosts of a container.
    fn addresses(&self, container: &str, name: &str) -> Vec<String> {
        let hosts = self.output(container, "cat /etc/hosts");
        let lines = hosts.lines().filter(|line| line.split_whitespace().any(|it| it == name));
        lines.filter_map(|line| line.split_whitespace().next()).map(str::to_owned).collect()
    }

    fn assert_a_name_moves_without_a_restart_of_its_client(&self) {
        assert_eq!(self.addresses("client", "moving"), self.addresses("old", "old"));
        let moved = COMPOSE.replace("  old: {", "  old: {<<: *idle}\n  new: {");
        fs::write(self.guide.lab.path("shop/compose.yaml"), moved).unwrap();
        assert_eq!(self.replaced_by_apply(), ["new", "old"]);
        assert_eq!(self.addresses("client", "moving"), self.addresses("new", "new"));

        let before = self.running();
        self.guide.run("service restart shop --container client").exits(0).prints("has started again");
        let replaced: Vec<_> = self.running().difference(&before).cloned().collect();
        assert!(matches!(&replaced[..], [it] if it.starts_with("client ")), "{replaced:?}");
        assert_eq!(self.addresses("client", "moving"), self.addresses("new", "new"));
    }

    fn assert_the_service_has_its_own_address_beside_sshd(&self, other_node: &str) {
        let lab = &self.guide.lab;
        await_that("the container answers on port 22", RECOVERY, || self.get("192.168.7.83:22/web").code == 0);
        lab.sh(other_node, &format!("systemd-run --unit=mirror python3 -c '{MIRROR}'"));
        lab.wait_until(other_node, "ss -Hltn | grep -q :7007");
        let address = if other_node == NODES[0] { "192.168.7.11" } else { "192.168.7.12" };
        assert_eq!(self.output("client", &format!("socat -u TCP:{address}:7007 -")), "192.168.7.83");
    }

    fn assert_an_image_is_copied_without_the_registry(&self, standby: &str) {
        let (guide, lab) = (&self.guide, &self.guide.lab);
        lab.run(&["registry", "off"]).exits(0);
        lab.sh(standby, "podman rmi --all --force");
        guide.run("status").exits(2).prints("lacks the image");
        guide.run("apply").exits(0).prints("copy docker.io/example/copy:1 from");
        for node in NODES {
            assert_eq!(lab.sh(node, "ls /var/lib/containers/bricklayer-copies"), "");
        }
        guide.run(&format!("service relocate shop --to {standby} --yes")).exits(0);
    }

    fn assert_checks_that_hang_keep_their_interval_and_end(&self) {
        let began = Instant::now();
        self.output("checked", "sh -c 'touch /tmp/hang; : >/tmp/checks'");
        let checks = || self.output("checked", "wc -l /tmp/checks");
        await_that("three checks have begun", RECOVERY, || checks().starts_with("3 "));
        assert!(began.elapsed() > Duration::from_secs(24));
        assert!(self.output("checked", "ps -o args").lines().filter(|it| *it == "sleep 999").count() <= 1);
    }
}

fn run_all(release: Release) {
    let shop = Shop::new(Guide::on_prepared_nodes(release, "office.yaml"), PDU);
    let (guide, lab) = (&shop.guide, &shop.guide.lab);
    fs::write(lab.path("shop/compose.yaml"), COMPOSE).unwrap();
    for node in NODES {
        lab.sh(node, "mount -o remount,noexec /run");
    }
    fs::create_dir_all(lab.path("shop/mq/log")).unwrap();
    guide.run("plan").prints("nested.volumes: ./outer:/var/lib/postgresql");
    guide.run("apply").exits(0);
    guide.run("status").exits(0).prints("healthy");
    shop.output("nested", "test -d /var/lib/postgresql/data");
    shop.output("client", PING);
    assert_eq!(shop.output("copies.2", "hostname"), "copies-2");
    assert_eq!(shop.addresses("copies", "copies").len(), 1);
    assert_ne!(shop.addresses("copies", "copies"), shop.addresses("copies.2", "copies-2"));
    shop.assert_a_name_moves_without_a_restart_of_its_client();
    shop.assert_checks_that_hang_keep_their_interval_and_end();
    shop.output("git", "touch /mq/log/line");
    let [active, standby] = guide.active_and_standby("shop");
    shop.assert_the_service_has_its_own_address_beside_sshd(standby);
    shop.assert_an_image_is_copied_without_the_registry(standby);
    shop.assert_the_service_has_its_own_address_beside_sshd(active);
    assert!(!lab.sh(active, "nft list tables").contains("outgoing"));
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn on_debian_12_names_checks_and_mounts_work_as_in_docker() {
    run_all(Release::Bookworm);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn on_debian_13_names_checks_and_mounts_work_as_in_docker() {
    run_all(Release::Trixie);
}
