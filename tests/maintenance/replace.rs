//! Tests `node replace` on the embedded simulated cluster: with every kind of volume, and with bricks that move to new
//! paths. `tests/lab/soak/replace_node.rs` does the same with real daemons.

use std::path::PathBuf;

use crate::binary::run;

/// A simulated cluster whose spec the test edits.
pub(super) struct EditableCluster {
    folder: tempfile::TempDir,
}

impl EditableCluster {
    pub(super) fn new(file: &str) -> Self {
        let cluster = Self { folder: tempfile::tempdir().expect("a temporary folder") };
        cluster.write_spec(file);
        cluster.bricklayer(0, &["apply", "--yes"]);
        cluster
    }

    fn spec_path(&self) -> PathBuf {
        self.folder.path().join("cluster.yaml")
    }

    pub(super) fn write_spec(&self, file: &str) {
        std::fs::write(self.spec_path(), file).expect("the folder is writable");
    }

    /// Runs `bricklayer`, asserts its exit code, and returns its output on one line.
    #[track_caller]
    pub(super) fn bricklayer(&self, code: i32, args: &[&str]) -> String {
        let output = run(&self.spec_path(), self.folder.path(), args);
        let text = format!("{}{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
        assert_eq!(output.status.code(), Some(code), "{args:?}\n{text}");
        text.split_whitespace().collect::<Vec<_>>().join(" ")
    }

    /// Replaces the node's machine by a new one with empty disks.
    fn reinstall(&self, node: &str) {
        self.bricklayer(0, &["simulate", "reinstall", node]);
        self.bricklayer(0, &["simulate", "pass", "60s"]);
    }

    #[track_caller]
    fn replace(&self, code: i32, node: &str) -> String {
        self.bricklayer(code, &["node", "replace", node, "--lost", node])
    }

    /// Replaces node02 of [`TWO_SETS`]. That is refused while node03 is off; returns the output after node03 is back.
    #[track_caller]
    fn replace_node02_once_node03_is_back(&self) -> String {
        self.bricklayer(0, &["simulate", "reinstall", "node02"]);
        self.bricklayer(0, &["simulate", "cut", "node03"]);
        self.bricklayer(0, &["simulate", "pass", "60s"]);
        let output = self.replace(3, "node02");
        assert!(output.contains("it is not known whether brick node03:/b/b/2 of volume vol is online"), "{output}");
        self.bricklayer(0, &["simulate", "boot", "node03"]);
        self.bricklayer(0, &["simulate", "pass", "60s"]);
        self.replace(0, "node02")
    }
}

pub(super) fn spec_with_shape(nodes: usize, shape: &str) -> String {
    let nodes: Vec<String> = (1..=nodes).map(|number| format!("node0{number}")).collect();
    let all: Vec<String> = nodes.iter().map(|node| format!("{node}: {{}}")).collect();
    let bricks: Vec<String> = nodes.iter().map(|node| format!("{node}:/b/vol/brick")).collect();
    format!(
        "apiVersion: bricklayer/v1\ncluster: shaped\ntransport: simulated\nnodes: {{{}}}\nvolumes: {{vol: {{{shape}, \
         bricks: [{}]}}}}\n",
        all.join(", "),
        bricks.join(", ")
    )
}

#[test]
#[ignore = "a sweep; `tests/gate` runs it"]
fn node_replace_heals_any_brick_of_arbiter_and_dispersed_volumes() {
    let cases = [
        (3, "replica: 3, arbiter: 1", "node02"),
        (3, "replica: 3, arbiter: 1", "node03"),
        (3, "disperse: 3, redundancy: 1", "node02"),
        (6, "disperse: 6, redundancy: 2", "node06"),
    ];
    for (nodes, shape, lost) in cases {
        let file = spec_with_shape(nodes, shape);
        for moved in [file.clone(), file.replace(&format!("{lost}:/b/vol/brick"), &format!("{lost}:/b/vol/new"))] {
            let cluster = EditableCluster::new(&file);
            cluster.reinstall(lost);
            cluster.write_spec(&moved);
            let output = cluster.replace(0, lost);
            assert!(output.contains("from the other bricks of volume vol"), "{output}");
            assert!(output.contains("has taken the place of the lost machine"), "{output}");
            cluster.bricklayer(0, &["plan"]);
        }
    }
}

/// Two replica sets that share node02.
const TWO_SETS: &str = "\
apiVersion: bricklayer/v1
cluster: sets
transport: simulated
nodes: {node01: {}, node02: {}, node03: {}}
volumes: {vol: {replica: 2, lockstep: false, bricks: [node01:/b/a/1, node02:/b/a/1, node02:/b/b/2, node03:/b/b/2]}}
";

fn with_moved_bricks(file: &str) -> String {
    file.replace("node02:/b/a/1", "node02:/b/a/new").replace("node02:/b/b/2", "node02:/b/b/new")
}

#[test]
fn node_replace_heals_one_replica_set_at_a_time_and_only_while_all_other_bricks_are_online() {
    let cluster = EditableCluster::new(TWO_SETS);
    let output = cluster.replace_node02_once_node03_is_back();
    let at = |words: &str| output.find(words).unwrap_or_else(|| panic!("{words} is not in {output}"));
    assert!(at("fill brick /b/a/1 on node02") < at("fill brick /b/b/2 on node02"));
    cluster.bricklayer(0, &["plan"]);
}

#[test]
fn node_replace_moves_bricks_to_new_paths_one_replica_set_at_a_time() {
    let cluster = EditableCluster::new(TWO_SETS);
    cluster.write_spec(&with_moved_bricks(TWO_SETS));
    let output = cluster.replace_node02_once_node03_is_back();
    let at = |words: &str| output.find(words).unwrap_or_else(|| panic!("{words} is not in {output}"));
    assert!(at("fill brick /b/a/new on node02") < at("fill brick /b/b/new on node02"));
    assert!(!output.contains("restart glusterd"), "glusterd was restarted: {output}");
    cluster.bricklayer(0, &["plan"]);
    assert!(cluster.replace(0, "node02").contains("has taken the place"), "the repeated command fails");
}

#[test]
fn status_shows_the_current_path_of_a_brick_until_it_has_moved() {
    let cluster = EditableCluster::new(TWO_SETS);
    let before = cluster.bricklayer(0, &["status", "-v"]);
    cluster.write_spec(&with_moved_bricks(TWO_SETS));
    assert_eq!(cluster.bricklayer(0, &["status", "-v"]), before);
}

#[test]
fn node_replace_can_keep_the_path_of_one_brick_and_change_that_of_another() {
    let cluster = EditableCluster::new(TWO_SETS);
    cluster.reinstall("node02");
    cluster.write_spec(&TWO_SETS.replace("node02:/b/b/2", "node02:/b/b/new"));
    let output = cluster.replace(0, "node02");
    assert!(
        output.contains("fill brick /b/a/1 on node02") && output.contains("fill brick /b/b/new on node02"),
        "{output}"
    );
    cluster.bricklayer(0, &["plan"]);
}

#[test]
fn changing_a_brick_path_moves_nothing_and_suggests_node_replace() {
    let cluster = EditableCluster::new(TWO_SETS);
    cluster.write_spec(&with_moved_bricks(TWO_SETS));
    let spec = cluster.spec_path();
    let replaces = format!(
        "run `bricklayer node replace node02 --state-dir {} {}`",
        cluster.folder.path().display(),
        spec.display()
    );
    let moves = |code: i32, args: &[&str]| {
        let output = cluster.bricklayer(code, args);
        assert!(
            output.contains("its bricks on node02 are at other paths: /b/a/1, not /b/a/new; /b/b/2, not /b/b/new"),
            "{output}"
        );
        assert!(output.contains(&replaces), "{output}");
        assert!(!output.contains("create brick directory") && !output.contains("to heal"), "{output}");
    };
    moves(3, &["plan"]);
    moves(3, &["apply", "--yes", "--allow", "disruptive,destructive"]);
    cluster.bricklayer(0, &["simulate", "cut", "node02"]);
    cluster.bricklayer(0, &["simulate", "pass", "60s"]);
    assert!(cluster.bricklayer(3, &["plan"]).contains(&replaces));
    cluster.bricklayer(0, &["simulate", "boot", "node02"]);
    cluster.bricklayer(0, &["simulate", "pass", "60s"]);
    // With the old spec, there is nothing to change.
    cluster.write_spec(TWO_SETS);
    cluster.bricklayer(0, &["plan"]);
}

#[test]
fn node_replace_also_moves_bricks_of_a_healthy_node() {
    let cluster = EditableCluster::new(TWO_SETS);
    cluster.write_spec(&with_moved_bricks(TWO_SETS));
    let output = cluster.replace(0, "node02");
    assert!(output.contains("fill brick /b/a/new on node02"), "{output}");
    cluster.bricklayer(0, &["plan"]);
}

#[test]
fn node_replace_refuses_a_spec_that_also_changes_other_bricks() {
    let cluster = EditableCluster::new(TWO_SETS);
    let refused = |file: String, because: &str| {
        cluster.write_spec(&file);
        let output = cluster.replace(3, "node02");
        assert!(output.contains("fill the bricks on node02") && output.contains(because), "{because}: {output}");
    };
    let elsewhere = with_moved_bricks(TWO_SETS);
    refused(
        elsewhere.replace("node01:/b/a/1", "node01:/b/a/new"),
        "its bricks on node01 and node02 are at other paths",
    );
    refused(TWO_SETS.replace("node01:/b/a/1", "node01:/b/a/new"), "its bricks on node01 are at other paths");
    refused(
        elsewhere.replace("node01:/b/a/1", "node03:/b/a/1"),
        "it has brick node01:/b/a/1, which is not in the spec",
    );
    let swapped = "node02:/b/b/2, node01:/b/a/1, node02:/b/a/1, node03:/b/b/2";
    let swapped = TWO_SETS.replace("node01:/b/a/1, node02:/b/a/1, node02:/b/b/2, node03:/b/b/2", swapped);
    refused(swapped, "its bricks are in another order");
    cluster.write_spec(TWO_SETS);
    cluster.bricklayer(0, &["plan"]);
}
