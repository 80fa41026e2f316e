//! Upgrades two nodes from Debian 12 to 13, and their database from PostgreSQL 15 to 17, while a client inserts rows. No
//! node may be fenced. Then the cluster must survive a power cut of all nodes and a failover, without losing a row.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::thread::sleep;
use std::time::Duration;

use super::power::TunedCluster;
use crate::lab::harness::{Client, FinishedCommand, Lab, Release, TUNED_SPEC, now, report};
use crate::lab::timing::failover::{NODES, SERVICE, STEADY_TIME, VIP};
use crate::lab::timing::lockstep::with_image::WITH_IMAGE;

/// The exit status of `timeout`.
const TIMED_OUT: i32 = 124;
const PATIENCE: Duration = Duration::from_secs(600);
/// Syncing each file of a package, and compiling its Python code, would take most of the test's time.
const FASTER_PACKAGES: &str = "echo force-unsafe-io >/etc/dpkg/dpkg.cfg.d/lab
    dpkg-divert --rename /usr/bin/py3compile && ln -s true /usr/bin/py3compile";
/// In Debian 13, `fence-agents` would install the libraries of all clouds.
const UPGRADE: &str = "apt-get update; apt-get -y --no-install-recommends -o Dpkg::Options::=--force-confold \
    --autoremove full-upgrade fence-agents- fence-agents-virsh";
const WORDS: &str = "CREATE EXTENSION amcheck; CREATE TABLE words (word text COLLATE \"en-x-icu\" PRIMARY KEY); \
    INSERT INTO words SELECT md5(n::text) FROM generate_series(1, 1000) n";
/// `pg_upgrade` keeps this number, and `REINDEX` changes it.
const INDEX_FILE: &str = "SELECT pg_relation_filenode('words_pkey')";

fn deploy() -> TunedCluster {
    let lab = Lab::up_bare(Release::Bookworm, &NODES);
    lab.add_host_names();
    for node in NODES {
        lab.sh(node, FASTER_PACKAGES);
    }
    fs::write(lab.path("password"), "a password for the backups").unwrap();
    fs::set_permissions(lab.path("password"), fs::Permissions::from_mode(0o600)).unwrap();
    let repository = lab.run(&["repository", "ssh"]).exits(0).stdout.trim().to_owned();
    let backup = format!(
        "\nbackups:\n  nightly: {{service: {SERVICE}, password: {{file: ./password}}, repository: {repository}}}\nservices:"
    );
    let spec = lab.spec_from(TUNED_SPEC, &[("token: 3s", "token: 10s"), ("\nservices:", &backup), WITH_IMAGE]);
    let cluster = TunedCluster { lab, spec, nodes: &NODES };
    apply(&cluster).exits(0);
    wait_for_backups(&cluster, "node01", 1);
    cluster
}

/// Continues a run that the time limit of a lab command has interrupted.
fn complete(cluster: &TunedCluster, args: &[&str]) -> FinishedCommand {
    let mut runs = (0..5).map(|_| cluster.lab.bricklayer(&[args, &[&cluster.spec]].concat()));
    runs.find(|run| run.code != TIMED_OUT).expect("the command ends")
}

fn apply(cluster: &TunedCluster) -> FinishedCommand {
    complete(cluster, &["apply", "--yes", "--allow", "disruptive", "--timeout", "1h"])
}

fn edit(cluster: &TunedCluster, from: &str, to: &str) {
    fs::write(&cluster.spec, fs::read_to_string(&cluster.spec).unwrap().replace(from, to)).unwrap();
}

fn wait_for_backups(cluster: &TunedCluster, node: &str, count: usize) {
    let has_them = format!("sleep 3; test $(grep -c ^backup /var/lib/bricklayer/backups/nightly/catalog) -ge {count}");
    cluster.lab.wait_until_within(PATIENCE, node, &has_them);
}

/// bricklayer is killed during the conversion, and the next run needs no permission to finish it.
fn cross_over(cluster: &TunedCluster) {
    let TunedCluster { lab, spec, .. } = cluster;
    let index = lab.psql(VIP, INDEX_FILE);
    edit(cluster, "dataDir:", "version: 17\n          dataDir:");
    lab.psql(VIP, "CREATE TABLE grants (item aclitem)");
    apply(cluster).exits(3).prints("aclitem");
    lab.psql(VIP, "DROP TABLE grants");
    let killed = lab.start(&["apply", "--yes", "--allow", "disruptive", spec]);
    lab.wait_until_within(PATIENCE, "node02", "systemctl is-active bricklayer-upgrade-service01");
    killed.signal("KILL");
    killed.end();
    complete(cluster, &["apply", "--yes", "--timeout", "1h"]).exits(0);
    assert!(lab.psql(VIP, "SHOW server_version").starts_with("17."));
    assert_ne!(lab.psql(VIP, INDEX_FILE), index);
    lab.psql(VIP, "SELECT bt_index_check('words_pkey', true)");
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_pair_goes_from_debian_12_to_13_with_one_conversion_and_loses_no_row() {
    let cluster = deploy();
    let lab = &cluster.lab;
    let command = format!("echo '{}' >/etc/apt/sources.list; {UPGRADE}", lab.run(&["upgrades"]).exits(0).stdout.trim());
    let update = || complete(&cluster, &["node", "update", "--yes", "--run", &command]);
    lab.psql(VIP, WORDS);
    let client = Client::start(lab, VIP);
    sleep(STEADY_TIME);
    let mut times = vec![now()];

    update().exits(3).prints("glibc");
    cluster.run("status -v").exits(2).prints("cannot fail over to node02");
    times.push(now());
    cross_over(&cluster);
    wait_for_backups(&cluster, "node02", 2);
    cluster.run("status -v").exits(2).prints("cannot fail over to node01");
    times.push(now());
    update().exits(0).prints("the cluster is healthy");
    cluster.run("status").exits(0).prints("op-version");
    edit(&cluster, "\nservices:", "\npoolOptions: {cluster.op-version: 110000}\nservices:");
    apply(&cluster).exits(0);
    times.push(now());

    cluster.run("backup verify nightly").exits(0);
    cluster.assert_nobody_was_fenced();
    cluster.cold_start_and_failover();
    let log = client.stop();
    log.assert_no_rows_lost(lab, VIP);
    for (phase, times) in ["first node", "conversion", "second node and op-version"].iter().zip(times.windows(2)) {
        report(&format!("{phase}: longest pause {:.1?}", log.longest_outage_between(times[0], times[1]).duration));
    }
}
