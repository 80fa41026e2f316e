//! Gives nodes a copy of a volume that already contains a new database. Creating the database takes half of the
//! processor time of a deployment, so tests that are about later failures do not repeat it.

use std::fs::{self, File};
use std::path::Path;

use super::commands::run_command;
use super::{Lab, SCRIPT, TUNED_SPEC};

/// `GlusterFS` keeps the state of each file in extended attributes.
const TAR: [&str; 4] = ["tar", "--directory=/", "--xattrs", "--xattrs-include=*"];
/// The pool, the definition of the volume, the brick, and the certificates with their links.
const PATHS: &str = "var/lib/glusterd glvol00/brick etc/bricklayer/tls etc/ssl/glusterfs.* usr/lib/ssl/glusterfs.*";
const NODES: [&str; 2] = ["node01", "node02"];
/// This file is written after the archives.
const COMPLETE: &str = "complete";

impl Lab {
    /// Boots two nodes whose disks have the volume of `postgres-ha-tuned.yaml` and its database, which has never run.
    /// `lockstep.yaml` has the same volume. No daemon runs, and nothing else is configured.
    #[track_caller]
    pub fn up_with_database() -> Self {
        // The settings of a new database depend on the memory of its nodes.
        let memory = std::env::var("LAB_MEMORY_MIB").unwrap_or_default();
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("saved-volume{memory}"));
        let lab = Self::up(&NODES);
        // The database must be created in the image.
        if std::env::var_os("BRICKLAYER_LAB_IMAGE").is_some() {
            return lab;
        }
        fs::create_dir_all(&folder).expect("the target folder is writable");
        // Tests in other processes use the same archives.
        let lock = File::open(&folder).expect("the folder exists");
        lock.lock().expect("the file system supports locks");
        if is_outdated(&folder) {
            save(&folder);
        }
        for node in NODES {
            let archive = File::open(folder.join(node)).expect("the volume was saved");
            let mut tar = lab.command(SCRIPT);
            tar.args(["in", node]).args(TAR).arg("--extract").stdin(archive);
            run_command(&mut tar, &format!("restore the volume on {node}")).exits(0);
            lab.sh(node, "sync --file-system /etc /glvol00");
        }
        lab
    }
}

/// Whether the archives are missing, or older than the tests, the spec or the installed packages.
fn is_outdated(folder: &Path) -> bool {
    let modified = |path: &Path| fs::metadata(path).and_then(|file| file.modified()).ok();
    let tests = std::env::current_exe().expect("the test has a path");
    let spec = Path::new(env!("CARGO_MANIFEST_DIR")).join("specs").join(TUNED_SPEC);
    let saved = modified(&folder.join(COMPLETE));
    [tests, spec, "/var/lib/dpkg/status".into()].iter().any(|source| modified(source) >= saved)
}

/// Creates the volume and the database in another lab, and writes an archive for each node.
#[track_caller]
fn save(folder: &Path) {
    let lab = Lab::up(&NODES);
    let stopped = ("failoverDomain: dom01", "failoverDomain: dom01\n    autostart: false");
    lab.apply(&lab.spec_from(TUNED_SPEC, &[stopped])).exits(0);
    // Only this check shows that creating a database leaves no pending heals. A running database would hide them.
    lab.assert_healed("data00");
    for node in NODES {
        let archive = File::create(folder.join(node)).expect("the target folder is writable");
        let mut tar = lab.command(SCRIPT);
        // A running brick writes to a file for its health check, which would fail `tar`.
        lab.sh(node, "kill -STOP $(pgrep -x glusterfsd)");
        let paths = lab.sh(node, &format!("cd / && echo {PATHS}"));
        tar.args(["in", node]).args(TAR).arg("--create").args(paths.split_whitespace()).stdout(archive);
        run_command(&mut tar, &format!("save the volume of {node}")).exits(0);
    }
    File::create(folder.join(COMPLETE)).expect("the target folder is writable");
}
