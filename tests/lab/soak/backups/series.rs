//! Mixes writes, backups, faults and restores at random. After each step, an earlier state must come back exactly.

use std::collections::BTreeSet;
use std::thread::sleep;
use std::time::{Duration, SystemTime};

use crate::lab::functional::backups::{BackedUp, NODES, SCHEDULED_WITHIN, text_of};
use crate::lab::harness::{Release, now, random_number, report, seed};
use crate::lab::timing::failover::SERVICE;

#[derive(Clone, Copy, Debug)]
enum Event {
    Backup,
    Differential,
    Move,
    PowerCut,
    Blackout,
    Restore,
    CancelledRestore,
}

/// The database has had these rows since some moment between two times.
struct State {
    earliest: SystemTime,
    latest: SystemTime,
    rows: BTreeSet<u64>,
}

struct Series {
    cluster: BackedUp,
    random: u64,
    states: Vec<State>,
}

impl Series {
    fn below(&mut self, count: usize) -> usize {
        self.random = random_number(self.random);
        usize::try_from(self.random).unwrap() % count
    }

    fn repository(&mut self) -> &'static str {
        ["nightly", "offsite"][self.below(2)]
    }

    fn rows(&self) -> BTreeSet<u64> {
        self.states.last().unwrap().rows.clone()
    }

    fn write(&mut self) {
        let (earliest, mut rows, number) = (now(), self.rows(), self.states.len().try_into().unwrap());
        self.cluster.insert(number);
        rows.insert(number);
        self.states.push(State { earliest, latest: now(), rows });
    }

    /// A value of `--to`, and the time that it means.
    fn target(&mut self, name: &str) -> (String, SystemTime) {
        let listed = self.cluster.listed(name);
        let (label, ended) = listed[self.below(listed.len())].clone();
        let back = self.below(4).min(self.states.len() - 2);
        let recent = self.states[self.states.len() - 1 - back].latest;
        match self.below(4) {
            0 => (label, ended),
            1 => (text_of(ended), ended),
            2 => (text_of(recent), recent),
            _ => ("latest".to_owned(), now()),
        }
    }

    #[track_caller]
    fn assert_had(&self, time: SystemTime, rows: &BTreeSet<u64>) {
        let from = self.states.iter().rposition(|state| state.latest <= time).unwrap();
        let possible: Vec<_> = self.states[from..].iter().filter(|it| it.earliest <= time).map(|it| &it.rows).collect();
        assert!(possible.contains(&rows), "at {}: {rows:?} is none of {possible:?}", text_of(time));
    }

    fn restore(&mut self, name: &str) {
        let ((to, time), earliest) = (self.target(name), now());
        self.cluster.run(&format!("backup restore {name} --to {to} --allow destructive")).exits(0);
        let rows = self.cluster.numbers();
        self.assert_had(time, &rows);
        self.states.push(State { earliest, latest: now(), rows });
    }

    /// The restored database runs, and archives its timeline, because the command cannot start the last job.
    fn cancel_a_restore(&mut self, name: &str) {
        let ((to, time), earliest, before) = (self.target(name), now(), self.rows());
        let (cluster, node) = (&self.cluster, self.cluster.nodes().0);
        let script = "case $* in *finish) exit 1 ;; esac\nexec /usr/bin/systemd-run \"$@\"";
        let wrapper = cluster.lab.wrap(node, "systemd-run", script);
        cluster.run(&format!("backup restore {name} --to {to} --allow destructive")).exits(1).prints("--cancel");
        let rows = cluster.numbers();
        self.assert_had(time, &rows);
        cluster.lab.wait_until(node, "! ls /gldata00/pgsql/pg_wal/archive_status/*.history.ready");
        cluster.lab.sh(node, &format!("rm {wrapper} && sync -f /usr/local"));
        cluster.run(&format!("backup restore {name} --cancel --allow destructive")).exits(0);
        let latest = now();
        self.states.extend([rows, before].map(|rows| State { earliest, latest, rows }));
    }

    fn cause(&mut self, event: Event) {
        let (name, (active, standby)) = (self.repository(), self.cluster.nodes());
        let cluster = &self.cluster;
        match event {
            Event::Backup => {
                let mut backup = cluster.lab.start(&cluster.words(&format!("backup run {name}")));
                while !backup.has_ended() {
                    self.write();
                    sleep(Duration::from_millis(400));
                }
                backup.end().exits(0);
            }
            Event::Differential => {
                let result = format!("grep ^done /run/bricklayer-backup/{name}/result.1");
                cluster.lab.sh(active, &format!("/usr/local/lib/bricklayer/backup {name} job 1 backup && {result}"));
            }
            Event::Move => _ = cluster.run(&format!("service relocate {SERVICE} --to {standby}")).exits(0),
            Event::PowerCut => {
                cluster
                    .lab
                    .sh(active, &format!("/usr/local/lib/bricklayer/backup {name} start 2 backup full; sleep 4"));
                cluster.fail_over();
                cluster.settle();
            }
            Event::Blackout => {
                cluster.lab.run(&["cut", NODES[0], NODES[1]]).exits(0);
                cluster.lab.run(&["boot", NODES[0], NODES[1]]).exits(0);
                cluster.settle();
            }
            Event::Restore => self.restore(name),
            Event::CancelledRestore => self.cancel_a_restore(name),
        }
    }
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn every_offered_time_restores_what_was_written() {
    use Event::{Backup, Blackout, CancelledRestore, Differential, Move, PowerCut, Restore};
    let empty = State { earliest: now(), latest: now(), rows: BTreeSet::new() };
    let cluster = BackedUp::boot(Release::Trixie, "ssh");
    cluster.deploy_with_offsite(&cluster.repository);
    sleep(Duration::from_secs(1));
    let mut series = Series { cluster, random: seed(), states: vec![empty] };
    let mut events = vec![Backup, Backup, Differential, Move, PowerCut, Blackout];
    events.extend([Restore, Restore, Restore, CancelledRestore, CancelledRestore]);
    while !events.is_empty() {
        let event = events.remove(series.below(events.len()));
        report(&format!("EVENT {event:?}, {} are left", events.len()));
        series.write();
        series.cause(event);
        series.write();
        assert_eq!(series.cluster.numbers(), series.rows());
        let name = series.repository();
        let (to, time) = series.target(name);
        series.assert_had(time, &series.cluster.numbers_beside(name, &to));
    }
    let Series { cluster, .. } = &series;
    for name in ["nightly", "offsite"] {
        let tick = format!("systemctl start bricklayer-backup-{name}");
        cluster.lab.wait_until_within(SCHEDULED_WITHIN, cluster.nodes().0, &tick);
        cluster.run(&format!("backup verify {name}")).exits(0);
    }
    cluster.run("status").exits(0);
}
