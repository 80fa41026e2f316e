//! Runs pjdfstest and `fsx` in an image while its replicas are resynced. `tests/soak/images` builds both.

use std::path::PathBuf;

use crate::lab::timing::lockstep::faults::Fault;
use crate::lab::timing::lockstep::with_image::deploy_with_image;

const SETUP: &str = r#"cd /root && chmod +x fsx pjdfstest && mkdir /gldata00/posix
printf '%s\n' '[features]' 'posix_fallocate = {}' '[settings]' 'naptime = 0.02' 'allow_remount = false' '[dummy_auth]' \
    'entries = [["nobody", "nogroup"], ["daemon", "daemon"]]' >pjdfstest.toml
printf '%s\n' 'flen = 67108864' '[opsize]' 'max = 3145728' '[weights]' 'posix_fallocate = 1' 'punch_hole = 2' \
    'posix_fadvise = 10' 'fsync = 5' 'copy_file_range = 1' >fsx.toml"#;
const PROGRAMS: [(&str, &str); 2] = [
    ("pjdfstest", "./pjdfstest -c pjdfstest.toml -p /gldata00/posix"),
    ("fsx", "./fsx -f fsx.toml -N 300 -P /root -S $(wc -l <fsx.passes) /gldata00/fsx"),
];

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn pjdfstest_and_fsx_pass_while_a_brick_is_away_and_during_its_resync() {
    let cluster = deploy_with_image(&[]);
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    let folder = PathBuf::from(std::env::var("BRICKLAYER_TESTERS").expect("`tests/soak/images` sets it"));
    for (name, _) in PROGRAMS {
        lab.copy(active, &folder.join(name), "/root");
    }
    lab.sh(active, SETUP);
    let client = cluster.start_client();
    for (name, command) in PROGRAMS {
        let repeat = format!("until [ -e stop ]; do {command} >{name}.log 2>&1 || exit; echo >>{name}.passes; done");
        lab.sh(active, &format!("cd /root && touch {name}.passes && echo '{repeat}' >{name}.sh"));
        lab.sh(active, &format!("systemd-run -u {name} -p WorkingDirectory=/root sh {name}.sh"));
    }
    for fault in [Fault::BrickDies, Fault::PowerCut, Fault::LinkDown("storage")] {
        fault.cause(lab, standby);
        cluster.wait_for_record(active, active);
        lab.boot_all();
        fault.repair(lab, standby);
        cluster.wait_until_current();
    }
    lab.sh(active, "touch /root/stop");
    cluster.wait_until(active, "! systemctl is-active pjdfstest fsx");
    lab.sh(active, "cd /root && wc -l *.passes && tail *.log && ! grep -a FAILED *.log");
    lab.sh(active, "test -s /root/fsx.passes && test -s /root/pjdfstest.passes && ! systemctl is-failed pjdfstest fsx");
    cluster.assert_undisturbed(client);
}
