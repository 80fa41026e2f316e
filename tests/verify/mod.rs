//! Tests `volume verify` on simulated clusters, and its program for the nodes on plain directories.

use std::fs;

use simulator::{Store, World};
use tempfile::TempDir;

use crate::binary::run;

const POOL: &str = "apiVersion: bricklayer/v1\ncluster: c\ntransport: simulated\nnodes: {a: {}, b: {}, c: {}}\n\
                    volumes: {v: {replica: 3, bricks: [a:/b/v, b:/b/v, c:/b/v], KEYS}}\n";

struct VerifiedCluster(TempDir);

impl VerifiedCluster {
    fn deploy(spec: &str) -> Self {
        let cluster = Self(tempfile::tempdir().unwrap());
        cluster.apply(spec);
        cluster
    }

    #[track_caller]
    fn apply(&self, spec: &str) {
        fs::write(self.0.path().join("c.yaml"), spec).unwrap();
        self.run("apply --yes --allow disruptive,destructive", 0, "");
        self.run("plan", 0, "no changes");
    }

    #[track_caller]
    fn run(&self, args: &str, code: i32, part: &str) -> String {
        let words: Vec<&str> = args.split(' ').collect();
        let output = run(&self.0.path().join("c.yaml"), &self.0.path().join("state"), &words);
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!(output.status.code(), Some(code), "{args}\n{text}");
        let unwrapped = text.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(unwrapped.contains(part), "{part}\n{text}");
        unwrapped
    }

    fn world<T>(&self, change: impl FnOnce(&mut World) -> T) -> T {
        let mut files =
            fs::read_dir(self.0.path().join("state")).unwrap().map(|it| it.unwrap().path().join("world.json"));
        Store::new(files.find(|file| file.exists()).unwrap()).change(change).unwrap()
    }

    fn has_file(&self, part: &str) -> bool {
        self.world(|world| world.nodes.values().flat_map(|node| node.files.keys()).any(|path| path.contains(part)))
    }
}

#[test]
fn a_difference_degrades_the_cluster_until_it_is_repaired() {
    let cluster = VerifiedCluster::deploy(&POOL.replace("KEYS", "verify: never"));
    cluster.run("volume verify v --last", 1, "does not exist");
    cluster.run("simulate corrupt b", 0, "");
    cluster.run("volume verify v --quick", 0, "without contents");
    cluster.run("volume verify v", 2, "the contents differ: a and c versus b");
    cluster.run("volume verify v --quick -o json", 2, r#""different": 1"#);
    cluster.run("simulate cut c", 0, "");
    cluster.run("volume verify v", 1, "brick c:/b/v does not answer");
    cluster.run("simulate boot c", 0, "");
    cluster.run("simulate pass 2m", 0, "");
    cluster.run("status", 2, "the replicas of volume v differ");
    cluster.run("volume verify v --repair --from b", 2, "the files whose right version is known");
    cluster.run("volume verify v --repair", 0, "a:/var/lib/bricklayer/saved/v-");
    cluster.run("status -v", 0, "no differences");
    for (text, message) in [("{", "is damaged"), (r#"{"formatVersion": 2}"#, "newer version")] {
        cluster.world(|world| world.node_mut(&"a".into()).put("/var/lib/bricklayer/verify/v/result", text, "600"));
        cluster.run("status", 2, message);
        cluster.run("plan", 0, "no changes");
        cluster.run("volume verify v", 0, "no differences");
    }
}

#[test]
fn one_of_two_readable_versions_is_overwritten_only_with_from() {
    let cluster = VerifiedCluster::deploy(&crate::docs::page("specs/quickstart.yaml"));
    cluster.run("simulate corrupt node01", 0, "");
    for (args, part) in [
        ("volume verify db", "node02 versus node01 in /srv/db/example"),
        ("status", "volume verify db --last"),
        ("volume verify db --repair", "nothing shows which version is right"),
        ("volume verify db --last", "volume verify db --save"),
    ] {
        assert!(!cluster.run(args, 2, part).contains("--repair"), "{args}");
    }
    assert!(!cluster.run("volume verify db --save", 2, "are saved in node01:/var/lib").contains("--from node"));
    cluster.run("volume verify db --repair --from node02", 0, "no differences");
}

#[test]
fn a_result_names_the_nodes_with_read_errors() {
    let cluster = VerifiedCluster::deploy(&POOL.replace(", KEYS", ""));
    let store = |rest: &str| {
        let head = r#""formatVersion": 1, "ended": "2026-01-01T00:00:00Z", "contents": true, "entries": 1, "bytes": 1"#;
        let result = format!(r#"{{{head}, "busy": 0, {rest}}}"#);
        cluster.world(|world| world.node_mut(&"a".into()).put("/var/lib/bricklayer/verify/v/result", &result, "600"));
    };
    let store_unreadable = |nodes: &str| {
        let difference = format!(r#"{{"path": "/f", "kind": "unreadable", "nodes": {nodes}}}"#);
        store(&format!(r#""different": 1, "differences": [{difference}], "unreadable": ["a"]"#));
    };
    // The earlier release stored no `unreadable`.
    store(r#""different": 0, "differences": []"#);
    cluster.run("volume verify v --last", 0, "no differences compared");
    store(r#""different": 0, "differences": [], "unreadable": ["a"]"#);
    cluster.run("volume verify v --last", 0, "a could not read some blocks at first; check its disk");
    store_unreadable(r#"[["a"], ["b", "c"]], "intact": ["b", "c"]"#);
    cluster.run("volume verify v --last", 2, "/f cannot be read on a a cannot read some blocks; check its disk");
    cluster.run("volume verify v --last", 2, "volume verify v --repair");
    store_unreadable(r#"[["a", "b", "c"]]"#);
    cluster.run("volume verify v --last", 2, "no node can read all of /f");
}

#[test]
fn failed_checksums_on_all_nodes_are_shown_and_repaired_without_a_chosen_node() {
    let cluster = VerifiedCluster::deploy(&POOL.replace(", KEYS", ""));
    let result = r#"{"formatVersion": 1, "ended": "2026-01-01T00:00:00Z", "contents": true, "entries": 1, "bytes": 1,
        "busy": 0, "different": 1, "differences": [{"path": "/f", "kind": "contents", "nodes": [["a"], ["b"], ["c"]],
        "failedChecksums": {"a": 1, "b": 2, "c": 1}}]}"#
        .replace('\n', "");
    cluster.world(|world| world.node_mut(&"a".into()).put("/var/lib/bricklayer/verify/v/result", &result, "600"));
    cluster.run("volume verify v --last", 2, "a has 1 block with a wrong checksum b has 2 blocks with a wrong");
    cluster.run("volume verify v --last", 2, "volume verify v --repair");
    cluster.run("volume verify v --repair", 0, "repairing the replicas from a");
}

#[test]
fn a_schedule_runs_on_the_nodes_and_leaves_nothing_behind() {
    let cluster = VerifiedCluster::deploy(&POOL.replace("KEYS", "arbiter: 1, verify: {schedule: hourly, rate: 1GB}"));
    cluster.run("simulate pass 6m", 0, "");
    cluster.run("simulate corrupt a", 0, "");
    cluster.run("status -v", 0, "no differences");
    cluster.run("simulate pass 1h", 0, "");
    cluster.run("status -v", 2, "1 difference");
    cluster.run("volume verify v --repair --from c", 1, "c has no data");
    cluster.run("simulate cut b", 0, "");
    cluster.run("simulate pass 3h", 0, "");
    cluster.run("status", 2, "is overdue: brick b:/b/v does not answer");
    cluster.run("simulate boot b", 0, "");
    cluster.apply(&POOL.replace("KEYS", "arbiter: 1, verify: never"));
    assert!(!cluster.has_file("verify-v.timer") && cluster.has_file("verify/v/result"));
    cluster.apply(&POOL.replace("KEYS", "arbiter: 1, state: absent"));
    assert!(!cluster.has_file("verify/v"));
}

#[test]
fn replicas_are_compared_weekly_unless_the_spec_says_never() {
    let cluster = VerifiedCluster::deploy(&POOL.replace("KEYS", "verify: never"));
    assert!(!cluster.has_file("verify"));
    assert!(!cluster.run("status", 0, "").contains("compar"));
    fs::write(cluster.0.path().join("c.yaml"), POOL.replace(", KEYS", "")).unwrap();
    cluster.run("status", 0, "the comparisons of volume v are not scheduled");
    cluster.run("apply --yes", 0, "schedule the comparisons of volume v");
    assert!(!cluster.run("status", 0, "").contains("compar"));
    cluster.run("simulate pass 6m", 0, "");
    cluster.run("simulate corrupt b", 0, "");
    cluster.run("status -v", 0, "no differences");
    cluster.run("simulate pass 168h", 0, "");
    cluster.run("status", 2, "the replicas of volume v differ");
}
