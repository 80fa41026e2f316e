//! Tests that files come back as they were, whatever happens on the volume and in the repository meanwhile.

use super::files::deploy;
use crate::lab::functional::backups::{BackedUp, text_of};
use crate::lab::harness::Release;

/// `u::rwx,g::r-x,g:4000:rwx,m::rwx,o::---`.
const ACL: &str = "0x0200000001000700ffffffff04000500ffffffff08000700a00f000010000700ffffffff20000000ffffffff";
const LISTING: &str = r"cd /shared && stat -c '%u %a' . && find * -printf '%p %y %U %m %n %T@ %l\n' | sort && cat private &&
    find . -path ./.trashcan -prune -o -print | sort | xargs -d '\n' getfattr -h -d -e hex -m '^user\.note|acl' | sort &&
    tail -c 4 d/*.raw && test $(du -sm d | cut -f 1) -lt 20";
const SCHEDULED: &str = "/usr/local/lib/bricklayer/backup nightly job 1 backup && tee /dev/stderr </run/bricklayer-backup/nightly/result.1 | grep ^done";

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn acls_attributes_links_and_holes_come_back() {
    let cluster = BackedUp::boot(Release::Bookworm, "ssh");
    cluster.limit_repository();
    let cluster = deploy(cluster);
    let sh = |command: &str| cluster.lab.sh("node01", &format!("set -e; cd /shared; {command}"));
    let sparse = |name, size| {
        sh(&format!("truncate -s {size} '{name}'; echo end >>'{name}'; setfattr -n user.note -v 1 '{name}'"))
    };
    sh("echo a >private; chmod 640 private; mkdir d; ln private d/hard; ln -s ../missing d/soft; mkfifo d/pipe");
    sh(&format!("for kind in access default; do setfattr -n system.posix_acl_$kind -v {ACL} . d; done"));
    sh("setfattr -n user.note -v root .");
    sparse("d/small.raw", "24M");
    cluster.run("backup run nightly").exits(0);
    let first = (cluster.listed("nightly").pop().unwrap(), sh(LISTING));
    assert!(first.1.contains(ACL));

    sh("touch -r private /run/time; echo b >private; touch -r /run/time private");
    sparse("d/thin [1].raw", "600M");
    sh(SCHEDULED);
    let second = (cluster.listed("nightly").pop().unwrap(), sh(LISTING));

    // The stale lock is exclusive, and is of another host.
    let lock = ". /etc/bricklayer/backups/nightly/live/restic.env; restic check --read-data >/dev/null 2>&1 &
        until ls $RESTIC_REPOSITORY/locks | grep -v tmp; do :; done; kill -KILL $!";
    cluster.lab.sh("node02", lock);
    cluster.restore(&text_of(first.0.1)).exits(0);
    assert_eq!(sh(LISTING), first.1);
    sh("setfattr -x system.posix_acl_default .; setfattr -x system.posix_acl_access .; setfattr -n user.note2 -v 2 .");
    cluster.restore(&second.0.0).exits(0);
    assert_eq!(sh(LISTING), second.1);
    cluster.in_repository("rm */nightly/locks/*");

    sh("rm d/*.raw");
    let churn = "while :; do mkdir -p /shared/c/{1..9}/d; touch /shared/c/{1..9}/{f,d/f}; rm -r /shared/c/*; done";
    cluster.lab.sh("node02", &format!("systemd-run --unit churn bash -c '{churn}'"));
    let loses_file = || sh(&format!("{SCHEDULED} && cat /run/bricklayer-backup/nightly/errors")).contains("error: ");
    let losses = (0..5).filter(|_| loses_file()).count();
    // Only some backups coincide with a deletion.
    assert!(losses > 0 || (0..60).any(|_| loses_file()), "no file has vanished");
    cluster.lab.sh("node02", "systemctl stop churn");

    sh(&format!("head -c 50M /dev/urandom >old; {SCHEDULED}; rm old; {SCHEDULED}; head -c 30M /dev/urandom >new"));
    cluster.in_repository("cat /dev/zero >filler || :");
    cluster.run("backup run nightly").exits(1).prints("the repository is full");
    cluster.fail_for_weeks("node01");
    cluster.run("backup run nightly").exits(0);
    assert_eq!(cluster.listed("nightly").len(), 2);
    cluster.run("backup verify nightly").exits(0);

    // An idle node reads no snapshots.
    cluster.in_repository("cd */nightly; mv snapshots away");
    sh("systemctl start bricklayer-backup-nightly; grep ^backup /var/lib/bricklayer/backups/nightly/catalog");
    cluster.in_repository("cd */nightly; mv away snapshots; find data -type f -size +1M -delete");
    cluster.run("backup verify nightly").exits(1);
    cluster.run("status").exits(2).prints("none expires");
}
