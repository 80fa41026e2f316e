//! Stops and starts a whole cluster while a client inserts rows, with and without a power outage in between. No node
//! may be fenced. Then the cluster must survive a power cut of all nodes and a failover, without losing a row.

use std::thread::sleep;
use std::time::Duration;

use crate::lab::harness::{Client, FinishedCommand, Lab, Release, TUNED_SPEC, now, report};
use crate::lab::timing::failover::{NODES, SERVICE, STEADY_TIME, VIP, deploy_on};

const NOTHING_RUNS: &str = "\
for daemon in glusterd glusterfsd corosync pacemakerd postgres; do if pgrep -x $daemon; then exit 1; fi; done
! grep fuse.glusterfs /proc/mounts";
const CHECKSUMS: &str = "cd /glvol00/brick/pgsql && find . -type f -exec md5sum {} + | sort -k 2";
const IS_SHUT_DOWN: &str = "/usr/lib/postgresql/*/bin/pg_controldata /glvol00/brick/pgsql | grep 'state: *shut down$'";

/// The cluster of the tuned spec, in which node01 runs the service whenever it can.
pub struct TunedCluster {
    pub lab: Lab,
    pub spec: String,
    pub nodes: &'static [&'static str],
}

impl TunedCluster {
    /// The edits must not change the volume.
    pub fn in_lockstep(edits: &[(&str, &str)]) -> Self {
        let (lab, spec) = deploy_on(Lab::up_with_database(), edits);
        Self { lab, spec, nodes: &NODES }
    }

    /// All nodes also mount a second volume through systemd.
    pub fn with_arbiter(release: Release) -> Self {
        Self::with_arbiter_and(release, &[])
    }

    /// Like [`Self::with_arbiter`], with further edits of the spec.
    pub fn with_arbiter_and(release: Release, further: &[(&str, &str)]) -> Self {
        let node = "  node03: {id: 3, addresses: {management: 192.168.8.13, cluster: node03h, storage: node03m}}";
        let files =
            "  files: {replica: 3, bricks: [node01:/glvol00/files, node02:/glvol00/files, node03:/glvol00/files]}";
        let edits = [
            ("\ncorosync: {token: 3s", &*format!("{node}\n\ncorosync: {{token: 10s")),
            ("    replica: 2\n", "    replica: 3\n    arbiter: 1\n"),
            ("node02:/glvol00/brick]", "node02:/glvol00/brick, node03:/glvol00/brick]"),
            ("\nvolumes:\n", &format!("\nvolumes:\n{files}\n")),
            ("\nmounts:\n", "\nmounts:\n  files: {volume: files, path: /files}\n"),
            ("plugs: {", "plugs: {node03: RHCSvm03-gluster, "),
        ];
        Self::deploy(release, &["node01", "node02", "node03"], &[&edits[..], further].concat())
    }

    pub fn deploy(release: Release, nodes: &'static [&'static str], edits: &[(&str, &str)]) -> Self {
        let lab = Lab::up_with(release, nodes);
        let cluster = Self { spec: lab.spec_from(TUNED_SPEC, edits), lab, nodes };
        cluster.run("apply --yes").exits(0);
        cluster.lab.wait_for_service_on("node01", SERVICE);
        cluster
    }

    pub fn run(&self, command: &str) -> FinishedCommand {
        self.lab.bricklayer(&command.split(' ').chain([self.spec.as_str()]).collect::<Vec<_>>())
    }

    /// The journals reach back across all boots.
    #[track_caller]
    pub fn assert_nobody_was_fenced(&self) {
        for node in self.nodes {
            self.lab.sh(node, "journalctl -q -t pacemaker-controld | grep -q 'State transition'");
            self.lab.sh(node, "! journalctl -q | grep -E 'Requesting fencing|will be fenced'");
        }
    }

    pub fn cold_start_and_failover(&self) {
        self.lab.run(&[&["cut"], self.nodes].concat()).exits(0);
        self.lab.run(&[&["boot"], self.nodes].concat()).exits(0);
        self.lab.wait_for_service_on("node01", SERVICE);
        self.run("apply --yes").exits(0);
        self.lab.wait_for_service_on("node01", SERVICE);
        self.run("status").exits(0);
        self.lab.set_hypervisor_mode("only-off");
        self.lab.run(&["cut", "node01"]).exits(0);
        self.lab.wait_for_service_on("node02", SERVICE);
        sleep(STEADY_TIME);
    }

    #[track_caller]
    fn assert_stopped(&self) {
        self.run("status").exits(2).prints("the cluster was stopped on purpose");
        self.run("apply --yes").exits(3).prints("bricklayer cluster start");
        for node in self.nodes {
            self.lab.sh(node, NOTHING_RUNS);
        }
        self.lab.sh("node01", IS_SHUT_DOWN);
        let [first, second] = NODES.map(|node| self.lab.sh_unlogged(node, CHECKSUMS));
        assert!(first == second && !first.is_empty(), "the replicas differ");
    }

    #[track_caller]
    fn start(&self) {
        let began = now();
        let took = self.run("cluster start").exits(0).prints("is running").seconds;
        self.lab.wait_for_service_on("node01", SERVICE);
        sleep(STEADY_TIME);
        let since = began.duration_since(std::time::UNIX_EPOCH).unwrap().as_secs_f64();
        let first_row =
            format!("SELECT round(extract(epoch FROM min(at)) - {since}) FROM rows WHERE at > to_timestamp({since})");
        report(&format!("start: took {took:.1} s, first row after {} s", self.lab.psql(VIP, &first_row).trim()));
        self.run("status").exits(0);
        self.run("plan").exits(0);
        for node in self.nodes {
            self.lab.sh(node, "! find /etc/systemd/system /var/lib/bricklayer | grep -E 'hold|held|stopped'");
        }
    }

    fn stop_and_start_beside_watch(&self) {
        let watch = self.lab.start(&["watch", "--interval", "3s", &self.spec]);
        let took = self.run("cluster stop --yes").exits(0).prints("you can shut down all nodes").seconds;
        report(&format!("stop: took {took:.1} s"));
        self.assert_stopped();
        sleep(Duration::from_secs(10));
        watch.signal("TERM");
        watch.end().prints("the cluster was stopped on purpose");
        self.assert_stopped();
        self.start();
    }

    /// The power fails right after the stop, and the last node boots later than the others.
    pub fn power_outage(&self) {
        let stop = self.lab.start(&["cluster", "stop", "--yes", &self.spec]);
        self.lab.wait_until("node01", "test -e /var/lib/bricklayer/stopped");
        stop.signal("KILL");
        stop.end();
        self.run("cluster stop --yes").exits(0);
        self.lab.run(&[&["cut"], self.nodes].concat()).exits(0);
        let (last, others) = self.nodes.split_last().unwrap();
        self.lab.run(&[&["boot"], others].concat()).exits(0);
        self.run("cluster start").exits(3).prints(&format!("{last} does not answer"));
        self.lab.run(&["boot", last]).exits(0);
        self.lab.wait_until_booted(last);
        self.assert_stopped();
        self.start();
    }
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_pair_in_lockstep_stops_and_starts_without_fencing_or_losing_a_row() {
    let cluster = TunedCluster::in_lockstep(&[]);
    let client = Client::start(&cluster.lab, VIP);
    sleep(STEADY_TIME);
    cluster.stop_and_start_beside_watch();
    cluster.power_outage();
    cluster.assert_nobody_was_fenced();
    cluster.cold_start_and_failover();
    client.stop().assert_no_rows_lost(&cluster.lab, VIP);
}
