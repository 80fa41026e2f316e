//! A database on a volume in lockstep, and what must hold for it after any fault.

use std::thread::sleep;
use std::time::{Duration, Instant};

use super::with_image::PROGRAM;
use crate::lab::harness::{Client, Lab, Log};
use crate::lab::timing::failover::{NODES, SERVICE, STEADY_TIME, VIP};

/// The replacement that turns lockstep off in the spec.
pub const WITHOUT_LOCKSTEP: (&str, &str) = ("    replica: 2\n", "    replica: 2\n    lockstep: false\n");
/// Fencing, a boot, and a resync that compares all files.
const RECOVERS_WITHIN: Duration = Duration::from_secs(420);
const IS_RESYNCED: &str =
    "[ $(cibadmin -Q | grep -c 'lockstep-data00\".*,both,[0-9]*,up,start,false,false,false') = 2 ]";

/// Makes the client's own session create, fill and drop tables. A resync must cope with new names, and with files that
/// were opened while one brick was away.
const CHURN: &str = "\
CREATE OR REPLACE FUNCTION churn() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
  EXECUTE format('DROP TABLE IF EXISTS churn%1$s; CREATE TABLE churn%1$s AS SELECT generate_series(1, 500)',
                 NEW.n / 100 % 5);
  RETURN NULL;
END $$;
SET client_min_messages = warning;
CREATE TRIGGER churn AFTER INSERT ON rows FOR EACH ROW WHEN (NEW.n % 100 = 0) EXECUTE FUNCTION churn()";

pub struct Cluster {
    pub lab: Lab,
    pub spec: String,
}

impl Cluster {
    pub const SPEC: &str = "lockstep.yaml";

    /// Continues with the cluster of the previous test, or deploys a new one.
    pub fn deploy() -> Self {
        Self::deploy_on(Lab::reuse(Self::SPEC, &[]).unwrap_or_else(Lab::up_with_database))
    }

    pub fn deploy_on(lab: Lab) -> Self {
        let spec = lab.spec_from(Self::SPEC, &[]);
        lab.apply(&spec).exits(0);
        Self { lab, spec }
    }

    /// Starts the database client, and the witness beside it.
    pub fn start_client(&self) -> Client {
        let client = Client::start_with_witness(&self.lab, VIP);
        self.lab.psql(VIP, CHURN);
        sleep(STEADY_TIME);
        client
    }

    /// Waits until the service runs, and returns its node and the other one.
    #[track_caller]
    pub fn active_and_standby(&self) -> (&'static str, &'static str) {
        let start = Instant::now();
        loop {
            for [node, other] in [NODES, [NODES[1], NODES[0]]] {
                if self.lab.owner(node, SERVICE).as_deref() == Some(node) {
                    return (node, other);
                }
            }
            assert!(start.elapsed() < RECOVERS_WITHIN, "the service has not started\n{}", self.report_protocol());
            sleep(Duration::from_secs(1));
        }
    }

    /// Waits until the record on `node` has this holder: `both`, or the node with the only current replica.
    #[track_caller]
    pub fn wait_for_record(&self, node: &str, holder: &str) {
        let has_holder = format!("grep -q '^1 [0-9]* {holder}[@ ]' /var/lib/bricklayer/lockstep/data00/record");
        self.wait_until(node, &has_holder);
    }

    /// Waits until both nodes report that both replicas are current and need no further resync.
    #[track_caller]
    pub fn wait_until_current(&self) {
        for node in NODES {
            self.wait_until(node, IS_RESYNCED);
        }
    }

    /// Like [`Cluster::wait_until_current`], and asserts that the bricks are then equal.
    #[track_caller]
    pub fn wait_until_resynced(&self) {
        let epoch = format!("{IS_RESYNCED} && cut -d ' ' -f 2 /var/lib/bricklayer/lockstep/data00/record");
        let epochs = || NODES.map(|node| self.lab.sh_unlogged(node, &epoch));
        for _ in 0..5 {
            self.wait_until_current();
            let before = epochs();
            if !before.contains(&String::new()) && self.lab.compare_bricks(NODES, &[], || epochs() == before) {
                return;
            }
        }
        panic!("one resync follows another\n{}", self.report_protocol());
    }

    /// Cuts the power of a node and copies its disks. Returns when both replicas are newer than that copy.
    #[track_caller]
    pub fn take_snapshot(&self, node: &str) {
        self.lab.run(&["snapshot", node]).exits(0);
        self.lab.boot_all();
        self.active_and_standby();
        sleep(STEADY_TIME);
        self.wait_until_resynced();
    }

    #[track_caller]
    pub fn restore_snapshot(&self, node: &str) {
        self.lab.run(&["restore", node]).exits(0);
        self.lab.boot_all();
    }

    /// No signal ends a write to a stalled mount, so it runs in the background.
    #[track_caller]
    pub fn assert_writes_within(&self, node: &str, limit: Duration) {
        let write = "echo x >/gldata00/written && sync /gldata00/written && touch /run/written";
        self.lab.sh(node, &format!("rm -f /run/written && systemd-run --collect sh -c '{write}'"));
        self.lab.wait_until_within(limit, node, "test -e /run/written");
    }

    #[track_caller]
    pub fn wait_until(&self, node: &str, command: &str) {
        let start = Instant::now();
        while !self.lab.succeeds(node, command) {
            assert!(start.elapsed() < RECOVERS_WITHIN, "{node}: still not true: {command}\n{}", self.report_protocol());
            sleep(Duration::from_secs(1));
        }
    }

    /// Logs and returns what both daemons did last. A build machine shows only the message of a panic.
    fn report_protocol(&self) -> String {
        let command = "journalctl -q -n 40 -u bricklayer-lockstep-data00; crm_mon -1 --show-node-attributes";
        NODES.map(|node| self.lab.try_sh(node, command).stdout).concat()
    }

    /// Asserts that the client and the witness lost nothing, that no database or image is damaged, and that the bricks
    /// are equal. Returns how many sessions the client needed.
    #[track_caller]
    pub fn assert_intact(&self, client: Client) -> u64 {
        self.stop_and_check(client).sessions()
    }

    /// Like [`Cluster::assert_intact`], and neither the client nor the witness has noticed more than a pause.
    #[track_caller]
    pub fn assert_undisturbed(&self, client: Client) {
        self.stop_and_check(client).assert_undisturbed();
    }

    #[track_caller]
    fn stop_and_check(&self, client: Client) -> Log {
        self.wait_until_resynced();
        let (active, _) = self.active_and_standby();
        sleep(STEADY_TIME);
        let log = client.stop();
        self.lab.try_sh(active, "grep -a -E 'ERROR|PANIC' /var/log/postgresql/service01.log | tail");
        log.assert_no_rows_lost(&self.lab, VIP);
        self.lab.sh(
            active,
            "su postgres -c 'cd / && /usr/lib/postgresql/*/bin/pg_amcheck --install-missing --heapallindexed'",
        );

        self.lab.bricklayer(&["service", "disable", SERVICE, &self.spec]).exits(0);
        // A busy machine can have started another resync, and the promise is about replicas that count as current.
        self.wait_until_resynced();
        self.report_protocol();
        self.lab.sh(active, &format!("[ ! -e /glvol00/brick/.bricklayer-image ] || {PROGRAM} check data00"));
        self.lab.bricklayer(&["service", "enable", SERVICE, &self.spec]).exits(0);

        self.lab.apply(&self.spec).exits(0);
        log
    }
}
