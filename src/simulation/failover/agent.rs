//! Checks how the agent gets to the nodes: the order of an upgrade, and nodes with another processor.

use super::cluster::{Cluster, assert_shows, replaced, report_text};
use crate::desired::lockstep::{AGENT_FILE, SCRIPT_FILE};
use crate::model::{Health, NamedAgent, Processor, Stdin, Verdict, Work};
use crate::simulation::node;
use crate::tools::node::runtime::Runtime;
use crate::transport::simulated::Node;

const QUICKSTART: &str = include_str!("../../../tests/specs/quickstart.yaml");
const IMAGE_FILES: [&str; 2] = ["/usr/local/lib/bricklayer/image", "/usr/lib/ocf/resource.d/bricklayer/image"];
/// No machine that runs these tests has it.
const OTHER: &str = if cfg!(target_arch = "riscv64") { "ppc64le" } else { "riscv64" };

fn spec() -> String {
    let text = replaced(QUICKSTART, ", identity_file: /etc/cluster/fence_virsh_key", "");
    replaced(&text, "    path: /data\n", "    path: /data\n    image: {size: 1GiB}\n")
}

fn give_other_processor(node: &mut Node) {
    node.put("/proc/sys/kernel/arch", OTHER, "444");
}

fn lose_agent(node: &mut Node) {
    node.files.retain(|path, _| !path.starts_with(Runtime::Agent.folder()));
}

/// A running cluster with the programs of an earlier release.
fn outdated() -> Cluster {
    let cluster = Cluster::deployed(&spec());
    cluster.change_nodes(|node| {
        lose_agent(node);
        for path in [SCRIPT_FILE, AGENT_FILE, "/run/bricklayer-lockstep-data.version"].iter().chain(&IMAGE_FILES) {
            node.files.get_mut(*path).unwrap().text = "# bricklayer: old\n".to_owned();
        }
    });
    cluster
}

/// Asserts that the step with the summary `later` waits for the one with the summary `earlier`.
#[track_caller]
fn assert_waits(cluster: &Cluster, pairs: &[[String; 2]]) {
    let plan = cluster.plan();
    let find = |summary: &String| {
        let step = plan.steps.iter().map(|it| &it.step).find(|it| it.summary.to_string() == *summary);
        step.unwrap_or_else(|| panic!("{summary} is not in\n{}", cluster.plan_text()))
    };
    for [earlier, later] in pairs {
        assert!(find(earlier).provides.iter().any(|it| find(later).requires.contains(it)), "{earlier}, then {later}");
    }
}

fn daemon(action: &str, name: &str) -> String {
    format!("{action} the lockstep daemon of volume data on {name}")
}

#[test]
fn an_upgrade_goes_from_the_agent_to_the_daemons_and_restarts_the_standby_first() {
    let cluster = outdated();
    let active = cluster.active_node().unwrap();
    let standby = if active == node("node01") { "node02" } else { "node01" };
    let mut pairs = vec![[daemon("restart", standby), daemon("restart", active.as_str())]];
    for name in ["node01", "node02"] {
        let write = |path| format!("write {path} on {name}");
        for [launcher, resource_agent] in [[SCRIPT_FILE, AGENT_FILE], IMAGE_FILES] {
            pairs.extend([[Runtime::Agent.folder(), launcher].map(write), [launcher, resource_agent].map(write)]);
        }
        pairs.push([write(SCRIPT_FILE), daemon("restart", name)]);
    }
    assert_waits(&cluster, &pairs);

    let report = cluster.apply_safe_steps();
    assert_eq!((report.verdict, report.done.len()), (Verdict::UpToDate, 12), "{}", report_text(&report));
    assert_eq!((cluster.active_node(), cluster.status().health), (Some(active), Health::Healthy));
}

#[test]
fn a_daemon_is_not_restarted_while_the_new_one_of_its_peer_is_down() {
    let cluster = Cluster::deployed(&spec());
    cluster.change_node("node01", |node| node.put("/run/bricklayer-lockstep-data.version", "old\n", "644"));
    cluster.run("node02", "systemctl stop bricklayer-lockstep-data.service");
    assert_waits(&cluster, &[[daemon("start", "node02"), daemon("restart", "node01")]]);
    cluster.converge();
}

#[test]
fn a_node_without_a_fitting_build_is_refused_before_the_first_change() {
    for cluster in [Cluster::blank(&spec()), outdated()] {
        cluster.change_node("node02", give_other_processor);
        let hint = format!("`agents: [./bricklayer-agent-{OTHER}]`");
        cluster.assert_refused(&["node02 needs the agent", &hint]);
        assert_shows(&cluster.plan_text(), &["check agents in the spec", &hint]);
        assert_shows(&cluster.status_text(), &["node02"]);
    }
}

#[test]
fn a_named_build_goes_to_the_node_with_its_processor() {
    let mut cluster = outdated();
    cluster.change_node("node02", give_other_processor);
    let named = |path: &str, processor| NamedAgent { path: path.into(), processor };
    cluster.copy.agents =
        vec![named("old", Err("./old cannot be used".to_owned())), named("arm", Ok(Processor(Some("aarch64"))))];
    cluster.assert_refused(&["node02 needs the agent", "./old cannot be used"]);

    cluster.copy.agents.push(named("other", Ok(Processor(Some(OTHER)))));
    let plan = cluster.plan();
    let inputs = plan.steps.iter().filter_map(|it| match &it.step.work {
        Work::Run(run) if run.command.program.name() == "install-node-agent" => Some(run.command.stdin.clone()),
        _ => None,
    });
    assert_eq!(inputs.collect::<Vec<_>>(), [Stdin::Nothing, Stdin::Agent { path: Some("other".into()) }]);
}

#[test]
fn a_node_that_has_the_agent_needs_no_build() {
    let cluster = Cluster::deployed(&spec());
    cluster.change_nodes(give_other_processor);
    assert!(cluster.plan().is_empty(), "{}", cluster.plan_text());
    cluster.change_node("node02", lose_agent);
    assert_shows(&cluster.status_text(), &["degraded", "its lockstep daemon would not start"]);
}
