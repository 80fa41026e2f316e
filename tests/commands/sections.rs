//! Checks that `render` and `runbook` keep or report the values of all sections.

use super::Folder;
use crate::binary::stdout_on_one_line;

const SPEC: &str = "apiVersion: bricklayer/v1
cluster: all
transport: simulated
tls: {authority: {file: ./password}, names: [db.example.com]}
nodes: {n1: {id: 1}, n2: {id: 2}}
quorumDevice: {host: qd1, tls: required}
watchdog: {timeout: 40s, module: hpwdt, perNode: {n2: {device: /dev/watchdog1}}}
poolOptions: {cluster.server-quorum-ratio: 60%}
volumes:
  data: {replica: 2, profile: postgresql, lockstep: true, bricks: [n1:/b/data, n2:/b/data], verify: {schedule: weekly}}
  files: {bricks: [n1:/b/files], clients: [app01], quota: {/: 1GB}}
mounts: {data: {volume: data, path: /data, options: [acl]}}
services:
  db:
    resources:
      - ip: {address: 192.0.2.50/24, interface: eth1}
      - mount: data
      - postgresql: {dataDir: /data/pg}
      - ocf: {agent: heartbeat:apache, parameters: {options: -D SSL}, packages: [apache2]}
backups: {nightly: {service: db, repository: {directory: /mnt/nas}, password: {file: ./password}}}
";

fn folder() -> Folder {
    let folder = Folder::new();
    folder.write("bricklayer.yaml", SPEC);
    folder
}

#[test]
fn render_warns_about_each_part_that_it_leaves_out() {
    let warnings = String::from_utf8(folder().run("render --format cluster.conf", 2).stderr).unwrap();
    let parts = "tls quorumDevice watchdog poolOptions backups.nightly data.lockstep data.verify files.clients files.quota packages";
    for part in parts.split(' ') {
        assert!(warnings.contains(&format!("{part}: ")), "{part}: {warnings}");
    }
}

#[test]
fn the_runbook_has_the_values_of_the_spec() {
    let runbook = stdout_on_one_line(&folder().run("runbook", 0), 0);
    for value in [
        "The authority is from file ./password",
        "IP:192.0.2.50,DNS:db.example.com,DNS:n2",
        "Set up TLS as described below",
        "qd1. They use the algorithm ffsplit, and TLS is required",
        "systemctl start corosync corosync-qdevice pacemaker",
        r"/dev/watchdog1\nSBD_WATCHDOG_TIMEOUT=40",
        "modprobe hpwdt",
        "weekly",
        "the nodes, app01",
        "dev eth1",
        "-o 'acl' localhost:/data",
        "OCF_RESKEY_options='-D SSL' /usr/lib/ocf/resource.d/heartbeat/apache start",
    ] {
        assert!(runbook.contains(value), "{value}: {runbook}");
    }
}
