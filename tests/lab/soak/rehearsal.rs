//! Takes from the standby, one after the other, what the start of a database needs. `status` must notice each loss.

use crate::lab::timing::lockstep::bad_sectors::await_status;
use crate::lab::timing::lockstep::faults::Fault;
use crate::lab::timing::lockstep::with_image::deploy_with_image;

/// The supervisor does this only once a minute, and `status` trusts a recent pass.
pub const REHEARSE: &str = "/usr/local/lib/bricklayer/rehearse run";
const CHAIN: &str = "nft add table inet test; nft 'add chain inet test in { type filter hook input priority 0; }'";

/// The fault, its repair, and a part of the message.
fn faults() -> Vec<(String, String, &'static str)> {
    let hide = |path: &str, message| (format!("mv {path} {path}.away"), format!("mv {path}.away {path}"), message);
    let firewall = |verdict| {
        let rule = format!("{CHAIN}; nft add rule inet test in tcp dport 5432 {verdict}");
        (rule, "nft delete table inet test".to_owned(), "open 5432/tcp on")
    };
    let bind = |source: &str, pattern: &str, message| {
        let target = format!("$(readlink -f {pattern})");
        (format!(": >/run/empty; mount --bind {source} {target}"), format!("umount {target}"), message)
    };
    vec![
        firewall("drop"),
        firewall("reject"),
        hide("/usr/bin/python3", "cannot fence"),
        hide("/usr/sbin/nft", "nft: No such file"),
        hide("/usr/sbin/mount.glusterfs", "GlusterFS does not mount volume data00"),
        bind("/dev/null", "/dev/fuse", "GlusterFS does not mount volume data00"),
        hide("/etc/bricklayer/tls/ca.pem", "cannot fail over"),
        bind("/dev/null", "/dev/loop-control", "/dev/loop-control: Inappropriate ioctl"),
        hide("/usr/lib/ocf/lib/heartbeat/ocf-shellfuncs", "ocf-shellfuncs"),
        hide("/usr/lib/ocf/resource.d/heartbeat/pgsql", "pgsql: No such file"),
        hide("/usr/lib/x86_64-linux-gnu/libpq.so.5", "lacks the library libpq.so.5"),
        bind("/run/empty", "/usr/lib/postgresql/*/bin/pg_ctl", "pg_ctl: Permission denied"),
        (
            "mount -t tmpfs -o size=4k none /tmp; head -c 4096 /dev/zero >/tmp/full".to_owned(),
            "umount /tmp".to_owned(),
            "/tmp: No space left",
        ),
        (
            "chattr -i /gldata00; rmdir /gldata00; : >/gldata00".to_owned(),
            "rm /gldata00".to_owned(),
            "/gldata00 is not a directory",
        ),
    ]
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn status_names_each_thing_that_a_start_on_the_standby_lacks() {
    let cluster = deploy_with_image(&[]);
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    let (client, ready) = (cluster.start_client(), format!("can fail over to {standby}"));
    for (fault, repair, message) in faults() {
        lab.sh(standby, &fault);
        // One fault waits for the supervisor.
        if !fault.contains("/tmp/full") {
            lab.try_sh(standby, REHEARSE);
        }
        assert!(!await_status(&cluster, 2, message).contains(&ready), "after {fault}");
        lab.sh(standby, &repair);
        lab.bricklayer(&["status", &cluster.spec]).prints(&ready);
    }
    Fault::PowerCut.cause(lab, active);
    lab.wait_until_fenced(standby, active);
    cluster.assert_intact(client);
}
