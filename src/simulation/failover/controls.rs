//! The spec on the nodes: its versions, its copies, and what `watch` on a node may do.

use super::cluster::{Cluster, SMALL, assert_shows, replaced, report_text};
use super::shapes::{BRICK, PAIR};
use crate::features::controls::program::{BINARY, path};
use crate::model::{Intent, NodeBinary, Request, Rotation, SpecCopy, Verdict, VersionName};
use crate::simulation::{harness, node};
use crate::view::{TextStyle, plan_text};

pub const OPTION: &str = "performance.cache-size";

/// A pair in lockstep with controls.
pub fn pair() -> Cluster {
    Cluster::deployed(&format!("{}controls: true\n", PAIR.text()))
}

fn small() -> Cluster {
    Cluster::deployed(&format!("{SMALL}controls: true\n"))
}

fn current(cluster: &Cluster, node: &str) -> VersionName {
    cluster.file(node, &path("current")).unwrap().parse().unwrap()
}

/// The cluster as `watch` on `node` sees it.
pub fn as_watch_on(mut cluster: Cluster, node: &str) -> Cluster {
    cluster.set_spec(&cluster.file(node, &path("spec/bricklayer.yaml")).unwrap());
    cluster.copy = SpecCopy { base: Some(current(&cluster, node)), is_on_node_watch: true, ..harness::laptop() };
    cluster
}

/// Sets an option of the volume in the spec.
pub fn with_option(mut cluster: Cluster, value: &str) -> Cluster {
    cluster.edit("replica: 2", &format!("replica: 2, options: {{{OPTION}: {value}}}"));
    cluster
}

/// The plan of an `apply` without `--allow`.
fn blocked_plan(cluster: &Cluster) -> String {
    let (plan, _) = cluster.observe_with(&Intent { copy: cluster.copy.clone(), ..Intent::default() });
    assert_eq!(plan.ready().count(), 0, "{plan:#?}");
    plan_text::plan(&plan, &plan_text::Caption::default(), TextStyle::plain())
}

fn needs_overwrite(cluster: &Cluster) -> bool {
    let (plan, _) = cluster.observe_with(&Intent { copy: cluster.copy.clone(), ..Intent::default() });
    plan_text::plan(&plan, &plan_text::Caption::default(), TextStyle::plain()).contains("overwrite")
}

#[test]
fn a_copy_that_is_not_based_on_the_latest_version_shows_what_it_undoes_and_changes_nothing() {
    let mut cluster = small();
    let first = current(&cluster, "node01");
    cluster.edit("192.168.7.99", "192.168.7.98");
    assert!(!needs_overwrite(&cluster));
    cluster.copy.base = None;
    assert!(needs_overwrite(&cluster), "nothing is known about this copy");
    cluster.converge();
    cluster.edit("192.168.7.98/24}", "192.168.7.99/24} # edited");
    cluster.copy.base = Some(first);
    let shown = ["not based on version 2-", "192.168.7.98/24} → (removed)", "--allow overwrite", "spec restore"];
    assert_shows(&blocked_plan(&cluster), &shown);
    cluster.converge();
    assert_eq!(current(&cluster, "node02").number, 3);
}

#[test]
fn another_login_is_no_new_version_and_a_missing_key_removes_nothing() {
    let mut cluster = small();
    cluster.edit("transport: simulated", "transport:\n  simulated # mine");
    assert!(cluster.plan().is_empty(), "{}", cluster.plan_text());
    cluster.edit("controls: true\n", "");
    cluster.converge();
    assert!(!cluster.file("node02", &path("spec/bricklayer.yaml")).unwrap().contains("controls"));
    assert!(cluster.file("node02", BINARY).is_some());
}

/// The files of the stored spec and of the controls.
fn stored_files(cluster: &Cluster) -> Vec<String> {
    let is_own = |path: &&String| {
        ["controls", "watch", ".ssh", "/bricklayer/bricklayer", "bin/", "motd"].iter().any(|it| path.contains(it))
    };
    let paths = cluster.change_node("node02", |it| it.files.keys().filter(is_own).cloned().collect::<Vec<_>>());
    paths.iter().map(|it| it.replace(&path(""), "").split('-').next().unwrap().to_owned()).collect()
}

#[test]
fn without_controls_the_nodes_only_store_the_spec_and_a_fresh_checkout_may_change_it() {
    let mut cluster = Cluster::deployed(SMALL);
    cluster.copy.is_written = true;
    assert!(cluster.plan().is_up_to_date() && !cluster.plan().is_empty(), "{}", cluster.plan_text());
    cluster.converge();
    for edit in ["192.168.7.98/24}", "192.168.7.98/24}\ncontrols: true"] {
        cluster.set_spec(&replaced(SMALL, "192.168.7.99/24}", edit));
        cluster.copy.base = None;
        assert!(!needs_overwrite(&cluster));
        if !edit.contains("controls") {
            cluster.converge();
            assert_eq!(stored_files(&cluster), ["format", "versions/1", "versions/2"]);
        }
    }
}

#[test]
fn a_spec_with_volumes_alone_shares_its_nodes_with_a_cluster_whichever_comes_first() {
    let guest = "apiVersion: bricklayer/v1\ncluster: guest\ntransport: simulated\nnodes: {node01: {}, node02: {}}\n";
    let mut cluster = Cluster::blank(SMALL);
    cluster.copy.is_written = true;
    for text in [guest, SMALL, guest] {
        cluster.set_spec(text);
        cluster.converge();
    }
    assert_eq!(stored_files(&cluster), ["format", "versions/1", "versions/2"]);
}

#[test]
fn an_edit_on_each_side_is_kept_on_both_nodes_until_a_user_merges_them() {
    let cluster = small();
    for (side, other) in [("node01", "node02"), ("node02", "node01")] {
        let mut edited = cluster.clone();
        edited.edit("controls: true\n", &format!("controls: true # edited on {side}\n"));
        edited.sim.world().cut_power(&node(other), None);
        assert_ne!(edited.apply().done.len(), 0);
        let files = edited.change_node(side, |it| it.files.clone());
        cluster.change_node(side, |it| it.files = files);
    }
    let watch = as_watch_on(cluster, "node02");
    assert!(watch.apply().done.iter().all(|it| it.id.0.starts_with("spec/")));
    let edits = ["node01", "node02"].map(|it| current(&watch, it));
    for (version, node) in edits.iter().flat_map(|it| [(it, "node01"), (it, "node02")]) {
        assert!(watch.file(node, &path(&format!("versions/{version}"))).is_some(), "{version} on {node}");
    }
    assert_shows(&watch.status_text(), &["were stored independently", "--allow overwrite"]);
    let mut operator = watch;
    operator.copy.is_on_node_watch = false;
    operator.edit("edited on node02", "both edits");
    operator.copy.base = Some(current(&operator, "node02"));
    assert_shows(&blocked_plan(&operator), &["edited on node01"]);
    operator.converge();
    assert_eq!(current(&operator, "node01").number, 3);
}

#[test]
fn watch_corrects_drift_after_the_other_node_is_fenced_and_brings_it_up_to_date_later() {
    let mut cluster = pair();
    let behind = cluster.change_node("node02", |it| it.files.clone());
    cluster = with_option(cluster, "64MB");
    cluster.converge();
    cluster.change_node("node02", |it| it.files = behind);
    let watch = as_watch_on(cluster, "node01");
    watch.converge();
    assert_eq!(current(&watch, "node02").number, 2);

    watch.sim.world().cut_power(&node("node02"), None);
    for _ in 0..90 {
        watch.pass(1);
        watch.sim.world().cancel_boot(&node("node02"));
    }
    watch.sim.world().kill_brick(&node("node01"), BRICK);
    let is_online = || watch.status().bricks[0].pid.is_some();
    assert!(!is_online());
    let report = watch.apply();
    assert!(is_online(), "{}", report_text(&report));
}

#[test]
fn watch_does_not_act_with_a_version_that_the_cib_has_outdated_or_with_another_binary() {
    let mut cluster = pair();
    let behind = ["node01", "node02"].map(|name| cluster.change_node(name, |it| it.files.clone()));
    cluster = with_option(cluster, "64MB");
    cluster.converge();
    let mut other_build = as_watch_on(cluster.clone(), "node01");
    for (name, files) in ["node01", "node02"].into_iter().zip(behind) {
        cluster.change_node(name, |it| it.files = files);
    }
    assert_shows(&blocked_plan(&as_watch_on(cluster, "node02")), &["is on no node that answers"]);

    let file = path(&format!("versions/{}", current(&other_build, "node01")));
    let line = replaced(
        &other_build.file("node01", &file).unwrap(),
        &format!("{}\t{}", crate::model::RELEASE, crate::model::BUILD),
        "99.0.0\tf00",
    );
    other_build.change_nodes(|it| it.put(&file, &line, "600"));
    other_build.run("node01", &format!("gluster --mode=script volume set data {OPTION} 16MB"));
    assert_shows(&blocked_plan(&other_build), &["another bricklayer (99.0.0)"]);
    other_build.copy.is_on_node_watch = false;
    assert_shows(&blocked_plan(&other_build), &["goes back from bricklayer 99.0.0"]);
}

#[test]
fn nodes_with_another_processor_get_the_spec_and_the_runbook() {
    let mut cluster = Cluster::blank(&format!("{SMALL}controls: true\n"));
    cluster.copy.binary = NodeBinary::File { path: "b".into(), id: "1".to_owned(), machine: Some("aarch64") };
    cluster.copy.runbook = Some("# Runbook\n".into());
    cluster.converge();
    assert_shows(
        &cluster.plan_text(),
        &["its processor is x86_64, and the binary is for aarch64", "controls: {binary:"],
    );
    assert!(["spec/bricklayer.yaml", "runbook.md"].iter().all(|it| cluster.file("node02", &path(it)).is_some()));
    assert_eq!(cluster.file("node02", BINARY), None);
}

#[test]
fn a_rotation_replaces_each_key_and_a_retired_node_loses_its_login() {
    let mut cluster = Cluster::deployed(&format!("{}controls: true\n", super::cluster::with_three_nodes()));
    let trusted = |cluster: &Cluster| cluster.file("node01", "/root/.ssh/authorized_keys").unwrap();
    let old = cluster.file("node02", &path("key")).unwrap();
    assert!(trusted(&cluster).contains(&old));
    let mut outdated = cluster.clone();
    outdated.edit("controls: true", "controls: true # an old copy");
    assert_shows(&report_text(&outdated.request(Request::Rotate(Rotation::Ssh))), &["differs from the stored one"]);
    assert_eq!(cluster.request(Request::Rotate(Rotation::Ssh)).verdict, Verdict::UpToDate);
    let (new, lines) = (cluster.file("node02", &path("key")).unwrap(), trusted(&cluster));
    assert!(lines.contains(&new) && !lines.contains(&old) && lines.lines().count() == 2, "{lines}");
    assert!(cluster.plan().is_empty(), "{}", cluster.plan_text());

    cluster.edit("node03: {id: 3}", "node03: {state: absent}");
    cluster.converge();
    assert!(!trusted(&cluster).contains("node03"));
    assert!(
        cluster.change_node("node03", |it| it
            .files
            .keys()
            .all(|path| !path.contains("controls") && !path.contains(".ssh")))
    );
}

#[test]
fn a_replaced_node_gets_the_spec_with_its_new_brick() {
    let mut cluster = pair();
    cluster.sim.world().reinstall(&node("node02"));
    cluster.sim.world().give_storage(&node("node02"), "/dev/vdb", "/bricks/data");
    cluster.pass(60);
    cluster.edit(&format!("node02:{BRICK}"), "node02:/bricks/data/new");
    let report = cluster.request(Request::Replace(node("node02")));
    assert_eq!(report.verdict, Verdict::UpToDate, "{}", report_text(&report));
    for name in ["node01", "node02"] {
        assert_shows(&cluster.file(name, &path("spec/bricklayer.yaml")).unwrap(), &["/bricks/data/new"]);
    }
}

#[test]
fn false_leaves_only_the_spec_and_the_removal_of_the_cluster_leaves_nothing() {
    let off = ("controls: true", "controls: false", &["format", "versions/1", "versions/2"][..]);
    for (from, to, left) in [off, ("cluster: test\n", "cluster: test\nstate: absent\n", &[])] {
        let mut cluster = small();
        cluster.edit(from, to);
        blocked_plan(&cluster);
        cluster.converge();
        assert_eq!(stored_files(&cluster), left);
    }
}

#[test]
fn the_spec_of_another_cluster_is_refused() {
    for mut cluster in [Cluster::deployed(SMALL), small()] {
        cluster.edit("cluster: test", "cluster: other");
        cluster.assert_refused(&["these nodes belong to cluster test", "import --out test.yaml --live node01"]);
    }
}
