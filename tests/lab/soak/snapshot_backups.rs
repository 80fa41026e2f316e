//! Backs up from the snapshots of an image, and restores storage that has no room for a second copy.

use super::office::guide::{Guide, NODES, RECOVERY};
use crate::lab::harness::Release;

const SPEC: &str = "\
apiVersion: bricklayer/v1
cluster: office
transport: {ssh: LOGIN}
nodes:
  node01: {id: 1, addresses: {management: 192.168.8.11}, disk: /glvol00}
  node02: {id: 2, addresses: {management: 192.168.8.12}, disk: /glvol00}
fenceDevices:
  pdu:
    agent: fence_apc_snmp
    options: {ip: 10.9.0.100}
    secrets: {community: {file: ./community}}
    plugs: {node01: '1', node02: '2'}
services:
  app:
    storage: {size: 1GiB, filesystem: FILESYSTEM}
    resources:
      - systemd: {unit: ledger, database: true}
backups:
  nightly: {service: app, verify: never, password: {file: ./password}, repository: REPOSITORY}
";
const UNIT: &str = "[Service]\nExecStartPre=/bin/sh -c \"echo >>/run/starts\"\nExecStart=/bin/sleep infinity";
const RESTIC: &str = ". /etc/bricklayer/backups/nightly/live/restic.env && restic --no-lock";
const SNAPSHOTS: &str = "/run/bricklayer/image-app/snapshots";
const RESTORE: &str = "backup restore nightly --to latest --allow destructive";
const CANCEL: &str = "backup restore nightly --cancel --allow destructive";
/// The files differ only in their last bytes, so that the repository stays small.
const WRITE: &str = "import os, sys
word, size = sys.argv[1], int(sys.argv[2])
data = os.urandom(size)
for number in range(200):
    with open(f\"/srv/app/{number}\", \"wb\") as file:
        file.write(data + f\"{word} {number}\".encode())";

struct Application(Guide);

impl Application {
    fn deploy(release: Release, filesystem: &str) -> Self {
        let guide = Guide::on_prepared_nodes(release, "office.yaml");
        let lab = &guide.lab;
        let repository = lab.run(&["repository", "ssh"]).exits(0).stdout.trim().to_owned();
        let spec = SPEC.replace("LOGIN", &lab.ssh_login("known_hosts")).replace("FILESYSTEM", filesystem);
        std::fs::write(lab.path("office.yaml"), spec.replace("REPOSITORY", &repository)).unwrap();
        lab.shell("umask 077; echo private >community; echo Long-Secret-1 >password").exits(0);
        for node in NODES {
            lab.sh(node, &format!("echo '{UNIT}' >/etc/systemd/system/ledger.service && systemctl daemon-reload"));
        }
        let app = Self(guide);
        app.0.run("apply").exits(0);
        for node in NODES {
            app.0.lab.sh(node, "sync -f /etc");
        }
        app
    }

    fn node(&self) -> &'static str {
        self.0.active_and_standby("app")[0]
    }

    #[track_caller]
    fn sh(&self, command: &str) -> String {
        self.0.lab.sh(self.node(), command)
    }

    /// Replaces all files, and returns their checksum.
    fn write(&self, word: &str, bytes_each: u32) -> String {
        self.sh(&format!("python3 -c '{WRITE}' {word} {bytes_each} && sync -f /srv/app"));
        self.checksum()
    }

    fn checksum(&self) -> String {
        self.sh("cd /srv/app && cksum * | cksum && ls -A | wc -l")
    }

    /// Runs `script` in place of one command of restic, until the node reboots or `unwrap_restic` is called.
    fn wrap_restic(&self, command: &str, script: &str) {
        let text = format!("#!/bin/sh\ncase \"$*\" in \"{command} \"*) {script} ;; esac\nexec /usr/bin/restic \"$@\"");
        let mount = "mount -t tmpfs wrapper /usr/local/bin";
        self.sh(&format!("{mount} && cd /usr/local/bin && echo '{text}' >restic && chmod +x restic"));
    }

    fn unwrap_restic(&self, node: &str) {
        self.0.lab.sh(node, "umount --lazy /usr/local/bin");
    }

    fn assert_a_backup_reads_a_snapshot(&self) {
        let starts = || self.sh("wc -l </run/starts").trim().parse::<u32>().unwrap();
        let (before, node) = (starts(), self.node());
        self.write("first", 1000);
        self.sh("echo early >/srv/app/page");
        self.0.run("backup run nightly").exits(0);
        let change = "nsenter --mount --target 1 sh -c \"echo late >/srv/app/page\"";
        self.wrap_restic("backup", &format!("{change}; /usr/bin/restic \"$@\" | tee /run/summary; exit"));
        self.sh("/usr/local/lib/bricklayer/backup nightly start 1 backup");
        self.0.lab.wait_until(node, "grep done /run/bricklayer-backup/nightly/result.1");
        self.unwrap_restic(node);
        self.sh("grep -E '^Files: +0 new, +0 changed, +201 unmodified' /run/summary || ! cat /run/summary");
        assert_eq!(self.sh(&format!("{RESTIC} dump latest /srv/app/page; cat /srv/app/page")), "early\nlate\n");
        self.0.run("backup verify nightly").exits(0);
        assert_eq!(starts(), before);

        self.0.edit("verify: never", "verify: never, stop: true");
        self.0.run("apply").exits(0);
        // restic begins only when the program runs again.
        let is_back = format!("test $(wc -l </run/starts) = {}", before + 1);
        self.wrap_restic("backup", &format!("for _ in $(seq 60); do {is_back} || sleep 1; done; {is_back} || exit"));
        self.0.run("backup run nightly").exits(0);
        self.unwrap_restic(node);
        self.0.edit(", stop: true", "");
        self.0.run("apply").exits(0);
    }

    fn assert_a_move_ends_a_backup(&self) {
        let [active, standby] = self.0.active_and_standby("app");
        self.wrap_restic("backup", "touch /run/reading; sleep 900");
        self.sh("/usr/local/lib/bricklayer/backup nightly start 2 backup");
        self.0.lab.wait_until(active, "test -e /run/reading");
        self.0.run(&format!("service relocate app --to {standby} --yes")).exits(0);
        self.0.lab.wait_until(active, "grep failed /run/bricklayer-backup/nightly/result.2");
        self.0.lab.sh(active, "! grep -s bricklayer-files /proc/[0-9]*/mountinfo && ! test -e /dev/bricklayer/app");
        self.unwrap_restic(active);
    }

    fn assert_no_snapshot_is_held(&self) {
        let report = self.sh("/usr/local/lib/bricklayer/image snapshots app list");
        assert!(report.contains("\"held\":false") && !report.contains("\"held\":true"), "{report}");
    }

    fn assert_a_restore_is_no_flood(&self) {
        let saved = self.checksum();
        self.0.run("backup run nightly").exits(0);
        self.0.run(RESTORE).exits(0);
        assert_eq!(self.checksum(), saved);
        self.assert_no_snapshot_is_held();
    }

    /// Fills 70 % of the storage, and changes every file after a backup. Returns the checksums from before and after.
    fn fill_and_damage(&self) -> [String; 2] {
        let saved = self.write("good", 3_500_000);
        self.0.run("backup run nightly").exits(0);
        self.sh("cd /srv/app && for name in *; do echo bad >>$name; done && sync -f .");
        self.0.run(RESTORE).exits(1).prints("add `--overwrite`");
        [saved, self.checksum()]
    }

    /// The power fails when the old files are gone, and the restored ones are not in place. Returns the next node.
    fn interrupt_an_overwrite(&self) -> &'static str {
        let [active, standby] = self.0.active_and_standby("app");
        let lab = &self.0.lab;
        self.wrap_restic("restore --no-lock", "sync -f /srv/app; touch /run/erased; sleep 900");
        let spec = lab.path(self.0.spec);
        let words: Vec<&str> = RESTORE.split(' ').chain(["--overwrite", &spec]).collect();
        let restore = lab.start(&words);
        let result = "cat /run/bricklayer-backup/nightly/result.*-swap";
        lab.wait_until_within(RECOVERY, active, &format!("test -e /run/erased || {result}"));
        lab.sh(active, &format!("! {result}"));
        restore.signal("INT");
        restore.end();
        lab.run(&["cut", active]).exits(0);
        lab.wait_until_within(RECOVERY, standby, "grep ^erasing /srv/app/.bricklayer-restore/phase");
        lab.sh(standby, "test -z \"$(ls /srv/app)\" && ! systemctl is-active ledger");
        lab.wait_until_within(RECOVERY, standby, &format!("crm_mon -1 | grep -q 'Online:.*{active}'"));
        standby
    }
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_backup_reads_a_snapshot_and_stops_nothing() {
    let app = Application::deploy(Release::Trixie, "btrfs");
    app.assert_a_backup_reads_a_snapshot();
    app.assert_a_move_ends_a_backup();
    app.assert_a_restore_is_no_flood();
}

fn overwrite(release: Release, filesystem: &str) {
    let app = Application::deploy(release, filesystem);
    let (guide, has_snapshots) = (&app.0, filesystem == "btrfs");
    let [saved, damaged] = app.fill_and_damage();
    let node = app.interrupt_an_overwrite();
    let torn = format!("grep -sE '^(un)?(erasing|filling|clearing)' {SNAPSHOTS}/*/.bricklayer-restore/phase");
    if has_snapshots {
        guide.lab.wait_until(node, &torn);
        guide.run("snapshot rollback app --to latest --yes").exits(1).prints("stopped for a restore");
    }
    guide.run(CANCEL).exits(0);
    assert_eq!(app.checksum(), damaged);
    guide.run(&format!("{RESTORE} --overwrite")).exits(0);
    assert_eq!(app.checksum(), saved);
    app.sh("systemctl is-active ledger");
    if has_snapshots {
        // The keeper takes the first new snapshot in its next round.
        guide.lab.wait_until_within(RECOVERY, app.node(), &format!("ls {SNAPSHOTS} | grep ."));
        assert!(!guide.lab.succeeds(app.node(), &format!("{torn} | grep .")));
        app.assert_no_snapshot_is_held();
    }
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn full_btrfs_is_overwritten_and_a_power_cut_loses_nothing() {
    overwrite(Release::Bookworm, "btrfs");
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn full_xfs_is_overwritten_and_a_power_cut_loses_nothing() {
    overwrite(Release::Trixie, "xfs");
}
