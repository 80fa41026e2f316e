//! Tests a failover with an image, after two faults at once. `soak/images` has the other tests of images.

use std::thread::sleep;
use std::time::Duration;

use super::cluster::Cluster;
use super::faults::Fault;
use crate::lab::harness::Lab;
use crate::lab::timing::failover::NODES;

pub const IMAGE_SPEC: &str = "image.yaml";
/// The edit that gives the mount of another shipped spec an image.
pub const WITH_IMAGE: (&str, &str) = ("    path: /gldata00\n", "    path: /gldata00\n    image: {size: 1GiB}\n");
pub const PROGRAM: &str = "/usr/local/lib/bricklayer/image";

pub fn deploy_with_image(edits: &[(&str, &str)]) -> Cluster {
    let lab = Lab::up(&NODES);
    let spec = lab.spec_from(IMAGE_SPEC, edits);
    lab.apply(&spec).exits(0);
    Cluster { lab, spec }
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn an_image_is_mounted_once_and_loses_nothing_after_a_reset_connection_and_a_power_cut() {
    let cluster = deploy_with_image(&[]);
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    let client = cluster.start_client();
    lab.try_sh(standby, &format!("{PROGRAM} mount data00 /mnt")).exits(75).prints("is mounted elsewhere");
    Fault::BrickIsReset.cause(lab, standby);
    sleep(Duration::from_millis(800));
    Fault::PowerCut.cause(lab, active);
    lab.wait_until_fenced(standby, active);
    cluster.assert_intact(client);
}
