//! Boots real nodes for one test, and runs commands on them.
//!
//! Every command is printed with its output and exit code, which the test harness shows if the test fails. The nodes
//! are removed when the [`Lab`] is dropped, also after a panic.

mod bricks;
mod cluster_tools;
mod commands;
mod database_writer;
mod failover_phases;
mod guide;
mod heals;
pub mod inbox;
mod kept_cluster;
mod saved_volume;
mod seed;
mod single_writer;
mod witness;

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use tempfile::TempDir;

use crate::status_page::browser::Browser;
pub use commands::{FinishedCommand, JsonPlan, Running, now, report};
use commands::{run_command, stdout_of};
pub use database_writer::{Client, Log};
pub use failover_phases::Phases;
pub use guide::code_blocks;
pub use seed::{random_number, seed};

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/lab/lab");
/// The time limit for a lab command, in seconds. It only ends a hang. The longest command is an `apply` that installs
/// the packages of bare nodes, which can take ten minutes beside other labs.
const COMMAND_TIMEOUT: &str = "1200";
/// How long [`Lab::wait_until`] waits.
const DEFAULT_TIMEOUT: Duration = Duration::from_secs(60);
/// The shortest and the longest pause between two checks while a test waits.
const MIN_PAUSE: Duration = Duration::from_millis(400);
const MAX_PAUSE: Duration = Duration::from_secs(1);

const SAVE_LOGS: &str = r#"mkdir -p "$1" && cd "$1" && shift || exit
cp -a "$XDG_RUNTIME_DIR"/*.yaml "$XDG_RUNTIME_DIR"/fence_virsh_key "$XDG_RUNTIME_DIR"/witness . 2>/dev/null
for node; do
  mkdir -p "$node"
  journalctl -q -o short-precise -D "$LAB_DIR/nodes/$node/journal" >"$node/journal"
  timeout 60 "$0" in "$node" tar -c -C /var/log --exclude=./journal . 2>/dev/null | tar -x -C "$node"
done"#;

/// Running nodes, removed when this is dropped.
pub struct Lab {
    name: String,
    release: Release,
    nodes: Vec<String>,
    /// The test's temporary folder, with the spec, its secrets, and bricklayer's state.
    folder: TempDir,
    /// The `bricklayer` that commands run.
    program: Mutex<String>,
}

/// The Debian release of the nodes.
#[derive(Clone, Copy)]
pub enum Release {
    /// Debian 12, like the machine that runs the tests.
    Bookworm,
    /// Debian 13.
    Trixie,
}

impl Lab {
    /// Boots nodes with `GlusterFS` installed but not running.
    #[track_caller]
    pub fn up(nodes: &[&str]) -> Self {
        Self::boot(nodes, Release::Bookworm, &[])
    }

    /// Boots nodes with a minimal system. They have only what bricklayer installs, and resolve only their own name.
    #[track_caller]
    pub fn up_bare(release: Release, nodes: &[&str]) -> Self {
        Self::boot(nodes, release, &["--bare"])
    }

    /// Boots virtual machines with Debian 13, which run `AppArmor`.
    #[track_caller]
    pub fn up_machines(nodes: &[&str]) -> Self {
        Self::boot(nodes, Release::Trixie, &["--machine"])
    }

    /// Boots nodes of another Debian release with `GlusterFS` installed.
    #[track_caller]
    pub fn up_with(release: Release, nodes: &[&str]) -> Self {
        Self::boot(nodes, release, &[])
    }

    #[track_caller]
    fn boot(nodes: &[&str], release: Release, how: &[&str]) -> Self {
        static LABS: AtomicUsize = AtomicUsize::new(0);
        kept_cluster::remove_kept();
        let name = format!("t{}-{}", std::process::id(), LABS.fetch_add(1, Ordering::Relaxed));
        let folder = tempfile::tempdir().expect("a temporary folder");
        let program = Mutex::new(binary());
        let lab = Self { name, release, nodes: nodes.iter().map(ToString::to_string).collect(), folder, program };
        lab.run(&[&["up"], how, nodes].concat()).exits(0);
        lab
    }

    /// Adds the names in the cluster and storage networks to `/etc/hosts` on bare nodes, as an administrator does.
    #[track_caller]
    pub fn add_host_names(&self) {
        let all = std::fs::read_to_string(self.dir().join("hosts")).expect("the lab wrote its names");
        let lines: Vec<&str> = all.lines().filter(|line| line.ends_with(['h', 'm'])).collect();
        for node in &self.nodes {
            self.sh(node, &format!("echo '{}' >>/etc/hosts && sync /etc/hosts", lines.join("\n")));
        }
    }

    /// Runs a command of `tests/lab/lab` for all nodes at once.
    pub fn run_for_all(&self, command: &str) -> FinishedCommand {
        self.run(&std::iter::once(command).chain(self.nodes.iter().map(String::as_str)).collect::<Vec<_>>())
    }

    /// Boots the nodes that are off. Fencing can cut one while it boots, and then boots it again.
    pub fn boot_all(&self) {
        self.run_for_all("boot");
    }

    fn dir(&self) -> PathBuf {
        Path::new("/var/tmp").join(format!("bricklayer-lab.{}", self.name))
    }

    fn command(&self, program: &str) -> Command {
        #[expect(clippy::disallowed_methods, reason = "a lab is made of programs")]
        let mut command = Command::new(program);
        command.envs(self.environment()).env("NO_COLOR", "1").stdin(Stdio::null());
        command
    }

    /// The environment variables that select this lab. `XDG_RUNTIME_DIR` is the temporary folder, so that files left by
    /// a killed bricklayer are removed with it.
    fn environment(&self) -> [(&'static str, PathBuf); 4] {
        let release = match self.release {
            Release::Bookworm => "",
            Release::Trixie => "trixie",
        };
        let folder = self.folder.path().to_owned();
        let (name, release) = (PathBuf::from(&self.name), PathBuf::from(release));
        [("LAB_NAME", name), ("LAB_DIR", self.dir()), ("LAB_RELEASE", release), ("XDG_RUNTIME_DIR", folder)]
    }

    /// Runs `tests/lab/lab`.
    pub fn run(&self, args: &[&str]) -> FinishedCommand {
        self.run_within(COMMAND_TIMEOUT, args)
    }

    /// Like [`Lab::run`], with another time limit.
    pub fn run_within(&self, seconds: &str, args: &[&str]) -> FinishedCommand {
        let mut command = self.command("timeout");
        run_command(command.args(["--kill-after=5", seconds, SCRIPT]).args(args), &format!("lab {}", args.join(" ")))
    }

    /// Runs a shell command on a node without SSH, asserts that it succeeds, and returns its standard output.
    #[track_caller]
    pub fn sh(&self, node: &str, command: &str) -> String {
        self.try_sh(node, command).exits(0).stdout.clone()
    }

    /// Runs a shell command on a node. It may fail.
    pub fn try_sh(&self, node: &str, command: &str) -> FinishedCommand {
        self.run(&["in", node, "sh", "-c", command])
    }

    /// Puts a shell script before a program in the PATH of a node, and returns the path of the script.
    pub fn wrap(&self, node: &str, program: &str, script: &str) -> String {
        let path = format!("/usr/local/bin/{program}");
        let write = r#"printf '#!/bin/sh -e\n%s\n' "$1" >"$0" && chmod +x "$0""#;
        self.run(&["in", node, "sh", "-c", write, &path, script]).exits(0);
        path
    }

    /// Makes what a test has changed by hand survive a power cut. Do not use it after bricklayer, which must sync its own
    /// changes.
    #[track_caller]
    pub fn sync_configuration(&self, nodes: &[&str]) {
        for node in nodes {
            self.sh(node, "sync --file-system /etc /var/lib");
        }
    }

    /// Copies a file of this machine to a folder on a node.
    #[track_caller]
    pub fn copy(&self, node: &str, file: &Path, folder: &str) {
        let (config, target) = (self.ssh_dir().join("config"), format!("{node}:{folder}"));
        let paths = [config, file.to_owned()].map(|path| path.display().to_string());
        self.run(&["admin", "scp", "-q", "-F", &paths[0], &paths[1], &target]).exits(0);
    }

    /// Like [`Lab::sh`], but without printing the command, for checks that are repeated often. It may fail.
    pub fn sh_unlogged(&self, node: &str, command: &str) -> String {
        stdout_of(self.command(SCRIPT).args(["in", node, "sh", "-c", command]))
    }

    /// Whether a shell command succeeds on a node. It prints nothing, so a test can ask again and again.
    pub fn succeeds(&self, node: &str, command: &str) -> bool {
        self.sh_unlogged(node, &format!("{{ {command}; }} >/dev/null 2>&1 && echo yes")) == "yes\n"
    }

    /// Runs `gluster` on the first node and returns its standard output. glusterd runs one transaction at a time, so
    /// the command is repeated while another one is in progress.
    #[track_caller]
    pub fn gluster(&self, command: &str) -> String {
        let start = Instant::now();
        loop {
            let run = self.try_sh(&self.nodes[0], &format!("gluster --mode=script {command}"));
            let is_busy =
                run.code != 0 && format!("{}{}", run.stdout, run.stderr).contains("Another transaction is in progress");
            if !is_busy || start.elapsed() > DEFAULT_TIMEOUT {
                return run.exits(0).stdout.clone();
            }
            pause_before_next_check(start);
        }
    }

    fn program(&self) -> String {
        self.program.lock().expect("no thread panics with it").clone()
    }

    /// Puts another `bricklayer` on the admin host.
    pub fn install(&self, program: String) {
        *self.program.lock().expect("no thread panics with it") = program;
    }

    /// Runs bricklayer on the admin host. `args` must include the path of the spec.
    pub fn bricklayer(&self, args: &[&str]) -> FinishedCommand {
        self.run(&[&["admin", &self.program()], args].concat())
    }

    /// Starts Chromium on the admin host, for a page of `host`.
    pub fn browser(&self, host: &str) -> Browser {
        let mut shell = self.command(SCRIPT);
        shell.args(["admin", "sh"]);
        Browser::start(shell, &self.folder.path().join("chromium"), host)
    }

    /// Runs a shell command on a terminal of a node, and types `answer`.
    pub fn answer(&self, node: &str, command: &str, answer: &str) -> FinishedCommand {
        self.try_sh(node, &format!("echo {answer} | script -qec '{command}' /dev/null"))
    }

    /// Applies a spec without confirmation.
    pub fn apply(&self, spec: &str) -> FinishedCommand {
        self.bricklayer(&["apply", "--yes", spec])
    }

    #[track_caller]
    pub fn plan(&self, spec: &str) -> JsonPlan {
        JsonPlan::of(&self.bricklayer(&["plan", "-o", "json", spec]))
    }

    /// Starts bricklayer on the admin host in the background.
    #[track_caller]
    pub fn start(&self, args: &[&str]) -> Running {
        // The script replaces itself with `exec`, so signals to this process reach bricklayer.
        let mut command = self.command(SCRIPT);
        command.args(["admin", &self.program()]).args(args);
        Running::start(&mut command, &format!("bricklayer {} &", args.join(" ")))
    }

    /// Writes a spec for `nodes` with their names in the storage network, and returns its path. `body` is the rest of
    /// the spec.
    pub fn spec(&self, nodes: &[&str], body: &str) -> String {
        let entry = |node: &&str| format!("  {node}: {{addresses: {{storage: {node}m}}}}\n");
        let nodes: String = nodes.iter().map(entry).collect();
        self.spec_from_body(&format!("nodes:\n{nodes}{body}"))
    }

    /// Writes a spec that defines its nodes in `body`, and returns its path. It replaces the previous spec.
    pub fn spec_from_body(&self, body: &str) -> String {
        self.spec_with_known_hosts("known_hosts", body)
    }

    /// Like [`Lab::spec_from_body`], with another `known_hosts` file from the lab's SSH folder.
    pub fn spec_with_known_hosts(&self, known_hosts: &str, body: &str) -> String {
        let login = self.ssh_login(known_hosts);
        self.write_spec(&format!("apiVersion: bricklayer/v1\ncluster: lab\ntransport: {{ssh: {login}}}\n{body}"))
    }

    /// The spec's settings for SSH.
    pub fn ssh_login(&self, known_hosts: &str) -> String {
        let (key, known_hosts) = (self.ssh_dir().join("id_ed25519"), self.ssh_dir().join(known_hosts));
        format!("{{user: root, identityFile: {}, knownHosts: {}}}", key.display(), known_hosts.display())
    }

    fn spec_path(&self) -> String {
        self.path("lab.yaml")
    }

    fn write_spec(&self, text: &str) -> String {
        let path = self.spec_path();
        std::fs::write(&path, text).expect("the folder is writable");
        report(&format!("--- {path}\n{text}---"));
        path
    }

    /// The folder with the lab's SSH keys.
    pub fn ssh_dir(&self) -> PathBuf {
        self.dir().join("ssh")
    }

    /// The path of a file next to the spec.
    pub fn path(&self, name: &str) -> String {
        self.folder.path().join(name).display().to_string()
    }

    /// The entries of bricklayer's journal. A step has one entry when it starts and another, with its outcome, when it
    /// ends.
    pub fn journal(&self) -> Vec<serde_json::Value> {
        self.journal_in(".bricklayer")
    }

    /// The journal of a run with another `--state-dir`.
    pub fn journal_in(&self, state: &str) -> Vec<serde_json::Value> {
        let text = std::fs::read_to_string(self.folder.path().join(state).join("lab/journal")).unwrap_or_default();
        // The last line may be incomplete while bricklayer is running.
        let whole = text.split_inclusive('\n').filter(|line| line.ends_with('\n'));
        whole.map(|line| serde_json::from_str(line).expect("each line is a JSON object")).collect()
    }

    /// Waits until a shell command succeeds on a node.
    #[track_caller]
    pub fn wait_until(&self, node: &str, command: &str) {
        self.wait_until_within(DEFAULT_TIMEOUT, node, command);
    }

    /// Like [`Lab::wait_until`], with another time limit.
    #[track_caller]
    pub fn wait_until_within(&self, limit: Duration, node: &str, command: &str) {
        let start = Instant::now();
        while self.try_sh(node, command).code != 0 {
            assert!(start.elapsed() < limit, "this never succeeded on {node}: {command}");
            pause_before_next_check(start);
        }
    }

    /// Whether the kernel lists `volume` as mounted at `path` on `node`.
    pub fn is_mounted(&self, node: &str, volume: &str, path: &str) -> bool {
        let found = self.try_sh(node, &format!("findmnt -n -t fuse.glusterfs -o SOURCE {path}"));
        // The source of a mount in lockstep ends with its transport.
        found.code == 0 && found.stdout.trim().trim_end_matches(".unix").ends_with(volume)
    }

    /// Waits until the client of a mount is connected to all bricks. It retries every three seconds, and files that are
    /// written earlier reach fewer replicas.
    #[track_caller]
    fn wait_for_all_bricks(&self, node: &str, path: &str) {
        let clients = format!("{path}/.meta/graphs/active/*-client-*/private");
        self.wait_until(node, &format!("grep -q '^connected = 1' {clients} && ! grep -q '^connected = 0' {clients}"));
    }

    /// Asserts that a file written to `path` on `writer` can be read there on `reader`. The file is synced: if a
    /// power cut loses it on one replica, no pending heal would record that.
    #[track_caller]
    pub fn assert_replicates(&self, path: &str, writer: &str, reader: &str) {
        let word = format!("from {writer} to {reader}");
        self.sh(writer, &format!("echo '{word}' | dd of={path}/{writer}-{reader} conv=fsync status=none"));
        assert_eq!(self.sh(reader, &format!("cat {path}/{writer}-{reader}")).trim(), word);
    }

    /// Asserts that the daemons report the peers, volume, bricks and mounts of [`PAIR`] as running.
    #[track_caller]
    pub fn assert_pair_is_up(&self) {
        for node in ["node01", "node02"] {
            let peers = self.sh(node, "gluster peer status");
            assert!(peers.contains("Peer in Cluster (Connected)"), "{peers}");
            assert!(self.is_mounted(node, "data00", "/data00"), "no mount on {node}");
            assert_eq!(self.sh(node, "systemctl is-enabled glusterd data00.mount").trim(), "enabled\nenabled");
            self.sh(node, "pgrep -x glusterfsd");
            self.wait_for_all_bricks(node, "/data00");
        }
        self.assert_replicates("/data00", "node01", "node02");
        self.assert_replicates("/data00", "node02", "node01");
        let info = self.gluster("volume info data00");
        assert!(info.contains("Status: Started") && info.contains("Number of Bricks: 1 x 2 = 2"), "{info}");
        assert_eq!(self.gluster("volume get data00 network.ping-timeout").split_whitespace().last(), Some("7"));
    }

    /// Asserts that no node has a lease.
    #[track_caller]
    pub fn assert_no_lease(&self) {
        for node in &self.nodes {
            self.sh(node, "test ! -e /run/bricklayer/lease");
        }
    }

    /// Asserts that no daemon logs a warning about deprecated settings.
    #[track_caller]
    pub fn assert_no_deprecation_warnings(&self) {
        for node in &self.nodes {
            self.sh(node, "! journalctl -q --no-pager | grep -i deprecated");
        }
    }

    /// Saves the complete logs of the nodes and of the witness, which the end of the lab would remove.
    fn save_logs(&self) {
        let folder = format!("{}/lab-{}", env!("CARGO_TARGET_TMPDIR"), self.name);
        let mut save = self.command("sh");
        save.args(["-c", SAVE_LOGS, SCRIPT, &folder]).args(&self.nodes);
        run_command(&mut save, &format!("save all logs in {folder}"));
    }

    /// Prints failed units, logs and pending heals of all nodes after a failure.
    fn print_diagnostics(&self) {
        /// Lists the entries to heal, and then their marks on the bricks of this node.
        const PENDING_HEALS: &str = r#"
for volume in $(gluster volume list); do timeout 20 gluster volume heal $volume info | head -n 30; done | tee /run/heals
sed -nE 's|^<gfid:((..)(..)[^>]*).*|.glusterfs/\2/\3/\1|p; s|^/([^ ]*).*|./\1|p' /run/heals | sort -u | while read -r entry; do
  timeout 20 getfattr -de hex -m trusted.afr --absolute-names /glvol00/*/"$entry"
done"#;
        for node in &self.nodes {
            self.try_sh(node, "systemctl --failed --no-legend; journalctl -q --no-pager -p warning -n 15; tail -n 15 /var/log/glusterfs/glusterd.log");
            self.try_sh(
                node,
                "journalctl -q --no-pager -u bricklayer-join -n 15; tail -n 15 /var/log/glusterfs/glustershd.log",
            );
            self.try_sh(node, "journalctl -q --no-pager -o short-precise -u 'bricklayer-lockstep-*' -n 80");
            self.try_sh(node, "grep -ahv 'system is \\|Consistent recovery' /var/log/postgresql/*.log | tail -n 20");
            self.try_sh(node, "grep -ah '] [EW] ' /var/log/glusterfs/*data*.log /var/log/gluster.log | tail -n 30");
            self.try_sh(node, PENDING_HEALS);
            self.try_sh(
                node,
                "grep -E 'controld|schedulerd|attrd' /var/log/pacemaker/pacemaker.log | grep -vE '\\sinfo: |healview' | tail -n 80",
            );
        }
    }
}

/// The program under test. With an earlier release, a new test can show that it detects the old behaviour.
pub fn binary() -> String {
    std::env::var("BRICKLAYER_LAB_BINARY").unwrap_or_else(|_| env!("CARGO_BIN_EXE_bricklayer").to_owned())
}

#[track_caller]
pub fn wait_for(condition: &str, holds: impl Fn() -> bool) {
    let start = Instant::now();
    while !holds() {
        assert!(start.elapsed() < DEFAULT_TIMEOUT, "still not true: {condition}");
        pause_before_next_check(start);
    }
}

/// Pauses a wait that began at `start`. Long waits check less often, because each check slows down the nodes.
fn pause_before_next_check(start: Instant) {
    std::thread::sleep((start.elapsed() / 4).clamp(MIN_PAUSE, MAX_PAUSE));
}

impl Drop for Lab {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.print_diagnostics();
            self.save_logs();
            if std::env::var_os("BRICKLAYER_LAB_KEEP").is_some() {
                return report(&format!("the nodes still run; remove them with: LAB_NAME={} {SCRIPT} down", self.name));
            }
        }
        let down = self.run(&["down"]);
        if !std::thread::panicking() {
            down.exits(0);
        }
    }
}

/// The spec in `specs/` that tests with a database deploy.
pub const TUNED_SPEC: &str = "postgres-ha-tuned.yaml";

/// The volume of most tests: replicated on two nodes and mounted on all. The short ping-timeout lets clients continue
/// soon after a node is lost.
pub const PAIR: &str = "\
volumes:
  data00:
    replica: 2
    lockstep: false
    bricks: [node01:/glvol00/brick, node02:/glvol00/brick]
    options: {network.ping-timeout: 7}
mounts:
  data00: {volume: data00, path: /data00}
";
