//! Checks that the simulated programs print the same as the real ones for the same commands.
//!
//! There are three lists of commands: `commands.txt` for volumes and mounts, `commands-options.txt` for options with
//! commands of their own, and `commands-ha.txt` for Pacemaker with a service. The output of the real programs is
//! recorded in `real*.txt`, so the simulation can be compared on any machine.
//! The ignored tests run the commands on real nodes (as root on Debian) and compare the output
//! with the same recordings, which shows when the real programs have changed. To record again, run
//! `BRICKLAYER_RECORD=1 cargo test conformance:: -- --ignored`.

mod clusters;
mod command_list;
mod normalize;
mod transcript;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::{Command as Process, Stdio};

use crate::scripts::catalog;

use self::clusters::{LAB, LabCluster, SimulatedCluster};
use self::command_list::{CLUSTER_MANAGER, CommandList, ListLine, OPTIONS, STORAGE};

/// The environment variable with the directory of the lab (real test nodes). The test sets it when it reruns itself on
/// the host that manages those nodes.
const LAB_DIR_VARIABLE: &str = "BRICKLAYER_CONFORMANCE_LAB";
/// The file through which the test's rerun on real nodes returns the commands and their output.
const TRANSCRIPT_FILE: &str = "said";
/// If this variable is set, the output of the real programs replaces the recording.
const RECORD_VARIABLE: &str = "BRICKLAYER_RECORD";

#[test]
fn simulated_storage_programs_match_the_recording() {
    assert_simulation_matches(&STORAGE);
}

#[test]
fn simulated_option_commands_match_the_recording() {
    assert_simulation_matches(&OPTIONS);
}

#[test]
fn simulated_cluster_manager_programs_match_the_recording() {
    assert_simulation_matches(&CLUSTER_MANAGER);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn real_storage_programs_match_the_recording() {
    assert_lab_matches(&STORAGE, "real_storage_programs_match_the_recording");
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn real_cluster_manager_programs_match_the_recording() {
    assert_lab_matches(&CLUSTER_MANAGER, "real_cluster_manager_programs_match_the_recording");
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn real_option_commands_match_the_recording() {
    assert_lab_matches(&OPTIONS, "real_option_commands_match_the_recording");
}

#[track_caller]
fn assert_simulation_matches(list: &CommandList) {
    let simulated = transcript::record(&SimulatedCluster::new(list.nodes), &list.steps());
    assert_matches_recording(list, &simulated, "lines marked with + are from the simulated programs");
}

/// Runs a command list on real nodes, and compares the output with the recording or records it anew. `test` is the name
/// of the calling test function.
#[track_caller]
fn assert_lab_matches(list: &CommandList, test: &str) {
    if let Some(lab) = std::env::var_os(LAB_DIR_VARIABLE).map(PathBuf::from) {
        let real = transcript::record(&LabCluster::new(&lab, list.nodes), &list.steps());
        return std::fs::write(lab.join(TRANSCRIPT_FILE), transcript::text(&real)).unwrap();
    }
    let real = without_second_fencing(&run_on_admin_host(list, test));
    if std::env::var_os(RECORD_VARIABLE).is_some() {
        std::fs::write(list.recorded, real).unwrap();
    } else {
        assert_matches_recording(
            list,
            &transcript::blocks(&real),
            "lines marked with + are what the real programs print now",
        );
    }
}

/// The shell scripts whose simulated output is not compared with the real one, each with the reason.
const SCRIPTS_WITHOUT_STEPS: &[&str] = &[
    // The lab's nodes have all packages already, and nothing parses the output of apt-get.
    "install-packages",
    // They need servers, or an old certificate. The lab's tests of notifications run them.
    "query-notify",
    "remove-notify",
    "certificates",
    // It prints the output of `gluster volume heal`. The lab's test of lost files runs it.
    "heal-now",
    // Only for a reinstalled machine. The lab's tests of `node replace` run it, and nothing parses its output.
    "adopt-peer",
    // bricklayer does not call it: it is installed on the nodes, a unit runs it at boot, and it prints nothing.
    "bricklayer-join",
    // It needs a watchdog and three votes. The lab's test of watchdog fencing runs it.
    "sbd",
    // `tests/scripts` runs these on a real PostgreSQL server, which needs no lab.
    "query-catalog",
    "check-settings",
    "check-password",
    "set-role-password",
    "mark-roles",
    "lock-role",
    "set-database-owner",
    "query-extensions",
    "make-extension",
    "query-grants",
    "set-readers",
    // Called by the resource agent of the database. `tests/scripts` tests it.
    "pg-ctl",
    // Prints nothing. The lab's test of a planned power outage runs it.
    "hold-daemons",
    // They end in a reboot. The lab's test of `node update` runs them.
    "run-update",
    "query-update",
    "reboot-node",
    // Called by Pacemaker. `tests/scripts` tests its actions, and the lab's heal gate tests its effect.
    "healgate",
    // Called by systemd before glusterd starts. The lab's tests without lockstep cover it.
    "guard",
    // They print nothing for a healthy cluster. The lab's test of the move to lockstep runs them.
    "query-lockstep-support",
    "query-lockstep-clients",
    // Prints nothing, and is used only for disaster recovery.
    "go-on-alone",
    // Prints nothing. The lab's test of a dead brick and a power cut without lockstep covers it.
    "start-glusterd",
    // They take a node out of the cluster for good. The lab's test of a cluster's life runs them.
    "retire-backups",
    "retire-node",
    // They remove a whole cluster. The lab's test of that runs them, and compares the files of the nodes.
    "query-traces",
    "remove-traces",
    // The lab's nodes have no udev. The lab's test of swapped disks has a stand-in, and runs it.
    "query-uuids",
    // Only for a retired node. `tests/scripts` tests it.
    "remove-mount",
    // Simulated files have no size. `tests/scripts` tests it, and the lab's test of removing a set runs it.
    "query-contents",
    // Only for IPv6. `tests/scripts` tests them, and the lab's tests of IPv6 run them.
    "query-family",
    "listen-on-ipv6",
    // Their keys and times differ in every run. `tests/soak/security` runs them on real nodes.
    "query-tls",
    "check-authority",
    "make-authority",
    "add-authority",
    "keep-authorities",
    "make-certificate",
    "sign-client",
    "switch-tls",
    "remove-tls",
    "rotate-authkey",
    // Its output differs in every run. `tests/samples` has a recording, and the lab's power cut test compares its
    // report with the outage that a client measured.
    "query-history",
    // They need a fencing or a program. `tests/scripts` tests them, and the lab's tests of programs run them.
    "query-fencings",
    "query-open-logs",
    "query-programs",
    // Their arguments change with each version. `tests/scripts` tests them, and each `apply` in the lab runs them.
    "install-runtime",
    "query-runtime",
    "install-node-agent",
    "query-node-agent",
    // It depends on the time. `tests/scripts` tests it, and `tests/soak/upgrade` runs it.
    "query-lockstep-start",
    // A simulated cluster has no speed. The lab's test of `bench` runs these.
    "query-bench",
    "query-bench-database",
    "bench-files",
    "bench-database",
    // A simulated volume has no contents. The lab's tests of backups run it.
    "query-expiry",
    "query-directory",
    // The same holds for these. `tests/soak/verify` runs them.
    "query-verify",
    "remove-verify",
    // They need an image. The lab's tests of images run them.
    "query-image",
    "sync-shards",
    "unsync-shards",
    // They need a program with its packages. The lab's tests of programs run them.
    "query-accounts",
    "make-account",
    "query-secret-files",
    "check-program-file",
    "change-program-file",
    "query-changes",
    "reload-program",
    "restart-program",
    "query-failure",
    "check-samba-settings",
    // They need bricklayer on the nodes. `tests/scripts` tests them, and `tests/soak/controls` runs them.
    "attend",
    "query-controls",
    "check-spec",
    "store-spec",
    "install-binary",
    "link-command",
    "make-login",
    "use-next-key",
    "trust-nodes",
    "make-password",
    "remove-controls",
    // It reads the hardware of a server. The lab's test of the first guide runs it.
    "query-hardware",
    // They need a registry. The lab's test of containers runs them.
    "query-container-files",
    "query-container-image",
    "list-container-images",
    "pull-container-image",
    "save-container-image",
    "load-container-image",
    "read-part",
    "write-part",
    // They need containers. `tests/scripts` tests them, and `tests/soak/compose` runs them.
    "query-application",
    "query-forwarding",
    "query-node-path",
    // They need a service with containers or a proxy. `tests/soak/compose` and `tests/soak/applications` run them.
    "query-removed",
    "query-usage",
    "delete-brick",
    "query-leftovers",
    "remove-leftovers",
    "check-proxy-certificate",
    // They need an image with a database. The lab's test of MariaDB runs them.
    "make-mariadb",
    "query-mariadb-data",
    "check-mariadb-settings",
    "control-mariadb",
    "drill-mariadb",
    "query-bench-mariadb",
    "bench-mariadb",
    // They need a stopped pool. `tests/scripts` tests them, and the lab's test of new storage addresses runs them.
    "query-store",
    "rewrite-store",
    // They need two releases of Debian. The lab's test of the upgrade runs them.
    "query-op-version",
    "drop-nfs-option",
    "raise-op-version",
    "query-upgrade",
    "record-libc",
    "check-contents",
    "check-space",
    "convert-database",
    // They need a third computer. `tests/soak/witness` runs them.
    "witness-server",
    "witness-client",
    // It only calls `remove_owned`, as `remove-controls` does.
    "remove-witness",
    // They cause faults and measure times. `tests/soak/drill` runs them.
    "drill",
    "query-drill",
    "drill-files",
    "drill-rows",
    "switch-off",
];

#[test]
fn every_script_is_part_of_a_command_list_or_listed_as_an_exception() {
    let steps: Vec<ListLine> = [STORAGE, CLUSTER_MANAGER].iter().flat_map(CommandList::steps).collect();
    let used: BTreeSet<&str> =
        steps.iter().filter_map(ListLine::command).map(|command| command.program.name()).collect();
    let missing: BTreeSet<&str> =
        catalog::all().iter().map(|script| script.name).filter(|name| !used.contains(name)).collect();
    assert_eq!(missing, SCRIPTS_WITHOUT_STEPS.iter().copied().collect());
}

/// Removes the event of a race in Pacemaker. After `stonith_admin --reboot`, the controller learns at the same moment
/// that the node is lost and that it was fenced. If it handles the loss first, it fences the node again.
fn without_second_fencing(transcript: &str) -> String {
    let event = r#"<fence_event action="reboot" target="node02" client="pacemaker-controld.PID" "#;
    transcript.split_inclusive('\n').filter(|line| !line.contains(event)).collect()
}

#[track_caller]
fn assert_matches_recording(list: &CommandList, printed: &[String], which: &str) {
    let recorded = transcript::blocks(&std::fs::read_to_string(list.recorded).unwrap());
    let steps = transcript::count(&recorded, printed);
    assert!(
        steps == 0,
        "{steps} of {} steps differ from {}; {which}:\n{}",
        printed.len(),
        list.recorded,
        transcript::difference(&recorded, printed)
    );
}

/// A set of test nodes that run the real programs. Dropping it removes them.
struct ConformanceLab {
    name: String,
    dir: PathBuf,
}

/// Boots real test nodes, reruns `test` on the host that manages them, and returns the commands with their output.
fn run_on_admin_host(list: &CommandList, test: &str) -> String {
    let name = format!("c{}-{}", std::process::id(), list.nodes.len());
    let dir = Path::new("/var/tmp").join(format!("bricklayer-lab.{name}"));
    let lab = ConformanceLab { name, dir };
    let up: Vec<&str> = ["up"].into_iter().chain(list.nodes.iter().copied()).collect();
    assert!(lab.script(&up), "the lab did not start");
    let program = std::env::current_exe().unwrap();
    let test = format!("{}::{test}", module_path!().split_once("::").unwrap().1);
    let again = [test.as_str(), "--ignored", "--exact", "--nocapture"];
    let args: Vec<&str> = ["admin", program.to_str().unwrap()].into_iter().chain(again).collect();
    assert!(lab.script(&args), "the commands did not complete");
    std::fs::read_to_string(lab.dir.join(TRANSCRIPT_FILE)).unwrap()
}

impl ConformanceLab {
    fn script(&self, args: &[&str]) -> bool {
        let mut script = Process::new(LAB);
        script.env("LAB_NAME", &self.name).env("LAB_DIR", &self.dir).env(LAB_DIR_VARIABLE, &self.dir);
        // Without this, the output of the inner test run would be counted as another test.
        script.args(args).stdout(Stdio::null()).status().unwrap().success()
    }
}

impl Drop for ConformanceLab {
    fn drop(&mut self) {
        let _ = std::fs::remove_file(self.dir.join(TRANSCRIPT_FILE));
        self.script(&["down"]);
    }
}
