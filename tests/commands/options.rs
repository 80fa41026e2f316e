//! `--yes`, `--dry-run`, `--timeout` and `-o json` work for every command that changes a cluster.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs;
use std::io::Write;
use std::process::Stdio;
use std::sync::LazyLock;

use serde_json::Value;

use super::{BINARY, Folder, SPEC, leaves};
use crate::docs::page;

/// All other commands change a cluster. `simulate` causes the faults of a simulated one.
const CHANGE_NO_CLUSTER: &[&str] = &[
    "init",
    "import",
    "render",
    "validate",
    "plan",
    "status",
    "service list",
    "service logs",
    "service exec",
    "backup list",
    "backup files",
    "file history",
    "snapshot list",
    "key issue",
    "runbook",
    "spec history",
    "spec show",
    "identify",
    "simulate",
    "explain",
    "schema",
    "completions",
    "man",
];

/// `watch` never ends, and `bench` needs real nodes. `tests/watch.rs` and `tests/lab/soak/bench.rs` run them.
/// `spec restore` changes only local files, which `controls.rs` checks. `tests/backups.rs` has the files for `file restore`.
/// `src/simulation/failover/snapshots.rs` has the snapshots to release and to remove.
const TESTED_ELSEWHERE: &[&str] =
    &["watch", "bench", "spec restore", "file restore", "snapshot release", "snapshot remove"];

const RESTORE: &str = "backup restore nightly --to latest --allow destructive";
const BESIDE: &str = "backup restore nightly --to latest --beside";

/// A command, the schema of its output, and how to give it work.
type Case = (&'static str, &'static str, fn(&Folder));

const CASES: &[Case] = &[
    ("apply", "report", |it| it.edit("profile: postgresql", "profile: postgresql\n    options: {user.note: new}")),
    ("service disable db", "outcome", |_| ()),
    ("service enable db", "outcome", |it| it.prepare(&["service disable db"])),
    ("service relocate db", "outcome", |_| ()),
    ("service restart db", "outcome", |_| ()),
    ("service freeze db", "outcome", |_| ()),
    ("service unfreeze db", "outcome", |it| it.prepare(&["service freeze db"])),
    ("service forget db", "outcome", |it| it.write("bricklayer.yaml", SPEC.split("\nservices:").next().unwrap())),
    ("service recover db --from node01 --off node02", "outcome", Folder::lose_node02_in_an_outage),
    ("volume heal wide", "outcome", Folder::add_wide_volume),
    ("volume rebalance wide", "outcome", Folder::add_wide_volume),
    ("volume verify data", "verify", |_| ()),
    ("volume verify data --repair --from node01", "verify", |it| it.prepare(&["simulate corrupt node02"])),
    ("node drain node01", "outcome", |_| ()),
    ("node resume node02", "outcome", |it| it.prepare(&["node drain node02"])),
    ("node replace node02 --lost node02", "outcome", |it| {
        it.prepare(&["simulate reinstall node02", "simulate pass 1m"]);
    }),
    ("node confirm-off node02 --off node02", "outcome", Folder::lose_node02_in_an_outage),
    ("node update --run true --only node02", "outcome", |_| ()),
    ("node reboot --only node02", "outcome", |_| ()),
    ("cluster stop", "outcome", |_| ()),
    ("cluster start", "outcome", |it| it.prepare(&["cluster stop --yes"])),
    ("cluster recover --off node02", "outcome", Folder::lose_node02_in_an_outage),
    ("cluster readdress", "outcome", |it| it.prepare(&["cluster stop --yes"])),
    ("fence test node02", "outcome", |_| ()),
    ("notify test", "outcome", |it| {
        it.edit(
            "\nbackups:",
            "\nnotify: {admins: {mail: {server: relay, from: a@example.com, to: [b@example.com]}}}\nbackups:",
        );
        it.prepare(&["apply --yes"]);
    }),
    ("drill db --only move", "drill", |_| ()),
    ("backup run nightly", "backup-outcome", |_| ()),
    ("backup verify nightly", "backup-outcome", |_| ()),
    (RESTORE, "backup-outcome", |_| ()),
    (BESIDE, "backup-outcome", |_| ()),
    ("backup clean nightly", "backup-outcome", |it| it.prepare(&[BESIDE])),
    ("snapshot take files", "outcome", Folder::add_snapshots),
    ("snapshot rollback files --to latest", "outcome", Folder::add_snapshots),
    ("key rotate certificates", "outcome", |_| ()),
    ("key rotate authority", "outcome", |_| ()),
    ("key rotate corosync", "outcome", |_| ()),
    ("key rotate ssh", "outcome", |it| {
        it.edit("\nbackups:", "\ncontrols: true\nbackups:");
        it.prepare(&["apply --yes"]);
    }),
];

const STATE: &str = ".bricklayer/quickstart";

impl Folder {
    /// A copy of one deployed cluster, because deploying takes longer than most commands.
    fn deployed() -> Self {
        static WORLD: LazyLock<String> = LazyLock::new(|| {
            let folder = Folder::new();
            folder.prepare(&["apply --yes", "backup run nightly", "simulate pass 1m"]);
            fs::read_to_string(folder.0.path().join(STATE).join("world.json")).unwrap()
        });
        let folder = Self::new();
        folder.prepare(&["simulate pass 1s"]);
        folder.write(&format!("{STATE}/world.json"), &WORLD);
        folder
    }

    fn prepare(&self, lines: &[&str]) {
        for line in lines {
            self.run(line, 0);
        }
    }

    fn edit(&self, from: &str, to: &str) {
        self.write("bricklayer.yaml", &SPEC.replace(from, to));
    }

    fn add_wide_volume(&self) {
        let bricks = "node01:/b/1/brick, node02:/b/1/brick, node01:/b/2/brick, node02:/b/2/brick";
        self.edit("\nvolumes:", &format!("\nvolumes:\n  wide: {{replica: 2, lockstep: false, bricks: [{bricks}]}}"));
        self.prepare(&["apply --yes"]);
    }

    fn add_snapshots(&self) {
        let spec = SPEC.replace("{id: ", "{disk: /disk, id: ");
        let files = "\nservices:\n  files: {storage: {size: 1GiB, snapshots: true}}";
        self.write("bricklayer.yaml", &spec.replace("\nservices:", files));
        self.prepare(&["apply --yes"]);
    }

    fn lose_node02_in_an_outage(&self) {
        self.prepare(&["simulate cut node01", "simulate unplug node02", "simulate boot node01", "simulate pass 2m"]);
    }

    /// The stored procedures, and the journal, which has every command that changes a node.
    fn records(&self) -> BTreeMap<OsString, String> {
        let files = fs::read_dir(self.0.path().join(STATE)).unwrap().map(Result::unwrap);
        // Any command that sees the stored spec notes its version.
        let is_record = |name: &str| !name.starts_with("world") && !name.starts_with("version-of-");
        let files = files.filter(|file| is_record(&file.file_name().to_string_lossy()));
        let texts = files.map(|file| (file.file_name(), fs::read_to_string(file.path()).unwrap()));
        texts.filter(|(_, text)| !text.is_empty()).collect()
    }

    /// Asserts that standard output is one document with exactly the fields of `schema`.
    #[track_caller]
    fn json(&self, line: &str, code: i32, schema: &str) -> Value {
        let output = self.run(&format!("{line} -o json"), code);
        let document: Value = serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{line}: {output:?}"));
        let schema: Value = serde_json::from_str(&page(&format!("schemas/{schema}.json"))).unwrap();
        let [mut found, mut expected] =
            [&document, &schema["properties"]].map(|it| it.as_object().unwrap().keys().collect::<Vec<_>>());
        found.sort();
        expected.sort();
        assert_eq!(found, expected, "{line}");
        document
    }

    /// Runs a command on a terminal. Returns its exit code, and whether it has asked.
    fn answer(&self, line: &str, typed: &str) -> (Option<i32>, bool) {
        let mut script = self.command("script");
        script.args(["-qec", &format!("'{BINARY}' {line}"), "/dev/null"]);
        let mut script = script.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().expect("`script` is installed");
        let mut keyboard = script.stdin.take().unwrap();
        writeln!(keyboard, "{typed}").unwrap();
        let output = script.wait_with_output().unwrap();
        (output.status.code(), String::from_utf8_lossy(&output.stdout).contains("[y/N]"))
    }
}

fn begins_with(line: &str, words: &str) -> bool {
    format!("{line} ").starts_with(&format!("{words} "))
}

#[test]
fn every_command_that_changes_a_cluster_has_the_shared_options_and_a_test() {
    for (words, command) in leaves() {
        let is_shared = command.get_groups().any(|group| group.get_id() == "ChangeArgs");
        let changes = !CHANGE_NO_CLUSTER.iter().any(|other| begins_with(&words, other));
        assert_eq!(is_shared, changes, "`{words}` needs either `ChangeArgs` or a place in `CHANGE_NO_CLUSTER`");
        let mut tested = CASES.iter().map(|case| &case.0).chain(TESTED_ELSEWHERE);
        assert_eq!(tested.any(|line| begins_with(line, &words)), changes, "add `{words}` to `CASES`");
    }
}

#[test]
fn long_commands_keep_their_longer_time_limits() {
    for (words, command) in leaves() {
        let Some(timeout) = command.get_arguments().find(|arg| arg.get_id() == "timeout") else { continue };
        let expected = match words.as_str() {
            "file restore" => "24h",
            "bench" | "volume verify" => "none",
            "drill" | "node update" | "node reboot" => "1h",
            _ if begins_with(&words, "snapshot") => "1h",
            _ if begins_with(&words, "backup") => "24h",
            _ => "10m",
        };
        assert_eq!(timeout.get_default_values(), [expected], "{words}");
    }
}

#[test]
fn a_dry_run_has_the_exit_codes_of_a_plan() {
    let folder = Folder::deployed();
    for line in ["node resume node01 --dry-run", "backup clean nightly --dry-run"] {
        assert_eq!(folder.json(line, 0, "outcome")["verdict"], "upToDate", "{line}");
    }
    let before = folder.records();
    folder.json("drill db --clean --dry-run", 2, "outcome");
    assert_eq!(folder.records(), before);
    folder.json("drill db --clean", 0, "outcome");
    folder.prepare(&["node drain node02"]);
    for line in ["node drain node01 --dry-run", "node reboot --dry-run", "drill db --dry-run", "node reboot --yes"] {
        assert_eq!(folder.json(line, 3, "outcome")["verdict"], "blocked", "{line}");
    }
}

#[test]
fn yes_does_not_permit_a_loss_of_data() {
    let folder = Folder::deployed();
    let before = folder.records();
    for (line, hint) in [
        ("node confirm-off node02 --yes", "`--off node02`"),
        ("node replace node02 --yes", "`--lost node02`"),
        ("service recover db --from node01 --yes", "`--off node02`"),
    ] {
        assert!(folder.error(line).contains(hint), "{line}");
    }
    folder.run("backup restore nightly --to latest --yes", 3);
    assert_eq!(folder.records(), before);
}

const IRREVERSIBLE: &[&str] = &[
    "key rotate authority",
    "key rotate certificates",
    "key rotate corosync",
    "volume verify data --repair",
    RESTORE,
    "backup restore nightly --cancel --allow destructive",
    "backup clean nightly",
];
const NEED_YES: &[&str] = &["cluster stop", "fence test node02", "node reboot", "drill db"];

#[test]
fn without_a_terminal_only_some_commands_need_yes() {
    let folder = Folder::deployed();
    for line in NEED_YES {
        assert!(folder.error(line).contains("--yes"), "{line}");
    }
    folder.prepare(IRREVERSIBLE);
}

#[test]
#[ignore = "needs `script` of util-linux"]
fn on_a_terminal_a_change_that_cannot_be_undone_needs_an_answer() {
    let folder = Folder::deployed();
    let before = folder.records();
    for line in [IRREVERSIBLE, NEED_YES].concat() {
        assert_eq!(folder.answer(line, "n"), (Some(2), true), "{line}");
    }
    assert_eq!(folder.answer("key rotate authority --dry-run", "y"), (Some(2), false));
    assert_eq!(folder.records(), before);
    assert_eq!(folder.answer("key rotate authority", "y"), (Some(0), true));
    assert_eq!(folder.answer("key rotate corosync --yes", "n"), (Some(0), false));
    assert_eq!(folder.answer("service freeze db", "n"), (Some(0), false));
}

mod soak {
    use super::{CASES, Folder};

    #[test]
    #[ignore = "a sweep; `tests/soak/simulation` runs it"]
    fn each_command_has_a_dry_run_that_changes_nothing_a_time_limit_and_json() {
        for (line, schema, prepare) in CASES {
            let folder = Folder::deployed();
            prepare(&folder);
            let before = folder.records();
            assert!(!folder.run(&format!("{line} --dry-run"), 2).stdout.is_empty(), "{line}");
            let dry_run = format!("{line} --dry-run --yes");
            if *line == "apply" {
                folder.json(&dry_run, 2, "plan");
            } else {
                let outcome = folder.json(&dry_run, 2, "outcome");
                assert!(outcome["dryRun"] == true && outcome["actions"][0].is_string(), "{line}: {outcome}");
            }
            assert_eq!(folder.records(), before, "{line}");

            let no_time = format!("{line} --yes --timeout 0s");
            // A drill and a comparison begin even without time, so they get a cluster of their own.
            match *schema {
                "drill" => Folder::deployed().json(&no_time, 1, schema),
                "verify" => Folder::deployed().json(&no_time, 2, "outcome"),
                _ => folder.json(&no_time, 2, schema),
            };
            let document = folder.json(&format!("{line} --yes --timeout none"), 0, schema);
            assert!(*schema != "outcome" || document["done"][0].is_object(), "{line}: {document}");
            assert_ne!(folder.records(), before, "{line}");
        }
    }
}
