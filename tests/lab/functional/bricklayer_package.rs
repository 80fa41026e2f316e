//! Installs bricklayer's package on a node, as a user does, and lets its systemd unit deploy a cluster.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use crate::lab::harness::{Lab, Release};

/// How long the first run may take, which installs `GlusterFS`.
const INSTALL_TIME: Duration = Duration::from_secs(300);
/// The spec that the packaged systemd unit applies. It names no SSH files, so root's key and `known_hosts` are used.
const SPEC: &str = "\
apiVersion: bricklayer/v1
cluster: packaged
transport: {ssh: {user: root}}
nodes: {node01: {addresses: {storage: node01m}}}
volumes: {alone: {bricks: [node01:/glvol00/alone]}}
";

/// The package with this file name ending, from the last run of `packaging/build`.
#[track_caller]
fn package(ending: &str) -> PathBuf {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("target/packages");
    let files = std::fs::read_dir(&folder).into_iter().flatten().map(|entry| entry.expect("a folder entry").path());
    let found = files.into_iter().find(|file| file.extension().is_some_and(|extension| extension == ending));
    found.unwrap_or_else(|| panic!("no .{ending} in {}; run `packaging/build --profile dev` first", folder.display()))
}

/// The files in a package, without its folders.
fn files(list: &str, package: &Path) -> Vec<String> {
    #[expect(clippy::disallowed_methods, reason = "only other programs read packages")]
    let output = Command::new("sh").args(["-c", list, "sh"]).arg(package).output().expect("sh is installed");
    let text = String::from_utf8(output.stdout).expect("paths are text");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let mut files: Vec<String> = text.lines().map(str::to_owned).collect();
    files.sort_unstable();
    files
}

#[test]
#[ignore = "reads what packaging/build wrote, see CONTRIBUTING.md"]
fn both_packages_hold_the_same_files_with_the_same_permissions() {
    let debian = files(r#"dpkg-deb -c "$1" | awk '!/^d/ { print $1, substr($6, 2) }'"#, &package("deb"));
    let red_hat = files(r#"rpm -qp --qf '[%{FILEMODES:perms} %{FILENAMES}\n]' "$1" | grep -v ^d"#, &package("rpm"));
    assert_eq!(debian, red_hat);
    assert!(debian.contains(&"-rwxr-xr-x /usr/bin/bricklayer".to_owned()), "{debian:?}");
    assert!(debian.contains(&"-rwxr-xr-x /usr/lib/bricklayer/bricklayer-agent".to_owned()), "{debian:?}");
    assert!(debian.contains(&"-rw-r--r-- /usr/share/doc/bricklayer/docs/failures.md".to_owned()), "{debian:?}");
    assert!(debian.iter().any(|file| file.ends_with("/notices/crates.txt.gz")), "{debian:?}");
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn the_unit_of_the_installed_package_applies_the_specs_in_etc_bricklayer() {
    let lab = Lab::up_bare(Release::Bookworm, &["node01"]);
    lab.add_host_names();
    lab.copy("node01", &package("deb"), "/root/");
    for file in ["id_ed25519", "known_hosts"] {
        lab.copy("node01", &lab.ssh_dir().join(file), "/root/.ssh/");
    }
    lab.sh("node01", "apt-get install -y /root/bricklayer_*.deb");
    lab.sh("node01", "test -d /etc/bricklayer && test -z \"$(ls -A /etc/bricklayer)\"");
    assert_eq!(lab.try_sh("node01", "systemctl is-enabled bricklayer").stdout.trim(), "disabled");
    assert_eq!(lab.try_sh("node01", "systemctl is-active bricklayer").stdout.trim(), "inactive");

    lab.sh("node01", &format!("cat >/etc/bricklayer/packaged.yaml <<'SPEC'\n{SPEC}SPEC"));
    lab.sh("node01", "systemctl enable --now bricklayer");
    lab.wait_until_within(INSTALL_TIME, "node01", "journalctl -q -o cat -u bricklayer | grep 'up to date'");
    assert!(lab.gluster("volume info alone").contains("Status: Started"));

    // A shard watches its own folder. It may overlap with another one.
    lab.sh("node01", "cd /etc/bricklayer && mkdir east && cp packaged.yaml east/");
    lab.sh("node01", "systemctl enable --now bricklayer@east");
    lab.wait_until("node01", "journalctl -q -o cat -u bricklayer@east | grep 'up to date'");
    lab.sh("node01", "journalctl -q -o cat -u bricklayer@east | grep /etc/bricklayer/east/packaged.yaml");
    lab.sh("node01", "test -d /var/lib/bricklayer/@east/packaged");

    // An upgrade restarts the units, and removing the package stops them. The cluster keeps running, with its spec.
    let process = |unit| lab.sh("node01", &format!("systemctl is-active {unit} && systemctl show -P MainPID {unit}"));
    let before = ["bricklayer", "bricklayer@east"].map(|unit| (unit, process(unit)));
    lab.sh("node01", "dpkg -i /root/bricklayer_*.deb");
    for (unit, first) in before {
        assert_ne!(process(unit), first, "{unit}");
    }
    let purge = lab.try_sh("node01", "dpkg --purge bricklayer");
    purge.exits(0).prints("/etc/bricklayer is not empty and was kept");
    lab.sh("node01", "! pgrep -x bricklayer && ! systemctl cat bricklayer");
    lab.sh("node01", "test -s /etc/bricklayer/packaged.yaml && test -s /var/lib/bricklayer/packaged/journal");
    assert!(lab.gluster("volume status alone").contains("Online"));
}
