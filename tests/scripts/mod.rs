//! Tests the scripts that run on the nodes with a real `sh`, in a [`Sandbox`]. Programs of the cluster's packages have
//! stand-ins. Tests that need the real program, or root, are ignored, and `tests/gate` runs them.

mod address_family;
pub mod catalog;
mod controls;
mod disks;
mod fence_check;
mod glusterd_store;
mod healgate;
mod history;
mod installation;
mod lockstep;
mod pg_ctl;
mod postgresql;
mod programs;
mod sandbox;
mod tls;
mod watchdog;
mod witness;

use std::fs;
use std::net::TcpListener;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;
use std::process::{Command, Output};

use self::sandbox::Sandbox;

fn stderr(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

fn mode(path: &str) -> u32 {
    fs::metadata(path).unwrap().permissions().mode() & 0o7777
}

fn names_in(path: &str) -> Vec<String> {
    let mut names: Vec<String> =
        fs::read_dir(path).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap()).collect();
    names.sort();
    names
}

#[test]
fn every_script_parses_in_sh_and_bash() {
    for script in catalog::all() {
        let sandbox = Sandbox::new();
        let file = sandbox.write(script.name, script.text);
        for shell in ["sh", "bash"] {
            assert!(Command::new(shell).args(["-n", &file]).status().unwrap().success(), "{shell} {}", script.name);
        }
    }
}

#[test]
#[ignore = "needs shellcheck"]
fn every_script_passes_shellcheck() {
    let sandbox = Sandbox::new();
    let files = catalog::all().iter().map(|script| sandbox.write(script.name, script.text));
    let checked = Command::new("shellcheck").args(["-s", "sh"]).args(files).output().expect("shellcheck is installed");
    assert!(checked.status.success(), "{}", String::from_utf8_lossy(&checked.stdout));
}

#[test]
fn write_file_sets_content_and_mode_and_leaves_no_temporary_file() {
    let sandbox = Sandbox::new();
    fs::create_dir(sandbox.path("etc")).unwrap();
    let path = sandbox.path("etc/a b");
    for text in ["first\n", "it's 'second'\n\nno newline", ""] {
        assert_eq!(sandbox.status(catalog::script("write-file"), &[&path, "0640"], text), 0);
        assert_eq!((fs::read_to_string(&path).unwrap().as_str(), mode(&path)), (text, 0o640));
    }
    assert_eq!(names_in(&sandbox.path("etc")), ["a b"]);

    symlink(&path, sandbox.path("etc/link")).unwrap();
    fs::create_dir(sandbox.path("etc/dir")).unwrap();
    for other in ["etc/link", "etc/dir"] {
        assert_eq!(sandbox.status(catalog::script("write-file"), &[&sandbox.path(other), "0644"], "x"), 1);
        assert_eq!(sandbox.status(catalog::script("remove-file"), &[&sandbox.path(other)], ""), 1);
    }
    assert_eq!(fs::read_to_string(&path).unwrap(), "");
    for _ in 0..2 {
        assert_eq!(sandbox.status(catalog::script("remove-file"), &[&path], ""), 0);
    }
    assert_eq!(names_in(&sandbox.path("etc")), ["dir", "link"]);
}

#[test]
fn write_hosts_changes_only_its_own_block() {
    let sandbox = Sandbox::with_folders(&["etc"]);
    let write = |text: &str| sandbox.status(catalog::script("write-hosts"), &["cluster01"], text);
    let (begin, end) = ("# bricklayer cluster01: begin", "# bricklayer cluster01: end");

    sandbox.write("etc/hosts", "127.0.0.1 localhost\n\n");
    fs::set_permissions(sandbox.path("etc/hosts"), fs::Permissions::from_mode(0o640)).unwrap();
    assert_eq!(write("10.0.0.1 node01\n10.0.0.2 node02\n"), 0);
    let block = format!("{begin}\n10.0.0.1 node01\n10.0.0.2 node02\n{end}\n");
    assert_eq!(sandbox.read("etc/hosts"), format!("127.0.0.1 localhost\n\n{block}"));
    assert_eq!(mode(&sandbox.path("etc/hosts")), 0o640);

    let foreign =
        format!("# bricklayer cluster02: begin\nx\n# bricklayer cluster02: end\n{block}10.1.1.1 mine \\n\n\n");
    sandbox.write("etc/hosts", &foreign);
    assert_eq!(write("10.0.0.1 node01\n10.0.0.2 node02\n"), 0);
    assert_eq!(sandbox.read("etc/hosts"), foreign);
    assert_eq!(write("10.0.0.3 node03"), 0);
    let changed = foreign.replace("10.0.0.1 node01\n10.0.0.2 node02", "10.0.0.3 node03");
    assert_eq!(sandbox.read("etc/hosts"), changed);
    assert_eq!(write(""), 0);
    assert_eq!(sandbox.read("etc/hosts"), foreign.replace(&block, ""));
    assert_eq!(names_in(&sandbox.path("etc")), ["hosts"]);

    for broken in
        [format!("{begin}\nx\n"), format!("x\n{end}\n"), format!("{block}{block}"), format!("{end}\n{begin}\n")]
    {
        sandbox.write("etc/hosts", &broken);
        assert_eq!(write("y"), 3, "{broken}");
        assert_eq!(sandbox.read("etc/hosts"), broken);
    }
}

#[test]
fn a_lease_has_one_owner_until_it_is_released_or_expires() {
    let sandbox = Sandbox::new();
    let lease = |args: &[&str]| sandbox.run(catalog::script("lease"), args, "");
    assert_eq!(lease(&["take", "a", "0"]).stdout, b"");
    assert_eq!(lease(&["take", "a", "100"]).stdout, b"kept\n");
    let refused = lease(&["take", "b", "100"]);
    assert_eq!((refused.status.code(), stderr(&refused).as_str()), (Some(75), "a\n"));
    assert!(lease(&["release", "b"]).status.success());
    assert_eq!(lease(&["take", "b", "100"]).status.code(), Some(75));
    for _ in 0..2 {
        assert!(lease(&["release", "a"]).status.success());
    }
    assert!(lease(&["take", "b", "1"]).status.success());
    let (owner, expiry) = sandbox
        .read("run/bricklayer/lease")
        .trim_end()
        .split_once('\t')
        .map(|(o, e)| (o.to_owned(), e.parse::<u64>().unwrap()))
        .unwrap();
    let uptime = fs::read_to_string("/proc/uptime").unwrap();
    let uptime: u64 = uptime.split('.').next().unwrap().parse().unwrap();
    assert!(owner == "b" && (uptime..=uptime + 1).contains(&expiry));
    std::thread::sleep(std::time::Duration::from_secs(2));
    assert!(lease(&["take", "a", "100"]).status.success());
    sandbox.write("run/bricklayer/lease", "garbage");
    assert!(lease(&["take", "b", "100"]).status.success());
    // A lease from before a reboot, on a system that keeps /run.
    sandbox.write("run/bricklayer/lease", &format!("b\t{}\n", uptime + 10_000));
    assert!(lease(&["take", "a", "100"]).status.success());
}

#[test]
fn a_lease_is_not_taken_over_while_a_step_of_the_previous_run_is_active() {
    let sandbox = Sandbox::new();
    let lease = |args: &[&str]| sandbox.run(catalog::script("lease"), args, "");
    assert!(lease(&["take", "a", "100"]).status.success());
    sandbox.write("run/bricklayer/step", "install-packages\n");
    let mut step =
        Command::new("flock").args(["-s", &sandbox.path("run/bricklayer/step"), "sleep", "2"]).spawn().unwrap();
    std::thread::sleep(std::time::Duration::from_millis(500));
    // The same owner can continue, but no other can start, even after the lease was released for the killed run.
    assert!(lease(&["take", "a", "100"]).status.success());
    assert!(lease(&["release", "a"]).status.success());
    let refused = lease(&["take", "b", "100"]);
    assert_eq!(
        (refused.status.code(), stderr(&refused).as_str()),
        (Some(75), "step install-packages of an earlier run\n")
    );
    step.wait().unwrap();
    assert!(lease(&["take", "b", "100"]).status.success());
}

#[test]
fn a_new_owner_of_the_lease_makes_glusterd_sync_its_files_once() {
    for (flags, expected) in [("---e--", 1), ("--Se--", 0)] {
        let sandbox = Sandbox::with_folders(&["var/lib/glusterd/vols"]);
        sandbox.fake_program("lsattr", &format!("echo {flags} /Store"));
        sandbox.fake_program("chattr", "exit 1");
        for _ in 0..2 {
            assert_eq!(sandbox.status(catalog::script("lease"), &["take", "a", "100"], ""), 0);
        }
        let store = sandbox.path("var/lib/glusterd/");
        assert_eq!(sandbox.read("calls").matches(&format!("chattr +S -- {store}vols {store}\n")).count(), expected);
    }
}

#[test]
fn lease_files_are_accessible_only_to_root() {
    let sandbox = Sandbox::new();
    fs::create_dir_all(sandbox.path("run/bricklayer")).unwrap();
    // Earlier versions created the lock file with mode 0644.
    sandbox.write("run/bricklayer/lock", "");
    fs::set_permissions(sandbox.path("run/bricklayer/lock"), fs::Permissions::from_mode(0o644)).unwrap();
    assert_eq!(sandbox.status(catalog::script("lease"), &["take", "a", "100"], ""), 0);
    for file in ["lock", "step", "lease"] {
        assert_eq!(mode(&sandbox.path(&format!("run/bricklayer/{file}"))), 0o600, "{file}");
    }
}

#[test]
fn query_node_reports_the_system_and_package_versions() {
    let sandbox = Sandbox::with_folders(&["etc"]);
    // The script selects this machine's package manager by that file.
    fs::copy("/etc/os-release", sandbox.path("etc/os-release")).unwrap();
    let output = sandbox.stdout(catalog::script("query-node"), &["no-such-package", "coreutils"]);
    let keys: Vec<&str> = output.lines().map(|line| line.split('\t').next().unwrap()).collect();
    let mut expected = vec!["os", "family", "hostname", "clock", "uptime", "memory", "hold", "package", "package"];
    if !rustix::process::geteuid().is_root() {
        expected.insert(7, "user");
    }
    assert_eq!(keys, expected);
    let has_line = |line: &'static str| output.lines().any(|it| it.starts_with(line));
    assert!(has_line("package\tno-such-package\t-") && !has_line("package\tcoreutils\t-"), "{output}");
    sandbox.fake_program("clustat", "");
    assert!(sandbox.stdout(catalog::script("query-node"), &[]).ends_with("\nrgmanager\tyes\n"));
}

const VOLUME_ID_ATTRIBUTE: &str = "trusted.glusterfs.volume-id";
const VOLUME_ID_HEX: &str = "0x0123456789abcdef0123456789abcdef";
const VOLUME_ID: &str = "01234567-89ab-cdef-0123-456789abcdef";

#[test]
#[ignore = "needs root and the package attr"]
fn query_bricks_reads_the_volume_id_from_an_extended_attribute() {
    let sandbox = Sandbox::with_folders(&["brick"]);
    let brick = sandbox.path("brick");
    let volume_id =
        || sandbox.stdout(catalog::script("query-bricks"), &[&brick]).split('\t').nth(4).unwrap().to_owned();
    assert_eq!(volume_id(), "-");
    let tagged = Command::new("setfattr").args(["-n", VOLUME_ID_ATTRIBUTE, "-v", VOLUME_ID_HEX, &brick]).status();
    assert!(tagged.unwrap().success());
    assert_eq!(volume_id(), VOLUME_ID);
}

#[test]
fn query_bricks_reads_only_the_start_of_a_large_heal_index() {
    let index = "b/.glusterfs/indices/xattrop";
    let sandbox = Sandbox::with_folders(&[index]);
    sandbox.fake_program("getfattr", "echo 'No such attribute'; exit 1");
    let pending = || {
        sandbox.stdout(catalog::script("query-bricks"), &[&sandbox.path("b")]).split('\t').nth(5).unwrap().to_owned()
    };
    let base = sandbox.path(&format!("{index}/xattrop-1"));
    let entries = || (0..10_500).map(|entry| sandbox.path(&format!("{index}/{entry}")));
    fs::write(&base, "").unwrap();
    assert_eq!(pending(), "0");
    for entry in entries() {
        fs::hard_link(&base, entry).unwrap();
    }
    assert_eq!(pending(), "10500");
    // Without the links, the result shows how many entries were read.
    for entry in entries() {
        fs::remove_file(&entry).unwrap();
        fs::write(entry, "").unwrap();
    }
    assert_eq!(pending(), "10001");
}

#[test]
fn query_bricks_reports_the_state_of_each_path() {
    let sandbox = Sandbox::with_folders(&["run/gluster/vols/data00", "var/lib/glusterd/vols/data00/bricks"]);
    let [absent, dir, file] = ["b/absent/brick", "b/dir", "b/file"].map(|name| sandbox.path(name));
    fs::create_dir_all(format!("{dir}/.glusterfs/indices/xattrop")).unwrap();
    sandbox.write("b/file", "");
    for entry in ["xattrop-1", "00000000-0000-0000-0000-000000000001", "2"] {
        sandbox.write(&format!("b/dir/.glusterfs/indices/xattrop/{entry}"), "");
    }
    sandbox.fake_program("getfattr", &format!("printf '# file: {dir}\\n{VOLUME_ID_ATTRIBUTE}={VOLUME_ID_HEX}\\n\\n'"));

    // A process with the name of the real server, and the files in which glusterd records it. The first files belong to
    // another brick whose path has the same ending.
    symlink("/usr/bin/sleep", sandbox.path("bin/glusterfsd")).unwrap();
    let mut server = Command::new(sandbox.path("bin/glusterfsd")).arg("60").spawn().unwrap();
    let dashed = dir.replace('/', "-");
    sandbox.write(&format!("run/gluster/vols/data00/a-x{dashed}.pid"), "1\n");
    sandbox.write(&format!("var/lib/glusterd/vols/data00/bricks/a:-x{dashed}"), "");
    sandbox.write(&format!("run/gluster/vols/data00/node-01{dashed}.pid"), &format!("{}\n", server.id()));
    sandbox.write(&format!("var/lib/glusterd/vols/data00/bricks/node-01:{dashed}"), "");

    let output = sandbox.stdout(catalog::script("query-bricks"), &[&absent, &dir, &file]);
    let rows: Vec<Vec<&str>> = output.lines().map(|line| line.split('\t').collect()).collect();
    let pid = server.id().to_string();
    let fields = |row: &Vec<&str>| [row[0], row[1], row[4], row[5], row[6], row[9]].map(str::to_owned);
    assert_eq!(fields(&rows[0]), [&absent, "absent", "-", "-", "-", "-"]);
    assert_eq!(fields(&rows[1]), [&dir, "dir", VOLUME_ID, "2", &pid, "no"]);
    assert_eq!(fields(&rows[2]), [&file, "other", "-", "-", "-", "-"]);
    for row in &rows {
        assert!(Path::new(row[2]).is_dir() && ["root", "own"].contains(&row[3]));
        assert!(row[7].parse::<u64>().unwrap() >= row[8].parse::<u64>().unwrap());
    }
    server.kill().unwrap();
    server.wait().unwrap();
    assert!(sandbox.stdout(catalog::script("query-bricks"), &[&dir]).contains("\t2\t-\t"));
}

#[test]
fn query_names_and_query_ports_report_in_argument_order() {
    let sandbox = Sandbox::new();
    let output = sandbox.stdout(catalog::script("query-names"), &["no-such-host.invalid", "127.0.0.1", "localhost"]);
    let lines: Vec<&str> = output.lines().collect();
    assert_eq!(lines[..2], ["no-such-host.invalid\t-", "127.0.0.1\t127.0.0.1"]);
    assert!(lines[2].starts_with("localhost\t") && lines[2] != "localhost\t-");

    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let open = listener.local_addr().unwrap().to_string();
    let closed = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().to_string();
    let output = sandbox
        .stdout(catalog::script("query-ports"), &["no-such-host.invalid:1", &open, "255.255.255.255:1", &closed]);
    let expected =
        format!("no-such-host.invalid:1\tunresolved\n{open}\topen\n255.255.255.255:1\tsilent\n{closed}\trefused\n");
    assert_eq!(output, expected);
}

#[test]
fn make_brick_requires_the_mount_point_to_be_mounted() {
    let sandbox = Sandbox::new();
    let path = sandbox.path("a/b");
    for _ in 0..2 {
        assert_eq!(sandbox.status(catalog::script("make-brick"), &[&path, "-"], ""), 0);
    }
    assert!(Path::new(&path).is_dir());
    let below = sandbox.path("a/b/brick");
    let refused = sandbox.run(catalog::script("make-brick"), &[&below, &path], "");
    assert!(refused.status.code() == Some(1) && stderr(&refused).contains("not a mount point"), "{refused:?}");
    assert_eq!(sandbox.status(catalog::script("make-brick"), &["/elsewhere", &path], ""), 1);
    assert!(!Path::new(&below).exists());

    // Every user can write to this mount, also in a container.
    let mounted = tempfile::tempdir_in("/dev/shm").unwrap();
    let brick = mounted.path().join("x/brick");
    assert_eq!(sandbox.status(catalog::script("make-brick"), &[brick.to_str().unwrap(), "/dev/shm"], ""), 0);
    assert!(brick.is_dir());
}

#[test]
fn install_packages_prevents_services_from_starting() {
    let sandbox = Sandbox::with_folders(&["usr/sbin"]);
    let calls = || fs::read_to_string(sandbox.path("calls")).unwrap_or_default();
    let held = format!("sh {} glusterd start; echo \"policy: $?\" >>", sandbox.path("usr/sbin/policy-rc.d"));
    for program in ["apt-config", "dpkg", "systemctl"] {
        sandbox.fake_program(program, "");
    }
    sandbox.fake_program("apt-get", &format!("{held}{}", sandbox.path("calls")));
    assert_eq!(sandbox.status(catalog::script("install-packages"), &["debian", "glusterfs-server"], ""), 0);
    assert!(calls().contains("policy: 101") && calls().contains("install -- glusterfs-server"), "{}", calls());
    assert!(names_in(&sandbox.path("usr/sbin")).is_empty());

    // A power cut has emptied an earlier hold.
    sandbox.write("usr/sbin/policy-rc.d", "");
    sandbox.write("calls", "");
    assert_eq!(sandbox.status(catalog::script("install-packages"), &["debian", "glusterfs-server"], ""), 0);
    assert!(calls().contains("policy: 101"), "{}", calls());

    // Debian enables the services of new packages.
    let enabled = format!("echo cron.service enabled enabled; cat {} 2>/dev/null", sandbox.path("new"));
    sandbox.fake_program("systemctl", &format!("[ \"$1\" != list-unit-files ] || {{ {enabled}; }}"));
    sandbox.fake_program("apt-get", &format!("echo nginx.service enabled enabled >{}", sandbox.path("new")));
    assert_eq!(sandbox.status(catalog::script("install-packages"), &["debian", "nginx"], ""), 0);
    let disabled: Vec<String> = calls().lines().filter(|line| line.contains("disable")).map(str::to_owned).collect();
    assert_eq!(disabled, ["systemctl --quiet disable nginx.service"]);

    sandbox.fake_program("apt-get", "exit 100");
    fs::remove_file(sandbox.path("calls")).unwrap();
    assert_eq!(sandbox.status(catalog::script("install-packages"), &["debian", "x"], ""), 100);
    let apt = calls().lines().rfind(|line| line.starts_with("apt-get")).unwrap_or_default().to_owned();
    assert!(apt.ends_with("update"), "{apt}");
    assert!(names_in(&sandbox.path("usr/sbin")).is_empty());

    sandbox.write("usr/sbin/policy-rc.d", "#!/bin/sh\nexit 0\n");
    sandbox.fake_program("apt-get", "");
    for (script, args) in
        [(catalog::script("install-packages"), &["debian", "x"][..]), (catalog::script("release-hold"), &[])]
    {
        assert_eq!(sandbox.status(script, args, ""), 0);
        assert_eq!(sandbox.read("usr/sbin/policy-rc.d"), "#!/bin/sh\nexit 0\n");
    }
    sandbox.write("usr/sbin/policy-rc.d", "#!/bin/sh\n# bricklayer: hold\nexit 101\n");
    assert!(sandbox.stdout(catalog::script("query-node"), &[]).contains("hold\tyes\n"));
    assert_eq!(sandbox.status(catalog::script("release-hold"), &[], ""), 0);
    assert!(sandbox.stdout(catalog::script("query-node"), &[]).contains("hold\tno\n"));
    assert_eq!(sandbox.status(catalog::script("install-packages"), &["other", "x"], ""), 1);
}

#[test]
fn replace_mount_unmounts_before_it_changes_the_unit_file() {
    let sandbox = Sandbox::new();
    let unit = sandbox.write("data.mount", "old");
    let replace = || sandbox.status(catalog::script("replace-mount"), &["data.mount", &unit, "0644"], "new");
    sandbox.fake_program("systemctl", "case $1 in stop) exit 1;; esac");
    assert_eq!((replace(), sandbox.read("data.mount").as_str()), (1, "old"));
    fs::remove_file(sandbox.path("calls")).unwrap();
    sandbox.fake_program("systemctl", "case $1 in stop) exit 5;; esac");
    assert_eq!((replace(), sandbox.read("data.mount").as_str()), (0, "new"));
    assert_eq!(
        sandbox.read("calls"),
        "systemctl stop -- data.mount\nsystemctl daemon-reload\nsystemctl enable --now -- data.mount\n"
    );
}

#[test]
fn the_corosync_key_is_created_once_and_reported_as_a_hash_prefix() {
    let sandbox = Sandbox::with_folders(&["etc/corosync"]);
    sandbox.fake_root_ownership();
    assert_eq!(sandbox.stdout(catalog::script("query-authkey"), &[]), "-\t-\t-\n");
    assert_eq!(sandbox.stdout(catalog::script("make-authkey"), &[]), "");
    let key = fs::read(sandbox.path("etc/corosync/authkey")).unwrap();
    assert_eq!((key.len(), mode(&sandbox.path("etc/corosync/authkey"))), (256, 0o400));
    assert_eq!(sandbox.stdout(catalog::script("make-authkey"), &[]), "");
    assert_eq!(fs::read(sandbox.path("etc/corosync/authkey")).unwrap(), key);
    fs::remove_file(sandbox.path("etc/corosync/authkey")).unwrap();
    fs::write(sandbox.path("etc/corosync/authkey"), "abc").unwrap();
    fs::set_permissions(sandbox.path("etc/corosync/authkey"), fs::Permissions::from_mode(0o644)).unwrap();
    assert_eq!(sandbox.stdout(catalog::script("query-authkey"), &[]), "ba7816bf8f01cfea\t644\troot:root\n");
}

#[test]
fn seed_cib_writes_a_cib_only_if_pacemaker_has_never_run() {
    let sandbox = Sandbox::with_folders(&["var/lib/pacemaker/cib"]);
    let [folder, file] = ["var/lib/pacemaker/cib", "var/lib/pacemaker/cib/cib.xml"].map(|name| sandbox.path(name));
    sandbox.fake_program("chown", "");
    sandbox.fake_program(
        "cibadmin",
        "echo '<cib epoch=\"1\"><configuration>\n<crm_config/>\n<nodes/></configuration></cib>'",
    );
    sandbox.fake_program("systemctl", "echo active");
    assert_eq!(sandbox.stdout(catalog::script("query-cib-folder"), &[]), "empty\n");
    assert_eq!(sandbox.status(catalog::script("seed-cib"), &["2"], ""), 0);
    assert!(names_in(&folder).is_empty(), "seed-cib wrote a file although Pacemaker is running");
    sandbox.fake_program("systemctl", "echo inactive");
    assert_eq!(sandbox.status(catalog::script("seed-cib"), &["2"], ""), 0);
    let seed = fs::read_to_string(&file).unwrap();
    let nvpair = r#"<nvpair id="cib-bootstrap-options-dc-deadtime" name="dc-deadtime" value="2s"/>"#;
    assert!(seed.starts_with("<cib epoch=\"1\">") && seed.contains(nvpair) && seed.contains("<nodes/>"), "{seed}");
    assert_eq!((names_in(&folder), mode(&file)), (vec!["cib.xml".to_owned()], 0o600));
    assert!(sandbox.read("calls").contains(&format!("chown -- hacluster:haclient {folder}/.cib.xml.")));
    assert_eq!(sandbox.stdout(catalog::script("query-cib-folder"), &[]), "used\n");
    assert_eq!(sandbox.status(catalog::script("seed-cib"), &["9"], ""), 0);
    assert_eq!(fs::read_to_string(&file).unwrap(), seed);
}

#[test]
fn write_secret_is_atomic_and_supports_base64() {
    let sandbox = Sandbox::new();
    let path = sandbox.path("folder/key");
    sandbox.fake_root_ownership();
    assert_eq!(sandbox.status(catalog::script("write-secret"), &[&path, "0400"], "one"), 0);
    assert!(sandbox.read("calls").starts_with(&format!("chown -- root:root {}", sandbox.path("folder/.key."))));
    assert_eq!((sandbox.read("folder/key").as_str(), mode(&path)), ("one", 0o400));
    let bytes = |text: &str| sandbox.status(catalog::script("write-secret"), &[&path, "0400", "base64"], text);
    assert_eq!(bytes("AAEC\n/w=="), 0);
    assert_eq!(fs::read(&path).unwrap(), [0, 1, 2, 255]);
    assert_ne!(bytes("AAEC!!"), 0);
    assert_ne!(sandbox.status(catalog::script("write-secret"), &[&path, "0400", "hex"], "00"), 0);
    assert_eq!(
        (fs::read(&path).unwrap(), names_in(&sandbox.path("folder"))),
        (vec![0, 1, 2, 255], vec!["key".to_owned()])
    );
}

#[test]
fn check_secret_compares_content_and_mode() {
    let sandbox = Sandbox::new();
    sandbox.fake_root_ownership();
    let path = sandbox.path("etc/secrets/bmc.password");
    let check = |secret: &str| {
        let output = sandbox.run(catalog::script("check-secret"), &[&path, "0600"], secret);
        assert!(output.status.success(), "{}", stderr(&output));
        String::from_utf8(output.stdout).unwrap()
    };
    let write = |secret: &str| assert_eq!(sandbox.status(catalog::script("write-secret"), &[&path, "0600"], secret), 0);
    assert_eq!(check("s3cret"), "absent\n");
    write("s3cret");
    assert_eq!((check("s3cret").as_str(), mode(&path)), ("same\n", 0o600));
    assert_eq!(mode(&sandbox.path("etc/secrets")), 0o700);
    for other in ["s3cre", "s3cret\n", ""] {
        assert_eq!(check(other), "differs\n", "{other:?}");
    }
    fs::set_permissions(&path, fs::Permissions::from_mode(0o640)).unwrap();
    assert_eq!(check("s3cret"), "differs\n");
    write("other");
    assert_eq!((check("other").as_str(), mode(&path)), ("same\n", 0o600));
    fs::remove_file(&path).unwrap();
    symlink("/dev/null", &path).unwrap();
    assert_eq!(check(""), "differs\n");
    assert_eq!(sandbox.status(catalog::script("write-secret"), &[&path, "0600"], "x"), 1);
}

#[test]
fn set_key_changes_one_key_and_keeps_all_other_lines() {
    let sandbox = Sandbox::new();
    let path = sandbox.path("new/createcluster.conf");
    let set = |value: &str| {
        assert_eq!(sandbox.status(catalog::script("set-key"), &[&path, "create_main_cluster", value], ""), 0);
    };
    set("false");
    assert_eq!(fs::read_to_string(&path).unwrap(), "create_main_cluster = false\n");
    let foreign = "# create_main_cluster = true\nssl = on\n  create_main_cluster= true\nstart_conf = 'a\\n'\n\
                   create_main_cluster = true\n";
    fs::write(&path, foreign).unwrap();
    for _ in 0..2 {
        set("false");
        let kept = "# create_main_cluster = true\nssl = on\ncreate_main_cluster = false\nstart_conf = 'a\\n'\n";
        assert_eq!(fs::read_to_string(&path).unwrap(), kept);
    }
}

#[test]
fn query_database_distinguishes_a_database_from_other_content() {
    let sandbox = Sandbox::new();
    for name in ["db/global", "new.new", "empty", "other"] {
        fs::create_dir_all(sandbox.path(name)).unwrap();
    }
    sandbox.write("db/PG_VERSION", "15\n");
    sandbox.write("other/file", "");
    let look = |names: &[&str]| {
        let paths: Vec<String> = names.iter().map(|name| sandbox.path(name)).collect();
        let paths: Vec<&str> = paths.iter().map(String::as_str).collect();
        sandbox.stdout(catalog::script("query-database"), &paths).replace(&sandbox.path(""), "")
    };
    assert_eq!(look(&["db"]), "db\tpresent\t15\t-\tno\n");
    fs::write(sandbox.path("db/global/pg_control"), [7_711_868_116_490_944_626_u64.to_ne_bytes(), [0; 8]].concat())
        .unwrap();
    assert_eq!(look(&["db"]), "db\tpresent\t15\t7711868116490944626\tno\n");
    // An arbiter's brick has the files, but all of them are empty.
    sandbox.write("db/PG_VERSION", "");
    sandbox.write("db/global/pg_control", "");
    assert_eq!(look(&["db"]), "db\tpresent\t-\t-\tno\n");
    let expected =
        "new\tabsent\t-\t-\tyes\nempty\tabsent\t-\t-\tno\nother\tforeign\t-\t-\tno\nnone\tabsent\t-\t-\tno\n";
    assert_eq!(look(&["new", "empty", "other", "none"]), expected);
    sandbox.write("file", "");
    symlink(sandbox.path("empty"), sandbox.path("link")).unwrap();
    assert_eq!(look(&["file", "link"]), "file\tforeign\t-\t-\tno\nlink\tforeign\t-\t-\tno\n");
}

#[test]
fn adopt_peer_refuses_a_glusterd_that_already_has_volumes_or_peers() {
    let sandbox = Sandbox::with_folders(&["var/lib/glusterd/vols", "var/lib/glusterd/peers"]);
    sandbox.fake_program("systemctl", "");
    sandbox.write("var/lib/glusterd/glusterd.info", "UUID=new\noperating-version=100000\n");
    let [old, one, three] =
        ["0", "1", "3"].map(|digit| format!("{0}-{1}-{1}-{1}-{0}{1}", digit.repeat(8), digit.repeat(4)));
    let peers = [format!("{one}=node01m"), format!("{three}=node03m")];
    let adopt = || sandbox.status(catalog::script("adopt-peer"), &[&old, &peers[0], &peers[1]], "");
    for existing in ["vols/data00", "peers/stranger"] {
        let path = sandbox.write(&format!("var/lib/glusterd/{existing}"), "");
        assert_eq!(adopt(), 3, "{existing}");
        fs::remove_file(path).unwrap();
    }
    assert_eq!(sandbox.read("var/lib/glusterd/glusterd.info"), "UUID=new\noperating-version=100000\n");
    assert_eq!(adopt(), 0);
    assert_eq!(sandbox.read("calls"), "systemctl stop glusterd.service\nsystemctl start glusterd.service\n");
    // The other peers have sent it the volumes by now.
    sandbox.write("var/lib/glusterd/vols/data00", "");
    assert_eq!(adopt(), 0);
    assert!(sandbox.read("calls").ends_with("systemctl start glusterd.service\nsystemctl start glusterd.service\n"));
    assert_eq!(sandbox.read("var/lib/glusterd/glusterd.info"), format!("UUID={old}\noperating-version=100000\n"));
    assert_eq!(
        sandbox.read(&format!("var/lib/glusterd/peers/{one}")),
        format!("uuid={one}\nstate=3\nhostname1=node01m\n")
    );
    assert_eq!(names_in(&sandbox.path("var/lib/glusterd/peers")), [one, three]);
}

#[test]
fn remove_mount_keeps_the_unit_file_while_the_mount_is_busy() {
    let sandbox = Sandbox::new();
    let file = sandbox.write("data.mount", "[Mount]\n");
    let remove = || sandbox.status(catalog::script("remove-mount"), &["data.mount", &file], "");
    sandbox.fake_program("systemctl", "exit 1");
    assert_eq!((remove(), Path::new(&file).exists()), (1, true));
    sandbox.fake_program("systemctl", "");
    assert_eq!((remove(), remove(), Path::new(&file).exists()), (0, 0, false));
}

#[test]
fn query_contents_counts_only_the_files_of_the_volume() {
    let sandbox = Sandbox::with_folders(&["brick/.glusterfs/indices", "brick/folder"]);
    sandbox.write("brick/.glusterfs/indices/x", "internal");
    sandbox.write("brick/folder/file", "data");
    sandbox.write("brick/empty", "");
    let pointer = sandbox.write("brick/pointer", "");
    fs::set_permissions(pointer, std::os::unix::fs::PermissionsExt::from_mode(0o1000)).unwrap();
    let script = catalog::script("query-contents");
    assert!(sandbox.stdout(script, &[&sandbox.path("brick")]).starts_with("2\t"));
    assert_ne!(sandbox.status(script, &[&sandbox.path("missing")], ""), 0);
}
