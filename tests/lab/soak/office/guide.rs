//! Runs the commands of a guide that begins with `bricklayer init --template`, and then causes failures.

use std::collections::BTreeSet;
use std::fs;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::thread::{scope, sleep};
use std::time::{Duration, Instant};

use crate::lab::harness::{FinishedCommand, Lab, Release, code_blocks, report};

pub const NODES: [&str; 2] = ["node01", "node02"];
/// Only ends a hang.
pub const RECOVERY: Duration = Duration::from_secs(300);

pub struct Guide {
    pub lab: Lab,
    /// The name of the file that the guide creates.
    pub spec: &'static str,
}

pub fn await_that(what: &str, limit: Duration, holds: impl Fn() -> bool) {
    let start = Instant::now();
    while !holds() {
        assert!(start.elapsed() < limit, "it is not true that {what}");
        sleep(Duration::from_millis(200));
    }
}

impl Guide {
    pub fn on_bare_nodes(release: Release, spec: &'static str) -> Self {
        let lab = Lab::up_bare(release, &NODES);
        lab.run(&["pdu"]).exits(0);
        Self { lab, spec }
    }

    /// The nodes already have the packages of a cluster, which takes minutes off a test that follows no guide.
    pub fn on_prepared_nodes(release: Release, spec: &'static str) -> Self {
        let lab = Lab::up_with(release, &NODES);
        lab.run_for_all("source").exits(0);
        lab.run(&["pdu"]).exits(0);
        Self { lab, spec }
    }

    /// Runs each block of commands on the admin host, or on node03 if its comment says that it is for a client.
    pub fn follow(&self, page: &str) {
        for (before, _, commands) in code_blocks(page).filter(|(_, language, _)| *language == "sh") {
            if before.ends_with("for a client -->") {
                self.lab.sh("node03", &format!("set -e\n{commands}"));
            } else {
                self.lab.shell(commands).exits(0);
            }
            if commands.starts_with("bricklayer init") {
                self.adapt();
            }
        }
    }

    /// Changes what the comments of the template ask for.
    pub fn adapt(&self) {
        self.edit("simulated #", &format!("{{ssh: {}}} #", self.lab.ssh_login("known_hosts")));
        self.edit("/data1", "/glvol00");
        if self.spec == "exports.yaml" {
            self.edit("# root: [ADDRESS]", "root: [192.168.7.13]");
        }
        fs::write(self.lab.path("pdu.community"), "private\n").unwrap();
    }

    /// Adds bob to the template `samba`, and a share that he can only read.
    pub fn add_bob(&self) {
        self.lab.shell("umask 077; echo for-bob-only >bob.password").exits(0);
        self.edit("accounts:\n", "accounts:\n  bob: {uid: 3002, groups: [team]}\n");
        let invoices = "invoices: {path: /srv/files/invoices, write: [ann], read: [bob]}";
        self.edit(
            "  shares:\n",
            &format!("    bob: {{password: {{file: ./bob.password}}}}\n          shares:\n            {invoices}\n"),
        );
    }

    #[track_caller]
    pub fn edit(&self, from: &str, to: &str) {
        let text = fs::read_to_string(self.lab.path(self.spec)).unwrap();
        assert!(text.contains(from), "the spec has no `{from}`");
        fs::write(self.lab.path(self.spec), text.replace(from, to)).unwrap();
    }

    pub fn run(&self, command: &str) -> FinishedCommand {
        self.lab.shell(&format!("bricklayer {command} {}", self.spec))
    }

    /// The first address in the lines of a service.
    pub fn address(&self, service: &str) -> String {
        let text = fs::read_to_string(self.lab.path(self.spec)).unwrap();
        let (_, rest) =
            text.split_once(&format!("\n  {service}:\n")).and_then(|(_, it)| it.split_once("{address: ")).unwrap();
        rest.split('/').next().unwrap().to_owned()
    }

    pub fn active_and_standby(&self, service: &str) -> [&'static str; 2] {
        let [first, second] = NODES;
        let owner = NODES.iter().find_map(|node| self.lab.owner(node, service)).expect("the service runs");
        if owner == first { NODES } else { [second, first] }
    }

    /// Moves the service, and pulls the plug of each node while it is active. `write` stores a number durably, or fails.
    /// Returns the numbers that it has stored.
    pub fn write_through_failures(&self, service: &str, write: impl Fn(u64) -> bool + Sync) -> BTreeSet<u64> {
        let count = AtomicUsize::new(0);
        let await_writes = || {
            let (goal, start) = (count.load(Relaxed) + 5, Instant::now());
            while count.load(Relaxed) < goal {
                assert!(start.elapsed() < RECOVERY, "the client cannot write");
                sleep(Duration::from_millis(200));
            }
        };
        scope(|threads| {
            let failures = threads.spawn(|| self.cause_failures(service, await_writes));
            let mut stored = BTreeSet::new();
            for number in (1..u64::MAX).take_while(|_| !failures.is_finished()) {
                stored.extend(write(number).then_some(number));
                count.store(stored.len(), Relaxed);
                sleep(Duration::from_millis(500));
            }
            report(&format!("service {service} has acknowledged {} writes", stored.len()));
            stored
        })
    }

    pub fn cause_failures(&self, service: &str, await_writes: impl Fn()) {
        let [first, second] = self.active_and_standby(service);
        await_writes();
        self.run(&format!("service relocate {service} --to {second} --yes")).exits(0);
        for (active, standby) in [(second, first), (first, second)] {
            await_writes();
            self.lab.run(&["unplug", active]).exits(0);
            self.lab.wait_for_service_on(standby, service);
            await_writes();
            self.lab.run(&["plug", active]).exits(0);
            self.lab.wait_until_within(RECOVERY, standby, &format!("crm_mon -1 | grep -q 'Online:.*{active}'"));
            self.run("apply").exits(0);
        }
        self.run("status").exits(0);
    }
}

/// `stored` has the numbers that the service has now, between white space.
#[track_caller]
pub fn assert_none_lost(acknowledged: &BTreeSet<u64>, stored: &str) {
    let stored = stored.split_whitespace().filter_map(|number| number.parse().ok()).collect();
    assert_eq!(acknowledged - &stored, BTreeSet::new(), "these acknowledged writes are lost");
}
