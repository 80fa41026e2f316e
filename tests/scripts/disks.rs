//! Tests the scripts that format block devices and seal mount points. Only the kernel can show what they did, so most
//! of these tests need root.

use std::fs;
use std::process::Command;

use crate::scripts::catalog;

use super::sandbox::Sandbox;
use super::stderr;

/// A loop device backed by a sparse file. It is detached when this is dropped.
struct Disk(String);

impl Disk {
    fn new(sandbox: &Sandbox) -> Self {
        let file = sandbox.path("disk");
        fs::File::create(&file).unwrap().set_len(512 << 20).unwrap();
        let output = Command::new("losetup").args(["--find", "--show", &file]).output().expect("losetup is installed");
        assert!(output.status.success(), "{}", stderr(&output));
        Self(String::from_utf8(output.stdout).unwrap().trim().to_owned())
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        let _ = Command::new("losetup").args(["--detach", &self.0]).status();
    }
}

#[test]
fn only_a_block_device_counts_as_a_device() {
    let sandbox = Sandbox::new();
    assert_eq!(sandbox.stdout(catalog::script("query-devices"), &["/dev/no-such"]), "/dev/no-such\tabsent\t-\n");
    assert_eq!(sandbox.status(catalog::script("format-device"), &["/dev/null", "ext4"], ""), 3);
}

#[test]
#[ignore = "needs root, a loop device, and the packages e2fsprogs and xfsprogs"]
fn format_device_refuses_a_device_that_is_not_blank() {
    let sandbox = Sandbox::new();
    let disk = Disk::new(&sandbox);
    let disk = disk.0.as_str();
    assert_eq!(sandbox.stdout(catalog::script("query-devices"), &[disk]), format!("{disk}\tblank\t-\n"));
    for kind in ["xfs", "ext4"] {
        sandbox.stdout(catalog::script("format-device"), &[disk, kind]);
        assert_eq!(sandbox.stdout(catalog::script("query-devices"), &[disk]), format!("{disk}\t{kind}\t-\n"));
        let again = sandbox.run(catalog::script("format-device"), &[disk, kind], "");
        assert!(again.status.code() == Some(3) && stderr(&again).contains(kind), "{again:?}");
        assert!(Command::new("wipefs").args(["-q", "-a", disk]).status().unwrap().success());
    }
    assert!(Command::new("mkswap").args(["-q", disk]).status().unwrap().success());
    assert_eq!(sandbox.stdout(catalog::script("query-devices"), &[disk]), format!("{disk}\tswap\t-\n"));
    assert_eq!(sandbox.status(catalog::script("format-device"), &[disk, "ext4"], ""), 3);
}

#[test]
fn make_mount_point_refuses_a_path_that_is_mounted() {
    assert_eq!(Sandbox::new().status(catalog::script("make-mount-point"), &["/proc"], ""), 75);
}

#[test]
#[ignore = "needs root, the package e2fsprogs, and a temporary folder that supports immutable files"]
fn make_mount_point_seals_only_an_empty_directory() {
    let sandbox = Sandbox::new();
    let path = sandbox.path("mnt");
    let state = || {
        sandbox
            .stdout(catalog::script("query-mount-points"), &[&path])
            .trim_end()
            .rsplit('\t')
            .next()
            .unwrap()
            .to_owned()
    };
    assert_eq!(state(), "absent");
    fs::create_dir(&path).unwrap();
    assert_eq!(state(), "open");
    sandbox.write("mnt/file", "");
    assert_eq!(state(), "used");
    assert_eq!(sandbox.status(catalog::script("make-mount-point"), &[&path], ""), 3);
    fs::remove_file(sandbox.path("mnt/file")).unwrap();
    sandbox.stdout(catalog::script("make-mount-point"), &[&path]);
    assert_eq!(state(), "sealed");
    assert!(fs::write(sandbox.path("mnt/file"), "").is_err());
    assert_eq!(sandbox.status(catalog::script("make-mount-point"), &[&path], ""), 0);
    assert!(Command::new("chattr").args(["-i", &path]).status().unwrap().success());
}

#[test]
fn query_durability_reads_the_last_mount_and_trusts_only_a_flag_that_is_older_than_the_brick() {
    let sandbox = Sandbox::with_folders(&["brick/.glusterfs"]);
    for (mount, flags, state) in [
        ("xfs rw,relatime,attr2,inode64,noquota", "echo -", "-"),
        ("xfs rw,dirsync,relatime", "echo -", "dirsync"),
        ("xfs ro,dirsync,relatime", "echo -", "ro"),
        ("ext4 rw,dirsync,nobarrier", "echo -", "nobarrier"),
        ("ext4 rw,errors=remount-ro", "echo ---e- /Data", "-"),
        ("ext4 rw", "echo -D-e- /a", "flag"),
        ("ext4 rw", "case $3 in *.glusterfs) echo ---e- ;; *) echo -D-e- ;; esac", "-"),
    ] {
        sandbox.fake_program("findmnt", &format!("echo 'autofs rw /d systemd-1\n{mount} /d /dev/vdb'"));
        sandbox.fake_program("lsattr", flags);
        let output = sandbox.stdout(catalog::script("query-durability"), &[&sandbox.path("brick")]);
        assert!(output.ends_with(&format!("\t{state}\tunused\n")), "{mount}: {output}");
    }
}

#[test]
fn query_filesystems_lists_a_disk_once_and_knows_that_btrfs_has_no_inodes() {
    let sandbox = Sandbox::new();
    for (rows, expected) in [
        ("9 8 7 0 /a\n9 8 7 0 /a", &["/a\t9\t8\t0\trw"][..]),
        ("9 8 0 0 /a\n5 4 - - /b", &["/a\t9\t8\t-\trw", "/b\t5\t4\t-\trw"]),
    ] {
        sandbox.fake_program("df", &format!("echo 'header\n{rows}'"));
        let output = sandbox.stdout(catalog::script("query-filesystems"), &[]);
        assert_eq!(output.lines().filter_map(|line| line.strip_prefix("system\t")).collect::<Vec<_>>(), expected);
    }
}
