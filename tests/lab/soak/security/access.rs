//! Checks who can reach a database's volume, while TLS is turned on, all keys are replaced, and TLS is turned off.

use std::thread::sleep;

use super::clients::{QUERY, READ, is_open_to, issue, on_admin_host};
use crate::lab::functional::backups::{BackedUp, NODES};
use crate::lab::harness::{Client, Lab, now, report};
use crate::lab::timing::failover::{STEADY_TIME, VIP};

/// Changes when a daemon restarts, or when a member leaves.
const PROCESSES: &str =
    "pgrep -x 'corosync|glusterd|glusterfsd'; pgrep -ox postgres; corosync-cmapctl runtime.members | grep join_count";

fn write_spec(lab: &Lab, tls: &str, clients: &str) -> String {
    let (tls, clients) = (format!("\ntls: {tls}\nnodes:"), format!("    clients: [{clients}]\n    replica: 2"));
    lab.spec_from("lockstep.yaml", &[("\nnodes:", &tls), ("    replica: 2", &clients)])
}

/// Whether a capture of the storage network has a text that a client writes to the database.
fn is_readable_on_the_network(cluster: &BackedUp) -> bool {
    let capture = "tcpdump -i storage -U --immediate-mode -B 65536 -w - tcp >/run/capture 2>/run/capture.log &
        until grep -q listening /run/capture.log; do sleep 0.1; done
        runuser -u postgres -- psql -Xc \"DROP TABLE IF EXISTS marker; CREATE TABLE marker AS SELECT 'plain marker'\" -c CHECKPOINT
        sleep 2; kill $!; wait
        test $(wc -c </run/capture) -gt 50000";
    let (active, _) = cluster.nodes();
    cluster.lab.sh(active, capture);
    cluster.lab.succeeds(active, "grep -a 'plain marker' /run/capture")
}

fn verifies_the_database(lab: &Lab, folder: &str) -> bool {
    let login = format!("host={VIP} user=postgres sslmode=verify-full sslrootcert={folder}/glusterfs.ca");
    lab.shell(&format!("psql -X '{login}' -c 'SELECT 1'")).code == 0
}

/// Asserts that no key is in `output`, in bricklayer's state folder or in the logs of a node.
fn assert_no_key_in_logs(lab: &Lab, output: &str) {
    for node in NODES {
        let lines = "for file in /etc/bricklayer/tls/[agp]*.pem; do sed -n 3p $file; base64 $file | sed -n 3p; done
            base64 /etc/corosync/authkey | head -n 1";
        let keys = lab.sh_unlogged(node, lines);
        let logs =
            lab.sh_unlogged(node, "journalctl -q -o verbose; cat /var/log/glusterfs/*.log /var/log/postgresql/*");
        let journal = std::fs::read_to_string(lab.path(".bricklayer/cluster01-lockstep/journal")).unwrap();
        assert_eq!(keys.lines().count(), 7);
        assert!(keys.lines().all(|key| [output, &logs, &journal].iter().all(|text| !text.contains(key))));
    }
}

fn rotate_all_keys(cluster: &BackedUp, first: &str) {
    let lab = &cluster.lab;
    let processes = || NODES.map(|node| lab.sh(node, PROCESSES));
    let (before, mut output) = (processes(), String::new());
    let mut rotate = |keys: &str, file: &str| {
        let checksum = || lab.sh("node02", &format!("sha256sum {file}"));
        let (old, run) = (checksum(), cluster.run(&format!("key rotate {keys} -vv")));
        output.extend([run.exits(0).stdout.as_str(), &run.stderr]);
        assert_ne!(checksum(), old);
    };
    rotate("certificates", "/etc/ssl/glusterfs.key");
    rotate("corosync", "/etc/corosync/authkey");
    rotate("authority --prepare", "/etc/ssl/glusterfs.ca");
    let second = issue(lab, &cluster.spec, "app01", "second");
    on_admin_host(lab, first, READ).exits(0);
    on_admin_host(lab, &second, READ).exits(0);
    rotate("authority", "/etc/ssl/glusterfs.ca");
    let with_new_list = format!("{first}\ncp ../second/glusterfs.ca /etc/ssl/");
    assert_ne!(on_admin_host(lab, &with_new_list, READ).code, 0);
    on_admin_host(lab, &second, READ).exits(0);
    assert_eq!(["first", "second"].map(|folder| verifies_the_database(lab, folder)), [false, true]);
    assert_eq!(processes(), before);
    assert_no_key_in_logs(lab, &output);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn strangers_stay_outside_and_no_change_of_tls_or_of_a_key_loses_a_row() {
    let lab = Lab::up(&NODES);
    let spec = write_spec(&lab, "false", "");
    let cluster = BackedUp { lab, spec, repository: String::new() };
    let lab = &cluster.lab;
    cluster.run("apply --yes").exits(0);
    assert_ne!(on_admin_host(lab, "", READ).code, 0);
    assert_eq!(["root", "nobody"].map(|user| is_open_to(lab, user)), [true, false]);
    write_spec(lab, "false", "192.168.0.0/16");
    cluster.run("apply --yes").exits(0);
    on_admin_host(lab, "", READ).exits(0);
    on_admin_host(lab, "", QUERY).exits(0);
    assert!(is_readable_on_the_network(&cluster));

    write_spec(lab, "true", "app01");
    cluster.run("apply --yes").exits(3).prints("all services and mounts pause");
    let client = Client::start(lab, VIP);
    let mut periods = Vec::new();
    let mut measure = |name: &'static str, change: &dyn Fn()| {
        let began = now();
        sleep(STEADY_TIME);
        change();
        sleep(STEADY_TIME);
        periods.push((name, began, now()));
    };
    let apply = || _ = cluster.run("apply --yes --allow disruptive").exits(0);
    measure("turning TLS on", &apply);
    assert!(!is_readable_on_the_network(&cluster));
    let (first, unlisted) =
        (issue(lab, &cluster.spec, "app01", "first"), issue(lab, &cluster.spec, "app02", "unlisted"));
    on_admin_host(lab, &unlisted, QUERY).exits(0);
    for (setup, command) in [("", QUERY), ("", READ), (unlisted.as_str(), READ)] {
        assert_ne!(on_admin_host(lab, setup, command).code, 0);
    }
    assert!(verifies_the_database(lab, "first"));
    measure("replacing all keys", &|| rotate_all_keys(&cluster, &first));

    // The node that boots has only the new keys, and must join one that has loaded them while it ran.
    cluster.fail_over();
    cluster.settle();
    cluster.run("status -v").exits(0).prints("authority 2");
    write_spec(lab, "false", "");
    measure("turning TLS off", &apply);
    lab.sh("node01", "! ls /etc/bricklayer /etc/ssl /var/lib/glusterd | grep -E '^(tls|glusterfs|secure-access)'");
    let log = client.stop();
    log.assert_no_rows_lost(lab, VIP);
    for (name, began, ended) in periods {
        report(&format!("{name}: the longest pause was {:.1?}", log.longest_outage_between(began, ended).duration));
    }
}
