//! Runs the shop in `tests/lab/shop` from its Compose file, behind ufw.

mod apparmor;
mod docker;
mod folders;
mod nas;
mod removal;
mod undo;

use std::collections::BTreeSet;
use std::fs;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::thread::{scope, sleep};
use std::time::Duration;

use super::office::guide::{Guide, NODES, RECOVERY, assert_none_lost, await_that};
use crate::lab::harness::{FinishedCommand, Release, report};
use crate::lab::timing::lockstep::bad_sectors::locate;

const SPEC: &str = "apiVersion: bricklayer/v1
cluster: office
transport: {ssh: LOGIN}
nodes:
  node01: {id: 1, addresses: {management: 192.168.8.11}, disk: /glvol00}
  node02: {id: 2, addresses: {management: 192.168.8.12}, disk: /glvol00}
services:
  shop:
    storage: 1GiB
    resources:
      - ip: {address: 192.168.7.83/24}
      - compose: ./shop/compose.yaml
";
pub(super) const PDU: &str = "fenceDevices:
  pdu:
    agent: fence_apc_snmp
    options: {ip: 10.9.0.100}
    secrets: {community: {file: ./community}}
    plugs: {node01: '1', node02: '2'}
";
const PASSWORD: &str = "hunter2-$(id)-%n";
const GREETING: &str = "$HOME %n \" ; # ä\nsecond line";
const UFW: &str = "apt-get -qq update && apt-get -qq -y install ufw >/dev/null && ufw allow from 192.168.0.0/16 &&
    ufw allow from 10.9.0.0/24 && ufw --force enable && sync";
/// It always has the same port, as a client of syslog does.
const ECHO: &str = "import socket
s = socket.socket(type=socket.SOCK_DGRAM); s.bind(('', 40007)); s.settimeout(0.5)
s.sendto(b'hello', ('192.168.7.83', 7)); print(s.recv(9).decode())";

struct Shop {
    guide: Guide,
    orders: AtomicU64,
}

impl Shop {
    fn new(guide: Guide, further_sections: &str) -> Self {
        let lab = &guide.lab;
        lab.run(&["registry", "--shop", NODES[0], NODES[1]]).exits(0);
        fs::write(lab.path(guide.spec), SPEC.replace("LOGIN", &lab.ssh_login("known_hosts")) + further_sections)
            .unwrap();
        let files = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/lab/shop");
        lab.shell(&format!("cp -r {files} . && umask 077 && echo private >community && echo Long-enough-1 >password"))
            .exits(0);
        let shop = Self { guide, orders: AtomicU64::new(0) };
        shop.set_version("1");
        shop
    }

    fn set_version(&self, version: &str) {
        let text = format!("SHOP_VERSION={version}\nDB_PASSWORD='{PASSWORD}'\nGREETING='{GREETING}'\n");
        fs::write(self.guide.lab.path("shop/.env"), text).unwrap();
        self.guide.lab.shell("chmod 600 shop/.env").exits(0);
    }

    fn get(&self, url: &str) -> FinishedCommand {
        self.guide.lab.run(&["admin", "curl", "-fsS", "--noproxy", "*", "-m", "5", url])
    }

    fn echoes(&self) -> bool {
        self.guide.lab.run(&["admin", "python3", "-c", ECHO]).stdout == "hello\n"
    }

    /// Returns the number of the order if the shop has saved it.
    fn order(&self) -> Option<u64> {
        let number = self.orders.fetch_add(1, Relaxed);
        self.get(&format!("192.168.7.83/cgi-bin/order?{number}")).stdout.ends_with("saved").then_some(number)
    }

    /// Returns the orders that the shop has acknowledged meanwhile.
    fn order_during(&self, work: impl FnOnce() + Send) -> BTreeSet<u64> {
        scope(|threads| {
            let (work, mut saved) = (threads.spawn(work), BTreeSet::new());
            while !work.is_finished() {
                saved.extend(self.order());
                self.echoes();
                sleep(Duration::from_millis(500));
            }
            saved
        })
    }

    fn await_orders(&self) {
        await_that("the shop takes orders", RECOVERY, || self.order().is_some());
        await_that("the steady client gets answers", Duration::from_secs(20), || self.echoes());
    }

    fn exec(&self, container: &str, command: &str) -> FinishedCommand {
        self.guide.lab.shell(&format!("bricklayer service exec shop -c {container} {} -- {command}", self.guide.spec))
    }

    /// Each order has gone through PostgreSQL, and through Redis to a file.
    fn assert_has(&self, saved: &BTreeSet<u64>) {
        report(&format!("the shop has acknowledged {} orders", saved.len()));
        assert!(!saved.is_empty());
        assert_none_lost(saved, &self.get("192.168.7.83/cgi-bin/orders").exits(0).stdout);
        await_that("the queue is empty", RECOVERY, || self.exec("cache", "redis-cli LLEN orders").stdout == "0\n");
        assert_none_lost(saved, &self.get("192.168.7.83/receipts/all").exits(0).stdout);
    }

    fn active(&self) -> &'static str {
        self.guide.active_and_standby("shop")[0]
    }

    fn running(&self) -> BTreeSet<String> {
        let all = self.guide.lab.sh(self.active(), "podman ps --format '{{.Names}} {{.ID}}'");
        all.lines().map(|it| it.trim_start_matches("bricklayer-shop_").to_owned()).collect()
    }

    /// Applies an edit, and returns the containers that it has replaced.
    fn replaced_by_apply(&self) -> Vec<String> {
        let before = self.running();
        self.guide.run("apply --allow disruptive").exits(0);
        self.running().difference(&before).map(|it| it.split(' ').next().unwrap().to_owned()).collect()
    }

    fn check_isolation(&self) {
        let (lab, node) = (&self.guide.lab, self.active());
        let addresses = lab.sh(
            node,
            "podman inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}} {{end}}' bricklayer-shop_web",
        );
        lab.run(&["admin", "ip", "route", "add", "10.88.0.0/16", "via", "192.168.7.83"]).exits(0);
        for address in addresses.split_whitespace() {
            self.get(&format!("{address}/motto.txt")).exits(28);
        }
        self.get(&format!("192.168.7.1{}/motto.txt", &node[5..])).exits(7);
        self.exec("cache", "ls /tmp/checked").exits(0);
        self.exec("echo", "redis-cli -h cache ping").exits(1);
        self.exec("echo", "wget -qO- web/motto.txt 192.168.7.83/motto.txt")
            .exits(0)
            .prints("Open all day Open all day");
        lab.sh(
            node,
            "! { journalctl; cat /proc/[0-9]*/cmdline /etc/systemd/system/*.service; } 2>&1 | grep -a 'hunter[2]'",
        );
    }

    fn update(&self, way_back: &str) {
        let (guide, lab) = (&self.guide, &self.guide.lab);
        self.set_version("missing/");
        guide.run("apply").exits(1);
        self.set_version("2");
        guide.run("apply").exits(3).prints("web").prints("--allow disruptive");
        assert_eq!(self.replaced_by_apply(), ["web", "worker"]);
        assert_eq!(self.get("192.168.7.83/cgi-bin/show").stdout, format!("2|{GREETING}|Open all day"));
        fs::write(lab.path("shop/motto.txt"), "Open all night\n").unwrap();
        assert_eq!(self.replaced_by_apply(), ["web"]);
        self.get("192.168.7.83/motto.txt").prints("night");

        self.set_version("broken");
        guide.run("apply --allow disruptive").exits(3).prints("fatal: cannot log in with ***").prints(way_back);
        guide.run("status").exits(2).prints("web has exited with 3");
        self.set_version("2");
        guide.run("apply --allow disruptive").exits(0);
        guide.run("service logs shop -c web").exits(0).prints("version 2 listens");
    }

    /// Kills a container, while the firewall loses its rules.
    fn damage(&self) {
        let (lab, node) = (&self.guide.lab, self.active());
        lab.sh(node, "nft flush ruleset; podman kill bricklayer-shop_db bricklayer-shop_echo");
        self.await_orders();
        lab.sh(node, "nft list table inet bricklayer-containers && ufw reload");
        self.await_orders();
        assert_eq!(self.active(), node);
    }

    /// The sector is below a table of the database, on the node that runs the shop. Only XFS writes to it again.
    fn lose_sector(&self) {
        let (lab, node) = (&self.guide.lab, self.active());
        let sql = |text| self.exec("worker", &format!("psql -qAtc \"{text}\""));
        let table = sql("CREATE TABLE t AS SELECT 1 AS n; SELECT pg_relation_filepath('t')");
        sql("CHECKPOINT").exits(0);
        let file = format!("/srv/shop/compose/volumes/db-data/{}", table.exits(0).stdout.trim());
        let (path, offset) = locate(lab, node, &file, "/glvol00/shop");
        lab.run(&["sectors", node, "dead", &path, &offset.to_string()]).exits(0);
        self.exec("cache", "touch /tmp/old").exits(0);
        sql("UPDATE t SET n = 2").exits(0);
        assert_ne!(sql("CHECKPOINT").code, 0);
        await_that("the shop restarts", RECOVERY, || self.exec("cache", "test ! -e /tmp/old").code == 0);
        await_that("the database writes again", RECOVERY, || sql("CHECKPOINT").code == 0);
        self.await_orders();
        assert_eq!(sql("TABLE t").stdout, "2\n");
        self.guide.run("status").exits(2).prints(&format!("disk /dev/vdb on {node}"));
    }
}

fn run_all(release: Release, storage: &str) {
    let guide = Guide::on_bare_nodes(release, "office.yaml");
    let repository = guide.lab.run(&["repository", "ssh"]).exits(0).stdout.trim().to_owned();
    let backups =
        format!("backups:\n  nightly: {{services: all, password: {{file: ./password}}, repository: {repository}}}\n");
    let shop = Shop::new(guide, &(backups + PDU));
    let (guide, lab) = (&shop.guide, &shop.guide.lab);
    guide.edit("1GiB", storage);
    let has_snapshots = !storage.contains("xfs");
    lab.run_for_all("faulty").exits(0);
    for node in NODES {
        lab.sh(node, UFW);
    }
    guide.run("apply").exits(0);
    if !has_snapshots {
        // Otherwise, the first scheduled backup would stop the shop during the checks below.
        guide.run("backup run nightly-shop").exits(0);
    }
    shop.await_orders();
    let [active, _] = guide.active_and_standby("shop");
    let starts = || lab.sh(active, "podman inspect --format '{{.State.StartedAt}}' $(podman ps --quiet) | sort");
    let before = starts();
    guide.run("backup run nightly-shop").exits(0);
    shop.await_orders();
    assert_eq!(starts() == before, has_snapshots, "a backup stops the containers only without snapshots");
    shop.check_isolation();
    let mut saved = shop.order_during(|| {
        shop.update(if has_snapshots { "snapshot rollback" } else { "to go back" });
        shop.damage();
        guide.run("backup run nightly-shop").exits(0);
        lab.run(&["registry", "off"]).exits(0);
        guide.cause_failures("shop", || shop.await_orders());
        if !has_snapshots {
            shop.lose_sector();
        }
    });
    saved.extend(shop.order());
    shop.assert_has(&saved);

    guide.run("backup run nightly-shop").exits(0);
    lab.run_for_all("destroy").exits(0);
    lab.run(&["up", "--bare", NODES[0], NODES[1]]).exits(0);
    lab.run(&["registry", "--shop", NODES[0], NODES[1]]).exits(0);
    guide.run("apply").exits(3).prints("--to latest");
    guide.run("backup restore nightly-shop --to latest --allow destructive --yes").exits(0);
    guide.run("apply").exits(0);
    shop.assert_has(&saved);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn on_debian_12_a_shop_loses_no_order_in_updates_failovers_and_a_restore() {
    run_all(Release::Bookworm, "1TiB");
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn on_debian_13_a_shop_loses_no_order_in_updates_failovers_and_a_restore() {
    run_all(Release::Trixie, "{size: 1GiB, filesystem: xfs}");
}
