//! Opens the specs, saved plans and state folders that each release wrote. `record` adds those of a new release.

use std::fs;
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::process::Output;

use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::Value;
use simulator::World;
use tempfile::TempDir;

use crate::binary::{command, stdout_on_one_line};
use crate::docs::root;

/// The first release with stored specs and Compose applications.
const WITH_APPLICATION: &str = "e3cf2368";

/// A temporary copy of the files of one release.
pub struct Fixture {
    release: String,
    folder: TempDir,
}

impl Fixture {
    pub fn of(release: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        copy(&root().join("tests/releases").join(release), folder.path());
        Self { release: release.to_owned(), folder }
    }

    /// Each copy is made just before its use, because a simulated cluster ages from the time of its file.
    fn all() -> impl Iterator<Item = Self> {
        let entries = fs::read_dir(root().join("tests/releases")).unwrap().map(Result::unwrap);
        let releases: Vec<_> = entries.filter(|entry| entry.path().join("state").is_dir()).collect();
        assert!(releases.len() >= 2, "{releases:?}");
        releases.into_iter().map(|entry| Self::of(entry.file_name().to_str().unwrap())).inspect(|fixture| {
            eprintln!("release {}", fixture.release);
        })
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    pub fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap()
    }

    #[track_caller]
    pub fn replace(&self, name: &str, from: &str, to: &str) {
        let text = self.read(name);
        assert!(text.contains(from), "{name} does not contain {from}");
        fs::write(self.path(name), text.replace(from, to)).unwrap();
    }

    pub fn run(&self, words: &str, spec: &str) -> Output {
        let args: Vec<&str> = words.split(' ').collect();
        command(spec.as_ref(), "state".as_ref(), &args).current_dir(self.folder.path()).output().unwrap()
    }

    /// Asserts the exit code, and returns standard output on one line.
    #[track_caller]
    pub fn expect(&self, code: i32, words: &str, spec: &str) -> String {
        stdout_on_one_line(&self.run(words, spec), code)
    }

    /// The bricks of the first releases lack `dirsync`. The cluster must have no other problem.
    #[track_caller]
    fn expect_health(&self, cluster: &str) {
        let unsafe_bricks =
            if self.read(&format!("state/{cluster}/world.json")).contains("\"dirsync\":true") { 0 } else { 2 };
        let text = self.expect(if unsafe_bricks == 0 { 0 } else { 2 }, "status", &format!("{cluster}.yaml"));
        let [first, others, unsynced] = [" Cause ", "problem:", "without `dirsync`"].map(|it| text.matches(it).count());
        assert_eq!([first + others, unsynced], [unsafe_bricks; 2], "{text}");
    }

    /// Asserts that a command fails, and returns standard error on one line.
    #[track_caller]
    pub fn refusal(&self, words: &str, spec: &str) -> String {
        let output = self.run(words, spec);
        stdout_on_one_line(&output, 1);
        String::from_utf8_lossy(&output.stderr).split_whitespace().collect::<Vec<_>>().join(" ")
    }

    fn json(&self, words: &str, spec: &str) -> Value {
        serde_json::from_slice(&self.run(words, spec).stdout).unwrap()
    }

    fn world(&self, cluster: &str) -> World {
        World::load(&self.path(&format!("state/{cluster}/world.json"))).unwrap().unwrap()
    }

    /// When each node, its daemons and the resources of the service were started.
    fn start_times(&self, cluster: &str) -> Vec<String> {
        let mut times = Vec::new();
        for (name, node) in self.world(cluster).nodes {
            let daemons = (node.glusterd.started_ms, node.corosync.unwrap().started_ms);
            let pacemaker = node.pacemaker.daemon.unwrap().started_ms;
            times.push(format!("{name} {} {daemons:?} {pacemaker}", node.booted_ms));
            times.extend(
                node.resources
                    .iter()
                    .filter(|(id, _)| id.starts_with("db-") || id.starts_with("app-"))
                    .map(|(id, resource)| format!("{name} {id} {}", resource.since_ms)),
            );
        }
        times
    }
}

/// bricklayer refuses a state folder that others can write to, and secrets that they can read, so the modes of the checkout are not copied.
fn copy(from: &Path, to: &Path) {
    for entry in fs::read_dir(from).unwrap().map(Result::unwrap) {
        let target = to.join(entry.file_name());
        if entry.path().is_dir() {
            fs::DirBuilder::new().mode(0o700).create(&target).unwrap();
            copy(&entry.path(), &target);
        } else {
            fs::write(&target, fs::read(entry.path()).unwrap()).unwrap();
            fs::set_permissions(target, fs::Permissions::from_mode(0o600)).unwrap();
        }
    }
}

/// Asserts that `now` has every value of `stored`, under the same key or under the current name of that key.
fn assert_kept(path: &str, stored: &Value, now: &Value) {
    let Value::Object(fields) = stored else { return assert_eq!(stored, now, "{path}") };
    for (key, value) in fields.iter().filter(|(key, _)| *key != "formatVersion") {
        let name = match key.as_str() {
            "held" => "resources",
            "asksAgainMs" => "guardRetryMs",
            "learnt" => "bricksFromPeers",
            "silent" => "unreachable",
            "lonelyMs" => "withoutDcSinceMs",
            "told" => "events",
            key => key,
        };
        assert_kept(&format!("{path}.{key}"), value, now.get(name).unwrap_or_else(|| panic!("{path}.{key} is lost")));
    }
}

#[test]
fn the_starter_spec_of_each_release_still_plans() {
    for fixture in Fixture::all() {
        let plan = fixture.json("plan -o json", "starter.yaml");
        assert!(plan["steps"].is_array(), "{plan}");
    }
}

#[test]
fn a_simulated_cluster_keeps_every_value() {
    for fixture in Fixture::all() {
        for cluster in ["service", "degraded"] {
            let stored = serde_json::from_str(&fixture.read(&format!("state/{cluster}/world.json"))).unwrap();
            assert_kept(cluster, &stored, &serde_json::to_value(fixture.world(cluster)).unwrap());
        }
        let node = &fixture.world("service").nodes[&"node01".into()];
        let config = &node.files["/etc/bricklayer/postgresql/db/postgresql.conf"].text;
        assert_eq!(&node.resources["db-postgresql"].config, config);
        assert!(node.mounts["/data"].tcp_timeout.is_some());
    }
}

/// Takes the cluster over: first without `--allow`, which restarts nothing and leaves only new defaults, and then with it.
fn take_over(fixture: &Fixture, cluster: &str) {
    let (spec, journal) = (&format!("{cluster}.yaml"), format!("state/{cluster}/journal"));
    let (started, earlier_runs) = (fixture.start_times(cluster), fixture.read(&journal));
    assert!(fixture.json("status -o json", spec)["volumes"].is_array());
    let report = fixture.json("apply --yes -o json", spec);
    assert_eq!(fixture.start_times(cluster), started);
    assert!(fixture.read(&journal).starts_with(&earlier_runs));
    assert!(!report["done"].as_array().unwrap().is_empty(), "{report}");
    for step in report["left"]["steps"].as_array().unwrap() {
        let because = step["work"]["blocked"]["because"].as_str().unwrap_or_default();
        assert!(because.contains("it is a new default"), "{}: {}", step["id"], step["work"]);
    }

    fixture.expect(0, "apply --yes --allow disruptive", spec);
    fixture.expect(0, "plan", spec);
    fixture.expect_health(cluster);
    assert!(fixture.json("status -o json", spec)["volumes"][0]["lockstep"].is_object());
    let service = || fixture.json("service list -o json", spec)["services"][0].clone();
    let active = service()["owner"].as_str().unwrap().to_owned();
    fixture.expect(0, &format!("simulate cut {active}"), spec);
    fixture.expect(0, "simulate pass 2m", spec);
    let service = service();
    assert!(service["state"] == "started" && service["owner"] != *active, "{service}");
}

#[test]
fn a_deployed_cluster_restarts_only_when_that_is_allowed_and_can_then_fail_over() {
    Fixture::all().for_each(|fixture| take_over(&fixture, "service"));
}

#[test]
fn so_do_a_cluster_with_backups_and_one_with_an_application() {
    for cluster in ["backed-up", "application"] {
        take_over(&Fixture::of(WITH_APPLICATION), cluster);
    }
}

#[test]
fn stored_specs_open_and_lose_their_old_secrets_except_for_that_of_a_backup() {
    let (fixture, spec) = (Fixture::of(WITH_APPLICATION), "application.yaml");
    let is_stored = |secret: &str| {
        let nodes = fixture.world("application").nodes;
        let mut texts = nodes.values().flat_map(|node| node.files.values()).map(|file| &file.text);
        texts.any(|text| text.contains(&BASE64_STANDARD.encode(format!("{secret}\n"))))
    };
    let secrets = ["LOGIN=old-login", "old-page", "old-backup", "LOGIN=new-login"];
    assert_eq!(secrets.map(is_stored), [true; 4]);
    assert_eq!(fixture.run("spec show 2", spec).stdout, fixture.read(spec).as_bytes());
    fixture.run("apply --yes", spec);
    assert_eq!(secrets.map(is_stored), [false, false, true, true]);

    fixture.expect(0, "spec restore --to 1", spec);
    assert!(fixture.read(spec).contains("first: {service: app"));
    let restored = [".env", "page.password", "backup.password"].map(|name| fixture.read(name));
    assert_eq!(restored, ["LOGIN=new-login\n", "new-page\n", "old-backup\n"]);
}

#[test]
fn a_saved_plan_that_differs_runs_nothing_until_it_is_saved_again() {
    for fixture in Fixture::all() {
        let journal = fixture.read("state/service/journal");
        let refusal = fixture.refusal("apply --yes --plan changed.plan", "changed.yaml");
        let shown = ["by another version of bricklayer; nothing was run", "plan --out changed.plan"];
        assert!(shown.iter().all(|it| refusal.contains(it)), "{refusal}");
        assert_eq!(fixture.read("state/service/journal"), journal);

        fixture.expect(2, "plan --out changed.plan", "changed.yaml");
        fixture.run("apply --yes --allow disruptive --plan changed.plan", "changed.yaml");
        assert_has_team(&fixture.world("service"));
    }
}

#[test]
fn each_saved_plan_opens_with_all_its_steps() {
    for fixture in Fixture::all() {
        // No step of this cluster is like a saved one, so the refusal lists them all.
        let has_plan = |(plan, _): &(&str, &str)| fixture.path(plan).exists();
        let plans = [("new.plan", "service"), ("degraded.plan", "degraded"), ("backed-up.plan", "backed-up")];
        for (plan, cluster) in plans.into_iter().filter(has_plan) {
            let spec =
                format!("apiVersion: bricklayer/v1\ncluster: {cluster}\ntransport: simulated\nnodes: {{a: {{}}}}\n");
            fs::write(fixture.path("other.yaml"), spec).unwrap();
            fs::remove_dir_all(fixture.path("state").join(cluster)).unwrap();
            let refusal = fixture.refusal(&format!("apply --yes --plan {plan}"), "other.yaml");
            for step in serde_json::from_str::<Value>(&fixture.read(plan)).unwrap()["steps"].as_array().unwrap() {
                assert!(refusal.contains(&format!("({})", step["id"].as_str().unwrap())), "{}: {refusal}", step["id"]);
            }
        }
    }
}

#[track_caller]
fn assert_has_team(world: &World) {
    let options = &world.volume("data").unwrap().options;
    assert!(options.contains(&("user.team".into(), "sales".into())), "{options:?}");
}

#[test]
fn a_plan_of_another_version_runs_if_nothing_differs() {
    let fixture = Fixture::of(WITH_APPLICATION);
    fixture.expect(2, "plan --out other.plan", "changed.yaml");
    fixture.replace("other.plan", r#""savedBy": ""#, r#""savedBy": "before "#);
    fixture.expect(0, "apply --yes --allow disruptive --plan other.plan", "changed.yaml");
    assert_has_team(&fixture.world("service"));
}
