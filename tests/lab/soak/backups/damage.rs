//! Tests that damage in a database is found, and does not cost its last good backup.

use crate::lab::functional::backups::BackedUp;
use crate::lab::harness::Release;
use crate::lab::timing::failover::VIP;

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn wrong_checksums_and_stale_indexes_are_found() {
    let cluster = BackedUp::deploy(Release::Trixie);
    let (lab, node) = (&cluster.lab, cluster.nodes().0);
    cluster.insert(1);
    cluster.run("backup verify nightly").exits(0).prints("match their indexes");
    let (good, _) = cluster.listed("nightly").remove(0);
    cluster.skip_weeks(node);
    let index =
        || format!("/gldata00/pgsql/{}", lab.psql(VIP, "CHECKPOINT; SELECT pg_relation_filepath('t_pkey')").trim());

    lab.sh(node, &format!("echo damage | dd of={} bs=1 seek=12000 conv=notrunc", index()));
    cluster.run("backup run nightly").exits(1).prints("wrong checksums in base/");
    cluster.run("backup verify nightly").exits(1).prints("wrong checksums");
    cluster.run("status").exits(2).prints(&format!("the last good backup is {good}"));
    cluster.restore("latest").exits(0).prints("an earlier one is used");
    assert_eq!(cluster.numbers(), [1].into());
    cluster.run("backup run nightly").exits(0);
    cluster.run("backup verify nightly").exits(0);
    assert_eq!(cluster.listed("nightly").len(), 1);

    // An old page has a right checksum. Only a verification finds that it lacks a row.
    cluster.edit("verify: never", "verify: monthly");
    cluster.run("apply --yes").exits(0);
    cluster.skip_weeks(node);
    let (good, _) = cluster.listed("nightly").remove(0);
    lab.sh(node, &format!("cp {} /run/index", index()));
    cluster.insert(2);
    lab.sh(node, &format!("dd if=/run/index of={} conv=notrunc", index()));
    cluster.run("backup run nightly").exits(0);
    cluster.run("backup verify nightly").exits(1).prints("damaged indexes");
    cluster.run("status").exits(2).prints(&format!("the last good backup is {good}"));
    // The archive after this backup has expired.
    assert_eq!(cluster.numbers_beside("nightly", &good), [1].into());
    lab.psql(VIP, "REINDEX TABLE t");
    cluster.run("backup run nightly").exits(0);
    assert_eq!(cluster.listed("nightly")[0].0, good);
    cluster.run("backup verify nightly").exits(0);
    // `status` reports the patched program as damaged.
    cluster.run("apply --yes").exits(0);
    cluster.run("status").exits(0);
}
