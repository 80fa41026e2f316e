//! Two real bricks in namespaces of their own.

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};
use std::sync::LazyLock;
use std::time::Instant;

const SOURCES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
const PRELUDE: &str = "set -eo pipefail; for file in host workers; do \
                       . \"$SOURCES/crates/agent/tests/bricks/harness/$file.sh\"; done";
/// In seconds. It only ends a hang.
const TIMEOUT: &str = "240";

static DISK_PROGRAM: LazyLock<String> = LazyLock::new(|| {
    let output = Command::new(format!("{SOURCES}/tests/lab/disk-program")).stderr(Stdio::inherit()).output().unwrap();
    String::from_utf8(output.stdout).unwrap().trim_end().to_owned()
});

/// A volume with two bricks. Where one of them is stale, it is that of node02.
pub struct Pair {
    /// Its child is the first process of the host, and ends all others when its input closes, also after a panic.
    host: Child,
}

impl Pair {
    pub fn start() -> Self {
        Self::with_disks("plain")
    }

    pub fn with_faulty_disks() -> Self {
        Self::with_disks("faulty")
    }

    fn with_disks(kind: &str) -> Self {
        let mut unshare = Command::new("unshare");
        unshare.args(["--net", "--uts", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]);
        unshare.args(["bash", "-c", "echo; read"]).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut pair = Self { host: unshare.spawn().expect("util-linux is installed") };
        let answer = BufReader::new(pair.host.stdout.take().unwrap()).lines().next();
        assert!(answer.is_some(), "these tests need root");
        pair.sh(&format!("LAB_DISK_PROGRAM='{}' start {kind}", *DISK_PROGRAM));
        pair
    }

    /// Runs a script with the commands of `host.sh` and `workers.sh`, and returns its exit code and its output.
    pub fn try_sh(&self, script: &str) -> (i32, String) {
        let (host, began) = (self.host.id(), Instant::now());
        let mut command = Command::new("timeout");
        command.args(["--signal=KILL", TIMEOUT, "nsenter", "--net", "--uts", "--mount"]);
        command.args([format!("--target={host}"), format!("--pid=/proc/{host}/ns/pid_for_children")]);
        command.args(["bash", "-c", &format!("{PRELUDE}\n{script}\nexit")]).env("SOURCES", SOURCES);
        command.env("AGENT", env!("CARGO_BIN_EXE_bricklayer-agent"));
        let output = command.stdin(Stdio::null()).output().unwrap();
        let code = output.status.code().unwrap_or_else(|| panic!("it hangs: {script}"));
        let errors = String::from_utf8_lossy(&output.stderr);
        println!("$ {script}\n{errors}[{code} after {:.1?}]", began.elapsed());
        (code, String::from_utf8_lossy(&output.stdout).trim_end().to_owned())
    }

    #[track_caller]
    pub fn sh(&self, script: &str) -> String {
        let (code, output) = self.try_sh(script);
        assert_eq!(code, 0, "{script}\n{output}");
        output
    }

    /// Runs a script in a mount of both bricks, and syncs their disks.
    #[track_caller]
    pub fn write(&self, script: &str) {
        self.sh(&format!("attach; (cd /mnt; {script}); detach; sync -f /srv/node0?"));
    }

    /// Runs a script in a mount that does not reach node02.
    #[track_caller]
    pub fn write_alone(&self, script: &str) {
        self.sh(&format!("alone; attach; together; (cd /mnt; {script}); detach"));
    }

    /// Runs a script on the disk of a node, so that GlusterFS knows nothing of it.
    #[track_caller]
    pub fn on_brick(&self, node: &str, script: &str) -> String {
        self.sh(&format!("cd /srv/{node}/brick; {script}"))
    }

    /// A file in which the worker reports to its daemon. It is empty if it does not exist.
    pub fn report(&self, node: &str, name: &str) -> String {
        self.sh(&format!("cat /run/{node}/lockstep-data/{name} 2>/dev/null || :"))
    }

    /// The names on a brick, with all that must be equal on the other one.
    pub fn manifest(&self, node: &str) -> Vec<String> {
        // A rename over an empty directory leaves it without a handle, which a resync mends.
        self.sh(&format!("manifest {node} | grep -v '^[!#]'")).lines().map(str::to_owned).collect()
    }

    /// Asserts that both bricks have exactly these names, and no damage and no marks.
    #[track_caller]
    pub fn assert_both_have(&self, expected: &[String]) {
        for node in ["node01", "node02"] {
            let found = self.sh(&format!("manifest {node} | grep -v '^#'"));
            let found: Vec<String> = found.lines().map(str::to_owned).collect();
            let missing: Vec<_> = expected.iter().filter(|line| !found.contains(line)).collect();
            let wrong: Vec<_> = found.iter().filter(|line| !expected.contains(line)).collect();
            assert!(missing.is_empty() && wrong.is_empty(), "{node} lacks {missing:#?}\nand has {wrong:#?}");
            assert_eq!(self.sh(&format!("marks {node}")), "");
        }
    }
}

impl Drop for Pair {
    fn drop(&mut self) {
        // This closes the input first.
        _ = self.host.wait();
    }
}
