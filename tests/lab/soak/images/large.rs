//! Tests an image with 10 GiB in 100,000 files, and one of 2 TiB. They need `LAB_BRICK_SIZE=2200G`.

use super::{MAKE_FILES, digest};
use crate::lab::timing::lockstep::faults::Fault;
use crate::lab::timing::lockstep::with_image::{IMAGE_SPEC, deploy_with_image};

const FILL: &str = r#"mkdir /gldata00/files && cd /gldata00/files && python3 -c "
import os
pattern = memoryview(os.urandom(11 << 20))
for n in range(100_000):
    os.makedirs(f'{n // 1000}', exist_ok=True)
    open(f'{n // 1000}/{n}', 'wb').write(pattern[n:][:n % 4000 if n % 100 else 10 << 20])
" && sync -f ."#;

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_large_image_is_whole_after_a_reset_connection_and_a_power_cut() {
    let cluster = deploy_with_image(&[("size: 1GiB", "size: 12GiB")]);
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    lab.sh(active, FILL);
    let written = digest(lab, active, "/gldata00");
    let client = cluster.start_client();
    Fault::BrickIsReset.cause(lab, standby);
    Fault::PowerCut.cause(lab, active);
    lab.wait_until_fenced(standby, active);
    cluster.assert_intact(client);
    assert_eq!(digest(lab, cluster.active_and_standby().0, "/gldata00"), written);
}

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
