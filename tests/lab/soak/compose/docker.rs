//! Checks the behaviour of Docker that published Compose files rely on.

use std::fs;
use std::time::{Duration, Instant};

use super::{PDU, Shop};
use crate::lab::harness::Release;
use crate::lab::soak::office::guide::{Guide, NODES, RECOVERY};

/// The registry has `example/copy` only by its tag.
const COMPOSE: &str = r##"
x-idle: &idle {image: "example/copy:1", entrypoint: [sleep, infinity], init: true}
services:
  client: {<<: *idle}
  old: {<<: *idle, networks: {default: {aliases: [moving]}}}
  copies: {<<: *idle, scale: 2}
  nested: {<<: *idle, image: "postgres:15", volumes: ["./outer:/var/lib/postgresql"]}
  script: {<<: *idle, entrypoint: /start, configs: [{source: start, target: /start, mode: 0555}]}
  checked:
    <<: *idle
    healthcheck: {test: "echo >>/tmp/checks; [ ! -e /tmp/hang ] || sleep 999", interval: 12s, timeout: 1s, retries: 9}
configs:
  start: {content: "#!/bin/sh\nexec sleep infinity\n"}
"##;
const PING: &str =
    r#"sh -c 'printf "\10\0\0\0\0\0\0\1" | socat -u - SOCKET-SENDTO:2:2:1:x00007f0000010000000000000000'"#;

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

    fn assert_checks_that_hang_keep_their_interval_and_end(&self) {
        let began = Instant::now();
        self.output("checked", "sh -c 'touch /tmp/hang; : >/tmp/checks'");
        let checks = || self.output("checked", "wc -l /tmp/checks");
        Self::await_that("three checks have begun", RECOVERY, || checks().starts_with("3 "));
        assert!(began.elapsed() > Duration::from_secs(24));
        assert!(self.output("checked", "ps -o args").lines().filter(|it| *it == "sleep 999").count() <= 1);
    }
}

fn run_all(release: Release) {
    let shop = Shop::new(Guide::on_bare_nodes(release, "office.yaml"), PDU);
    let (guide, lab) = (&shop.guide, &shop.guide.lab);
    fs::write(lab.path("shop/compose.yaml"), COMPOSE).unwrap();
    for node in NODES {
        lab.sh(node, "mount -o remount,noexec /run");
    }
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
