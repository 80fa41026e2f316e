//! Takes over the containers of a release, which have units of their own, and then uses them as applications.

use std::fs;

use super::apply_with_release;
use crate::lab::harness::Release;
use crate::lab::soak::office::guide::{Guide, NODES};

/// Without `tls: false`, the same run would turn on TLS, which restarts the service once more.
const SPEC: &str = "apiVersion: bricklayer/v1
cluster: containers
transport: {ssh: LOGIN}
tls: false
nodes:
  node01: {id: 1, disk: /glvol00, addresses: {management: 192.168.8.11}}
  node02: {id: 2, disk: /glvol00, addresses: {management: 192.168.8.12}}
fenceDevices:
  pdu:
    agent: fence_apc_snmp
    options: {ip: 10.9.0.100}
    secrets: {community: {file: ./community}}
    plugs: {node01: '1', node02: '2'}
services:
  app:
    storage: 512MiB
    resources:
      - ip: {address: 192.168.7.83/24}
      - container:
          name: back
          image: docker.io/library/busybox:1.37
          command: [sh, -c, 'echo $WORD $PASSWORD >>/data/starts; sync; httpd -f -h /data']
          options: [--stop-timeout=1]
          volumes: ['/srv/app/data:/data']
          environment: {WORD: one}
          secrets: {PASSWORD: {file: ./password}}
      - container:
          name: front
          image: docker.io/library/busybox:1.37
          command: [httpd, -f, -h, /bin]
          options: [--tmpfs=/data, --stop-timeout=1]
          ports: ['80:80']
          check: {tcp: 80}
  bare:
    resources:
      - container:
          name: alone
          id: alone
          image: docker.io/library/busybox:1.37
          command: [httpd, -f, -p, '8099']
          options: [--network=host, --tmpfs=/data, --stop-timeout=1]
";
const LEFT: &str = "ls -d /etc/systemd/system/bricklayer-container-* /etc/bricklayer/containers/*/* \
    /usr/local/lib/bricklayer/prepare-container-* 2>/dev/null; systemctl list-units --no-legend 'bricklayer-container-*'";

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn containers_of_a_release_restart_once_when_that_is_allowed_and_keep_their_data() {
    let guide = Guide::on_bare_nodes(Release::Bookworm, "app.yaml");
    let lab = &guide.lab;
    lab.run_for_all("registry").exits(0);
    fs::write(lab.path("app.yaml"), SPEC.replace("LOGIN", &lab.ssh_login("known_hosts"))).unwrap();
    lab.shell("umask 077; echo private >community; echo 'se$cret' >password").exits(0);
    apply_with_release(lab, &lab.path("app.yaml"));
    lab.run(&["registry", "off"]).exits(0);
    let starts = || {
        let fetch = "podman exec bricklayer-front busybox wget -qO- back/starts";
        let node = guide.active_and_standby("app")[0];
        lab.wait_until(node, fetch);
        lab.sh(node, fetch).lines().map(str::to_owned).collect::<Vec<_>>()
    };

    guide.run("apply").exits(3).prints("run container back as an application");
    assert_eq!(starts(), ["one se$cret"]);
    guide.run(&format!("service relocate app --to {} --yes", guide.active_and_standby("app")[1])).exits(0);
    assert_eq!(starts().len(), 2);

    guide.run("apply --allow disruptive").exits(0);
    assert_eq!(starts(), ["one se$cret"; 3]);
    assert_eq!(NODES.map(|node| lab.sh(node, LEFT).trim().to_owned()), ["", ""]);
    guide.run("plan").exits(0);
    guide.run("status").exits(0);

    guide.edit("WORD: one", "WORD: two");
    guide.run("apply").exits(3).prints("back: environment WORD");
    guide.run("apply --allow disruptive").exits(0);
    guide.run("service restart app --container back --yes").exits(0);
    assert_eq!(starts()[3..], ["two se$cret"; 2]);

    let [active, standby] = guide.active_and_standby("app");
    lab.run(&["unplug", active]).exits(0);
    lab.wait_for_service_on(standby, "app");
    lab.wait_for_service_on(standby, "bare");
    assert_eq!(starts().len(), 6);
    lab.sh(standby, "ss -Hltn | grep -q ':8099 '");
}
