//! Causes random faults, often two within a second, while the database client and the witness write.

use std::cmp::Reverse;
use std::thread::sleep;
use std::time::{Duration, Instant};

use super::upgrade::deploy_and_upgrade;
use crate::lab::harness::{Lab, Release, TUNED_SPEC, now, random_number, report, seed, wait_for};
use crate::lab::timing::failover::{NODES, SERVICE};
use crate::lab::timing::lockstep::bad_sectors::Target;
use crate::lab::timing::lockstep::checkpoints::VOLATILE;
use crate::lab::timing::lockstep::cluster::Cluster;
use crate::lab::timing::lockstep::faults::Fault;
use crate::lab::timing::lockstep::with_image::PROGRAM;

/// The faults that a round can combine.
const FAULTS: [Fault; 21] = [
    Fault::PowerCut,
    Fault::LinkDown("storage"),
    Fault::DaemonHangs,
    Fault::LinkDown("cluster"),
    Fault::BrickDies,
    Fault::RootIsFull,
    Fault::Blackout,
    Fault::BrickHangs,
    Fault::BrickIsFull,
    Fault::PowerCut,
    Fault::BrickIsReset,
    Fault::ClockIsSet,
    Fault::DatabaseHangs,
    Fault::UnitDies("glusterd"),
    Fault::UnitDies("corosync"),
    Fault::DiskStalls,
    Fault::UnitDies("bricklayer-lockstep-data00"),
    Fault::RootIsReadOnly,
    Fault::DiskCrawls,
    Fault::RootStalls,
    Fault::RecordIsEmptied,
];

/// The random choices of one round. They follow from its number alone, so a series can continue at any round.
pub struct Dice(pub u64);

impl Dice {
    fn below(&mut self, limit: u64) -> u64 {
        self.0 = random_number(self.0);
        self.0 % limit
    }

    pub fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[usize::try_from(self.below(choices.len() as u64)).expect("it is an index")]
    }

    pub fn wait_up_to(&mut self, milliseconds: u64) {
        sleep(Duration::from_millis(self.below(milliseconds)));
    }
}

pub fn announce(number: u64, text: &str) {
    let time = jiff::Timestamp::try_from(now()).expect("the clock is set");
    report(&format!("round {number} at {}: {text}", time.strftime("%T")));
}

/// Causes one or two faults and repairs them. Returns their number. The first fault of a round follows a cycle, so that
/// a series has every kind.
fn round(cluster: &Cluster, target: &Target<'_>, number: u64) -> u64 {
    let mut dice = Dice(number);
    let count = match usize::try_from(number).expect("a seed fits") % (FAULTS.len() + 4) {
        _ if number.is_multiple_of(4) => fail_sectors(cluster, target, number, &mut dice),
        _ if number % 4 == 2 && has_snapshots() => interrupt_snapshots(cluster, number, &mut dice),
        0 => roll_back(cluster, number, &mut dice),
        1 => fill_volume(cluster, number),
        2 => reboot(cluster, number, &mut dice),
        3 => interrupt_checkpoint(cluster, number, &mut dice),
        kind => combine(cluster, number, FAULTS[kind - 4], &mut dice),
    };
    // The next faults often meet a resync in progress.
    if dice.pick(&[true, false]) {
        cluster.wait_until_resynced();
    }
    dice.wait_up_to(5000);
    count
}

fn combine(cluster: &Cluster, number: u64, first: Fault, dice: &mut Dice) -> u64 {
    let (lab, (active, standby)) = (&cluster.lab, cluster.active_and_standby());
    let kinds = [first, dice.pick(&FAULTS)].into_iter().take(dice.pick(&[1, 2, 2, 2, 2]));
    let place = |fault| (fault, if fault == Fault::DatabaseHangs { active } else { dice.pick(&[active, standby]) });
    let mut faults: Vec<_> = kinds.map(place).collect();
    // Other faults and repairs would hang on a stalled disk, so it begins last and ends first.
    faults.sort_by_key(|(fault, _)| fault.stalls());
    let fencing = dice.pick(&["works", "works", "slow", "refuses"]);
    if dice.pick(&[true, false, false]) {
        scatter(lab, active);
    }
    announce(number, &format!("{faults:?}; the service is on {active}; fencing {fencing}"));

    lab.set_hypervisor_mode(fencing);
    for (fault, node) in &faults {
        fault.cause(lab, node);
        dice.wait_up_to(1000);
    }
    // Some hangs must last long enough to be detected.
    let hangs = first.stalls() > 0 || matches!(first, Fault::DaemonHangs | Fault::DatabaseHangs);
    dice.wait_up_to(if hangs { 50_000 } else { 12_000 });
    lab.set_hypervisor_mode("works");
    // If both nodes are off, neither can boot the other.
    lab.boot_all();
    // A brick starts only on working disks.
    faults.sort_by_key(|(fault, _)| (Reverse(fault.stalls()), *fault == Fault::BrickDies));
    for (fault, node) in &faults {
        fault.repair(lab, node);
    }
    faults.len() as u64
}

/// Writes all over an image for a moment. A plain volume has no room for that.
fn scatter(lab: &Lab, node: &str) {
    let script = format!(
        "places=$(($(stat -f -c '%b / 4096 / 16' /gldata00))) && grep -qE ' /gldata00 (xfs|btrfs)' /proc/mounts &&
         fallocate -l $((places * 16))M /gldata00/scattered && exec python3 -c '{}' /gldata00/scattered $places 15",
        include_str!("../scatter.py").replace('\'', "")
    );
    lab.run(&["in", node, "sh", "-c", "echo \"$0\" >/run/scatter && systemd-run --collect sh /run/scatter", &script]);
    sleep(Duration::from_secs(3));
}

/// A sector of each disk can fail, in different places, and another fault can follow at once.
fn fail_sectors(cluster: &Cluster, target: &Target<'_>, number: u64, dice: &mut Dice) -> u64 {
    let (lab, (active, _)) = (&cluster.lab, cluster.active_and_standby());
    let kinds = ["unreadable", "unwritable-once", "unwritable", "dead"];
    let nodes = dice.pick(&[&NODES[..1], &NODES[1..], &NODES[..]]);
    let sectors: Vec<_> = nodes.iter().zip(0..).map(|(node, block)| (*node, dice.pick(&kinds), block)).collect();
    let other = dice.pick(&[None, Some(Fault::PowerCut), Some(Fault::BrickDies), Some(Fault::Blackout)]);
    let other = other.map(|fault| (fault, dice.pick(&NODES)));
    announce(number, &format!("{sectors:?}, and then {other:?}; the service is on {active}"));
    for &(node, kind, block) in &sectors {
        target.damage(node, kind, block);
    }
    target.is_intact(active);
    for &(_, _, block) in sectors.iter().filter(|(_, kind, _)| *kind != "unreadable") {
        target.overwrite(active, block);
    }
    dice.wait_up_to(12_000);
    if let Some((fault, node)) = other {
        fault.cause(lab, node);
        dice.wait_up_to(12_000);
        lab.boot_all();
        fault.repair(lab, node);
    }
    // The service must come back while the sectors are still bad.
    cluster.active_and_standby();
    for node in NODES {
        lab.run(&["sectors", node, "mend"]).exits(0);
    }
    sectors.len() as u64 + u64::from(other.is_some())
}

/// The other replica is current when the snapshot returns. Otherwise, the service would wait for `service recover`.
fn roll_back(cluster: &Cluster, number: u64, dice: &mut Dice) -> u64 {
    let (node, fault) = (dice.pick(&NODES), dice.pick(&[Fault::Blackout, Fault::Blackout, Fault::PowerCut]));
    announce(number, &format!("{node} loses power, and returns to that state after a later {fault:?}"));
    cluster.take_snapshot(node);
    fault.cause(&cluster.lab, node);
    cluster.restore_snapshot(node);
    2
}

fn has_snapshots() -> bool {
    std::env::var("BRICKLAYER_LAB_IMAGE").is_ok_and(|it| it.contains("btrfs"))
}

/// A node loses power while one snapshot or rollback follows the other. The last rollback returns to the files with which the
/// service has stopped, so no client may lose a write.
fn interrupt_snapshots(cluster: &Cluster, number: u64, dice: &mut Dice) -> u64 {
    let (lab, active) = (&cluster.lab, wait_for_failback(cluster));
    let (rolls_back, fault) = (dice.pick(&[true, false]), dice.pick(&[Fault::PowerCut, Fault::Blackout]));
    let node = dice.pick(&[active, active, cluster.active_and_standby().1]);
    announce(
        number,
        &format!("{fault:?} of {node} during snapshots; rollbacks: {rolls_back}; the service is on {active}"),
    );
    let snapshots = format!("{PROGRAM} snapshots data00");
    let take = || lab.sh(active, &format!("{snapshots} take manual")).trim().to_owned();
    let (earlier, mut last) = (take(), None);
    let repeated = if rolls_back {
        sleep(Duration::from_secs(2));
        lab.bricklayer(&["service", "disable", SERVICE, &cluster.spec]).exits(0);
        last = Some(take());
        format!("for _ in 1 2 3; do {snapshots} rollback {earlier}; done")
    } else {
        format!("for _ in $(seq 9); do {snapshots} take manual; done")
    };
    lab.run(&[
        "in",
        active,
        "sh",
        "-c",
        "echo \"$0\" >/run/repeat && systemd-run -u repeat --collect sh /run/repeat",
        &repeated,
    ]);
    dice.wait_up_to(6000);
    fault.cause(lab, node);
    lab.boot_all();
    cluster.wait_until(active, "! systemctl is-active repeat");
    if let Some(last) = last {
        // For some seconds, the node that has kept its power still lists the other one.
        for node in NODES {
            cluster.wait_until(node, "crm_mon -1 | grep -q 'Online:.*node01.*node02'");
        }
        lab.bricklayer(&["snapshot", "rollback", SERVICE, "--to", &last, "--yes", &cluster.spec]).exits(0);
    }
    1
}

/// The marker of the clean stop must not outlast the next boot.
fn reboot(cluster: &Cluster, number: u64, dice: &mut Dice) -> u64 {
    let (node, other, fault) = (dice.pick(&NODES), dice.pick(&NODES), dice.pick(&[Fault::Blackout, Fault::PowerCut]));
    announce(number, &format!("{node} reboots, and then {other} has a {fault:?}"));
    wait_for_failback(cluster);
    Fault::Reboot.cause(&cluster.lab, node);
    dice.wait_up_to(20_000);
    fault.cause(&cluster.lab, other);
    cluster.lab.boot_all();
    2
}

fn interrupt_checkpoint(cluster: &Cluster, number: u64, dice: &mut Dice) -> u64 {
    let (node, other) = (dice.pick(&NODES), dice.pick(&NODES));
    announce(number, &format!("{other} loses power while {node} waits for the confirmation of a checkpoint"));
    wait_for_failback(cluster);
    let proposal = format!("$(attrd_updater -QA -n generation-data00 | grep {node} | cut -d , -f 2 | cut -d . -f 1)");
    cluster.wait_until(node, &format!("read -r time _ <{VOLATILE}/checkpoint && [ {proposal} -gt $time ]"));
    dice.wait_up_to(3000);
    Fault::PowerCut.cause(&cluster.lab, other);
    cluster.lab.boot_all();
    1
}

/// No other fault joins this one, because a database cannot start on a full volume.
fn fill_volume(cluster: &Cluster, number: u64) -> u64 {
    let active = wait_for_failback(cluster);
    announce(number, &format!("the volume fills up; the service is on {active}"));
    Fault::VolumeIsFull.cause(&cluster.lab, active);
    Fault::VolumeIsFull.repair(&cluster.lab, active);
    // btrfs overwrites nothing in place, so the database has ended. Pacemaker would start it again only after minutes.
    if has_snapshots() {
        let has_room =
            "grep -q ' /gldata00 btrfs' /proc/mounts && [ $(df -m --output=avail /gldata00 | tail -n 1) -gt 500 ]";
        wait_for("the space is free", || NODES.iter().any(|node| cluster.lab.succeeds(node, has_room)));
        cluster.lab.bricklayer(&["service", "enable", SERVICE, &cluster.spec]).exits(0);
    }
    1
}

/// Returns the node on which the service stays.
fn wait_for_failback(cluster: &Cluster) -> &'static str {
    cluster.wait_until_resynced();
    cluster.lab.try_sh("node01", "sleep 2; timeout 120 crm_resource --wait");
    cluster.active_and_standby().0
}

fn series(release: Release) {
    let wanted = std::env::var("BRICKLAYER_LAB_FAULTS").map_or(50, |count| count.parse().expect("a number"));
    let lab = Lab::up_bare(release, &NODES);
    lab.run_for_all("faulty").exits(0);
    lab.add_host_names();
    let cluster = if std::env::var_os("BRICKLAYER_RELEASE").is_some() {
        deploy_and_upgrade(lab, TUNED_SPEC)
    } else {
        let spec = lab.spec_from(TUNED_SPEC, &[]);
        lab.apply(&spec).exits(0);
        Cluster { lab, spec }
    };
    // Reserving a large image on a slow disk would take most of the time.
    if let Ok(disk) = std::env::var("BRICKLAYER_LAB_DISK") {
        for node in NODES {
            cluster.lab.run(&["disk", node, &disk]).exits(0);
        }
    }
    let (target, client) = (Target::create(&cluster), cluster.start_client());
    let (mut number, mut faults, start) = (seed(), 0, Instant::now());
    while faults < wanted {
        faults += round(&cluster, &target, number);
        cluster.lab.assert_witness_runs();
        number += 1;
        report(&format!("{faults} faults in {:.0?}; continue with BRICKLAYER_LAB_SEED={number}", start.elapsed()));
    }
    wait_for_failback(&cluster);
    cluster.assert_intact(client);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn on_debian_12_nothing_is_lost_and_the_bricks_stay_equal() {
    series(Release::Bookworm);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn on_debian_13_nothing_is_lost_and_the_bricks_stay_equal() {
    series(Release::Trixie);
}
