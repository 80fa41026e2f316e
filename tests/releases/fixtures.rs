//! Opens the specs, saved plans and state folders that each release wrote. `record` adds those of a new release.

use std::fs;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::process::Output;

use serde_json::Value;
use simulator::World;
use tempfile::TempDir;

use crate::binary::{command, stdout_on_one_line};
use crate::docs::root;

/// The release that wrote the first form of all stored formats.
const FIRST: &str = "467d71d";
const BEFORE_LOCKSTEP: [&str; 2] = [FIRST, "3e0d9c3"];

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
    fn start_times(&self) -> Vec<String> {
        let mut times = Vec::new();
        for (name, node) in self.world("service").nodes {
            let daemons = (node.glusterd.started_ms, node.corosync.unwrap().started_ms);
            let pacemaker = node.pacemaker.daemon.unwrap().started_ms;
            times.push(format!("{name} {} {daemons:?} {pacemaker}", node.booted_ms));
            times.extend(
                node.resources
                    .iter()
                    .filter(|(id, _)| id.starts_with("db-"))
                    .map(|(id, resource)| format!("{name} {id} {}", resource.since_ms)),
            );
        }
        times
    }
}

/// bricklayer refuses a state folder that others can write to, so the modes of the checkout are not copied.
fn copy(from: &Path, to: &Path) {
    for entry in fs::read_dir(from).unwrap().map(Result::unwrap) {
        let target = to.join(entry.file_name());
        if entry.path().is_dir() {
            fs::DirBuilder::new().mode(0o700).create(&target).unwrap();
            copy(&entry.path(), &target);
        } else {
            fs::write(target, fs::read(entry.path()).unwrap()).unwrap();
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

/// Whether the takeover of a cluster that a release has deployed may need this step.
fn is_upgrade(step: &Value) -> bool {
    let (id, run) = (step["id"].as_str().unwrap(), &step["work"]["run"]);
    let mut fields = step["why"].as_array().unwrap().iter().map(|difference| difference["field"].as_str().unwrap());
    let is_expected = match id {
        // The volume moves to lockstep, with longer timeouts and without the agent of the heal gate.
        "volume/data/set" => fields.all(|field| field.ends_with("timeout") || field.starts_with("cluster.")),
        "cib/service/configure" => {
            fields.all(|field| ["timeout", "healgate", "on-fail", "stonith-max"].iter().any(|it| field.contains(it)))
        }
        "volume/data/begin" => return step["work"]["wait"].is_object(),
        "volume/data/mount" | "node/node01/install" | "node/node02/install" => true,
        _ => [
            "file//usr/local/lib/bricklayer/",
            "file//usr/lib/ocf/resource.d/bricklayer/",
            "file//etc/systemd/system/glusterd.service.d/",
            "file//etc/systemd/system/bricklayer-lockstep-",
            "file//data/pgsql/bricklayer-libc/",
            "unit/bricklayer-lockstep-",
            "file//var/log/",
            "guard/",
            "spec/",
            "file//etc/apt/apt.conf.d/60bricklayer/",
            "file//etc/systemd/system/bricklayer-supervisor.service/",
            "file//etc/systemd/system/pacemaker.service.d/bricklayer.conf/",
            "unit/bricklayer-supervisor.",
        ]
        .iter()
        .any(|start| id.starts_with(start)),
    };
    is_expected && run["risk"] == "safe"
}

#[test]
fn the_specs_of_each_release_are_valid() {
    for fixture in Fixture::all() {
        fixture.expect(0, "validate starter.yaml degraded.yaml", "service.yaml");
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

#[test]
fn a_deployed_cluster_is_taken_over_without_a_restart_and_can_fail_over() {
    for fixture in Fixture::all() {
        let (started, journal) = (fixture.start_times(), fixture.read("state/service/journal"));
        fixture.expect(0, "status", "service.yaml");
        for step in fixture.json("plan -o json", "service.yaml")["steps"].as_array().unwrap() {
            assert!(is_upgrade(step), "{}: {}", step["id"], step["why"]);
        }
        fixture.expect(0, "apply --yes", "service.yaml");
        let warnings = fixture.expect(0, "plan", "service.yaml");
        assert_eq!(fixture.start_times(), started);
        assert!(fixture.read("state/service/journal").starts_with(&journal));

        // Only a new mount gets the longer timeout that slow fencing needs.
        let was_moved = BEFORE_LOCKSTEP.contains(&fixture.release.as_str());
        assert_eq!(warnings.contains("[old-ping-timeout]"), was_moved, "{warnings}");
        assert!(fixture.json("status -o json", "service.yaml")["volumes"][0]["lockstep"].is_object());
        fixture.expect(0, "simulate cut node01", "service.yaml");
        fixture.expect(0, "simulate pass 2m", "service.yaml");
        let service = &fixture.json("service list -o json", "service.yaml")["services"][0];
        assert!(service["state"] == "started" && service["owner"] == "node02", "{service}");
    }
}

#[test]
fn a_saved_plan_that_differs_runs_nothing_until_it_is_saved_again() {
    for fixture in Fixture::all() {
        let (started, journal) = (fixture.start_times(), fixture.read("state/service/journal"));
        let refusal = fixture.refusal("apply --yes --plan changed.plan", "changed.yaml");
        let shown = ["by another version of bricklayer; nothing was run", "plan --out changed.plan"];
        assert!(shown.iter().all(|it| refusal.contains(it)), "{refusal}");
        assert_eq!(fixture.read("state/service/journal"), journal);

        fixture.expect(2, "plan --out changed.plan", "changed.yaml");
        fixture.run("apply --yes --plan changed.plan", "changed.yaml");
        assert_has_team(&fixture.world("service"));
        assert_eq!(fixture.start_times(), started);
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
    let fixture = Fixture::of(FIRST);
    fixture.expect(2, "plan --out other.plan", "changed.yaml");
    fixture.replace("other.plan", r#""savedBy": ""#, r#""savedBy": "before "#);
    fixture.run("apply --yes --plan other.plan", "changed.yaml");
    assert_has_team(&fixture.world("service"));
}
