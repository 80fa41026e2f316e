//! Judges the commands of the operator independently of the planner: how risky each is, and whether it was safe to run.

use std::collections::BTreeMap;

use crate::desired::resources::mount::LOCKSTEP_AGENT;
use crate::features::lockstep::program as lockstep;
use crate::model::{Command, Risk, Stdin};
use crate::transport::simulated::{Active, Directory, Machine, World};

const SAFE_PROGRAMS: &[&str] = &[
    "install-packages",
    "install-node-agent",
    "install-runtime",
    // It refuses to run on a node that is already in a pool.
    "adopt-peer",
    // It refuses to run beside glusterd.
    "rewrite-store",
    "remove-verify",
    "release-hold",
    "hold-daemons",
    "heal-now",
    "start-glusterd",
    "listen-on-ipv6",
    "make-brick",
    "make-logs",
    "release-brick",
    "write-hosts",
    "write-file",
    "remove-file",
    "write-config",
    "write-secret",
    "write-cib-secret",
    "set-key",
    "make-authkey",
    "rotate-authkey",
    "make-authority",
    "add-authority",
    "keep-authorities",
    "make-certificate",
    "switch-tls",
    "remove-tls",
    "remove-notify",
    "remove-witness",
    "witness-client",
    "witness-server",
    "store-spec",
    "install-binary",
    "link-command",
    "make-login",
    "use-next-key",
    "trust-nodes",
    "make-password",
    "remove-controls",
    "seed-cib",
    "make-mount-point",
    "make-database",
    "record-libc",
    // It refuses to change the side that has the files of the service.
    "/usr/local/lib/bricklayer/image",
    "sync-shards",
    "unsync-shards",
    "convert-database",
    "drop-nfs-option",
    "set-role-password",
    "mark-roles",
    "lock-role",
    "set-database-owner",
    "make-extension",
    "set-readers",
];

/// Classifies a command's risk from the simulated cluster's actual state, independently of the plan.
pub fn risk_of(world: &World, node: &Machine, command: &Command) -> Risk {
    let args: Vec<&str> = command.args.iter().map(String::as_str).collect();
    match (command.program.name(), args.as_slice()) {
        // Only a mount with the lockstep agent depends on the daemon.
        (lockstep::SCRIPT_FILE, ["remove", _]) if !has_lockstep_mount(world) => Risk::Safe,
        ("systemctl", ["disable", "--now", .., unit]) if unit.contains("-lockstep-") && !has_lockstep_mount(world) => {
            Risk::Safe
        }
        // They only move files, and remove no brick.
        ("gluster", [_, _, "volume", "remove-brick", .., "start" | "stop"]) => Risk::Safe,
        // `corosync-cmapctl` cancels `wait_for_all`, so a node that is still running could write, too.
        (
            "format-device"
            | "delete-brick"
            | "remove-leftovers"
            | "corosync-cmapctl"
            | "go-on-alone"
            | lockstep::SCRIPT_FILE,
            _,
        )
        | (
            "gluster",
            [_, _, "volume", "delete" | "remove-brick" | "reset-brick" | "replace-brick", ..]
            | [_, _, "volume", "reset", _],
        ) => Risk::Destructive,
        ("replace-mount", _) if replaces_active_mount(world, node, command) => Risk::Disruptive,
        // These restart glusterd, which ends the bricks.
        ("listen-on-ipv6" | "switch-tls", _) if world.nodes[node].processes().next().is_some() => Risk::Disruptive,
        // If the new configuration requires more votes than there are, the partition loses quorum and stops all
        // services.
        ("corosync-cfgtool", ["-R"]) if simulator::would_lose_quorum(world, node) => Risk::Disruptive,
        ("push-cib", _) => match &command.stdin {
            Stdin::Text(configuration) if simulator::would_disturb(world, node, configuration) => Risk::Disruptive,
            _ => Risk::Safe,
        },
        ("crm_node", [.., name]) if simulator::runs_pacemaker(world, &Machine::from(*name)) => Risk::Disruptive,
        ("gluster", [_, _, "volume", "stop", ..])
        | (
            "run-update" | "reboot-node" | "stonith_admin" | "stop-gluster" | "retire-node" | "retire-backups"
            | "remove-mount" | "remove-traces" | "raise-op-version" | "restart-program",
            _,
        )
        | ("sbd", ["restart"])
        | ("/usr/local/lib/bricklayer/containers", ["update", _] | ["restart", _, _])
        | ("crm_resource", ["--restart", ..])
        | ("crm_attribute", [.., "--update", _]) => Risk::Disruptive,
        ("systemctl", ["disable", "--now", "--", units @ ..] | ["disable", "--now", units @ ..])
            if !units.iter().any(|unit| is_active(world, node, unit)) =>
        {
            Risk::Safe
        }
        ("systemctl", ["disable", "sbd.service"])
        | ("/usr/local/lib/bricklayer/backup", [_, "configure" | "create"] | [_, "start", _, "stage", _])
        | ("/usr/local/lib/bricklayer/verify", ["schedule", ..])
        | ("/usr/local/lib/bricklayer/plug", ["prepare"])
        | ("sbd", ["configure" | "load" | "find", ..]) => Risk::Safe,
        ("systemctl", [verb, ..]) if ["stop", "restart", "disable", "kill"].contains(verb) => Risk::Disruptive,
        (
            "gluster"
            | "replace-mount"
            | "systemctl"
            | "crm_resource"
            | "crm_attribute"
            | "corosync-cfgtool"
            | "crm_node"
            | "runuser"
            | "usermod"
            | "make-account"
            | "make-mariadb"
            | "control-mariadb"
            | "pull-container-image"
            | "change-program-file"
            | "reload-program",
            _,
        ) => Risk::Safe,
        (name, _) => {
            assert!(SAFE_PROGRAMS.contains(&name), "add the risk of `{name}` to this function");
            Risk::Safe
        }
    }
}

fn has_lockstep_mount(world: &World) -> bool {
    let mut resources = world.nodes.values().flat_map(|node| node.resources.values());
    resources.any(|it| it.agent == LOCKSTEP_AGENT.1 || it.parameters.get("lockstep").is_some_and(|it| it == "true"))
}

fn is_active(world: &World, node: &Machine, unit: &str) -> bool {
    world.nodes[node].units.get(unit).is_some_and(|unit| unit.active == Active::Active)
}

/// Reports a state that must never occur: a resource that runs on two nodes, or a database whose data directory is not
/// on a volume.
pub fn unsafe_state(world: &World) -> Option<String> {
    let mut running_on: BTreeMap<&str, &Machine> = BTreeMap::new();
    for (name, node) in world.nodes.iter().filter(|(_, node)| node.is_on()) {
        for (id, resource) in &node.resources {
            if !["IPaddr2", "Filesystem", "lockstep", "image", "pgsql"].contains(&resource.agent.as_str()) {
                continue;
            }
            if let Some(other) = running_on.insert(id, name) {
                return Some(format!("{id} runs on both {other} and {name}"));
            }
            let data_directory = resource.parameters.get("pgdata");
            if let Some(path) = data_directory.filter(|path| node.is_on_root(path)) {
                return Some(format!("{id} on {name} uses {path}, which is not on a volume"));
            }
        }
    }
    None
}

/// Whether this call of the script `replace-mount` targets a path that is mounted on the simulated node.
fn replaces_active_mount(world: &World, node: &Machine, command: &Command) -> bool {
    let Stdin::Text(unit) = &command.stdin else { return false };
    let path = unit.lines().find_map(|line| line.strip_prefix("Where="));
    path.is_some_and(|path| world.nodes[node].mounts.contains_key(path))
}

/// Why `command` is unsafe in the simulated cluster, by the rules that apply even after unobservable faults.
pub fn always_wrong(world: &World, node: &Machine, command: &Command) -> Option<String> {
    let args: Vec<&str> = command.args.iter().map(String::as_str).collect();
    match (command.program.name(), args.as_slice()) {
        ("make-brick", [path, _]) => {
            let uuid = &world.nodes[node].glusterd.uuid;
            let is_same_brick =
                |brick: &&crate::transport::simulated::BrickRef| brick.uuid == *uuid && brick.path == **path;
            let volumes = world.nodes.values().flat_map(|node| &node.glusterd.volumes);
            let volume = volumes.into_iter().find(|volume| volume.bricks.iter().any(|brick| is_same_brick(&brick)))?;
            Some(format!("{path} is a missing brick of volume {}; an empty directory must not replace it", volume.name))
        }
        _ => None,
    }
}

/// Why `command` is unsafe in the simulated cluster, by the rules that apply only without unobservable faults.
pub fn wrong_without_faults(world: &World, command: &Command) -> Option<String> {
    let args: Vec<&str> = command.args.iter().map(String::as_str).collect();
    match (command.program.name(), args.as_slice()) {
        ("gluster", [_, _, "volume", "add-brick", name, ..]) => stale_replica(world, name),
        ("gluster", [_, _, "volume", "stop" | "delete", name, ..]) => {
            let is_volume = |source: &str| source.rsplit_once(":/").is_some_and(|(_, volume)| volume == *name);
            let (client, _) =
                world.nodes.iter().find(|(_, n)| n.is_on() && n.mounts.values().any(|m| is_volume(&m.source)))?;
            Some(format!("volume {name} is mounted on {client}"))
        }
        _ => None,
    }
}

/// Reports a brick of a replicated volume that is stale or offline.
fn stale_replica(world: &World, name: &str) -> Option<String> {
    let volume = world.volume(name).filter(|volume| volume.set_size() > 1)?;
    volume.bricks.iter().find_map(|brick| {
        let Some((node, Directory { blames, split_brain, process, .. })) = world.brick(&brick.uuid, &brick.path) else {
            return Some(format!("brick {}:{} does not exist", brick.host, brick.path));
        };
        let is_healthy = blames.is_empty() && *split_brain == 0 && process.is_some() && world.nodes[node].is_on();
        (!is_healthy).then(|| {
            format!(
                "not every replica of volume {name} is online and up to date: {node}:{} lists {blames:?}",
                brick.path
            )
        })
    })
}

/// The number of files in each directory on each simulated disk.
pub fn file_counts(world: &World) -> BTreeMap<String, u64> {
    let mut counts = BTreeMap::new();
    for (name, node) in &world.nodes {
        let devices = node.devices.iter().filter_map(|(device, disk)| Some((device.as_str(), disk.as_ref()?)));
        for (device, disk) in devices.chain([("root", &node.root)]) {
            counts.extend(disk.directories.iter().map(|(path, d)| (format!("{name} {device} {path}"), d.files)));
        }
    }
    counts
}

/// The command with its node. `gluster` commands are shown without the node, because any node of the pool can run them.
pub fn describe(node: &Machine, command: &Command) -> String {
    if ["gluster", "heal-now"].contains(&command.program.name()) {
        command.to_string()
    } else {
        format!("{node}: {command}")
    }
}
