//! Faults and manual changes that may keep a service from failing over.

use super::cluster::Cluster;
use super::shapes::BRICK;
use crate::desired::fence_ids;
use crate::simulation::seeds::Rng;
use crate::transport::simulated::{Active, FenceMode, Machine};

/// Damages a cluster, mostly on the given node, and returns a description.
type Damage = fn(&mut Rng, &Cluster, &Machine) -> String;

/// Each of these leaves a trace on the nodes. No status can predict a start that fails without a cause.
const DAMAGES: &[Damage] = &[
    break_fence_device,
    change_secret,
    remove_file,
    remove_package,
    remove_unit,
    stop_daemon,
    kill_corosync,
    reject_settings,
    add_constraint,
    fail_start,
    kill_database,
    stop_placement,
    break_brick,
    leave_entries_to_heal,
    lose_quorum_device,
    unplug_interface,
    cut_storage_network,
    cut_power,
];

/// Causes one to three random damages, and returns their descriptions.
pub fn cause(rng: &mut Rng, cluster: &Cluster) -> Vec<String> {
    let nodes: Vec<Machine> = cluster.spec.nodes.keys().map(Machine::from).collect();
    let count = *rng.pick(&[1, 1, 2, 3]);
    let cause_one = |_| {
        let (damage, node, seconds) = (*rng.pick(DAMAGES), rng.pick(&nodes), *rng.pick(&[0, 0, 2, 20, 70]));
        if !cluster.sim.world().nodes[node].is_on() {
            return format!("{node} is still off");
        }
        let description = damage(rng, cluster, node);
        cluster.pass(seconds);
        format!("{node}: {description}, then {seconds} s")
    };
    (0..count).map(cause_one).collect()
}

fn break_fence_device(rng: &mut Rng, cluster: &Cluster, _: &Machine) -> String {
    let devices = cluster.spec.fence_devices.iter();
    let ids: Vec<String> = devices.flat_map(|(name, it)| fence_ids::resource_ids(name, it)).collect();
    if ids.is_empty() {
        return "no fence device".to_owned();
    }
    let (id, mode) = (rng.pick(&ids), *rng.pick(&[FenceMode::Fails, FenceMode::Hangs]));
    cluster.sim.world().fence_modes.insert(id.clone(), mode);
    format!("fence device {id}: {mode:?}")
}

/// A random file of the node whose path contains one of `parts`.
fn pick_file(rng: &mut Rng, cluster: &Cluster, node: &Machine, parts: &[&str]) -> String {
    let world = cluster.sim.world();
    let paths = world.nodes[node].files.keys().filter(|path| parts.iter().any(|part| path.contains(part)));
    let paths: Vec<&String> = paths.filter(|path| !path.starts_with("/run/")).collect();
    paths.get(rng.below(paths.len())).map(|path| (*path).clone()).unwrap_or_default()
}

fn change_secret(rng: &mut Rng, cluster: &Cluster, node: &Machine) -> String {
    let (path, is_kept) = (pick_file(rng, cluster, node, &["/secrets/"]), rng.chance(30));
    cluster.change_node(node.as_str(), |node| {
        if node.files.remove(&path).is_some() && is_kept {
            node.put(&path, "an old secret", "600");
        }
    });
    format!("{} {path}", if is_kept { "changed" } else { "removed" })
}

fn remove_file(rng: &mut Rng, cluster: &Cluster, node: &Machine) -> String {
    let path = pick_file(rng, cluster, node, &["bricklayer", "/etc/corosync/"]);
    cluster.change_node(node.as_str(), |node| node.files.remove(&path));
    format!("removed {path}")
}

fn remove_package(rng: &mut Rng, cluster: &Cluster, node: &Machine) -> String {
    let package =
        *rng.pick(&["fence-agents", "glusterfs-client", "ipmitool", "iputils-arping", "postgresql-15", "snmp"]);
    cluster.change_node(node.as_str(), |node| node.packages.remove(package));
    format!("removed the package {package}")
}

fn remove_unit(_: &mut Rng, cluster: &Cluster, node: &Machine) -> String {
    cluster.change_node(node.as_str(), |node| node.units.remove("nginx.service"));
    "removed nginx.service".to_owned()
}

fn stop_daemon(rng: &mut Rng, cluster: &Cluster, node: &Machine) -> String {
    let units = cluster.sim.world().nodes[node].units.clone();
    let active = units.iter().filter(|(name, unit)| unit.active == Active::Active && name.ends_with(".service"));
    let names: Vec<&String> = active.map(|(name, _)| name).collect();
    let Some(unit) = names.get(rng.below(names.len())) else { return "no daemon runs".to_owned() };
    cluster.sim.by_hand(node, "systemctl", &["stop", unit.as_str()]);
    format!("stopped {unit}")
}

fn kill_corosync(_: &mut Rng, cluster: &Cluster, node: &Machine) -> String {
    simulator::kill_corosync(&mut cluster.sim.world(), node);
    "killed Corosync".to_owned()
}

fn reject_settings(rng: &mut Rng, cluster: &Cluster, node: &Machine) -> String {
    let line = *rng.pick(&["ssl = on", "max_connections = many"]);
    let path = crate::features::postgresql::lookups::settings_file(&crate::simulation::node("db"));
    cluster.change_node(node.as_str(), |node| {
        if let Some(file) = node.files.get_mut(&path) {
            file.text = format!("{}{line}\n", file.text);
        }
    });
    format!("added `{line}` to the settings")
}

fn add_constraint(rng: &mut Rng, cluster: &Cluster, node: &Machine) -> String {
    let (id, resource) = (rng.next(), *rng.pick(&["db", "db-postgresql"]));
    let score = *rng.pick(&["-INFINITY", "-900000", "-50", "INFINITY"]);
    let xml = if rng.chance(70) {
        format!(r#"<rsc_location id="l{id}" rsc="{resource}" node="{node}" score="{score}"/>"#)
    } else {
        let expression = format!(r##"<expression id="e{id}" attribute="#uname" operation="eq" value="{node}"/>"##);
        let rule = format!(r#"<rule id="r{id}" score="{score}">{expression}</rule>"#);
        format!(r#"<rsc_location id="l{id}" rsc="{resource}">{rule}</rsc_location>"#)
    };
    cluster.replace_in_cib("</constraints>", &format!("{xml}</constraints>"));
    format!("added {xml}")
}

/// The cause is fixed afterwards, but the fail count stays.
fn fail_start(_: &mut Rng, cluster: &Cluster, node: &Machine) -> String {
    let id = "db-postgresql";
    cluster.change_node(node.as_str(), |node| node.broken.insert(id.to_owned(), "simulated failure".to_owned()));
    cluster.sim.by_hand(node, "crm_resource", &["--restart", "--resource", id]);
    cluster.pass(30);
    cluster.change_node(node.as_str(), |node| node.broken.clear());
    "restarted the database while it could not start here".to_owned()
}

fn kill_database(_: &mut Rng, cluster: &Cluster, node: &Machine) -> String {
    simulator::kill_resource(&mut cluster.sim.world(), node, "db-postgresql");
    "killed the database".to_owned()
}

fn stop_placement(rng: &mut Rng, cluster: &Cluster, node: &Machine) -> String {
    let name = *rng.pick(&["standby", "standby", "maintenance", "maintenance-mode"]);
    if name == "maintenance-mode" {
        let xml = format!(r#"<nvpair id="p{}" name="{name}" value="true"/>"#, rng.next());
        cluster.replace_in_cib("</cluster_property_set>", &format!("{xml}</cluster_property_set>"));
    } else {
        cluster.sim.by_hand(node, "crm_attribute", &["--node", node.as_str(), "--name", name, "--update", "on"]);
    }
    format!("turned {name} on")
}

fn break_brick(rng: &mut Rng, cluster: &Cluster, node: &Machine) -> String {
    let (mut world, how) = (cluster.sim.world(), *rng.pick(&["is killed", "hangs", "is full"]));
    match how {
        "is killed" => world.kill_brick(node, BRICK),
        "hangs" => world.hang_brick(node, BRICK),
        _ => world.leave_free(node, BRICK, 0),
    }
    format!("the brick {how}")
}

fn leave_entries_to_heal(rng: &mut Rng, cluster: &Cluster, node: &Machine) -> String {
    cluster.sim.world().kill_brick(node, BRICK);
    cluster.pass(10);
    let files = *rng.pick(&[10, 5000]);
    _ = cluster.sim.world().write_files("data", files);
    simulator::start_bricks(&mut cluster.sim.world(), node);
    format!("the brick missed {files} files")
}

fn lose_quorum_device(_: &mut Rng, cluster: &Cluster, _: &Machine) -> String {
    cluster.sim.world().qnetd_off = true;
    "the quorum device is off".to_owned()
}

/// Waits for the next run of the link monitor, which is the only source of `status`.
fn unplug_interface(_: &mut Rng, cluster: &Cluster, node: &Machine) -> String {
    cluster.change_node(node.as_str(), |node| node.unplugged.insert("eth0".to_owned()));
    cluster.pass(15);
    "eth0 has no link".to_owned()
}

/// Waits for glusterd's keepalive, before which no node knows of the cut.
fn cut_storage_network(rng: &mut Rng, cluster: &Cluster, node: &Machine) -> String {
    let others: Vec<Machine> = cluster.spec.nodes.keys().map(Machine::from).filter(|other| other != node).collect();
    let other = rng.pick(&others);
    cluster.sim.world().cut_network(node, other, 1, None);
    cluster.pass(30);
    format!("cut the storage network to {other}")
}

fn cut_power(rng: &mut Rng, cluster: &Cluster, node: &Machine) -> String {
    cluster.sim.world().cut_power(node, None);
    let seconds = *rng.pick(&[0, 15, 60]);
    cluster.pass(seconds);
    format!("cut the power for {seconds} s")
}
