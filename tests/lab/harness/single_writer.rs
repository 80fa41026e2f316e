//! Checks that at most one node at a time can write to the files of a database.

use std::collections::BTreeSet;
use std::io::{BufRead, BufReader};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::process::Stdio;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{scope, sleep};
use std::time::Duration;

use super::{Lab, SCRIPT, report};

/// Prints 0 if the node has mounted a volume or runs a `PostgreSQL` server. The mount for bricklayer's split-brain
/// check only inspects other replicas and does not count.
const CAN_WRITE_TO_VOLUME: &str =
    "grep ' fuse.glusterfs ' /proc/mounts | grep -qv ' /run/bricklayer-guard' || pgrep -x postgres >/dev/null; echo $?";
/// A Perl program that prints ten times a second whether the node has a volume mounted or runs `PostgreSQL`: `yes` or
/// `no`. A service takes longer than that to move. A shell would slow down the node, because it reads byte by byte.
const WATCH_CAN_WRITE_TO_VOLUME: &str = r#"
sub lines { open(my $file, "<", shift) or return; <$file> }
$| = 1;
while (1) {
  my $mounts = grep { / fuse\.glusterfs / && !m{ /run/bricklayer-guard} } lines("/proc/mounts");
  my $servers = grep { $_ eq "postgres\n" } map { lines("$_/comm") } glob("/proc/[0-9]*");
  print($mounts || $servers ? "yes\n" : "no\n") or exit;
  select(undef, undef, undef, 0.1);
}"#;
/// How long to wait before checking again whether a node that was off can write to the volume.
const RETRY_AFTER: Duration = Duration::from_millis(200);
/// Firewall rules that block only the hypervisor's sshd, which runs on the admin host.
const DROP_HYPERVISOR_TRAFFIC: &str = "add table ip lab; add chain ip lab out { type filter hook output priority 0; }; \
    add rule ip lab out ip daddr 192.168.8.1 tcp dport 22 drop";

/// The nodes that can write to the volume now, and in how many samples no node, one node, or several could.
#[derive(Default)]
struct Owners<'a> {
    now: BTreeSet<&'a str>,
    samples: [usize; 3],
}

impl<'a> Owners<'a> {
    fn record(&mut self, node: &'a str, is_owner: bool) {
        if is_owner {
            self.now.insert(node);
        } else {
            self.now.remove(node);
        }
        self.samples[self.now.len().min(2)] += 1;
    }
}

impl Lab {
    /// Asserts that no two nodes can write to the volume at the same time while `action` runs. The nodes themselves are
    /// checked, not the cluster's view of them.
    #[track_caller]
    pub fn assert_never_two_owners<T>(&self, action: impl FnOnce() -> T) -> T {
        let (over, owners) = (AtomicBool::new(false), Mutex::new(Owners::default()));
        let result = scope(|scope| {
            for node in &self.nodes {
                scope.spawn(|| self.watch_owner(node, &owners, &over));
            }
            let result = catch_unwind(AssertUnwindSafe(action));
            over.store(true, Ordering::Relaxed);
            result
        });
        let result = result.unwrap_or_else(|cause| resume_unwind(cause));
        let Owners { samples: [none, one, several], .. } = owners.into_inner().expect("no thread panics with it");
        report(&format!("nodes that could write at each sample: none {none}, one {one}, several {several}"));
        assert!(none + one > 10, "too few samples for a meaningful result");
        assert!(one > 0, "the check never found the node that runs the service");
        assert_eq!(several, 0, "two nodes could write to the files of one database");
        result
    }

    /// Records whether a node can write to the volume until `over` is set. A node that is off cannot.
    fn watch_owner<'a>(&self, node: &'a str, owners: &Mutex<Owners<'a>>, over: &AtomicBool) {
        let record = |is_owner| owners.lock().expect("no thread panics with it").record(node, is_owner);
        let mut has_answered = false;
        while !over.load(Ordering::Relaxed) {
            let mut watch = self.command(SCRIPT);
            watch
                .args(["in", node, "perl", "-e", WATCH_CAN_WRITE_TO_VOLUME])
                .stdout(Stdio::piped())
                .stderr(Stdio::null());
            let mut watch = watch.spawn().expect("the lab's script exists");
            let lines = BufReader::new(watch.stdout.take().expect("it is piped")).lines();
            lines.map_while(Result::ok).take_while(|_| !over.load(Ordering::Relaxed)).for_each(|line| {
                has_answered = true;
                record(line == "yes");
            });
            record(false);
            // The loop on the node ends because nobody reads its output any more.
            watch.kill().and_then(|()| watch.wait()).expect("it is a child process");
            sleep(RETRY_AFTER);
        }
        assert!(has_answered, "the check never ran on {node}");
    }

    /// Whether a node has mounted a volume or runs a database server. A node that is off has neither.
    pub fn can_write_to_volume(&self, node: &str) -> bool {
        self.sh_unlogged(node, CAN_WRITE_TO_VOLUME).trim() == "0"
    }

    /// Blocks the hypervisor for a node's fence agents, at most until it boots. All other connections stay.
    #[track_caller]
    pub fn block_hypervisor(&self, node: &str) {
        self.sh(node, &format!("nft '{DROP_HYPERVISOR_TRAFFIC}'"));
    }

    #[track_caller]
    pub fn unblock_hypervisor(&self, node: &str) {
        self.sh(node, "nft delete table ip lab");
    }
}
