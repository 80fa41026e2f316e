//! Checks which images get snapshots, and the plans for them. `tests/lab/soak/snapshots.rs` has real files.

use std::time::Duration;

use super::cluster::{Cluster, assert_shows, replaced, validate};
use crate::model::{Health, Intent, Request, SnapshotRequest, SnapshotTask, Verdict};
use crate::simulation::node;
use crate::spec::released_template as template;
use crate::transport::simulated::Schedule;

const NFS: &str = "      - nfs: {exports: {e: {path: /srv/files/e, read: [10.0.0.0/8]}}}\n      - ip:";

fn share(keys: &str) -> String {
    replaced(&template("samba"), "{size: 1GiB}", &format!("{{size: 512MiB, {keys}}}"))
}

fn count(cluster: &Cluster) -> Option<usize> {
    Some(cluster.status().volumes[0].image.as_ref().unwrap().snapshots.as_ref()?.count)
}

fn request(cluster: &Cluster, task: SnapshotTask) -> Verdict {
    cluster.request(Request::Snapshot(SnapshotRequest { mount: node("files"), task })).verdict
}

#[test]
fn shares_and_containers_get_snapshots_unless_a_database_or_an_export_is_beside_them() {
    let has = |text: &str| {
        crate::spec::from_bytes("a.yaml", text.into())
            .spec
            .unwrap()
            .mounts
            .values()
            .any(crate::desired::Mount::has_snapshots)
    };
    for (name, expected) in
        [("samba", true), ("container", true), ("postgresql", false), ("mariadb", false), ("nfs", false)]
    {
        assert_eq!(has(&template(name)), expected, "{name}");
    }
    assert!(!has(&share("filesystem: xfs")) && !has(&replaced(&share(""), "      - ip:", NFS)));
    assert!(has(&replaced(
        include_str!("../../../specs/quickstart.yaml"),
        "storage: 1GiB",
        "storage: {size: 1GiB, snapshots: true}"
    )));
    assert_shows(&validate(&share("filesystem: xfs, snapshots: {daily: 3}")), &["XFS has no snapshots"]);
    assert_shows(&validate(&share("snapshots: hourly")), &["not a value of `snapshots`"]);
    assert_shows(&validate(&replaced(&share("filesystem: btrfs"), "      - ip:", NFS)), &["`nfs` needs XFS"]);
}

#[test]
fn a_held_snapshot_is_a_problem_and_fewer_snapshots_need_consent() {
    let mut cluster = Cluster::deployed(&share(""));
    assert_eq!((request(&cluster, SnapshotTask::Take), count(&cluster)), (Verdict::UpToDate, Some(2)));
    cluster.change_nodes(|it| {
        it.directory_mut("/data1/files").unwrap().image.as_mut().unwrap().snapshots[0].is_held = true;
    });
    assert_shows(&cluster.status_text(), &["degraded", "snapshot rollback files --to 20", "snapshot release files"]);
    assert_eq!(
        (request(&cluster, SnapshotTask::Release), cluster.status().health),
        (Verdict::UpToDate, Health::Healthy)
    );
    assert_ne!(request(&cluster, SnapshotTask::Remove("2001-01-01T00.00.00Z".into())), Verdict::UpToDate);

    cluster.set_spec(&share("snapshots: {hourly: 48}"));
    assert_eq!(cluster.apply_safe_steps().verdict, Verdict::UpToDate);
    cluster.set_spec(&share(""));
    assert_eq!(cluster.apply_safe_steps().verdict, Verdict::Blocked);
    cluster.set_spec(&replaced(&share("snapshots: false"), "      - ip:", NFS));
    cluster.assert_refused(&["it has btrfs, and `nfs` needs XFS"]);
}

#[test]
fn the_snapshots_of_a_stopped_service_are_used_on_its_only_current_replica() {
    let cluster = Cluster::deployed(&share(""));
    cluster.sim.world().hang_brick(&node("node01"), "/data1/files");
    cluster.pass(120);
    assert_eq!(cluster.request(Request::Disable(node("files"))).verdict, Verdict::UpToDate);
    // A replica that becomes stale after the stop has the same header.
    let header = cluster.change_node("node02", |it| it.directory_mut("/data1/files").unwrap().image.clone());
    cluster.change_node("node01", |it| it.directory_mut("/data1/files").unwrap().image = header);
    let take = SnapshotRequest { mount: node("files"), task: SnapshotTask::Take };
    let (plan, _) = cluster.observe_with(&Intent { request: Some(Request::Snapshot(take)), ..Intent::default() });
    assert_eq!(
        plan.ready().map(|it| it.summary.to_string()).collect::<Vec<_>>(),
        ["take a snapshot of files on node02"]
    );
}

#[test]
fn an_image_keeps_xfs_until_the_spec_asks_for_btrfs() {
    let mut cluster = Cluster::deployed(&share("filesystem: xfs"));
    cluster.set_spec(&share(""));
    assert_eq!((cluster.apply_safe_steps().verdict, count(&cluster)), (Verdict::UpToDate, None));
    cluster.set_spec(&share("snapshots: true"));
    assert_eq!((cluster.apply_safe_steps().verdict, count(&cluster)), (Verdict::Blocked, None));
    cluster.converge();
    assert_eq!((count(&cluster), cluster.status().health), (Some(1), Health::Healthy));
    cluster.set_spec(&share("filesystem: xfs"));
    assert_shows(&cluster.plan_text(), &["destructive", "all are lost"]);
}

#[test]
#[ignore = "a sweep; `tests/soak/simulation` runs it"]
fn a_change_of_the_file_system_can_be_interrupted_and_reversed_at_any_time() {
    let mut start = Cluster::deployed(&share("filesystem: xfs"));
    start.set_spec(&share("filesystem: btrfs"));
    for seconds in (1..30).step_by(3) {
        let interrupted = start.clone();
        _ = interrupted.reconcile(None, Duration::from_secs(seconds), Schedule::none());
        for (filesystem, expected) in [("xfs", None), ("btrfs", Some(1))] {
            let mut cluster = interrupted.clone();
            cluster.set_spec(&share(&format!("filesystem: {filesystem}")));
            cluster.converge();
            assert_eq!((count(&cluster), cluster.status().health), (expected, Health::Healthy), "after {seconds} s");
        }
    }
}
