//! The runbook: the commands for disaster recovery without bricklayer. They follow from the spec alone.
//!
//! If a command of bricklayer does the same, the runbook has the commands that it runs on the nodes.

use std::collections::BTreeSet;

use super::roles::ReportRoles;
use crate::desired::database::DatabaseFiles;
use crate::desired::heal_gates::brick_parameter;
use crate::desired::roles::Lockstep;
use crate::desired::{Brick, QuorumDevice, Service, Spec, Volume, VolumeState, ipv6, lockstep, pacemaker_ids};
use crate::model::{Chapter, Command, Instruction, NodeName, Runbook, ServiceName, VolumeName};
use crate::report::roles::LockstepRunbook;
use crate::tools::{corosync, gluster, heal_gate, node, pacemaker};

pub(crate) const ANY: &str = "any node";

#[must_use]
pub fn runbook(spec: &Spec) -> Runbook {
    let mut chapters = vec![overview(spec)];
    chapters.extend(replicated_volumes(spec).map(|(name, volume)| heal_volume(spec, name, volume)));
    chapters.extend(replace_node(spec));
    if spec.has_manager() {
        chapters.push(drain_node(spec));
        chapters.push(return_node(spec));
        chapters.push(confirm_lost_node(spec));
        chapters.extend(spec.quorum_device.as_ref().map(restore_vote));
        for (name, service) in spec.present_services() {
            chapters.push(control_service(name));
            chapters.extend(recover_service(spec, name, service));
            chapters.extend(Lockstep.recover(spec, name, service));
            chapters.push(run_without_pacemaker(spec, name, service));
        }
    }
    chapters.extend(ReportRoles::get().chapters.iter().flat_map(|feature| feature.chapters(spec)));
    Runbook { cluster: spec.cluster.clone(), chapters }
}

fn replicated_volumes(spec: &Spec) -> impl Iterator<Item = (&VolumeName, &Volume)> {
    let is_replicated = |volume: &Volume| volume.state == VolumeState::Started && volume.is_redundant();
    spec.volumes.iter().filter(move |(_, volume)| is_replicated(volume))
}

pub(crate) fn step(says: impl Into<String>, on: &str, commands: impl IntoIterator<Item = String>) -> Instruction {
    Instruction { says: says.into(), on: on.to_owned(), commands: commands.into_iter().collect() }
}

/// A command as a person types it, without the options that make the output of `gluster` readable for programs.
pub(crate) fn command_line(command: &Command) -> String {
    command.to_string().replace(" --mode=script", "").replace(" --xml", "")
}

fn each_node(spec: &Spec) -> String {
    spec.nodes.keys().map(NodeName::as_str).collect::<Vec<_>>().join(", ")
}

fn overview(spec: &Spec) -> Chapter {
    let mut steps = vec![step(
        "Show the trusted pool and the process of each brick.",
        ANY,
        ["gluster pool list".to_owned(), "gluster volume status".to_owned()],
    )];
    if spec.has_manager() {
        let commands = ["crm_mon -1rf", "corosync-quorumtool -s", "stonith_admin --history '*'"];
        steps.push(step(
            "Show the members, quorum, services with their failures, and past fencing.",
            ANY,
            commands.map(str::to_owned),
        ));
    }
    for (name, volume) in spec.present_volumes() {
        let Some((verify, first)) = volume.verify_schedule().zip(volume.bricks.first()) else { continue };
        let says = format!(
            "Volume {name} has `verify: {}`. Show the last comparison of its replicas.",
            serde_json::json!(verify)
        );
        steps.push(step(says, first.node.as_str(), [format!("cat /var/lib/bricklayer/verify/{name}/result")]));
    }
    steps.extend(Lockstep.assumptions(spec));
    Chapter { title: "Check the state of the cluster".to_owned(), steps }
}

fn heal_volume(spec: &Spec, name: &VolumeName, volume: &Volume) -> Chapter {
    if volume.uses_lockstep() {
        return Lockstep.resync(name);
    }
    let mut steps = vec![
        step(
            "Show how many entries each brick lists as stale on other replicas. If two replicas list entries for each \
             other, files that changed on both are in split-brain.",
            ANY,
            [format!("gluster volume heal {name} info summary")],
        ),
        step(
            "Start missing brick processes, then the heal. Repeat the first step until all numbers are 0.",
            ANY,
            [command_line(&gluster::start(name.as_str(), true)), command_line(&gluster::heal_now(name.as_str()))],
        ),
        step(
            "List the entries in split-brain, which no heal resolves.",
            ANY,
            [format!("gluster volume heal {name} info split-brain")],
        ),
    ];
    let lists = volume.bricks.iter().map(|brick| format!("ls {}/.glusterfs/indices/xattrop", brick.path));
    let lists: BTreeSet<String> = lists.collect();
    let says = "The same without glusterd: a brick has one file here for each entry that is stale on another replica.";
    steps.push(step(says, "each node with a brick", lists));
    if spec.services.values().any(Service::has_database) {
        let mut commands = age_commands(spec, name, volume);
        if commands.is_empty() {
            let newest = |path| format!("find {path}/* -type f -printf '%T+ %p\\n' | sort | tail");
            commands.extend(volume.bricks.iter().map(|brick| newest(&brick.path)));
        }
        steps.push(step(
            "Never resolve the split-brain of a database file by file: keep one whole replica. Compare how recent the \
             replicas are, then remove the other one as described below.",
            "each node with a brick",
            commands,
        ));
    }
    Chapter { title: format!("Volume {name} is not healed"), steps }
}

/// The commands that show, on each brick, how recent its replica of a database is.
fn age_commands(spec: &Spec, name: &VolumeName, volume: &Volume) -> BTreeSet<String> {
    let mut commands = BTreeSet::new();
    for (_, database) in spec.databases::<dyn DatabaseFiles>() {
        if let Some((mount, below)) = spec.data_mount(database.data_dir()).filter(|(mount, _)| mount.volume == *name) {
            commands
                .extend(volume.bricks.iter().map(|brick| database.age_command(&mount.on_brick(&brick.path, below))));
        }
    }
    commands
}

/// The commands that show how many entries each replicated volume without lockstep has to heal.
fn heal_counts(spec: &Spec) -> Vec<String> {
    let volumes = replicated_volumes(spec).filter(|(_, volume)| !volume.uses_lockstep());
    volumes.map(|(name, _)| format!("gluster volume heal {name} info summary")).collect()
}

/// The steps that check the replicas: `says` with the heal counts, and the records of lockstep volumes if `with_records`.
fn check_replicas(spec: &Spec, says: &str, on: &str, with_records: bool) -> Vec<Instruction> {
    let records: Vec<String> = lockstep::volumes(spec).map(|(name, _)| Lockstep.show_record(name)).collect();
    let counts = heal_counts(spec);
    let of_counts = (records.is_empty() || !counts.is_empty()).then(|| step(says, on, counts));
    let both = "Continue only if both nodes report `both` in the fourth field.";
    of_counts.into_iter().chain((with_records && !records.is_empty()).then(|| step(both, on, records))).collect()
}

fn drain_node(spec: &Spec) -> Chapter {
    let move_away = "Move its services away, and wait until none is left. While the marker file exists, bricklayer \
                     ignores the node.";
    let mark =
        format!("mkdir -p {} && touch {}", node::DRAINED.rsplit_once('/').map_or("", |(at, _)| at), node::DRAINED);
    let stop_text =
        "Stop the cluster on the node first, so that it is not fenced. The last command stops bricks that still run.";
    let stop =
        ["systemctl stop pacemaker corosync", "systemctl stop glusterd", "kill $(cat /run/gluster/vols/*/*.pid)"];
    let standby = [mark, command_line(&pacemaker::standby("NODE", true)), "crm_mon -1r".to_owned()];
    let mut steps = check_replicas(spec, "Continue only if all other replicas are online and up to date.", ANY, true);
    steps.push(step(move_away, "the node", standby));
    steps.extend(check_replicas(spec, "Continue only once nothing is left to heal.", ANY, true));
    steps.push(step(stop_text, "the node", stop.map(str::to_owned)));
    Chapter { title: "Take a node out of service".to_owned(), steps }
}

fn return_node(spec: &Spec) -> Chapter {
    let free = [command_line(&pacemaker::standby("NODE", false)), format!("rm -f {}", node::DRAINED)];
    let mut steps = vec![step("Start its bricks first.", "the node", ["systemctl start glusterd".to_owned()])];
    // A lockstep volume resyncs only after the node has joined.
    steps.extend(check_replicas(spec, "Wait until nothing is left to heal.", "the node", false));
    let vote = if spec.quorum_device.is_some() { " corosync-qdevice" } else { "" };
    steps.push(step("Join the cluster.", "the node", [format!("systemctl start corosync{vote} pacemaker")]));
    steps.push(step("If the node was taken out of service, allow services on it again.", "the node", free));
    Chapter { title: "Bring a node back".to_owned(), steps }
}

/// The runbook chapter on replacing a node that lost its disks: the manual equivalent of `node replace`.
fn replace_node(spec: &Spec) -> Option<Chapter> {
    let node = &replicated_volumes(spec).find_map(|(_, volume)| volume.bricks.last())?.node;
    let bricks =
        replicated_volumes(spec).flat_map(|(name, volume)| volume.bricks.iter().map(move |brick| (name, brick)));
    let all: Vec<_> = bricks.filter(|(_, brick)| brick.node == *node).collect();
    let other = spec.nodes.keys().find(|other| *other != node)?;
    let intro = format!(
        "The new machine has the name of the lost one. The commands are for {node}; adapt them for another node. Find \
         the UUID of the lost node in the pool, and the UUID of {other}."
    );
    let show_uuids = ["gluster pool list", "cat /var/lib/glusterd/glusterd.info"].map(str::to_owned);
    let create_bricks = all.iter().map(|(_, brick)| format!("mkdir -p {}", brick.path));
    let first_start = "systemctl start glusterd && gluster pool list && systemctl stop glusterd".to_owned();
    let set_uuid = "sed -i s/^UUID=.*/UUID=UUID-OF-THE-LOST/ /var/lib/glusterd/glusterd.info".to_owned();
    let peer = spec.storage_of(other);
    let add_peer = format!(
        "printf 'uuid=UUID-OF-THE-OTHER\\nstate=3\\nhostname1={peer}\\n' >/var/lib/glusterd/peers/UUID-OF-THE-OTHER"
    );
    let restart_text = "Start glusterd, and wait until it lists the volumes. Then restart it, because it finds brick \
                        directories only when it starts.";
    let restart = ["systemctl start glusterd", "gluster volume info", "systemctl restart glusterd"].map(str::to_owned);
    let fill =
        all.iter().map(|(name, brick)| command_line(&gluster::reset_brick(name.as_str(), &brick.gluster_name(spec))));
    let mut steps = vec![
        step(intro, other.as_str(), show_uuids),
        step(
            "Create the brick directories on their mounted file systems, and give glusterd the UUID of the lost node.",
            node.as_str(),
            create_bricks.chain(ipv6::manual_setup(&spec.nodes)).chain([first_start, set_uuid, add_peer]),
        ),
        step(restart_text, node.as_str(), restart),
        step(
            "Fill one brick, and wait until it is healed before the next. Then join the cluster as described below.",
            other.as_str(),
            fill,
        ),
    ];
    let parts = [(spec.has_tls(), "TLS"), (spec.watchdog.is_some(), "the watchdog")];
    for (_, part) in parts.into_iter().filter(|(is_used, _)| *is_used) {
        steps.insert(
            1,
            step(format!("Set up {part} as described below. The node cannot join without it."), node.as_str(), []),
        );
    }
    steps.extend(Lockstep.install(spec, node, other));
    if !spec.backups.is_empty() {
        steps.push(step("Before a service moves there, set up its backups as described below.", node.as_str(), []));
    }
    Some(Chapter { title: "Replace a node that has lost its disks".to_owned(), steps })
}

fn confirm_lost_node(spec: &Spec) -> Chapter {
    let cancel_wait = "After a power loss of all nodes, Corosync waits until it has seen every node once. Cancel \
                       this only after you have checked that the missing node has no power. If you have bricklayer, \
                       use its command `cluster recover` instead: it does all of this chapter, and starts each service \
                       from its remaining replica.";
    let confirm = "If a node cannot be fenced, its services do not fail over. Confirm that it is off only after you \
                   have checked that it has no power.";
    Chapter {
        title: "A node is lost for good".to_owned(),
        steps: vec![
            step(cancel_wait, "each node that is left", [command_line(&corosync::stop_waiting())]),
            step(confirm, &format!("one of {}", each_node(spec)), [command_line(&pacemaker::confirm_off("NODE"))]),
        ],
    }
}

fn restore_vote(device: &QuorumDevice) -> Chapter {
    let (host, algorithm, tls) = (device.host.as_str(), device.algorithm.word(), device.tls().word());
    let connect = format!("Connect the nodes to {host}. They use the algorithm {algorithm}, and TLS is {tls}.");
    let steps = vec![
        step(
            "Start its daemon, and list its clients.",
            host,
            ["systemctl start corosync-qnetd", "corosync-qnetd-tool -l"].map(str::to_owned),
        ),
        step(connect, "each node", ["systemctl start corosync-qdevice", "corosync-qdevice-tool -s"].map(str::to_owned)),
    ];
    Chapter { title: "The quorum device does not vote".to_owned(), steps }
}

fn control_service(name: &ServiceName) -> Chapter {
    let set_role = |role: &str| {
        format!("crm_resource --resource {name} --meta --set-parameter target-role --parameter-value {role}")
    };
    Chapter {
        title: format!("Start, stop or move service {name}"),
        steps: vec![
            step("Start or stop the service.", ANY, [set_role("Started"), set_role("Stopped")]),
            step(
                "Clear its failures, so that Pacemaker tries again.",
                ANY,
                [command_line(&pacemaker::cleanup(name.as_str()))],
            ),
            step(
                "Move the service. Once it has moved, clear the constraint, or the service stays bound to that node.",
                ANY,
                [
                    format!("crm_resource --move --resource {name} --node NODE"),
                    format!("crm_resource --clear --resource {name}"),
                ],
            ),
        ],
    }
}

/// The runbook chapter on starting a service from its last replica (as `service recover` does), and re-adding the rest.
fn recover_service(spec: &Spec, name: &ServiceName, service: &Service) -> Option<Chapter> {
    let volumes: Vec<_> = service.volumes(spec).filter(|(_, volume)| volume.may_diverge()).collect();
    let holder = &volumes.first()?.1.bricks.first()?.node;
    let from = holder.as_str();
    let intro = format!(
        "Do this only if all other replicas are lost, because changes that only they have are lost, too. The commands \
         are for {from}; adapt them for another node. First check that the other nodes are off, and confirm it as \
         described above."
    );
    let mut steps = vec![step(intro, from, [])];
    let replicas: Vec<Replicas<'_>> =
        volumes.iter().map(|(name, volume)| Replicas::of(spec, name, volume, holder)).collect();
    for replicas in &replicas {
        let commands = [replicas.remove_lost(), replicas.set_gate(&replicas.left)];
        steps.push(step("Remove the lost replicas from the volume and from the heal gate.", from, commands));
    }
    let open =
        replicas.iter().map(|one| format!("attrd_updater -Q -n {} -N {from}", heal_gate::attribute(one.name.as_str())));
    steps.push(step("The gate opens within seconds: its value becomes 1, and the service starts.", from, open));
    for replicas in &replicas {
        let empty = "Once a lost node is repaired, delete its old brick, because its data is outdated.";
        steps.push(step(empty, "the repaired node", replicas.empty.clone()));
        let commands = [replicas.set_gate(&replicas.all), replicas.add_again()];
        steps.push(step("Add the brick to the volume again. The heal fills it.", from, commands));
    }
    Some(Chapter { title: format!("Start service {name} from its only remaining replica"), steps })
}

/// The surviving and lost bricks of a volume, formatted for the runbook's recovery commands.
struct Replicas<'a> {
    name: &'a VolumeName,
    replica: u32,
    /// The lost bricks as `host:path` arguments for `gluster`.
    lost: Vec<String>,
    /// The commands that empty the directories of the lost bricks.
    empty: Vec<String>,
    /// The surviving bricks, as the `sets` parameter of the heal gate agent, which keeps services off stale replicas.
    left: String,
    all: String,
}

impl<'a> Replicas<'a> {
    fn of(spec: &Spec, name: &'a VolumeName, volume: &'a Volume, from: &NodeName) -> Self {
        let sets = |counts: &dyn Fn(&&Brick) -> bool| {
            let set = |set: &'a [Brick]| set.iter().filter(counts).map(brick_parameter).collect();
            heal_gate::sets(&volume.bricks.chunks(volume.set_size()).map(set).collect::<Vec<_>>())
        };
        let lost = || volume.bricks.iter().filter(|brick| brick.node != *from);
        Self {
            name,
            replica: volume.replica.unwrap_or(2),
            lost: lost().map(|brick| brick.gluster_name(spec)).collect(),
            empty: lost().map(|brick| format!("rm -rf {}", brick.path)).collect(),
            left: sets(&|brick| brick.node == *from),
            all: sets(&|_| true),
        }
    }

    fn remove_lost(&self) -> String {
        command_line(&gluster::remove_bricks(self.name.as_str(), 1, &self.lost))
    }

    fn add_again(&self) -> String {
        let shape = gluster::VolumeShape { replica: self.replica, ..gluster::VolumeShape::default() };
        command_line(&gluster::add_bricks(self.name.as_str(), Some(shape), &self.lost, false))
    }

    fn set_gate(&self, sets: &str) -> String {
        let gate = pacemaker_ids::gate(self.name);
        format!("crm_resource --resource {gate} --set-parameter sets --parameter-value '{sets}'")
    }
}

/// The runbook chapter on starting a service by hand on one node, without Pacemaker.
fn run_without_pacemaker(spec: &Spec, name: &ServiceName, service: &Service) -> Chapter {
    let start = service.resources.iter().filter_map(|resource| resource.settings().manual_start(spec.storage(), name));
    let records: Vec<String> =
        lockstep::volumes_of(spec, service).map(|(name, _)| Lockstep.show_record(name)).collect();
    let both = "Without Pacemaker, a lockstep volume needs both bricks, and nothing resyncs it. Continue only if both \
                nodes report `both` in the fourth field.";
    let check = (!records.is_empty()).then(|| step(both, ANY, records));
    Chapter {
        title: format!("Run service {name} without Pacemaker"),
        steps: check.into_iter().chain([
            step(
                "Disable the cluster on all nodes, so that nothing else starts the service.",
                &each_node(spec),
                ["systemctl disable --now pacemaker corosync".to_owned()],
            ),
            step(
                "Start the service on one node whose replica is up to date. First check that no other node runs it.",
                "that node",
                start,
            ),
        ]).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lockstep_volume_is_neither_healed_by_glusterd_nor_shrunk() {
        let text = commands_for(include_str!("../../specs/lockstep.yaml"));
        assert!(text.contains("/usr/local/lib/bricklayer/lockstep recover data00\n"), "{text}");
        assert!(!text.contains("volume heal") && !text.contains("remove-brick"), "{text}");
    }

    fn commands_for(file: &str) -> String {
        let spec = crate::spec::from_bytes("t.yaml", file.as_bytes().to_vec()).spec.unwrap();
        let chapters = runbook(&spec).chapters;
        let steps = chapters.iter().flat_map(|chapter| &chapter.steps);
        steps.flat_map(|step| &step.commands).fold(String::new(), |text, command| text + command + "\n")
    }

    #[test]
    fn every_recovery_has_its_commands_with_the_names_of_the_spec() {
        let text = commands_for(
            &include_str!("../../specs/postgres-ha.yaml").replace("replica: 2", "replica: 2\n    lockstep: false"),
        );
        for command in [
            "corosync-cmapctl -s quorum.cancel_wait_for_all u8 1\n",
            "stonith_admin --confirm NODE\n",
            "volume remove-brick data00 replica 1 node02m:/glvol00/brick force\n",
            "--resource healgate-data00 --set-parameter sets --parameter-value 'node01:/glvol00/brick'\n",
            "--parameter-value 'node01:/glvol00/brick,node02:/glvol00/brick'\n",
            "volume add-brick data00 replica 2 node02m:/glvol00/brick\n",
            "pg_controldata /glvol00/brick/pgsql\n",
            "mount -t glusterfs -o 'log-level=WARNING,log-file=/var/log/gluster.log' localhost:/data00 /gldata00\n",
            "crm_resource --clear --resource service01\n",
            "gluster volume reset-brick data00 node02m:/glvol00/brick node02m:/glvol00/brick commit force\n",
            "crm_attribute --node NODE --name standby --update on\n",
            "crm_attribute --node NODE --name standby --delete\n",
        ] {
            assert!(text.contains(command), "{command} in\n{text}");
        }
    }

    #[test]
    fn every_brick_is_inspected_and_every_brick_of_a_lost_node_is_replaced() {
        let files = "\nvolumes:\n  files: {replica: 2, bricks: [node02:/files/brick, node01:/files/brick]}\n";
        let spec =
            include_str!("../../tests/specs/quickstart.yaml").replace("replica: 2", "replica: 2\n    lockstep: false");
        let spec = spec.replace("\nvolumes:\n", files);
        let text = commands_for(&spec.replace("node02:/bricks/data/brick", "node02:/other/brick"));
        for command in ["reset-brick files node02:", "reset-brick data node02:", "pg_controldata /other/brick/"] {
            assert!(text.contains(command), "{command} in\n{text}");
        }
    }

    #[test]
    fn the_runbook_omits_what_the_spec_does_not_have() {
        let text = commands_for(include_str!("../../specs/article.yaml"));
        assert!(text.contains("gluster volume heal data00 info summary") && !text.contains("crm_"), "{text}");
        let arbiter = commands_for(include_str!("../../specs/arbiter.yaml"));
        assert!(
            !arbiter.contains("remove-brick"),
            "where clients keep a quorum, no service starts from one replica alone: {arbiter}"
        );
    }
}
