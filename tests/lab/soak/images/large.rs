//! Tests an image with 10 GiB in 100,000 files. It needs `LAB_BRICK_SIZE=16G`.

use super::digest;
use crate::lab::timing::lockstep::faults::Fault;
use crate::lab::timing::lockstep::with_image::deploy_with_image;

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
