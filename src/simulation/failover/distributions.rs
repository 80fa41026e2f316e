//! Checks distributions and versions of Pacemaker other than those of Debian 12.

use super::cluster::{Cluster, SMALL, assert_shows, without_devices};
use super::shapes::{Fencing, Layout, PAIR, Shape};
use crate::model::{Health, NodeFailure};
use crate::simulation::node;
use crate::tools::node::host::NEEDRESTART_FILE;

fn blank_on(os: &str, family: &str, text: &str) -> Cluster {
    let cluster = Cluster::blank(text);
    cluster.change_nodes(|node| (node.os, node.family) = (os.to_owned(), family.to_owned()));
    cluster
}

#[test]
fn only_an_untested_distribution_gets_a_warning() {
    let plan = blank_on("ubuntu 22.04", "debian", SMALL).plan_text();
    assert_shows(&plan, &["node01 runs ubuntu 22.04, on which bricklayer is untested"]);
    for os in ["debian 12", "debian 13"] {
        assert!(!blank_on(os, "debian", SMALL).plan_text().contains("untested"));
    }
}

#[test]
fn ubuntu_gets_its_own_packages_and_needrestart_leaves_the_cluster_alone() {
    let shape = Shape(Layout::Pair { lockstep: true }, Fencing::ControllerThenSwitch);
    let cluster = blank_on("ubuntu 24.04", "debian", &shape.text());
    cluster.change_nodes(|node| _ = node.packages.insert("needrestart".to_owned(), "3.6-7ubuntu4".to_owned()));
    cluster.converge();
    for package in ["resource-agents-base", "resource-agents-extra", "fence-agents-base", "fence-agents-extra"] {
        assert!(cluster.change_node("node02", |node| node.packages.contains_key(package)), "{package}");
    }
    assert!(cluster.file("node02", NEEDRESTART_FILE).unwrap().contains("|pacemaker|glusterd|"));
    assert_eq!(cluster.node_after(NodeFailure::PulledPlug), Some(node("node02")));
}

#[test]
fn rocky_needs_two_repositories_and_a_mount_option_for_selinux() {
    let mut cluster = blank_on("rocky 9.4", "redhat", &PAIR.text());
    cluster.change_nodes(|node| (node.host.lacks_repositories, node.host.enforces_selinux) = (true, true));
    let option = r#""context=system_u:object_r:postgresql_db_t:s0""#;
    cluster.assert_refused(&["--set-enabled highavailability", "centos-release-gluster11", "SELinux", option]);

    cluster.change_nodes(|node| node.host.lacks_repositories = false);
    cluster.edit("path: /data}", &format!("path: /data, options: [{option}]}}"));
    cluster.converge();
    assert!(cluster.run("node01", "cibadmin -Q").contains(option.trim_matches('"')));
    assert_eq!(cluster.node_after(NodeFailure::Crash), Some(node("node02")));
}

fn upgrade_pacemaker(cluster: &Cluster) {
    cluster.change_nodes(|node| _ = node.packages.insert("pacemaker".to_owned(), "3.0.2-1".to_owned()));
}

#[track_caller]
fn assert_has_only_new_names(cluster: &Cluster, names: &[&str]) {
    let cib = cluster.run("node01", "cibadmin -Q");
    assert!(names.iter().all(|name| cib.contains(name)) && !cib.contains(r#"name="stonith-"#), "{cib}");
    assert!(cluster.plan().is_empty(), "{}", cluster.plan_text());
}

#[test]
fn an_upgrade_to_pacemaker_3_0_2_renames_the_properties() {
    let cluster = PAIR.deployed();
    assert!(!cluster.run("node01", "cibadmin -Q").contains("fencing-enabled"));
    upgrade_pacemaker(&cluster);
    cluster.converge();
    assert_has_only_new_names(&cluster, &["fencing-enabled", "fencing-max-attempts"]);
    assert_eq!(cluster.status().health, Health::Healthy);
}

#[test]
fn a_new_cluster_on_pacemaker_3_0_2_turns_fencing_off_by_the_new_name() {
    let cluster = Cluster::blank(&without_devices("fencing: {none: a test}"));
    for name in ["node01", "node02"] {
        cluster.run(name, "install-packages debian pacemaker");
    }
    upgrade_pacemaker(&cluster);
    cluster.converge();
    assert_has_only_new_names(&cluster, &[r#"name="fencing-enabled" value="false""#]);
}
