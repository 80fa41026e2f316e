//! Tests the migration of a database cluster from rgmanager to Pacemaker: its volume and its init scripts stay as they
//! are, and its `cluster.conf` is imported.

use crate::lab::harness::Lab;

const CLUSTER_CONF: &str = include_str!("../../../src/import/cluster_conf/fixtures/init-scripts.conf");

/// Init scripts as they were on RHEL 6: bash, one function for each verb, and a status of 1 for everything that does
/// not run.
const INIT_SCRIPTS: [(&str, &str); 2] = [
    (
        "glmount",
        "#!/bin/bash
status() { mount | grep -q ' /gldata00 '; }
start() { status || mount -t glusterfs -o log-level=WARNING localhost:data00 /gldata00; }
stop() { ! status || umount /gldata00; }
case $1 in start | stop | status) $1 ;; *) exit 2 ;; esac
",
    ),
    (
        "postgresql",
        "#!/bin/bash
PGDATA=/gldata00/pgsql
ctl() { su postgres -c \"/usr/lib/postgresql/15/bin/pg_ctl -D $PGDATA -l /tmp/pgsql.log $*\"; }
status() { ctl status >/dev/null; }
start() { status || ctl -w -t 120 start; }
stop() { ! status || ctl -m fast stop; }
case $1 in start | stop | status) $1 ;; *) exit 2 ;; esac
",
    ),
];

/// A shell command that succeeds on the node that runs the whole service.
pub const SERVES: &str = "ip address | grep -q 192.168.7.99/ && findmnt /gldata00 && pg_isready -h 192.168.7.99";

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_cluster_of_rgmanager_runs_under_pacemaker_after_its_import() {
    migrate();
}

/// Returns the lab with the service on node01, and the path of its spec.
pub fn migrate() -> (Lab, String) {
    let lab = Lab::up(&["node01", "node02"]);
    install_service(&lab);
    let spec = import(&lab);

    lab.apply(&spec).exits(0);
    // The service has `autostart="0"`.
    assert_eq!(lab.owner("node01", "service01"), None);
    lab.bricklayer(&["service", "enable", "service01", &spec]).exits(0).prints("service01: started");
    if lab.owner("node01", "service01").as_deref() != Some("node01h") {
        lab.bricklayer(&["service", "relocate", "service01", "--to", "node01h", &spec]).exits(0);
    }
    lab.sh("node01", SERVES);
    (lab, spec)
}

/// Creates the rgmanager cluster's volume, its init scripts, and a database on the volume.
fn install_service(lab: &Lab) {
    for node in ["node01", "node02"] {
        lab.sh(node, "systemctl enable --now glusterd && mkdir /gldata00");
        lab.place_fence_key(node);
        for (name, text) in INIT_SCRIPTS {
            let path = format!("/etc/init.d/{name}");
            lab.sh(node, &format!("cat >{path} <<'END'\n{text}END\nchmod 755 {path}"));
        }
    }
    lab.sh("node01", "gluster peer probe node02m");
    lab.wait_until("node01", "gluster peer status | grep -q 'Peer in Cluster (Connected)'");
    lab.gluster("volume create data00 replica 2 transport tcp node01m:/glvol00/brick node02m:/glvol00/brick");
    // The default of 42 s is longer than the service may take to start.
    lab.gluster("volume set data00 network.ping-timeout 10");
    lab.gluster("volume start data00");
    lab.sh("node01", "/etc/init.d/glmount start");
    lab.create_database("node01", "/gldata00/pgsql");
    // Clients log in without a password. The lab's network is isolated.
    let settings = "cd /gldata00/pgsql && echo \"listen_addresses = '*'\" >>postgresql.conf && \
                    echo 'host all all 0.0.0.0/0 trust' >>pg_hba.conf";
    lab.sh("node01", &format!("{settings}; cd /; /etc/init.d/glmount stop"));
}

/// Imports the rgmanager cluster's `cluster.conf`, adds addresses and the transport, and returns the spec's path.
fn import(lab: &Lab) -> String {
    let (conf, spec) = (lab.path("cluster.conf"), lab.path("cluster01.yaml"));
    let text = CLUSTER_CONF.replace("/etc/cluster/fence_key", "/etc/cluster/fence_virsh_key");
    let text = text.replace("\"vm01\"", "\"RHCSvm01-gluster\"").replace("\"vm02\"", "\"RHCSvm02-gluster\"");
    std::fs::write(&conf, text).unwrap();
    lab.bricklayer(&["import", &conf, "--out", &spec]).exits(2).prints("22 elements imported, 1 changed, 0 dropped");
    let transport = format!("transport: {{ssh: {}}}", lab.ssh_login("known_hosts"));
    let imported = std::fs::read_to_string(&spec).unwrap();
    let complete = imported.replace("transport: ssh", &transport);
    let complete = complete.replace("{id: 1}", "{id: 1, addresses: {management: node01}}");
    let complete = complete.replace("{id: 2}", "{id: 2, addresses: {management: node02}}");
    std::fs::write(&spec, complete).unwrap();
    spec
}
