//! Tests large tables, and a database of 5 GiB with the default timeouts.

use std::time::Duration;

use crate::lab::functional::backups::{BackedUp, text_of};
use crate::lab::harness::{Client, Release, now};
use crate::lab::timing::failover::VIP;

const DIGEST: &str = "SELECT count(*), sum(hashtext(text)) FROM documents";

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn five_gib_are_backed_up_under_load_and_restored() {
    let cluster = BackedUp::deploy(Release::Bookworm);
    let lab = &cluster.lab;
    let client = |program: &str, args: &[&str]| {
        let words = [&["admin", program, "-h", VIP, "-U", "postgres"], args].concat();
        lab.run_within("3600", &words).exits(0).stdout.clone()
    };
    let psql = |database: &str, query: &str| client("psql", &["-At", "-c", query, database]);
    // Copies of a database are written in large blocks, which is much faster than to load rows.
    psql("postgres", "CREATE DATABASE copy0");
    psql(
        "copy0",
        "CREATE TABLE documents AS SELECT repeat(md5(n::text), 60) AS text FROM generate_series(1, 262144) n",
    );
    for copy in 1..10 {
        psql("postgres", &format!("CREATE DATABASE copy{copy} TEMPLATE copy0 STRATEGY file_copy"));
    }
    assert_eq!(psql("postgres", "SELECT sum(pg_database_size(oid)) > 5 * 2 ^ 30 FROM pg_database").trim(), "t");
    let digest = psql("copy0", DIGEST);
    client("pgbench", &["-iq", "postgres"]);
    let writer = Client::start(lab, VIP);
    let mut backup = lab.start(&cluster.words("backup run nightly"));
    while !backup.has_ended() {
        client("pgbench", &["-n", "-c", "4", "-T", "10", "postgres"]);
    }
    backup.end().exits(0);
    let (log, before) = (writer.stop(), text_of(now()));
    psql("copy9", "DROP TABLE documents");
    let restore = format!("backup restore nightly --to {before} --allow destructive");
    lab.start(&cluster.words(&restore)).end_within(Duration::from_secs(3600)).exits(0);
    log.assert_no_rows_lost(lab, VIP);
    assert_eq!(psql("copy9", DIGEST), digest);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn on_debian_13_a_differential_backup_has_only_the_changed_blocks() {
    let cluster = BackedUp::deploy(Release::Trixie);
    let (lab, script) = (&cluster.lab, "/usr/local/lib/bricklayer/backup nightly");
    lab.psql(VIP, "CREATE TABLE t AS SELECT 1 AS n, gen_random_uuid() FROM generate_series(1, 300000)");
    lab.psql(VIP, "VACUUM (FREEZE, ANALYZE) t");
    cluster.run("backup run nightly").exits(0);
    cluster.insert(2);
    lab.sh(cluster.nodes().0, &format!("{script} job 1 backup"));
    let (label, _) = cluster.listed("nightly").pop().unwrap();
    cluster.in_repository(&format!("test $(du -sk */nightly/backup/nightly/{label} | cut -f 1) -lt 2000"));
    assert_eq!(cluster.numbers_beside("nightly", &label), [1, 2].into());
}
