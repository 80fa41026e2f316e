//! Removes the shop beside an application that shares one of its images, and compares the nodes with their earlier state.

use std::collections::BTreeSet;
use std::fs;

use super::{PDU, Shop};
use crate::lab::harness::Release;
use crate::lab::soak::office::guide::{Guide, NODES};

/// The names of its networks begin like those of the shop.
const NEIGHBOUR: &str = "services:
  shop_cache:
    storage: 512MiB
    resources:
      - compose: ./cache/compose.yaml
      - container: {name: stays, image: docker.io/example/shop:3}
";
const SINGLE: &str = "      - container: {name: single, image: docker.io/example/shop:2}\n";
/// The first process of a container ignores SIGTERM. Pacemaker would give a resource that it no longer knows only 20 s.
const SLOW: &str = "services:\n  slow: {image: example/shop:1, entrypoint: sleep infinity, stop_grace_period: 25s}\n";
const STOPS: &str = "journalctl --output=cat | sed -n 's/.*Result of stop operation for shop-\\(.*\\) on .*: /\\1 /p'";
const INVENTORY: &str = "
    find /etc /srv /usr/local /var/lib/bricklayer /var/lib/glusterd/vols /var/lib/systemd/timers /run/bricklayer* -xdev \
      \\( -name controls -o -path '/srv/*/*' -o -path '/run/*/*/*' \\) -prune -o -print | grep -v '^/run/bricklayer/lease'
    find /glvol00 /dev/mapper /dev/bricklayer /sys/fs/cgroup -maxdepth 1
    find / /run -xdev -name '*shop*' ! -name '*shop_cache*' ! -path '/var/lib/containers/*'
    systemctl list-units --all --plain --no-legend 'bricklayer-*shop*' | cut -d ' ' -f 1
    podman images --all --format '{{.Repository}}:{{.Tag}} {{.ID}}'
    podman network ls --quiet
    podman ps --all --format '{{.Names}}'
    nft list tables
    cibadmin -Q | grep -o '[-a-z]*shop[-_a-z]*' | grep -v shop_cache || :";

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn on_debian_12_a_removed_shop_leaves_no_trace_and_its_name_works_again() {
    let shop = Shop::new(Guide::on_bare_nodes(Release::Bookworm, "office.yaml"), PDU);
    let (guide, lab) = (&shop.guide, &shop.guide.lab);
    lab.shell("mkdir cache && echo 'services: {cache: {image: \"redis:7\"}}' >cache/compose.yaml").exits(0);
    let compose = lab.path("shop/compose.yaml");
    fs::write(&compose, fs::read_to_string(&compose).unwrap().replace("services:\n", SLOW)).unwrap();
    guide.edit("services:\n", NEIGHBOUR);
    guide.edit("      - compose: ./shop/compose.yaml\n", &format!("      - compose: ./shop/compose.yaml\n{SINGLE}"));
    let complete = fs::read_to_string(lab.path(guide.spec)).unwrap();
    let (head, _) = complete.split_once("  shop:\n").unwrap();
    let set_shop = |lines: &str| fs::write(lab.path(guide.spec), format!("{head}{lines}{PDU}")).unwrap();
    let deploy = || {
        fs::write(lab.path(guide.spec), &complete).unwrap();
        guide.run("apply").exits(0);
        shop.await_orders();
    };
    let inventory = || {
        let of_node =
            |node| lab.sh_unlogged(node, INVENTORY).lines().map(|it| format!("{node} {it}")).collect::<Vec<_>>();
        NODES.into_iter().flat_map(of_node).collect::<BTreeSet<_>>()
    };
    // The neighbour has then run on both nodes.
    set_shop("");
    guide.run("apply").exits(0);
    guide.run(&format!("service relocate shop_cache --to {}", guide.active_and_standby("shop_cache")[1])).exits(0);
    let before = inventory();

    deploy();
    let saved = BTreeSet::from_iter(shop.order());
    let active = shop.active();
    set_shop("  shop: {state: absent}\n");
    guide.run("apply --allow disruptive").exits(0);
    assert_eq!(lab.sh(active, STOPS), "single ok\ncompose ok\nmount ok\nip ok\n");
    guide.run("status").prints("shop still takes 1.0 GiB on node01").prints("apply --allow destructive");
    deploy();
    shop.assert_has(&saved);

    set_shop("  shop: {state: absent}\n");
    guide.run("plan").exits(2).prints("delete /glvol00/shop (1.0 GiB)").prints("bricklayer-shop_back");
    guide.run("apply --allow disruptive,destructive").exits(0);
    assert_eq!(inventory().symmetric_difference(&before).collect::<Vec<_>>(), [""; 0]);
    guide.run("plan").exits(0);

    deploy();
    let orders = shop.get("192.168.7.83/cgi-bin/orders").exits(0).stdout.clone();
    assert!(orders.split_whitespace().all(|it| !saved.contains(&it.parse::<u64>().unwrap())), "{orders}");
}
