//! Tests backups of files with restic.

use super::commands_by_hand;
use crate::lab::functional::backups::{BackedUp, NODES, SCHEDULED_WITHIN};
use crate::lab::harness::Release;

const LISTING: &str = "cd /shared && find . -path ./.trashcan -prune -o -printf '%p %u %m\\n' | sort && cat d/*";

/// A volume that both nodes mount, with the backup `nightly`.
pub(super) fn deploy(mut cluster: BackedUp) -> BackedUp {
    let body = format!(
        "volumes: {{shared: {{replica: 2, lockstep: false, bricks: [node01:/glvol00/brick, node02:/glvol00/brick]}}}}\n\
         mounts: {{shared: {{volume: shared, path: /shared, options: [acl]}}}}\n\
         backups: {{nightly: {{volume: shared, verify: never, password: {{file: ./password}}, repository: {}}}}}\n",
        cluster.repository
    );
    cluster.spec = cluster.lab.spec(&NODES, &body);
    cluster.run("apply --yes").exits(0);
    cluster
}

/// Runs `work` when restic has just read the files, and returns the result of that backup.
fn during_a_backup_on_node02(cluster: &BackedUp, work: impl FnOnce()) -> String {
    let lab = &cluster.lab;
    let script = "/usr/bin/restic \"$@\"\n\
                  if [ $1 = backup ]; then touch /run/read; while [ -e $0 ]; do sleep 0.1; done; fi";
    let wrapper = lab.wrap("node02", "restic", script);
    lab.sh("node02", "/usr/local/lib/bricklayer/backup nightly start 1 backup");
    lab.wait_until("node02", "test -e /run/read");
    work();
    lab.sh("node02", &format!("rm {wrapper}"));
    let result = "cat /run/bricklayer-backup/nightly/result.1";
    lab.wait_until("node02", result);
    lab.sh("node02", result)
}

/// Imitates the rare race that `make_staging` describes.
fn with_a_failing_mkdir(cluster: &BackedUp, work: impl FnOnce()) {
    let lab = &cluster.lab;
    let script = "case $* in */.bricklayer-restore) cp --remove-destination /usr/bin/install $0; exit 1; esac\n\
                  exec /usr/bin/install \"$@\"";
    let wrapper = lab.wrap("node01", "install", script);
    work();
    lab.sh("node01", &format!("cmp {wrapper} /usr/bin/install"));
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn files_come_back_from_s3_beside_the_volume_in_place_and_on_new_machines() {
    let cluster = deploy(BackedUp::boot(Release::Trixie, "s3"));
    let lab = &cluster.lab;
    lab.sh("node01", "cd /shared && mkdir -m 750 d && echo 1 >'d/a $b*' && echo 2 >.hidden && chown -R nobody d");
    let before = lab.sh("node01", LISTING);
    cluster.run("backup run nightly").exits(0);
    cluster.run("backup verify nightly").exits(0);
    lab.sh("node02", "rm -r /shared/d && echo 3 >/shared/later");

    let beside = ["backup", "restore", "nightly", "--to", "latest", "--beside", "--only"];
    lab.bricklayer(&[&beside[..], &["missing", &cluster.spec]].concat())
        .exits(1)
        .prints("no backup contains `missing`");
    lab.bricklayer(&[&beside[..], &["d/a $b*", &cluster.spec]].concat()).exits(0);
    assert_eq!(lab.sh("node01", "find /var/cache/bricklayer/nightly/beside/data -type f -exec cat {} +"), "1\n");
    cluster.run("backup clean nightly").exits(0);
    lab.sh("node02", &commands_by_hand(&cluster).join(" && ").replace("ID", "latest"));
    lab.sh("node02", "grep 2 /var/cache/restored/shared/.hidden");
    let late = during_a_backup_on_node02(&cluster, || _ = cluster.restore("latest").exits(0));
    assert_eq!(late, "failed\ta restore has changed the volume during the backup\n");
    assert_eq!(lab.sh("node02", LISTING), before);

    lab.run(&["destroy", NODES[0], NODES[1]]).exits(0);
    lab.run(&["up", NODES[0], NODES[1]]).exits(0);
    lab.run(&["source", NODES[0], NODES[1]]).exits(0);
    cluster.run("apply --yes").exits(3).prints("another volume");
    lab.sh("node01", "systemctl start bricklayer-backup-nightly");
    with_a_failing_mkdir(&cluster, || _ = cluster.restore("latest").exits(0));
    assert_eq!(lab.sh("node02", LISTING), before);
    cluster.run("apply --yes").exits(0);

    let text = std::fs::read_to_string(&cluster.spec).unwrap();
    cluster.edit("nightly: {volume: shared,", "nightly: {state: absent,");
    cluster.run("apply --yes").exits(0);
    let left = "find /etc /var/lib/bricklayer /var/cache/bricklayer /run/bricklayer-backup -name '*nightly*'";
    assert_eq!(lab.sh("node01", left), "");
    std::fs::write(&cluster.spec, text).unwrap();
    cluster.run("apply --yes").exits(0);
    cluster.run("backup verify nightly").exits(0);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn the_files_of_a_service_come_back_after_a_failover_while_its_program_is_stopped() {
    let cluster = BackedUp::boot(Release::Bookworm, "s3");
    let lab = &cluster.lab;
    let text = std::fs::read_to_string(&cluster.spec).unwrap();
    let (without_database, _) = text.split_once("- postgresql:").expect("the last resource is the database");
    std::fs::write(&cluster.spec, format!("{without_database}- systemd: reader\n")).unwrap();
    // The program records which file it finds when it starts and when it stops.
    let record = "-/bin/sh -c \"cat /gldata00/page >>/run/seen\"";
    let unit = format!("[Service]\nExecStartPre={record}\nExecStart=/bin/sleep infinity\nExecStopPost={record}");
    for node in NODES {
        lab.sh(node, &format!("echo '{unit}' >/etc/systemd/system/reader.service && systemctl daemon-reload"));
    }
    lab.sync_configuration(&NODES);
    cluster.run("apply --yes").exits(0);
    let (active, standby) = cluster.nodes();
    lab.sh(active, "echo good >/gldata00/page && sync /gldata00/page /gldata00");
    cluster.run("backup run nightly").exits(0);
    cluster.fail_over();
    lab.wait_until(standby, "grep good /run/seen");
    lab.sh(standby, "echo bad >/gldata00/page");
    cluster.restore("latest").exits(0);
    assert_eq!(lab.sh(standby, "cat /run/seen"), "good\nbad\ngood\n");
    cluster.settle();

    cluster.edit("systemd: reader", "systemd: {unit: reader, database: true}");
    cluster.run("apply --yes").exits(3).prints("`stop: false`");
    cluster.edit("nightly: {", "nightly: {stop: false, ");
    cluster.run("apply --yes").exits(0);
    cluster.run("backup verify nightly").exits(1).prints("is not verified");
    cluster.edit("stop: false, ", "stop: true, before: 'cat page | gzip >dump.gz', ");
    cluster.run("apply --yes").exits(0);
    let (active, standby) = cluster.nodes();
    lab.sh(active, "rm -f /run/seen; mv /gldata00/page /gldata00/away");
    cluster.run("backup run nightly").exits(1).prints("cat: page: No such file");
    lab.sh(active, "mv /gldata00/away /gldata00/page");
    cluster.run("backup run nightly").exits(0);
    lab.wait_until(active, "test $(grep -c good /run/seen) = 2 && zgrep good /gldata00/dump.gz");
    cluster.run("backup verify nightly").exits(0);

    // The other node has to start the service, and finds the lock of this one.
    let locks = ". /etc/bricklayer/backups/nightly/live/restic.env && restic list locks --no-lock --quiet | grep .";
    let hang = "case $* in *--parent*) sleep 999 | /usr/bin/restic backup --stdin ;; esac\nexec /usr/bin/restic \"$@\"";
    let wrapper = lab.wrap(active, "restic", hang);
    lab.sh(active, "/usr/local/lib/bricklayer/backup nightly start 1 backup");
    lab.wait_until(active, &format!("grep 'last changes' /run/bricklayer-backup/nightly/step && {locks}"));
    lab.sh(active, &format!("rm {wrapper} && sync -f /usr/local"));
    lab.set_hypervisor_mode("only-off");
    lab.run(&["cut", active]).exits(0);
    lab.wait_until_within(SCHEDULED_WITHIN, standby, "systemctl is-active reader");
    cluster.run("backup run nightly").exits(0);
}
