//! Tests that PostgreSQL refills its cache after a failover. Speeds are only reported, because they depend on the machine.

use std::time::Duration;

use crate::lab::harness::{Lab, report};
use crate::lab::timing::failover::{SERVICE, VIP, deploy};

#[track_caller]
fn pgbench(lab: &Lab, node: &str, options: &str) -> String {
    lab.sh(node, &format!("pgbench -h {VIP} -U postgres {options} postgres 2>&1"))
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_database_fills_its_cache_after_a_failover() {
    let (lab, _) = deploy(&[("failback: true", "failback: false")]);
    pgbench(&lab, "node01", "-i -q -s 50");
    lab.psql(VIP, "create extension pg_prewarm");
    let pages = lab.psql(VIP, "select pg_prewarm('pgbench_accounts') + pg_prewarm('pgbench_accounts_pkey')");
    let pages = pages.trim();
    lab.psql(VIP, "checkpoint");
    report("warm:");
    pgbench(&lab, "node01", "-n -S -c 8 -j 2 -T 10");
    let is_saved = format!("test $(wc -l </glvol00/brick/pgsql/autoprewarm.blocks) -gt {pages}");
    lab.wait_until_within(Duration::from_secs(90), "node02", &is_saved);

    lab.run(&["cut", "node01"]).exits(0);
    lab.wait_until("node02", "pg_isready");
    report("after the failover:");
    pgbench(&lab, "node02", "-n -S -c 8 -j 2 -T 20 -P 2");
    lab.wait_until("node02", &format!("grep 'successfully prewarmed' /var/log/postgresql/{SERVICE}.log"));
}
