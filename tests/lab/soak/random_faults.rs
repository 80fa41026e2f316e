//! Causes random faults, often two within a second, while the database client and the witness write.

use std::thread::sleep;
use std::time::{Duration, Instant};

use super::power::TunedCluster;
use crate::lab::harness::{Client, Lab, Release, TUNED_SPEC, now, random_number, report, seed};
use crate::lab::timing::failover::{NODES, SERVICE, STEADY_TIME, VIP};
use crate::lab::timing::lockstep::cluster::Cluster;
use crate::lab::timing::lockstep::faults::Fault;

/// The faults that a round can combine.
const FAULTS: [Fault; 16] = [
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
    Fault::DatabaseHangs,
    Fault::UnitDies("glusterd"),
    Fault::UnitDies("corosync"),
    Fault::DiskStalls,
    Fault::UnitDies("bricklayer-lockstep-data00"),
];

/// The random choices of one round. They follow from its number alone, so a series can continue at any round.
struct Dice(u64);

impl Dice {
    fn below(&mut self, limit: u64) -> u64 {
        self.0 = random_number(self.0);
        self.0 % limit
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[usize::try_from(self.below(choices.len() as u64)).expect("it is an index")]
    }

    fn wait_up_to(&mut self, milliseconds: u64) {
        sleep(Duration::from_millis(self.below(milliseconds)));
    }
}

fn announce(number: u64, text: &str) {
    let time = jiff::Timestamp::try_from(now()).expect("the clock is set");
    report(&format!("round {number} at {}: {text}", time.strftime("%T")));
}

/// Causes one or two faults and repairs them. Returns their number. The first fault of a round follows a cycle, so that
/// a series has every kind.
fn round(cluster: &Cluster, number: u64) -> u64 {
    let mut dice = Dice(number);
    let count = match usize::try_from(number).expect("a seed fits") % (FAULTS.len() + 2) {
        0 => roll_back(cluster, number, &mut dice),
        1 => fill_volume(cluster, number),
        kind => combine(cluster, number, FAULTS[kind - 2], &mut dice),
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
    faults.sort_by_key(|(fault, _)| *fault == Fault::DiskStalls);
    let fencing = dice.pick(&["works", "works", "slow", "refuses"]);
    announce(number, &format!("{faults:?}; the service is on {active}; fencing {fencing}"));

    lab.set_hypervisor_mode(fencing);
    for (fault, node) in &faults {
        fault.cause(lab, node);
        dice.wait_up_to(1000);
    }
    // Some hangs must last long enough to be detected.
    let hangs = matches!(first, Fault::DaemonHangs | Fault::DatabaseHangs | Fault::DiskStalls);
    dice.wait_up_to(if hangs { 50_000 } else { 12_000 });
    lab.set_hypervisor_mode("works");
    // If both nodes are off, neither can boot the other.
    lab.boot_all();
    // A brick starts only on working disks.
    faults.sort_by_key(|(fault, _)| (*fault != Fault::DiskStalls, *fault == Fault::BrickDies));
    for (fault, node) in &faults {
        fault.repair(lab, node);
    }
    faults.len() as u64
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

/// No other fault joins this one, because a database cannot start on a full volume.
fn fill_volume(cluster: &Cluster, number: u64) -> u64 {
    let active = wait_for_failback(cluster);
    announce(number, &format!("the volume fills up; the service is on {active}"));
    Fault::VolumeIsFull.cause(&cluster.lab, active);
    Fault::VolumeIsFull.repair(&cluster.lab, active);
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
    lab.add_host_names();
    let cluster = Cluster { spec: lab.spec_from(TUNED_SPEC, &[]), lab };
    cluster.lab.apply(&cluster.spec).exits(0);
    let client = cluster.start_client();
    let (mut number, mut faults, start) = (seed(), 0, Instant::now());
    while faults < wanted {
        faults += round(&cluster, number);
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

/// An arbiter covers one fault at a time, so each round ends with a healed volume. The healer of `GlusterFS` alone can
/// leave differences, so the round also takes the steps in `docs/failures.md`.
#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn with_an_arbiter_nothing_is_lost_and_a_repair_leaves_equal_bricks() {
    use Fault::{Blackout, BrickDies, DiskStalls, PowerCut, RootIsFull, VolumeIsFull};
    let cluster = TunedCluster::with_arbiter(Release::Bookworm);
    let (lab, mut dice) = (&cluster.lab, Dice(seed()));
    let client = Client::start_with_witness(lab, VIP);
    let victim = dice.pick(&NODES);
    for (number, fault) in (1..).zip([BrickDies, BrickDies, DiskStalls, RootIsFull, VolumeIsFull, PowerCut, Blackout]) {
        sleep(STEADY_TIME);
        let node = if fault == VolumeIsFull { "node01" } else { victim };
        announce(number, &format!("{fault:?} on {node}"));
        fault.cause(lab, node);
        sleep(STEADY_TIME);
        dice.wait_up_to(10_000);
        lab.boot_all();
        fault.repair(lab, node);
        // A brick frees the space of a deleted file in the background.
        for node in NODES {
            lab.wait_until(node, "[ $(df --output=pcent /glvol00 | tr -dc 0-9) -lt 50 ]");
        }
        cluster.run("apply --yes").exits(0);
        if fault == VolumeIsFull {
            cluster.run("node reboot --yes").exits(0);
        }
        lab.wait_for_service_on("node01", SERVICE);
        cluster.run("volume verify data00 --quick --repair").exits(0);
        // The self-heal daemon removes the leftovers of one pass in its next, which it would start only after minutes.
        let heal = || !lab.gluster("volume heal data00").is_empty();
        assert!(lab.compare_bricks(NODES, &[], heal) && lab.compare_bricks(["node01", "node03"], &["--no-data"], heal));
        lab.assert_witness_runs();
    }
    client.stop().assert_no_rows_lost(lab, VIP);
}
