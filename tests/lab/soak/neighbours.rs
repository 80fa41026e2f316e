//! Runs Apache, MariaDB and a container apart and on one node, and compares `status` with what then happens.

use std::fs;

use super::office::guide::Guide;
use crate::lab::harness::{Lab, Release};

const SPEC: &str = "apiVersion: bricklayer/v1
cluster: neighbours
transport: {ssh: LOGIN}
nodes:
  node01: {id: 1, addresses: {management: 192.168.8.11}}
  node02: {id: 2, addresses: {management: 192.168.8.12}}
fenceDevices:
  pdu:
    agent: fence_apc_snmp
    options: {ip: 10.9.0.100}
    secrets: {community: {file: ./community}}
    plugs: {node01: '1', node02: '2'}
volumes: {db: {replica: 2, bricks: [node01:/glvol00/db, node02:/glvol00/db]}}
mounts: {db: {volume: db, path: /srv/db, image: {size: 1GiB}}}
services:
  db:
    resources:
      - ip: {address: 192.168.7.81/24}
      - mount: db
      - mariadb:
          dataDir: /srv/db/mysql
          users:
            app: {password: {file: ./password}, from: [192.168.7.0/24]}
      - systemd: {unit: apache2, packages: [apache2], check: {tcp: 80}}
  web:
    after: [db]
    apartFrom: [db]
    resources:
      - ip: {address: 192.168.7.83/24}
      - container:
          name: site
          image: docker.io/library/busybox:1.37
          command: [httpd, -f, -h, /bin]
          options: [--init, --tmpfs=/data]
          ports: ['80:80']
          environment: {DB_HOST: 192.168.7.81}
";
const PORTS: &str = r#"files: {/etc/apache2/ports.conf: {content: "Listen 192.168.7.81:80\nListen 127.0.0.1:80"}}"#;
const GREETING: &str = "podman exec bricklayer-site busybox nc -w 2 192.168.7.81 3306 | tr -cd '[:print:]'";

fn drop_packets(lab: &Lab, node: &str, hook: &str, port: u16) {
    let chain = format!("chain c {{ type filter hook {hook} priority 0; tcp dport {port} drop; }}");
    lab.sh(node, &format!("nft 'table inet wall {{ {chain}; }}'"));
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn status_is_right_about_services_that_meet() {
    let guide = Guide::on_prepared_nodes(Release::Bookworm, "all.yaml");
    let lab = &guide.lab;
    let status = || guide.run("status -o json");
    lab.run_for_all("registry").exits(0);
    fs::write(lab.path("all.yaml"), SPEC.replace("LOGIN", &lab.ssh_login("known_hosts"))).unwrap();
    lab.shell("umask 077; echo private >community; echo Long-enough-1 >password").exits(0);
    guide.run("apply").exits(0);
    let [first, second] = guide.active_and_standby("db");
    let apart = status();
    apart.exits(2).prints("add `10.88.0.0/16` to `from`");
    assert!(!apart.stdout.contains("db-apache2 needs") && !apart.stdout.contains("web-site needs"));

    lab.sh(first, "systemctl show -P MainPID bricklayer-mariadb-db >/run/before");
    guide.edit("check: {tcp: 80}", &format!("check: {{tcp: 80}}, {PORTS}"));
    guide.run("apply --allow disruptive").exits(0);
    guide.run(&format!("service relocate web --to {first} --yes")).exits(0);
    assert!(lab.sh(first, GREETING).contains("is not allowed to connect"));
    guide.edit("[192.168.7.0/24]", "[192.168.7.0/24, 10.88.0.0/16]");
    guide.run("apply").exits(0);
    assert!(lab.sh(first, GREETING).contains("mysql_native_password"));
    status().exits(0).prints(&format!("service relocate web --to {second}"));
    guide.edit("[192.168.7.0/24, 10.88.0.0/16]", "[0.0.0.0/0]");
    guide.run("apply").exits(0);
    lab.shell("MYSQL_PWD=$(cat password) mariadb --no-defaults --ssl -h 192.168.7.81 -u app -e 'do 1'").exits(0);

    drop_packets(lab, first, "forward", 80);
    status().exits(0).prints(&format!("{second} cannot reach service web on 192.168.7.83:80"));
    lab.sh(first, "nft delete table inet wall");
    drop_packets(lab, first, "input", 3306);
    status().exits(2).prints("service db does not answer on 192.168.7.81:3306");
    lab.sh(first, "nft delete table inet wall");
    lab.sh(first, "systemctl show -P MainPID bricklayer-mariadb-db | cmp - /run/before");

    lab.sh(first, "cp -p /usr/sbin/mariadbd /usr/sbin/new && mv /usr/sbin/new /usr/sbin/mariadbd");
    status().exits(0).prints("service db still uses /usr/sbin/mariadbd");
    guide.run("service restart db --yes").exits(0);
    assert!(!status().exits(0).stdout.contains("still uses"));

    let [first, second] = guide.active_and_standby("db");
    lab.run(&["unplug", first]).exits(0);
    lab.wait_for_service_on(second, "db");
    lab.wait_for_service_on(second, "web");
    let started = || lab.sh(second, "systemctl show -P InvocationID bricklayer-compose-web@site");
    let before = started();
    lab.run(&["plug", first]).exits(0);
    lab.wait_until(second, &format!("crm_mon -1 | grep -q 'Online:.*{first}'"));
    guide.run("apply").exits(0);
    status().exits(0).prints(&format!("service web shares {second} with service db"));
    assert_eq!(started(), before);

    lab.sh(first, "systemd-run --unit=squatter python3 -m http.server 80 --directory /mnt");
    lab.wait_until(first, "ss -Hltn | grep -q ':80 '");
    status().exits(2).prints("but squatter.service listens on port 80");
    lab.sh(second, &format!("crm_resource --move --resource db --node {first}"));
    lab.wait_until(second, "cibadmin -Q | grep 'fail-count-db-apache2.*INFINITY'");
    status().exits(2).prints("Address already in use");
}
