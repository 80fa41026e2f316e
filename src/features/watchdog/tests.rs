//! Checks how bricklayer sets up, changes and removes watchdog fencing.

use crate::desired::Spec;
use crate::model::{Allow, Health, NodeFailure};
use crate::simulation::lockstep::{apply_approved, deploy, describe, plan, simulate, status};
use crate::simulation::{cluster_gen, node};
use crate::transport::simulated::Simulated;

const THREE_NODES: &str = "nodes: {node01: {id: 1}, node02: {id: 2}, node03: {id: 3}}";
const WITH_VOTE: &str = "nodes: {node01: {id: 1}, node02: {id: 2}}\nquorumDevice: {host: qd1, tls: off}";
const CONTROLLERS: &str = "fenceDevices: {bmc: {agent: fence_ipmilan, options: {username: fence}, perNode: \
                           {node01: {ip: 10.9.0.1}, node02: {ip: 10.9.0.2}, node03: {ip: 10.9.0.3}}}}";
const SERVICE: &str = "\
volumes: {data: {replica: 2, bricks: [node01:/bricks/data/brick, node02:/bricks/data/brick]}}
mounts: {data: {volume: data, path: /data}}
failoverDomains: {copies: {restricted: true, nodes: {node01: 1, node02: 1}}}
services: {db: {failoverDomain: copies, resources: [{ip: {address: 192.168.7.99/24}}, {mount: data}]}}";

fn load(lines: &[&str]) -> crate::spec::LoadedSpec {
    let text =
        format!("apiVersion: bricklayer/v1\ncluster: test\ntransport: simulated\n{SERVICE}\n{}", lines.join("\n"));
    crate::spec::from_bytes("test.yaml", text.into())
}

fn spec(lines: &[&str]) -> Spec {
    let loaded = load(lines);
    loaded.spec.unwrap_or_else(|| panic!("{:?}", loaded.findings))
}

fn owner(sim: &Simulated) -> Option<String> {
    let world = sim.world();
    world.nodes.iter().find(|(_, node)| node.resources.contains_key("db-ip")).map(|(name, _)| name.to_string())
}

fn cib(sim: &Simulated) -> String {
    sim.by_hand(&node("node01"), "cibadmin", &["--query"]).stdout
}

/// No node was reset, and Pacemaker has shut down on none.
#[track_caller]
fn change(sim: &Simulated, spec: &Spec) {
    let boots = || sim.world().nodes.values().map(|node| node.booted_ms).collect::<Vec<_>>();
    let before = boots();
    apply_approved(sim, spec, &Allow::all());
    sim.world().advance(60_000);
    assert_eq!((boots(), describe(&plan(sim, spec, None))), (before, String::new()));
}

#[track_caller]
fn assert_survives_pulled_plug(sim: &Simulated, spec: &Spec) {
    sim.world().advance(30_000);
    let status = status(sim, spec);
    assert_eq!(status.health, Health::Healthy, "{status:#?}");
    let failover = &status.manager.unwrap().failover;
    assert!(failover[0].covers.contains(&NodeFailure::PulledPlug), "{failover:?}");
    let copy = simulate(sim.world().clone());
    let active = owner(&copy).unwrap();
    copy.world().pull_plug(&node(&active));
    copy.world().advance(150_000);
    assert!(owner(&copy).is_some_and(|owner| owner != active));
}

#[test]
fn a_watchdog_survives_a_pulled_plug_alone_and_as_the_last_level() {
    for lines in [[THREE_NODES, ""], [WITH_VOTE, ""], [THREE_NODES, CONTROLLERS]] {
        let spec = spec(&[lines[0], lines[1], "watchdog: {}"]);
        assert_survives_pulled_plug(&deploy(&spec), &spec);
    }
}

#[test]
fn a_node_that_is_cut_off_is_reset_before_another_one_starts_its_service() {
    let sim = deploy(&spec(&[THREE_NODES, "watchdog: {}"]));
    sim.world().advance(30_000);
    let active = node(&owner(&sim).unwrap());
    for other in ["node01", "node02", "node03"].map(node).into_iter().filter(|other| *other != active) {
        sim.world().cut_link(&active, &other, None);
    }
    let began = sim.world().clock_ms;
    while owner(&sim).is_none_or(|owner| owner == active.as_str()) {
        sim.world().advance(500);
        assert!(sim.world().clock_ms < began + 60_000, "no failover");
    }
    let world = sim.world();
    assert!(!world.nodes[&active].is_on() || world.nodes[&active].booted_ms > began);
}

#[test]
fn a_node_that_would_boot_without_sbd_is_reported_and_corrected() {
    let spec = spec(&[THREE_NODES, "watchdog: {}"]);
    let sim = deploy(&spec);
    sim.by_hand(&node("node02"), "systemctl", &["disable", "sbd.service"]);
    let reported = status(&sim, &spec);
    assert_eq!(reported.health, Health::Degraded);
    assert!(format!("{reported:?}").contains("node02 does not start sbd at boot"), "{reported:#?}");
    change(&sim, &spec);
    assert_survives_pulled_plug(&sim, &spec);
}

#[test]
#[ignore = "a slow variation; `tests/gate` runs it"]
fn a_running_cluster_gets_changes_and_loses_a_watchdog() {
    let sim = deploy(&spec(&[THREE_NODES, CONTROLLERS]));
    for (line, wait) in [("watchdog: {}", "10s"), ("watchdog: {timeout: 20s}", "40s"), ("watchdog: {}", "10s")] {
        let spec = spec(&[THREE_NODES, CONTROLLERS, line]);
        assert!(describe(&plan(&sim, &spec, None)).contains("restart Corosync, Pacemaker and sbd on node03"));
        change(&sim, &spec);
        assert!(cib(&sim).contains(&format!(r#"name="stonith-watchdog-timeout" value="{wait}""#)));
        assert_survives_pulled_plug(&sim, &spec);
    }
    let omitted = plan(&sim, &spec(&[THREE_NODES, CONTROLLERS]), None);
    assert_eq!(describe(&omitted), "");
    assert!(omitted.findings.iter().any(|finding| finding.message.contains("watchdog is no longer in the spec")));

    change(&sim, &spec(&[THREE_NODES, CONTROLLERS, "watchdog: {state: absent}"]));
    assert!(!cib(&sim).contains("stonith-watchdog-timeout") && !cib(&sim).contains("fencing-level"));
    assert!(sim.world().nodes.values().all(|node| node.sbd.is_none()));
}

#[test]
fn what_would_reset_a_healthy_node_or_none_is_refused_before_the_first_change() {
    let with_vote = spec(&[WITH_VOTE, "watchdog: {}"]);
    let mut world = cluster_gen::blank([&with_vote]);
    world.node_mut(&node("node02")).lacks_watchdog = true;
    assert!(describe(&plan(&simulate(world), &with_vote, None)).ends_with(": node02 has no /dev/watchdog"));

    let two_nodes = WITH_VOTE.replace("host: qd1", "state: absent");
    let devices = CONTROLLERS.replace(", node03: {ip: 10.9.0.3}", "");
    let both_removed = spec(&[&two_nodes, &devices, "watchdog: {state: absent}"]);
    let steps = describe(&plan(&deploy(&with_vote), &both_removed, None));
    assert!(steps.ends_with("resets a healthy node if the cluster has only two votes"), "{steps}");

    let short = CONTROLLERS.replace("username: fence", "username: fence, pcmk_reboot_timeout: 20s");
    let invalid = [
        ([two_nodes.as_str(), "watchdog: {}", ""], "watchdog-votes"),
        ([WITH_VOTE, "watchdog: {timeout: 10s}", ""], "watchdog-timeout"),
        ([THREE_NODES, "watchdog: {device: /dev/null}", ""], "watchdog-device"),
        ([THREE_NODES, "watchdog: {perNode: {node01: {device: /dev/null}}}", ""], "watchdog-device"),
        ([THREE_NODES, "watchdog: {perNode: {node09: {}}}", ""], "unknown-node"),
        ([THREE_NODES, "watchdog: {}", &short], "watchdog-timeout"),
    ];
    for (lines, code) in invalid {
        let loaded = load(&lines);
        assert!(loaded.spec.is_none() && format!("{:?}", loaded.findings).contains(code), "{lines:?}");
    }
}

#[test]
fn each_node_gets_its_own_module_and_device() {
    let own = "watchdog: {module: iTCO_wdt, perNode: {node02: {module: softdog}, node03: {device: /dev/watchdog1}}}";
    let (mistyped, spec) = (spec(&[THREE_NODES, "watchdog: {module: softdgo}"]), spec(&[THREE_NODES, own]));
    let sim = simulate(cluster_gen::blank([&spec]));
    sim.world().node_mut(&node("node02")).lacks_watchdog = true;
    assert!(describe(&plan(&sim, &mistyped, None)).ends_with("no kernel module softdgo on node03"));
    change(&sim, &spec);
    assert!(sim.by_hand(&node("node03"), "cat", &["/etc/default/sbd"]).stdout.contains("=/dev/watchdog1"));

    sim.world().node_mut(&node("node01")).files.remove("/etc/systemd/system/sbd.service.d/bricklayer.conf");
    assert!(format!("{:?}", status(&sim, &spec)).contains("no kernel module iTCO_wdt"));
    assert!(!describe(&plan(&sim, &spec, None)).contains("restart"));
    change(&sim, &spec);
    assert_survives_pulled_plug(&sim, &spec);
}

#[test]
fn a_mistake_in_the_section_is_one_error() {
    for line in ["watchdog: {driver: softdog}", "watchdog: {module: 'a b'}", "watchdog: true", "wachdog: {}"] {
        let findings = format!("{:?}", load(&[THREE_NODES, line]).findings);
        assert_eq!(findings.matches("severity: Error").count(), 1, "{findings}");
    }
}
