//! Prints the figures about backups in `docs/performance.md`. They depend on the machine, so nothing is asserted.

use std::thread::sleep;
use std::time::{Duration, Instant, UNIX_EPOCH};

use crate::lab::functional::backups::BackedUp;
use crate::lab::harness::{Release, report};
use crate::lab::soak::backups::commands_by_hand;
use crate::lab::timing::failover::VIP;

fn seconds(work: impl FnOnce()) -> f64 {
    let start = Instant::now();
    work();
    start.elapsed().as_secs_f64()
}

/// Alternates between the two, so that other load affects both, and prints their medians.
///
/// pgBackRest waits for the next full second before it copies. So both start at the same fraction of a second, and the
/// runs cover the second evenly. Otherwise, the end of each run would decide how long the next one waits.
fn compare(what: &str, runs: u32, ours: impl Fn() -> f64, other: impl Fn() -> f64) {
    let measure = |run: u32, work: &dyn Fn() -> f64| {
        let fraction = UNIX_EPOCH.elapsed().unwrap().subsec_millis();
        sleep(Duration::from_millis((1000 - fraction + 1000 * run / runs).into()));
        work()
    };
    let (mut first, mut second): (Vec<f64>, Vec<f64>) =
        (0..runs).map(|run| (measure(run, &ours), measure(run, &other))).unzip();
    first.sort_by(f64::total_cmp);
    second.sort_by(f64::total_cmp);
    let middle = first.len() / 2;
    report(&format!("RATIO {what}: {:.2} = {first:.1?} / {second:.1?}", first[middle] / second[middle]));
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn compared_with_pgbackrest_by_hand() {
    let cluster = BackedUp::deploy(Release::Bookworm);
    let (lab, node) = (&cluster.lab, cluster.nodes().0);
    let pgbench = |options: &str| lab.sh(node, &format!("pgbench -h {VIP} -U postgres {options} postgres 2>&1"));
    pgbench(&format!("-i -q -s {}", std::env::var("BRICKLAYER_LAB_SCALE").as_deref().unwrap_or("20")));
    let by_hand = commands_by_hand(&cluster);
    let tool = by_hand[0].strip_suffix(" info").expect("the first command lists the backups");
    // Both sides start on the admin host, and log in once.
    let over_ssh = |command: &str| _ = lab.run(&["ssh", node, command]).exits(0);
    // The first backup also has to write the pages of the load.
    lab.sh(node, &format!("{tool} check && {tool} backup --type=full"));
    compare(
        "backup",
        21,
        || seconds(|| _ = cluster.run("backup run nightly").exits(0)),
        || seconds(|| over_ssh(&format!("{tool} backup --type=full"))),
    );

    // After each restore, the node makes a backup, which must not run during the next measurement.
    let rest = || _ = lab.sh(node, "sleep 2; systemctl start bricklayer-backup-nightly");
    let restore_by_hand = || {
        let commands: Vec<&str> = by_hand[1..].iter().filter_map(|it| it.split(" --type=time").next()).collect();
        over_ssh(&format!("{} && rm -r /gldata00/pgsql.old", commands.join(" && ")));
    };
    let rested = |work: &dyn Fn()| {
        rest();
        seconds(work)
    };
    compare("restore", 5, || rested(&|| _ = cluster.restore("latest").exits(0)), || rested(&restore_by_hand));

    rest();
    let throughput = |command: &str| {
        lab.psql(VIP, &format!("ALTER SYSTEM {command}"));
        lab.psql(VIP, "SELECT pg_reload_conf()");
        lab.psql(VIP, "CHECKPOINT");
        let output = pgbench("-c 8 -j 2 -T 15");
        let tps = output.lines().find_map(|line| line.strip_prefix("tps = ")?.split(' ').next()?.parse::<f64>().ok());
        tps.expect("pgbench prints its throughput")
    };
    compare("pgbench", 5, || throughput("RESET archive_command"), || throughput("SET archive_command = '/bin/true'"));
}
