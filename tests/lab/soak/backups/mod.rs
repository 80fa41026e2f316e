//! Tests backups on real nodes with real SSH and S3 servers.

mod append_only;
mod changes;
mod contents;
mod damage;
mod defaults;
mod disaster;
mod faults;
mod files;
mod large;
mod repositories;
mod series;
mod shares;

use std::collections::BTreeSet;
use std::time::SystemTime;

use jiff::Timestamp;
use serde_json::Value;

use crate::lab::functional::backups::{BackedUp, SCHEDULED_WITHIN};
use crate::lab::timing::failover::{SERVICE, VIP};

impl BackedUp {
    pub(super) fn edit(&self, from: &str, to: &str) {
        let text = std::fs::read_to_string(&self.spec).unwrap();
        assert!(text.contains(from), "{from}");
        std::fs::write(&self.spec, text.replacen(from, to, 1)).unwrap();
    }

    /// Deploys the database with `nightly` and a second backup, `offsite`.
    fn deploy_with_offsite(&self, repository: &str) {
        let offsite =
            format!("offsite: {{service: {SERVICE}, password: {{file: ./password}}, repository: {repository}}}");
        self.edit("backups:\n", &format!("backups:\n  {offsite}\n"));
        self.run("apply --yes").exits(0);
        self.wait_for_backups(1);
        let is_complete = "grep ^backup /var/lib/bricklayer/backups/offsite/catalog";
        self.lab.wait_until_within(SCHEDULED_WITHIN, self.nodes().0, is_complete);
    }

    /// The ID and the time of each row of `backup list`.
    fn listed(&self, name: &str) -> Vec<(String, SystemTime)> {
        let list: Value = serde_json::from_str(&self.run("backup list -o json").stdout).unwrap();
        let backup = list["backups"].as_array().unwrap().iter().find(|it| it["name"] == name).unwrap();
        let row = |it: &Value| {
            let ended: Timestamp = it["ended"].as_str().unwrap().parse().unwrap();
            (it["label"].as_str().unwrap().to_owned(), ended.into())
        };
        backup["stored"].as_array().unwrap().iter().map(row).collect()
    }

    pub(super) fn insert(&self, number: u64) {
        self.lab
            .psql(VIP, &format!("CREATE TABLE IF NOT EXISTS t (n int PRIMARY KEY); INSERT INTO t VALUES ({number})"));
    }

    fn numbers(&self) -> BTreeSet<u64> {
        self.lab.query_numbers(VIP, NUMBERS)
    }

    pub(super) fn numbers_beside(&self, name: &str, to: &str) -> BTreeSet<u64> {
        self.run(&format!("backup restore {name} --to {to} --beside")).exits(0);
        let query = format!("runuser -u postgres -- psql -qAt -h /run/bricklayer-backup/{name}/beside -c '{NUMBERS}'");
        self.lab.sh(self.nodes().0, &query).lines().map(|line| line.parse().unwrap()).collect()
    }

    /// Runs a command in the folder of the SSH server, and with its mounts.
    fn in_repository(&self, command: &str) {
        let server = self.lab.ssh_dir().with_file_name("repository/ssh").display().to_string();
        let pid = std::fs::read_to_string(format!("{server}/pid")).unwrap();
        let script = format!("cd {server}/data; {command}");
        self.lab.run(&["admin", "nsenter", "--mount", "--target", pid.trim(), "sh", "-ec", &script]).exits(0);
    }

    /// Gives the SSH server a small disk, which ends with its mount namespace.
    fn limit_repository(&self) {
        self.in_repository("mount -t tmpfs -o size=200m repository \"$PWD\"");
    }

    /// Lets `backup run` on `node` begin long after the last backup.
    fn fail_for_weeks(&self, node: &str) {
        self.patch_program(node, "jobs.py", "s/str(now()))$/str(4000000000))/");
    }

    /// Lets all older backups of `nightly` on `node` expire, as if its last one were made after more than `keep`.
    fn skip_weeks(&self, node: &str) {
        self.patch_program(node, "retention.py", "s/now = max(now,/now = max(4000000000,/");
    }

    /// The nodes have the clock of this machine, so only the program can take a later time. `apply` undoes this.
    fn patch_program(&self, node: &str, file: &str, change: &str) {
        let file = format!("/usr/local/lib/bricklayer/python/*/bricklayer_node/backup/{file}");
        self.lab.sh(node, &format!("sed -i '{change}' {file} && grep 4000000000 {file}"));
    }
}

const NUMBERS: &str = "CREATE TABLE IF NOT EXISTS t (n int PRIMARY KEY); SELECT DISTINCT n FROM t";

/// The commands of the runbook's chapter about a restore, without those for an interrupted one.
pub(super) fn commands_by_hand(cluster: &BackedUp) -> Vec<String> {
    let runbook = cluster.run("runbook").exits(0).stdout.clone();
    let (_, chapter) = runbook.split_once("\n## Restore ").expect("the runbook has the chapter");
    let lines = chapter.lines().take_while(|line| !line.starts_with("Only if") && !line.starts_with("## "));
    lines.filter_map(|line| line.strip_prefix("    ")).map(str::to_owned).collect()
}
