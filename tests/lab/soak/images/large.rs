//! Tests an image of 2 TiB. It needs `LAB_BRICK_SIZE=2200G`.

use super::{MAKE_FILES, digest};
use crate::lab::timing::lockstep::faults::Fault;
use crate::lab::timing::lockstep::with_image::{IMAGE_SPEC, deploy_with_image};

/// XFS keeps the size of its groups when it grows, and each new folder goes to the next group.
#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn an_image_that_grows_from_a_gibibyte_to_two_tebibytes_survives_a_blackout_and_passes_its_check() {
    let cluster = deploy_with_image(&[]);
    let (lab, client) = (&cluster.lab, cluster.start_client());
    lab.apply(&lab.spec_from(IMAGE_SPEC, &[("size: 1GiB", "size: 2TiB")])).exits(0);
    client.stop().assert_undisturbed();

    let ((active, _), client) = (cluster.active_and_standby(), cluster.start_client());
    lab.sh(active, "cd /gldata00 && fallocate -l 2000G most && echo end | dd of=most bs=1G seek=1999 conv=notrunc");
    lab.sh(active, MAKE_FILES);
    let written = digest(lab, active, "/gldata00");
    Fault::Blackout.cause(lab, active);
    lab.boot_all();
    cluster.assert_intact(client);
    let (active, _) = cluster.active_and_standby();
    assert_eq!(digest(lab, active, "/gldata00"), written);
    assert_eq!(lab.sh(active, "dd if=/gldata00/most bs=4 count=1 skip=1999G iflag=skip_bytes status=none"), "end\n");
}
