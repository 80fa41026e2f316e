//! Moves the files of a running service into an image and out again, with interruptions.

use super::{MAKE_FILES, digest};
use crate::lab::harness::{Lab, report};
use crate::lab::timing::failover::{NODES, SERVICE, VIP};
use crate::lab::timing::lockstep::cluster::Cluster;
use crate::lab::timing::lockstep::with_image::IMAGE_SPEC;

const IMAGE: &str = "    image: {size: 1GiB}\n";
const IS_IMAGE: &str = "grep -q '^/dev/bricklayer/data00 /gldata00 xfs' /proc/mounts";
const IS_COPYING: &str = "pidof rsync";
const START_COPY: &str = "/usr/local/lib/bricklayer/image start data00 move in -";
/// With few changes, rsync ends within a second, so the node itself watches for it.
const KILL_RSYNC: &str = "timeout 60 sh -c 'until kill -KILL $(pidof rsync) 2>/dev/null; do sleep 0.01; done'";
/// It keeps the size and the time of the file, so rsync alone would skip it.
const CHANGE_QUIETLY: &str = "cd /gldata00/files && touch -r 1/100 /run/time && \
    head -c 100 /dev/urandom | dd of=1/100 conv=notrunc,fsync status=none && touch -r /run/time 1/100";

fn set_image(lab: &Lab, line: &str) -> String {
    lab.spec_from(IMAGE_SPEC, &[(IMAGE, line)])
}

fn names_on_brick(lab: &Lab, node: &str) -> String {
    lab.sh(node, "ls -A /glvol00/brick | grep -v '^.glusterfs' | xargs")
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn files_move_in_and_out_under_load_despite_a_killed_run_and_a_power_cut() {
    let lab = Lab::up(&NODES);
    let cluster = Cluster { spec: set_image(&lab, ""), lab };
    let (lab, apply) = (&cluster.lab, ["apply", "--yes", "--allow", "disruptive", &cluster.spec]);
    lab.apply(&cluster.spec).exits(0);
    lab.sh(cluster.active_and_standby().0, MAKE_FILES);
    let client = cluster.start_client();

    set_image(lab, "    image: {size: 100GiB}\n");
    lab.bricklayer(&apply).exits(3).prints("needs 100 GiB more");
    set_image(lab, IMAGE);
    lab.apply(&cluster.spec).exits(3).prints("--allow disruptive");
    assert_eq!(names_on_brick(lab, "node01"), "files pgsql witness\n");

    // The first copy goes on without bricklayer. The second one is killed, and the third one loses its node.
    let run = lab.start(&apply);
    cluster.wait_until("node01", IS_COPYING);
    run.signal("KILL");
    cluster.wait_until("node01", "! systemctl is-active --quiet bricklayer-image-data00");
    lab.sh(cluster.active_and_standby().0, CHANGE_QUIETLY);
    let files = digest(lab, cluster.active_and_standby().0, "/gldata00");
    let start_copy = || {
        lab.sh("node01", START_COPY);
        cluster.wait_until("node01", "grep -qv starting /run/bricklayer/image-data00/progress");
    };
    // A copy that has failed may have left files without their contents, so the next one must not trust its listing.
    lab.sh("node01", &format!("{START_COPY} && {KILL_RSYNC} && test -e /glvol00/brick/.bricklayer-image/listing-in"));
    cluster.wait_until("node01", "systemctl is-active bricklayer-image-data00 | grep -x inactive");
    lab.sh("node01", r#"head -n 1 /glvol00/brick/.bricklayer-image/disk | grep '"claim":"job .*"needs_check":true'"#);
    start_copy();
    lab.sh("node01", "systemctl kill --signal=KILL bricklayer-image-data00");
    cluster.wait_until("node01", "systemctl is-active bricklayer-image-data00 | grep -x inactive");
    start_copy();
    lab.run(&["cut", "node01"]).exits(0);
    lab.wait_until_fenced("node02", "node01");
    cluster.wait_until_resynced();
    lab.bricklayer(&apply).exits(0);
    let (active, _) = cluster.active_and_standby();
    lab.sh(active, IS_IMAGE);
    assert_eq!(digest(lab, active, "/gldata00"), files);
    assert_eq!(NODES.map(|node| names_on_brick(lab, node)), [".bricklayer-image .shard\n"; 2]);
    set_image(lab, "    image: {size: 512MiB}\n");
    lab.bricklayer(&apply).exits(3).prints("cannot shrink");

    // This run is killed while the service is stopped.
    set_image(lab, "");
    let run = lab.start(&apply);
    cluster.wait_until(active, "cibadmin -Q | grep -q bricklayer-hold");
    run.signal("KILL");
    lab.bricklayer(&apply).exits(0);
    let (active, _) = cluster.active_and_standby();
    lab.sh(active, &format!("! {IS_IMAGE}"));
    assert_eq!(digest(lab, active, "/gldata00"), files);
    assert_eq!(NODES.map(|node| names_on_brick(lab, node)), ["files pgsql witness\n"; 2]);
    lab.bricklayer(&["service", "restart", SERVICE, &cluster.spec]).exits(0);
    report(&format!("the database has {} rows", lab.psql(VIP, "SELECT count(*) FROM rows")));
    cluster.assert_intact(client);
}
