//! Takes one cluster through the changes of its life while a client inserts rows. Then it must survive a power cut of
//! all nodes and a failover, without losing a row.

use std::thread::sleep;
use std::time::SystemTime;

use crate::lab::harness::{Client, FinishedCommand, Lab, Log, TUNED_SPEC, now, report};
use crate::lab::timing::failover::{MAX_RESYNC_PAUSE, NODES, SERVICE, STEADY_TIME, VIP};

/// Installs a backup whose program only records its arguments.
const FAKE_BACKUP: &str = r#"install -D /dev/null /etc/bricklayer/backups/db/backup.settings
printf '#!/bin/sh\necho "$*" >>/run/backup-calls\n' >/run/backup
install -D /run/backup /usr/local/lib/bricklayer/backup"#;

struct Life {
    lab: Lab,
    spec: String,
    /// Each command that has changed the cluster, with its start and its end.
    periods: Vec<(String, SystemTime, SystemTime)>,
}

/// node03 and node04 have no bricks. The token is long, because four nodes keep a small machine busy.
fn write_spec(lab: &Lab, retired: &[u8]) -> String {
    let entry = |n: u8| {
        let state = if retired.contains(&n) { "state: absent, " } else { "" };
        let addresses = format!("management: 192.168.8.1{n}, cluster: node0{n}h, storage: node0{n}m");
        format!("  node0{n}: {{{state}id: {n}, addresses: {{{addresses}}}}}\n")
    };
    let nodes = format!("{}{}\ncorosync: {{token: 10s", entry(3), entry(4));
    let plugs = "plugs: {node03: RHCSvm03-gluster, node04: RHCSvm04-gluster, ";
    lab.spec_from(TUNED_SPEC, &[("\ncorosync: {token: 3s", &nodes), ("plugs: {", plugs)])
}

impl Life {
    fn run(&self, command: &str) -> FinishedCommand {
        self.lab.bricklayer(&command.split(' ').chain([self.spec.as_str()]).collect::<Vec<_>>())
    }

    #[track_caller]
    fn change(&mut self, name: &str, command: &str, expected: &str) {
        let began = now();
        self.run(command).exits(0).prints(expected);
        sleep(STEADY_TIME);
        self.periods.push((name.to_owned(), began, now()));
    }

    #[track_caller]
    fn retire(&mut self, name: &str, retired: &[u8], node: &str) {
        self.spec = write_spec(&self.lab, retired);
        self.change(name, "apply --yes --allow disruptive", &format!("remove {node} from Pacemaker"));
        let traces = "cibadmin --query --scope configuration; gluster pool list; corosync-cmapctl nodelist";
        for remaining in NODES {
            assert!(!self.lab.sh(remaining, traces).contains(node), "{remaining} still knows {node}");
        }
    }

    #[track_caller]
    fn assert_cleaned(&self, node: &str) {
        self.lab.sh(node, "test ! -e /etc/corosync/authkey && test -z \"$(ls /etc/bricklayer/secrets)\"");
        for unit in ["corosync", "pacemaker", "bricklayer-join", "bricklayer-supervisor", "glusterd"] {
            self.lab.sh(node, &format!("! systemctl is-enabled {unit} && ! systemctl is-active {unit}"));
        }
    }

    fn retire_dead_node(&mut self) {
        self.lab.set_hypervisor_mode("only-off");
        self.lab.run(&["cut", "node04"]).exits(0);
        self.lab.wait_until_offline("node01", "node04");
        self.lab.set_hypervisor_mode("works");
        self.retire("retire a dead node", &[4], "node04");
        self.lab.run(&["boot", "node04"]).exits(0);
        self.run("apply --yes --allow disruptive").exits(0).prints("delete the keys");
        self.assert_cleaned("node04");
        self.lab.run(&["cut", "node04"]).exits(0);
    }

    fn retire_running_node(&mut self) {
        self.lab.sh("node03", FAKE_BACKUP);
        self.retire("retire a running node", &[3, 4], "node03");
        self.lab.sh("node03", "grep -x 'db remove' /run/backup-calls && test ! -e /etc/bricklayer/backups");
        self.assert_cleaned("node03");
        self.lab.run(&["cut", "node03"]).exits(0);
    }

    fn cold_start_and_failover(&self) {
        self.lab.run(&["cut", "node01", "node02"]).exits(0);
        self.lab.run(&["boot", "node01", "node02"]).exits(0);
        self.lab.wait_for_service_on("node01", SERVICE);
        self.run("apply --yes").exits(0);
        self.lab.wait_for_service_on("node01", SERVICE);
        self.run("status").exits(0);
        self.lab.set_hypervisor_mode("only-off");
        self.lab.run(&["cut", "node01"]).exits(0);
        self.lab.wait_for_service_on("node02", SERVICE);
        sleep(STEADY_TIME);
    }

    fn check_pauses(&self, log: &Log) {
        for (name, began, ended) in &self.periods {
            let pause = log.longest_outage_between(*began, *ended).duration;
            let took = ended.duration_since(*began).unwrap_or_default().saturating_sub(STEADY_TIME);
            report(&format!("{name}: took {took:.1?}, longest pause {pause:.1?}"));
            assert!(!name.starts_with("retire") || pause < MAX_RESYNC_PAUSE, "{name}: a pause of {pause:?}");
        }
    }
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn no_change_in_the_life_of_a_cluster_loses_a_row_or_breaks_the_next_start() {
    let lab = Lab::up(&["node01", "node02", "node03", "node04"]);
    let mut life = Life { spec: write_spec(&lab, &[]), lab, periods: Vec::new() };
    life.run("apply --yes").exits(0);
    life.lab.wait_for_service_on("node01", SERVICE);
    let client = Client::start(&life.lab, VIP);
    life.retire_dead_node();
    life.retire_running_node();
    life.cold_start_and_failover();
    let log = client.stop();
    log.assert_no_rows_lost(&life.lab, VIP);
    life.check_pauses(&log);
}
