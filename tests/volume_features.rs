//! Applies specs with quota, bitrot detection, options of the pool and unusual values to simulated clusters.

use std::fs;
use std::process::Command;

use tempfile::TempDir;

use crate::binary::run;

/// A simulated cluster in a folder of its own.
struct SimulatedPool(TempDir);

impl SimulatedPool {
    fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    /// Writes a spec of three nodes with these further lines.
    fn write(&self, body: &str) -> &Self {
        let head = "apiVersion: bricklayer/v1\ncluster: c\ntransport: simulated\n";
        let nodes = "nodes: {a: {id: 1}, b: {id: 2}, c: {id: 3}}\n";
        fs::write(self.0.path().join("c.yaml"), [head, nodes, body].concat()).unwrap();
        self
    }

    /// Writes a spec whose volume has these further keys.
    fn volume(&self, keys: &str) -> &Self {
        self.write(&volume(keys))
    }

    /// Runs `bricklayer`, asserts its exit code and that it prints each of the `parts`, and returns its output.
    #[track_caller]
    fn run(&self, args: &str, code: i32, parts: &[&str]) -> String {
        let output =
            run(&self.0.path().join("c.yaml"), &self.0.path().join("state"), &args.split(' ').collect::<Vec<_>>());
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!(output.status.code(), Some(code), "{args}\n{text}");
        let line = text.split_whitespace().filter(|word| *word != "\\").collect::<Vec<_>>().join(" ");
        for part in parts {
            assert!(line.contains(part), "{part}\n{text}");
        }
        line
    }

    #[track_caller]
    fn converges(&self, args: &str) {
        self.run(args, 0, &[]);
        self.run("plan", 0, &["no changes"]);
    }

    fn world(&self) -> String {
        fs::read_to_string(self.0.path().join("state/c/world.json")).unwrap()
    }
}

fn volume(keys: &str) -> String {
    format!("volumes:\n  v: {{replica: 3, bricks: [a:/b/v/brick, b:/b/v/brick, c:/b/v/brick], {keys}}}\n")
}

#[test]
fn quota_and_bitrot_are_turned_on_and_off_with_their_own_commands() {
    let pool = SimulatedPool::new();
    pool.volume(
        "options: {features.quota: on, features.inode-quota: on, features.quota-deem-statfs: off, features.bitrot: on, \
         features.scrub: pause, features.scrub-freq: Daily, cluster.granular-entry-heal: off}",
    );
    pool.run("plan -v", 2, &["volume quota v enable", "volume bitrot v enable", "bitrot v scrub-frequency daily"]);
    let output = pool.run("apply --yes", 0, &["turn on the quota"]);
    assert!(output.find("turn on the quota") < output.find("turn on the bitrot detection"), "{output}");
    pool.run("plan", 0, &["no changes"]);

    pool.volume("options: {features.quota: on, features.bitrot: on}");
    pool.run("plan -v", 2, &["volume bitrot v scrub resume", "granular-entry-heal enable"]);
    pool.converges("apply --yes");

    pool.volume("options: {features.bitrot: off}");
    pool.run("apply --yes", 3, &["all limits of the volume are deleted", "corrupt files are no longer detected"]);
    pool.converges("apply --yes --allow disruptive");
    assert!(pool.world().contains(r#"["features.quota","off"]"#));
}

#[test]
fn features_that_were_never_on_need_no_command() {
    SimulatedPool::new()
        .volume("options: {features.quota: off, features.inode-quota: off, features.bitrot: off}")
        .converges("apply --yes");
}

#[test]
fn quota_limits_are_set_changed_and_removed() {
    let pool = SimulatedPool::new();
    pool.volume("quota: {/: 1GB}").converges("apply --yes");
    pool.volume("quota: {/: 1024MiB}").run("plan", 0, &[]);
    pool.volume("quota: {/: 2GB}").run("plan", 2, &["quota of /: 1GB → 2GB"]);
    pool.converges("apply --yes");
    pool.volume("quota: {/: none, /missing: none}").converges("apply --yes");
    assert!(!pool.world().contains("limits"));
    pool.volume("quota: {/missing: 1GB}").run("apply --yes", 3, &["the volume has no directory /missing"]);
}

#[test]
fn options_of_the_pool_are_set_for_all_volumes_and_stay() {
    let pool = SimulatedPool::new();
    let options = "poolOptions: {cluster.max-bricks-per-process: 9, cluster.brick-multiplex: on, \
                   cluster.localtime-logging: on}\n";
    pool.write(&(volume("options: {cluster.server-quorum-ratio: 60%}") + options));
    pool.run("plan -v", 2, &["volume set all cluster.server-quorum-ratio 60%", "cluster.localtime-logging enable"]);
    pool.converges("apply --yes");
    pool.volume("").converges("apply --yes");
    assert!(pool.world().contains(r#""cluster.server-quorum-ratio":"60%""#));
    pool.write(&(volume("") + "poolOptions: {cluster.op-version: 90000}\n")).run("plan", 3, &["only raises it"]);
}

#[test]
fn options_that_glusterd_would_refuse_now_are_blocked() {
    let pool = SimulatedPool::new();
    pool.volume("").converges("apply --yes");
    for (option, reason) in [
        ("features.scrub-freq: daily", "only while features.bitrot is on"),
        ("storage.linux-aio: on", "only while the volume is stopped"),
        ("disperse.shd-max-threads: 2", "only for a dispersed volume"),
        ("auto-delete: enable", "gluster snapshot config auto-delete enable"),
    ] {
        pool.volume(&format!("options: {{{option}}}")).run("apply --yes", 3, &[reason]);
    }
}

#[test]
fn values_are_written_as_glusterd_needs_them() {
    let options = "options: {cluster.quorum-type: AUTO, auth.allow: '10.0.0.1, 10.0.0.2', features.trash: on, \
                   features.trash-dir: bin}";
    let mount = "mounts: {m: {volume: v, path: /m, options: ['xlator-option=*client*.ping-timeout=15']}}\n";
    SimulatedPool::new().write(&(volume(options) + mount + "tls: false\n")).converges("apply --yes");
}

#[test]
fn the_profile_virt_fits_a_dispersed_volume() {
    let volume = volume("profile: virt").replace("replica", "disperse");
    SimulatedPool::new().write(&volume).converges("apply --yes");
}

#[test]
fn tls_is_refused_without_certificates_and_disruptive_with_them() {
    let pool = SimulatedPool::new();
    pool.volume("options: {client.ssl: on, server.ssl: on}");
    pool.run("apply --yes", 3, &["a lacks /usr/lib/ssl/glusterfs.ca"]);
    pool.write(&(volume("") + "tls: false\n")).run("plan", 2, &["create volume v"]);
    pool.converges("apply --yes");
    pool.volume("options: {server.ssl: on}").run("apply --yes --allow disruptive", 3, &["turns on TLS"]);
    pool.volume(
        "options: {server.ssl: on, ssl.own-cert: /etc/hosts, ssl.private-key: /etc/hosts, ssl.ca-list: /etc/hosts}",
    );
    pool.run("apply --yes", 3, &["clients lose access"]);
    pool.converges("apply --yes --allow disruptive");
}

#[test]
fn a_set_on_one_node_is_created_if_the_spec_has_the_exception() {
    let volume = volume("arbiter: 1").replace("c:/b/v", "a:/arbiter/v");
    SimulatedPool::new().write(&(volume + "exceptions: {set-on-one-node: a test}\n")).converges("apply --yes");
}

#[test]
fn plugs_and_units_are_escaped_for_pacemaker() {
    let pool = SimulatedPool::new();
    pool.write(
        r"fenceDevices:
  vc:
    agent: fence_vmware_rest
    options: {ip: 192.0.2.1, username: fence}
    plugs: {a: Web Server 1, b: 'Büro;2', c: 'rack:3=c'}
services:
  s:
    resources:
      - systemd: {unit: 3proxy, packages: [3proxy]}
      - systemd: {unit: 'sync@srv\x2dweb.timer', packages: [sync]}
",
    );
    pool.converges("apply --yes");
    assert!(pool.world().contains(r"a:Web\\ Server\\ 1;b:Büro\\;2;c:rack\\:3\\=c"));
    pool.run("status", 0, &[]);
}

#[test]
fn import_sorts_the_options_by_their_commands() {
    let options = [
        ("features.bitrot", "on"),
        ("features.scrub", "Active"),
        ("features.quota", "on"),
        ("features.inode-quota", "on"),
        ("cluster.brick-multiplex", "on"),
        ("auto-delete", "enable"),
        ("nfs-ganesha", "enable"),
    ];
    let options = options.map(|(name, value)| format!("<option><name>{name}</name><value>{value}</value></option>"));
    let xml = format!(
        "<cliOutput><volInfo><volumes><volume><name>v</name><status>1</status>\
         <bricks><brick>a:/b/v/brick</brick></bricks><options>{}</options></volume></volumes></volInfo></cliOutput>",
        options.concat()
    );
    let pool = SimulatedPool::new();
    fs::write(pool.0.path().join("volumes.xml"), xml).unwrap();
    let mut import = Command::new(env!("CARGO_BIN_EXE_bricklayer"));
    let output = import.args(["import", "volumes.xml", "--out", "c.yaml"]).current_dir(&pool.0).output().unwrap();
    let report = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    let report = report.split_whitespace().collect::<Vec<_>>().join(" ");
    for part in ["`gluster snapshot config auto-delete enable`", "`gluster nfs-ganesha enable`", "2 unmanaged"] {
        assert!(report.contains(part), "{report}");
    }
    let path = pool.0.path().join("c.yaml");
    let spec = fs::read_to_string(&path).unwrap();
    assert!(spec.contains("poolOptions:") && spec.contains("features.bitrot") && !spec.contains("scrub"), "{spec}");
    fs::write(path, spec.replace("transport: ssh", "transport: simulated")).unwrap();
    pool.converges("apply --yes");
}
