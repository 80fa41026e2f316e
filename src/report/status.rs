//! What `status` shows: the state of nodes, pool, volumes, mounts and services, and why the cluster is not healthy.

use std::collections::BTreeMap;

use super::failover_status::{self, Reasons};
use super::{lockstep_status, pacemaker_status};
use crate::desired::{Brick, MountState, Volume, VolumeState, volume_shape};
use crate::features;
use crate::features::rgmanager::state::Rgmanager;
use crate::model::{
    BrickStatus, Health, Installed, ManagerStatus, MountStatus, Next, NodeName, NodeStatus, Observed, PeerStatus,
    PoolView, Status, VolumeName, VolumePhase, VolumeStatus,
};
use crate::observed::gluster::GlusterState;
use crate::observed::omitted::OmittedObjects;
use crate::observed::pacemaker::is_standby;
use crate::observed::systemd_units::{self, Units};
use crate::observed::{PlanContext, brick_health, drained};
use crate::tools::gluster::{self, PeerState, Pool};
use crate::tools::mount;

/// Builds the report for `bricklayer status` from the query results that planning has collected.
#[must_use]
pub fn status(cx: &PlanContext<'_>) -> Status {
    let OmittedObjects { mut findings, spec, without_lockstep } = OmittedObjects::observed(cx);
    let status = match spec {
        Ok(spec) => {
            let mut status = of_complete_spec(&cx.with_spec(&spec));
            status.notices.extend(lockstep_status::uncovered_volumes(&spec, &without_lockstep));
            status
        }
        Err(conflict) => {
            conflict.warn(&mut findings);
            of_complete_spec(cx)
        }
    };
    Status { omitted: findings.0, ..status }
}

fn of_complete_spec(cx: &PlanContext<'_>) -> Status {
    let gluster = GlusterState::observed(cx);
    let mut status = Status {
        cluster: cx.spec.cluster.clone(),
        health: Health::Healthy,
        because: Vec::new(),
        notices: Vec::new(),
        nodes: systemd_units::by_node(cx).into_iter().map(|(name, units)| node(cx, name, &units)).collect(),
        pool: Vec::new(),
        volumes: Vec::new(),
        bricks: Vec::new(),
        mounts: mounts(cx),
        manager: None,
        omitted: Vec::new(),
    };
    if !cx.spec.volumes.is_empty() {
        let by_uuid = gluster.pool.by_uuid();
        status.pool = cx.spec.nodes.keys().map(|name| pool(cx, &by_uuid, name)).collect();
    }
    for (name, desired) in &cx.spec.volumes {
        if desired.state != VolumeState::Absent {
            let bricks = brick_statuses(cx, &gluster, name, desired);
            status.volumes.push(volume_status(cx, &gluster, name, desired, &bricks));
            status.bricks.extend(bricks);
        }
    }
    add_reasons(cx, &gluster, &mut status);
    status
}

fn node(cx: &PlanContext<'_>, name: &NodeName, units: &Units) -> NodeStatus {
    let seen = cx.node_facts(name);
    let facts = seen.known();
    let version = |package: &str| facts.map(|facts| facts.packages.get(package).cloned());
    NodeStatus {
        name: name.clone(),
        // Only a node that answers can report that it is drained.
        reachable: facts.is_some() || cx.is_drained(name) == Some(true),
        drained: cx.is_drained(name),
        os: facts.map(|facts| facts.os.clone()),
        glusterfs: version(gluster::PACKAGE).map(|found| found.map_or(Installed::Missing, Installed::Version)),
        glusterd: units.known().map(|units| systemd_units::glusterd(units).active()),
    }
}

fn pool(cx: &PlanContext<'_>, by_uuid: &BTreeMap<String, NodeName>, node: &NodeName) -> PoolView {
    let named = |uuid: &String, names: &[String]| {
        let called = |name: &&NodeName| names.iter().any(|by| cx.spec.is_called(name, by));
        let known = by_uuid.get(uuid).or_else(|| cx.spec.nodes.keys().find(called));
        known.map_or_else(|| names.first().cloned().unwrap_or_else(|| uuid.clone()), ToString::to_string)
    };
    let peers = |pool: &Pool| {
        let peer = |(uuid, peer): (&String, &gluster::Peer)| PeerStatus {
            name: named(uuid, &peer.hostnames),
            state: match &peer.state {
                PeerState::InCluster => "Peer in Cluster".to_owned(),
                PeerState::Rejected => "Peer Rejected".to_owned(),
                PeerState::Underway(state) => state.clone(),
            },
            connected: peer.connected,
        };
        pool.peers.iter().map(peer).collect()
    };
    PoolView { node: node.clone(), peers: cx.query(node, &gluster::pool()).known().map(peers) }
}

/// The status of each brick of a volume, at its actual path even if the spec has another. While the volumes are
/// unknown, a directory without a volume ID is reported as unknown, because the brick may be elsewhere.
fn brick_statuses(
    cx: &PlanContext<'_>,
    gluster: &GlusterState,
    volume: &VolumeName,
    desired: &Volume,
) -> Vec<BrickStatus> {
    let brick = |brick: &Brick| {
        let dir = gluster.brick_dir(&brick.node, brick.path.as_str());
        let served = dir.filter(|dir| gluster.volumes.known().is_some() || dir.volume_id.is_some());
        let filesystem = dir.filter(|dir| dir.size_kib > 0);
        BrickStatus {
            volume: volume.clone(),
            node: brick.node.clone(),
            path: brick.path.clone(),
            online: served.map(|dir| dir.process.is_some() && !brick_health::is_unresponsive(cx, &brick.node, dir)),
            pid: served.and_then(|dir| dir.process),
            pending: served.and_then(|dir| dir.pending),
            free: filesystem.map(|dir| dir.free_kib * 1024),
            size: filesystem.map(|dir| dir.size_kib * 1024),
        }
    };
    gluster.bricks(volume, desired).iter().map(brick).collect()
}

fn volume_status(
    cx: &PlanContext<'_>,
    gluster: &GlusterState,
    name: &VolumeName,
    desired: &Volume,
    bricks: &[BrickStatus],
) -> VolumeStatus {
    let there = match &gluster.volumes {
        Observed::Known(all) => Some(all.get(name.as_str())),
        Observed::Pending(_) | Observed::Unknown(_) => None,
    };
    let state = there.map(|there| match there {
        None => VolumePhase::Missing,
        Some(volume) if volume.started => VolumePhase::Started,
        Some(_) => VolumePhase::Stopped,
    });
    let counts: Vec<Option<u64>> = bricks.iter().map(|brick| brick.pending).collect();
    // If one count is missing, the sum is unknown: other bricks list what is stale on a brick.
    let heal_pending =
        counts.iter().all(Option::is_some).then(|| volume_shape::entries_to_heal(desired.shape(), &counts));
    // A plan sends this query under the same condition: the answer takes long while a brick is down.
    let all_online = bricks.iter().all(|brick| brick.online == Some(true));
    let checked = heal_pending.filter(|pending| *pending == 0 || all_online);
    VolumeStatus {
        name: name.clone(),
        shape: match there.flatten() {
            Some(there) => volume_shape::describe(volume_shape::of_existing(there), there.bricks.len()),
            None => volume_shape::describe(desired.shape(), desired.bricks.len()),
        },
        state,
        heal_pending,
        split_brain: checked.and_then(|pending| brick_health::split_brain_entries(cx, gluster, name, pending)),
        lockstep: lockstep_status::status(cx, name, desired),
    }
}

fn mounts(cx: &PlanContext<'_>) -> Vec<MountStatus> {
    let mut found = Vec::new();
    for (name, mount) in cx.spec.mounts.iter().filter(|(_, mount)| mount.state == MountState::Mounted) {
        if cx.spec.is_managed(name) {
            continue;
        }
        for node in mount.on(cx.spec) {
            let mounted = cx.query(node, &mount::gluster_mounts());
            let mounted =
                mounted.known().map(|mounts: &BTreeMap<String, String>| mounts.contains_key(mount.path.as_str()));
            found.push(MountStatus {
                name: name.clone(),
                volume: mount.volume.clone(),
                path: mount.path.clone(),
                node: node.clone(),
                mounted,
            });
        }
    }
    found
}

/// Completes `status` with the cluster manager's state, notices, the overall health and the reasons for it.
fn add_reasons(cx: &PlanContext<'_>, gluster: &GlusterState, status: &mut Status) {
    let mut degraded = Vec::new();
    let mut unknown = Vec::new();
    for node in &status.nodes {
        if node.drained == Some(true) {
            degraded.push(drained::message(cx, &node.name));
        } else if !node.reachable && is_standby(cx, &node.name) {
            let hint = drained::resume_hint(cx, &node.name);
            degraded.push(format!("{} does not answer and is in standby: once it is on, {hint}", node.name));
        } else if !node.reachable {
            unknown.push(format!("{} does not answer", node.name));
        } else if node.glusterd == Some(false) && !cx.spec.volumes.is_empty() {
            degraded.push(format!("glusterd does not run on {}", node.name));
        }
    }
    for view in &status.pool {
        let away = |peer: &&PeerStatus| !peer.connected || peer.state != "Peer in Cluster";
        for peer in view.peers.iter().flatten().filter(away) {
            degraded.push(format!("{} sees {} as {}", view.node, peer.name, disconnected(peer)));
        }
    }
    add_brick_reasons(cx, gluster, status, &mut degraded);
    // A disk that hangs blocks every query that reads it, while its node answers everything else.
    for (node, dirs) in &gluster.brick_dirs {
        let answers = status.nodes.iter().any(|it| it.name == *node && it.reachable && it.drained != Some(true));
        if let (Observed::Unknown(why), true) = (dirs, answers) {
            unknown.push(format!("bricks cannot be read: {why}"));
        }
    }
    for volume in &status.volumes {
        let desired_state = cx.spec.volumes[&volume.name].state;
        match volume.state {
            Some(VolumePhase::Started) if desired_state == VolumeState::Started => {
                degraded.extend(unwritable(cx, gluster, &volume.name));
                degraded.extend(missing_replicas(cx, gluster, &volume.name));
            }
            Some(VolumePhase::Stopped) if desired_state == VolumeState::Stopped => {}
            Some(state) => degraded.push(format!("volume {} is {}", volume.name, state.word().to_lowercase())),
            None => unknown.push(format!("the state of volume {} is unknown", volume.name)),
        }
        if let Some(pending) = volume.heal_pending.filter(|pending| *pending > 0) {
            degraded.push(format!("volume {} has {pending} entries to heal", volume.name));
            degraded.extend(brick_health::split_brain_message(&volume.name, volume.split_brain));
            let desired = &cx.spec.volumes[&volume.name];
            let own: Vec<&BrickStatus> = status.bricks.iter().filter(|brick| brick.volume == volume.name).collect();
            // With lockstep, the record decides which replica is right.
            if let Some(split_brain) =
                mutual_staleness(&volume.name, desired, &own).filter(|_| volume.lockstep.is_none())
            {
                degraded.push(split_brain);
                let bricks: Vec<_> = gluster.bricks(&volume.name, desired).iter().collect();
                degraded.extend(features::all().flat_map(|feature| feature.replica_ages(cx, &volume.name, &bricks)));
            }
        }
    }
    lockstep_status::add_reasons(cx, status, &mut degraded);
    for mount in status.mounts.iter().filter(|mount| mount.mounted == Some(false)) {
        degraded.push(format!("{} is not mounted on {}", mount.path, mount.node));
    }
    if let Some(seen) = Rgmanager::observed(cx) {
        status.manager = Some(features::rgmanager::status::status(cx, &seen, &mut degraded, &mut unknown));
        status.notices.push(format!(
            "rgmanager is installed on {}, so `plan` and `apply` are blocked until the cluster is migrated",
            seen.node_names()
        ));
    } else if cx.spec.has_manager() {
        let manager = pacemaker_status::status(cx, &mut degraded, &mut unknown);
        status.notices.extend(pacemaker_status::untested(cx, &manager));
        status.notices.extend(features::all().flat_map(|feature| feature.notices(cx)));
        degraded.extend(features::all().flat_map(|feature| feature.problems(cx)));
        let reasons = Reasons { degraded: &mut degraded, unknown: &mut unknown, notices: &mut status.notices };
        status.manager = Some(ManagerStatus { failover: failover_status::status(cx, reasons), ..manager });
    }
    if Rgmanager::observed(cx).is_none() {
        failover_status::check_boot_units(cx, &mut degraded, &mut status.notices);
    }
    status.health = match (degraded.is_empty(), unknown.is_empty()) {
        (false, _) => Health::Degraded,
        (true, false) => Health::Unknown,
        (true, true) => Health::Healthy,
    };
    let is_blank = |node: &NodeStatus| node.glusterfs == Some(Installed::Missing);
    status.because = if !cx.spec.volumes.is_empty() && status.nodes.iter().all(is_blank) {
        vec![format!("the cluster is not set up yet: run {}", cx.suggest(Next::Apply))]
    } else {
        degraded.into_iter().chain(unknown).collect()
    };
}

/// Adds a reason to `degraded` for each brick that is down, unresponsive or full, and a notice if it is nearly full.
fn add_brick_reasons(cx: &PlanContext<'_>, gluster: &GlusterState, status: &mut Status, degraded: &mut Vec<String>) {
    for BrickStatus { volume, node, path, online, pid, .. } in &status.bricks {
        if cx.spec.volumes[volume].state != VolumeState::Started {
            continue;
        }
        match (online, pid) {
            (Some(false), None) => degraded.push(format!("brick {node}:{path} has no process")),
            (Some(false), Some(_)) => degraded.push(format!("brick {node}:{path} does not answer")),
            _ => {}
        }
        if let Some(dir) = gluster.brick_dir(node, path.as_str()) {
            degraded.extend(brick_health::full_message(node, path.as_str(), dir));
            status.notices.extend(brick_health::nearly_full_message(node, path.as_str(), dir));
        }
    }
}

/// The message that a volume takes no writes, because too many bricks of a set are full. Pacemaker considers a database
/// on it healthy.
fn unwritable(cx: &PlanContext<'_>, gluster: &GlusterState, name: &VolumeName) -> Option<String> {
    let desired = &cx.spec.volumes[name];
    let has_room = |brick: &&Brick| {
        let dir = gluster.brick_dir(&brick.node, brick.path.as_str());
        dir.is_none_or(|dir| brick_health::full_message(&brick.node, brick.path.as_str(), dir).is_none())
    };
    let needed = desired.client_quorum().unwrap_or(1);
    let mut sets = gluster.bricks(name, desired).chunks(desired.set_size());
    sets.find(|set| set.iter().filter(has_room).count() < needed)?;
    let on_it = cx.spec.services.iter().filter(|(_, service)| service.volumes(cx.spec).any(|(other, _)| other == name));
    let services: Vec<&str> = on_it.map(|(service, _)| service.as_str()).collect();
    let affected = if services.is_empty() { String::new() } else { format!("; this affects {}", services.join(", ")) };
    Some(format!("volume {name} takes no writes, because its bricks are full{affected}"))
}

/// The message that a volume survives fewer failures than the spec says, as after `service recover`.
fn missing_replicas(cx: &PlanContext<'_>, gluster: &GlusterState, name: &VolumeName) -> Option<String> {
    let existing = gluster.volumes.known()?.get(name.as_str())?;
    let size = volume_shape::set_size(volume_shape::of_existing(existing));
    let desired = cx.spec.volumes[name].set_size();
    (size < desired).then(|| {
        format!(
            "volume {name} has {size} of {desired} bricks in each set; {} shows what is missing",
            cx.suggest(Next::Plan)
        )
    })
}

/// A split-brain warning if both bricks of a replica 2 set have pending heals. With three replicas that is normal: both
/// good bricks list the entries of the stale one.
fn mutual_staleness(name: &VolumeName, desired: &Volume, bricks: &[&BrickStatus]) -> Option<String> {
    let both = |set: &&[&BrickStatus]| set.len() == 2 && set.iter().all(|brick| brick.pending.unwrap_or(0) > 0);
    let set = bricks.chunks(desired.set_size()).filter(|_| desired.replica == Some(2)).find(both)?;
    let [one, other] = set else { return None };
    let lists = |brick: &BrickStatus| format!("{} lists {}", brick.node, brick.pending.unwrap_or(0));
    Some(format!(
        "each replica of volume {name} has changes that the other lacks ({}, {}); files that changed on both are in \
         split-brain",
        lists(one),
        lists(other)
    ))
}

fn disconnected(peer: &PeerStatus) -> &str {
    if peer.connected { &peer.state } else { "disconnected" }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::desired::Spec;
    use crate::model::{AbsPath, Answer, Facts, Failure, Intent, Plan, Verdict, Work};
    use crate::run::observe::observe;
    use crate::simulation::cluster_gen;
    use crate::simulation::harness::{self, WorldClock, with_paused_clock};
    use crate::transport::simulated::{Machine, Simulated};

    const FILE: &str = include_str!("../../specs/article.yaml");

    fn mutual_staleness_of(file: &str, pending: &[Option<u64>]) -> Option<String> {
        let spec = crate::spec::from_bytes("t.yaml", file.into()).spec.unwrap();
        let (name, volume) = spec.volumes.first_key_value().unwrap();
        let bricks = volume.bricks.iter().zip(pending).map(|(brick, pending)| BrickStatus {
            volume: name.clone(),
            node: brick.node.clone(),
            path: brick.path.clone(),
            online: Some(true),
            pid: None,
            pending: *pending,
            free: None,
            size: None,
        });
        let bricks: Vec<BrickStatus> = bricks.collect();
        mutual_staleness(name, volume, &bricks.iter().collect::<Vec<_>>())
    }

    #[test]
    fn two_replicas_that_each_lack_something_are_reported_and_one_stale_replica_is_not() {
        let message = mutual_staleness_of(FILE, &[Some(3), Some(983)]).unwrap();
        assert!(message.contains("node01 lists 3, node02 lists 983"), "{message}");
        for healthy in [[Some(3), Some(0)], [Some(0), Some(983)], [Some(3), None]] {
            assert_eq!(mutual_staleness_of(FILE, &healthy), None);
        }
        // With three replicas, the two that are up to date list the same entries.
        let three = FILE.replace("\nnodes:\n", "\nnodes:\n  node03: {id: 3}\n").replace("replica: 2", "replica: 3");
        let three = three.replace("brick]", "brick, node03:/glvol00/brick]");
        assert_eq!(mutual_staleness_of(&three, &[Some(5), Some(5), Some(0)]), None);
    }

    #[test]
    fn a_path_that_was_never_a_brick_is_not_reported_while_no_node_lists_the_volumes() {
        let spec = |file: String| crate::spec::from_bytes("t.yaml", file.into_bytes()).spec.unwrap();
        let before = spec(FILE.to_owned());
        let sim = Simulated::new(cluster_gen::blank([&before])).follow_time().taking_time();
        let report = harness::run(&sim, &before, None).unwrap();
        assert_eq!(report.verdict, Verdict::UpToDate, "{report:?}");

        let moved = spec(FILE.replace("node02:/glvol00/brick", "node02:/glvol00/new"));
        for name in moved.nodes.keys() {
            sim.world().kill_glusterd(&name.into());
        }
        let (mut facts, intent) = (Facts::default(), Intent::default());
        with_paused_clock(observe(&moved, &intent, &sim, &WorldClock(&sim), &mut facts));
        let status = status(&PlanContext::new(&moved, &facts, &intent));
        let shown: Vec<_> = status.bricks.iter().map(|brick| (brick.online, brick.pending)).collect();
        assert_eq!(shown, [(Some(false), Some(0)), (None, None)]);
        assert!(!status.because.iter().any(|why| why.contains("/glvol00/new")), "{:?}", status.because);
    }

    const BRICK: &str = "/glvol00/brick";

    /// A cluster as `specs/postgres-ha.yaml` describes it.
    fn deployed() -> (Spec, Simulated) {
        deployed_from(include_bytes!("../../specs/postgres-ha.yaml"))
    }

    /// Like [`deployed`], and the service runs.
    fn running() -> (Spec, Simulated) {
        deployed_from(include_str!("../../specs/postgres-ha.yaml").replace("    autostart: false\n", "").as_bytes())
    }

    fn deployed_from(spec: &[u8]) -> (Spec, Simulated) {
        let spec = crate::spec::from_bytes("t.yaml", spec.to_vec()).spec.unwrap();
        let mut world = cluster_gen::blank([&spec]);
        world.nodes.values_mut().for_each(|node| node.put("/etc/cluster/fence_virsh_key", "a key", "600"));
        let sim = Simulated::new(world).follow_time().taking_time();
        let report = harness::run(&sim, &spec, None).unwrap();
        assert_eq!(report.verdict, Verdict::UpToDate, "{report:?}");
        (spec, sim)
    }

    fn seen(spec: &Spec, sim: &Simulated) -> (Status, Plan) {
        let (mut facts, intent) = (Facts::default(), Intent::default());
        let plan = with_paused_clock(observe(spec, &intent, sim, &WorldClock(sim), &mut facts));
        (status(&PlanContext::new(spec, &facts, &intent)), plan)
    }

    #[track_caller]
    fn heal_is_blocked_by(plan: &Plan, cause: &str) {
        let heal = plan.blocked().find(|step| step.id.0 == "volume/data00/heal");
        let heal = heal.unwrap_or_else(|| panic!("the heal is not blocked: {:#?}", plan.steps));
        assert!(matches!(&heal.work, Work::Blocked(blocked) if blocked.because == cause), "{heal:?}");
        assert!(!plan.can_proceed(), "{:#?}", plan.steps);
    }

    #[test]
    fn a_full_brick_is_reported_as_the_cause_of_entries_to_heal_and_a_nearly_full_one_as_a_notice() {
        let (spec, sim) = running();
        let [one, two] = ["node01", "node02"].map(Machine::from);
        sim.world().leave_free(&two, BRICK, 100_000);
        let (status, _) = seen(&spec, &sim);
        assert_eq!(status.notices[0], "brick node02:/glvol00/brick is nearly full (97 MiB of 1.9 GiB free)");
        assert!(!status.because.iter().any(|why| why.contains("full")), "{:?}", status.because);

        sim.world().leave_free(&two, BRICK, 32);
        sim.world().advance(5000);
        sim.world().write_files("data00", 1).unwrap();
        let (status, plan) = seen(&spec, &sim);
        let full = "brick node02:/glvol00/brick is full (32 KiB free)";
        assert_eq!(status.because[..2], [full, "volume data00 has 2 entries to heal"]);
        heal_is_blocked_by(&plan, full);

        sim.world().leave_free(&one, BRICK, 32);
        assert!(sim.world().write_files("data00", 1).is_err());
        let (status, _) = seen(&spec, &sim);
        let expected = "volume data00 takes no writes, because its bricks are full; this affects service01";
        assert!(status.because.iter().any(|why| why == expected), "{:?}", status.because);

        // With room again, the heal continues by itself.
        for node in [&one, &two] {
            sim.world().leave_free(node, BRICK, 1_000_000);
        }
        let report = harness::run(&sim, &spec, None).unwrap();
        assert_eq!(report.verdict, Verdict::UpToDate, "{report:#?}");
    }

    #[test]
    fn a_brick_that_does_not_answer_is_reported_as_the_cause_of_entries_to_heal() {
        let (spec, sim) = running();
        let node = Machine::from("node02");
        sim.world().hang_brick(&node, BRICK);
        sim.world().advance(30_000);
        sim.world().write_files("data00", 1).unwrap();
        let (status, plan) = seen(&spec, &sim);
        let silent = "brick node02:/glvol00/brick does not answer";
        assert_eq!(status.because[..2], [silent, "volume data00 has 2 entries to heal"]);
        heal_is_blocked_by(&plan, silent);

        // What the hint says resolves it.
        sim.world().kill_brick(&node, BRICK);
        let report = harness::run(&sim, &spec, None).unwrap();
        assert_eq!(report.verdict, Verdict::UpToDate, "{report:#?}");
    }

    #[test]
    fn before_the_first_run_the_status_says_what_to_type() {
        let spec = crate::spec::from_bytes("t.yaml", FILE.into()).spec.unwrap();
        let (status, _) = seen(&spec, &Simulated::new(cluster_gen::blank([&spec])));
        assert_eq!(status.because, ["the cluster is not set up yet: run `bricklayer apply`"]);
    }

    #[test]
    fn a_service_on_a_node_that_was_just_lost_is_not_reported_as_started() {
        let (spec, sim) = deployed_from(include_bytes!("../../specs/quickstart.yaml"));
        // The clock stands still, so that no member notices the loss.
        let sim = Simulated::new(sim.world().clone());
        sim.world().cut_power(&Machine::from("node01"), None);
        let (status, _) = seen(&spec, &sim);
        let manager = status.manager.unwrap();
        let [service] = &manager.services[..] else { panic!("{manager:#?}") };
        assert_eq!((&service.owner, &service.state, &manager.members[0].state), (&None, &None, &None));
        let expected = "service db last ran on node01, which does not answer";
        assert!(status.because.iter().any(|why| why == expected), "{:?}", status.because);
        assert!(status.notices.is_empty(), "a fence test needs all members: {:?}", status.notices);
    }

    #[test]
    fn a_volume_that_has_lost_a_replica_is_degraded() {
        let (spec, sim) = deployed();
        let args = ["--mode=script", "volume", "remove-brick", "data00", "replica", "1"];
        let removed = sim.by_hand(
            &Machine::from("node01"),
            "gluster",
            &[&args[..], &["node02m:/glvol00/brick", "force"]].concat(),
        );
        assert_eq!(removed.status, 0, "{removed:?}");
        let (status, _) = seen(&spec, &sim);
        let expected = "volume data00 has 1 of 2 bricks in each set; `bricklayer plan` shows what is missing";
        assert!(status.because.iter().any(|why| why == expected), "{:?}", status.because);
    }

    #[test]
    fn a_disk_that_hangs_is_reported_although_its_node_answers() {
        let (spec, sim) = deployed();
        let (mut facts, intent) = (Facts::default(), Intent::default());
        with_paused_clock(observe(&spec, &intent, &sim, &WorldClock(&sim), &mut facts));
        let look = crate::tools::disks::bricks([&AbsPath::new(BRICK).unwrap()]).command;
        let silence = Answer::new(Err(Failure::TimedOut(look.deadline)), jiff::Timestamp::UNIX_EPOCH);
        facts.record(&NodeName::new("node02").unwrap(), look, silence);
        let status = status(&PlanContext::new(&spec, &facts, &intent));
        let expected = "bricks cannot be read: node02: no answer within 20s";
        assert!(status.because.iter().any(|why| why == expected), "{:?}", status.because);
    }
}
