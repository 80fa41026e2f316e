//! Runs the commands for backups on simulated clusters.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use bricklayer::model::{BackupName, BackupRequest, BackupTask, Facts, Intent, Request};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::binary::run;

const BACKUP: &str =
    "backups:\n  nightly: {service: db, repository: {directory: /mnt/nas}, password: {file: ./password}}\n";
const RESTORE: &str = "backup restore nightly --to latest --allow destructive";

/// The cluster of the quick start, in a folder of its own.
struct Quickstart(TempDir);

impl Quickstart {
    fn deploy(lines: &str) -> Self {
        let cluster = Self(tempfile::tempdir().unwrap());
        cluster.set_password("first");
        cluster.write(lines).run("apply --yes", 0, &[]);
        cluster
    }

    fn set_password(&self, password: &str) {
        let file = self.0.path().join("password");
        fs::write(&file, password).unwrap();
        fs::set_permissions(file, fs::Permissions::from_mode(0o600)).unwrap();
    }

    /// Writes the spec with these further lines.
    fn write(&self, lines: &str) -> &Self {
        fs::write(self.0.path().join("c.yaml"), [include_str!("specs/quickstart.yaml"), lines].concat()).unwrap();
        self
    }

    /// Runs `bricklayer`, asserts its exit code and that it prints each of the `parts`, and returns its output.
    #[track_caller]
    fn run(&self, args: &str, code: i32, parts: &[&str]) -> String {
        let words: Vec<&str> = args.split(' ').collect();
        let output = run(&self.0.path().join("c.yaml"), &self.0.path().join("state"), &words);
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!(output.status.code(), Some(code), "{args}\n{text}");
        let line = text.split_whitespace().collect::<Vec<_>>().join(" ");
        for part in parts {
            assert!(line.contains(part), "{part}\n{text}");
        }
        line
    }

    fn world(&self) -> Value {
        serde_json::from_slice(&fs::read(self.0.path().join("state/quickstart/world.json")).unwrap()).unwrap()
    }

    fn change(&self, change: impl FnOnce(&mut Value)) {
        let mut world = self.world();
        change(&mut world);
        fs::write(self.0.path().join("state/quickstart/world.json"), world.to_string()).unwrap();
    }

    fn repository(&self) -> Value {
        self.world()["backups"]["repositories"][REPOSITORY].clone()
    }

    fn backups(&self) -> usize {
        self.repository()["backups"].as_array().unwrap().len()
    }
}

const REPOSITORY: &str = "/mnt/nas/quickstart/nightly";

#[test]
#[ignore = "a slow variation; `tests/gate` runs it"]
fn a_running_database_is_restarted_for_its_first_backup_only_if_that_is_allowed() {
    let cluster = Quickstart::deploy("");
    cluster.run("status -v", 0, &["the database of service db has no backup"]);
    assert!(!cluster.write("exceptions: {no-backup: a cache}\n").run("status -v", 0, &[]).contains("no backup"));
    cluster.write(BACKUP).run("apply --yes", 3, &["restart the database", "--allow disruptive"]);
    cluster.run("status", 2, &["archive_mode"]);
    cluster.run("apply --yes --allow disruptive", 0, &[]);
    cluster.run(RESTORE, 1, &["no backup yet", "backup run nightly"]);
    cluster.run("backup verify nightly", 1, &["no backup yet"]);
    cluster.run("simulate pass 2m", 0, &[]);
    cluster.run("backup verify nightly", 0, &[]);
    cluster.run("status -v", 0, &["nightly yes"]);
    cluster.run("status -o prometheus", 0, &["bricklayer_backup_ok{cluster=\"quickstart\",backup=\"nightly\"} 1"]);
}

#[test]
#[ignore = "a slow variation; `tests/gate` runs it"]
fn a_scheduled_backup_runs_once_also_across_a_failover() {
    let cluster = Quickstart::deploy(&BACKUP.replace("db,", "db, schedule: hourly, verify: daily,"));
    cluster.run("simulate pass 50m", 0, &[]);
    cluster.run("simulate cut node01", 0, &[]);
    cluster.run("simulate pass 20m", 0, &[]);
    assert_eq!(cluster.backups(), 2);
    cluster.run("backup list", 0, &["full", "diff"]);
    assert!(!cluster.run("status -v", 0, &[]).contains("never -"));
}

#[test]
fn a_restore_shows_the_loss_first_and_leaves_the_cluster_up_to_date() {
    let cluster = Quickstart::deploy(BACKUP);
    cluster.run("backup restore nightly --to latest", 3, &["All later changes are lost", "--allow destructive"]);
    assert_eq!(cluster.world()["backups"]["restores"], json!({}));
    cluster.run(&format!("{RESTORE} -o json"), 0, &["\"completed\": true", "put the restored data in place"]);
    cluster.run("plan", 0, &["no changes"]);
    cluster.run("backup restore nightly --to latest --beside", 0, &["psql -h"]);
    cluster.run("status", 0, &["backup clean nightly"]);
    cluster.run("backup clean nightly", 0, &[]);
    assert!(!cluster.run("status", 0, &[]).contains("backup clean"));
}

#[test]
#[ignore = "a sweep; `tests/gate` runs it"]
fn a_restore_that_is_interrupted_at_any_time_can_be_continued_or_cancelled() {
    let cluster = Quickstart::deploy(BACKUP);
    let (start, mut held) = (cluster.world(), 0);
    // The limit includes real time, so a slow machine stretches all stages. Equal ratios still meet each of them.
    for limit in std::iter::successors(Some(200), |limit| Some(limit * 8 / 5)) {
        cluster.change(|world| world.clone_from(&start));
        let args = format!("{RESTORE} --timeout {limit}ms");
        let words: Vec<&str> = args.split(' ').collect();
        if run(&cluster.0.path().join("c.yaml"), &cluster.0.path().join("state"), &words).status.success() {
            break;
        }
        let interrupted = cluster.world();
        let is_swapped = interrupted["backups"]["restores"].to_string().contains("swapped");
        if interrupted["nodes"]["node01"]["pacemaker"].to_string().contains("bricklayer-hold") {
            held += 1;
            cluster.run("simulate pass 30s", 0, &[]);
            cluster.run("apply --yes", 3, &["stopped for a restore from backup nightly"]);
            cluster.write("backups: {nightly: {state: absent}}\n").run(
                "plan",
                2,
                &["a restore from it is not finished"],
            );
            cluster.write(&format!("{BACKUP}state: absent\n")).run("plan", 3, &["service db is stopped for a restore"]);
            cluster.write(BACKUP).run("simulate cut node01", 0, &[]);
        }
        cluster.run("simulate pass 3m", 0, &[]);
        cluster.run(RESTORE, 0, &[]);
        cluster.run("plan", 0, &["no changes"]);
        cluster.change(|world| *world = interrupted);
        cluster.run("backup restore nightly --cancel --allow destructive", 0, &[]);
        if is_swapped {
            cluster.run("status", 0, &[]);
        }
        cluster.run("apply --yes", 0, &[]);
        assert_eq!(cluster.world()["backups"]["restores"], json!({}));
    }
    assert!(held > 0);
}

#[test]
fn a_job_does_not_observe_the_whole_cluster_but_respects_its_stop() {
    let cluster = Quickstart::deploy(BACKUP);
    let text = fs::read(cluster.0.path().join("c.yaml")).unwrap();
    let spec = bricklayer::spec::from_bytes("c.yaml", text).spec.unwrap();
    let backup = BackupName::new("nightly").unwrap();
    let request = Request::Backup(BackupRequest { backup, task: BackupTask::Run, id: "1".to_owned() });
    let intent = Intent { request: Some(request), ..Intent::default() };
    let (_, queries) = bricklayer::plan::draft(&spec, &Facts::default(), &intent);
    // The state of the backup, and whether the node is drained or stopped.
    assert_eq!(queries["node01"].len(), 3, "{queries:?}");
    cluster.run("backup run nightly", 0, &["is complete"]);
    cluster.run("cluster stop --yes", 0, &[]);
    cluster.run("backup verify nightly", 3, &["stopped on purpose"]);
}

#[test]
fn a_disabled_service_is_restored_and_started() {
    let cluster = Quickstart::deploy(BACKUP);
    cluster.run("service disable db", 0, &[]);
    cluster.run("backup run nightly", 3, &["is not available on any node"]);
    cluster.run("backup restore nightly --cancel --allow destructive", 3, &["is disabled", "service enable db"]);
    cluster.run(RESTORE, 0, &[]);
    cluster.run("service list", 0, &["started"]);
    cluster.run("service freeze db", 0, &[]);
    cluster.run(RESTORE, 3, &["is frozen"]);
}

#[test]
#[ignore = "a slow variation; `tests/gate` runs it"]
fn new_machines_never_back_up_over_the_old_database_and_get_it_back() {
    let old = Quickstart::deploy(BACKUP).world()["backups"].clone();
    let cluster = Quickstart::deploy("");
    cluster.change(|world| {
        world["backups"] = old;
        let repository = &mut world["backups"]["repositories"][REPOSITORY];
        repository["source"] = "7".into();
        repository["archive"][0][1]["identifier"] = "7".into();
    });
    cluster.write(BACKUP).run("apply --yes --allow disruptive", 3, &["another database", RESTORE]);
    cluster.run("backup run nightly", 3, &["another database"]);
    cluster.run("simulate pass 2m", 0, &[]);
    assert_eq!(cluster.backups(), 1);
    cluster.run(RESTORE, 0, &[]);
    cluster.run("plan", 0, &["no changes"]);
}

#[test]
fn errors_leave_the_service_alone_and_show_in_the_status() {
    let cluster = Quickstart::deploy(BACKUP);
    let server = || cluster.world()["nodes"]["node01"]["resources"]["db-postgresql"]["sinceMs"].as_u64().unwrap();
    let started = server();
    cluster.run("backup restore nightly --to 2001-01-01T00:00Z --allow destructive", 1, &["only times after"]);
    cluster.run("backup restore nightly --to 2101-01-01T00:00Z --allow destructive", 1, &["in the future"]);
    cluster.set_password("second");
    cluster.run("apply --yes", 1, &["the password does not open the repository"]);
    cluster.set_password("first");
    cluster.run("apply --yes", 0, &[]);
    cluster.change(|world| world["backups"]["repositories"][REPOSITORY]["isDamaged"] = true.into());
    cluster.run(RESTORE, 1, &["cannot be restored", "the current data was not changed"]);
    cluster.run("backup verify nightly -o json", 1, &["\"completed\": false"]);
    cluster.run("status", 2, &["the last verification has failed"]);
    cluster.change(|world| world["backups"]["areUnreachable"] = true.into());
    cluster.run("simulate pass 2m", 0, &[]);
    cluster.run("status -v", 2, &["node02 cannot use the repository"]);
    cluster.run("backup list", 1, &["does not answer"]);
    assert_eq!(server(), started);
}

#[test]
fn neither_missing_lines_nor_state_absent_delete_a_backup_or_restart_the_database() {
    let cluster = Quickstart::deploy(BACKUP);
    let repository = cluster.repository();
    cluster.write("").run("plan", 0, &["backup nightly is not in the spec", "no changes"]);
    assert!(!cluster.run("status -v", 0, &["keeps running"]).contains("has no backup"));
    cluster.write("backups: {nightly: {state: absent}}\n").run("apply --yes", 0, &["end backup nightly"]);
    cluster.run("plan", 0, &["no changes"]);
    cluster.write("").run("status -v", 0, &["has no backup"]);
    assert_eq!(cluster.repository(), repository);
    cluster.write(BACKUP).run("apply --yes", 0, &[]);
    cluster.run("backup verify nightly", 0, &[]);
}

#[test]
fn a_first_backup_or_verification_that_never_ends_becomes_overdue() {
    let cluster = Quickstart::deploy(&BACKUP.replace("db,", "db, verify: daily,"));
    // At each full minute of the simulated clock, the timer completes the jobs that are due.
    let undo_jobs = |world: &mut Value| {
        world["clockMs"] = world["clockMs"].as_u64().unwrap().next_multiple_of(60_000).into();
        world["backups"]["repositories"][REPOSITORY]["backups"] = json!([]);
        for node in world["nodes"].as_object_mut().unwrap().values_mut() {
            node["files"].as_object_mut().unwrap().remove("/var/lib/bricklayer/backups/nightly/verified");
        }
    };
    cluster.change(undo_jobs);
    cluster.run("status -v", 0, &["the first backup is not complete yet"]);
    let since = "/var/lib/bricklayer/backups/nightly/since";
    cluster.change(undo_jobs);
    cluster.change(|world| world["nodes"]["node01"]["files"][since]["text"] = "1".into());
    cluster.run("status -v", 2, &["it is overdue; none was completed since 1970", "its verification is overdue"]);
}

#[test]
#[ignore = "a slow variation; `tests/gate` runs it"]
fn a_restore_of_files_spares_a_repository_and_is_a_problem_while_files_are_missing() {
    let cluster = Quickstart::deploy("");
    let spec = include_str!("specs/quickstart.yaml")
        .replace(
            "\nvolumes:\n",
            "\nvolumes:\n  nas: {replica: 2, lockstep: false, bricks: [node01:/bricks/data/nas, node02:/bricks/data/nas]}\n",
        )
        .replace("\nmounts:\n", "\nmounts:\n  nas: {volume: nas, path: /mnt/nas}\n");
    fs::write(cluster.0.path().join("c.yaml"), spec + &BACKUP.replace("service: db", "volume: nas")).unwrap();
    cluster.run("apply --yes", 0, &[]);
    cluster.run("backup run nightly", 0, &[]);
    cluster.run(RESTORE, 3, &["would delete the repository of backup nightly", "--beside"]);
    cluster.run("backup restore nightly --to latest --beside", 0, &[]);
    let volume = cluster.repository()["source"].as_str().unwrap().to_owned();
    for (phase, code) in [("staged", 0), ("filling", 2), ("swapped", 0), ("unclearing", 2)] {
        let restore = json!({"phase": phase, "target": "latest", "job": "1"});
        cluster.change(|world| world["backups"]["restores"][&volume] = restore);
        cluster.run("status", code, &["--cancel"]);
    }
}

#[test]
fn the_time_and_the_id_of_a_listed_backup_select_it() {
    let cluster = Quickstart::deploy(BACKUP);
    cluster.run("backup run nightly", 0, &[]);
    cluster.run("backup run nightly", 0, &[]);
    let list = cluster.run("backup list", 0, &[]);
    let words: Vec<&str> = list.split(' ').collect();
    let rows: Vec<_> = words.windows(3).filter(|row| row[1] == "full").collect();
    assert_eq!(rows.len(), 3);
    for (to, label) in rows.iter().flat_map(|row| [(row[0], row[0]), (row[2], row[0])]) {
        cluster.run(&format!("backup restore nightly --to {to}"), 3, &[&format!("from backup {label}")]);
    }
    cluster.run("backup restore nightly --to 0123abcd", 1, &["no backup with this ID"]);
}

#[test]
#[ignore = "a slow variation; `tests/gate` runs it"]
fn a_change_shows_the_backups_that_expire_or_stay_behind() {
    let keeping = |keep: &str| BACKUP.replace("db,", &format!("db, keep: {keep},"));
    let cluster = Quickstart::deploy(&keeping("1y"));
    let now = cluster.repository()["backups"][0][0].as_u64().unwrap();
    let backups = json!([40, 20, 10, 0].map(|days| (now - days * 86_400, true)));
    cluster.change(|world| world["backups"]["repositories"][REPOSITORY]["backups"] = backups);
    cluster.write(&keeping("8w")).run("apply --yes", 0, &[]);
    cluster.write(&keeping("{weekly: 9}")).run("plan", 2, &["only the times of backups"]);
    cluster.write(&keeping("1d")).run("plan", 2, &["keep: 56d", "2 backups from"]);
    cluster.run("apply --yes", 3, &["2 backups from", "--allow destructive"]);
    cluster.run("apply --yes --allow destructive", 0, &[]);
    cluster.run("backup run nightly", 0, &[]);
    assert_eq!(cluster.backups(), 3);
    cluster.write(&keeping("1d").replace("nas", "far")).run("apply --yes", 0, &[&format!("{REPOSITORY} stay behind")]);
}

#[test]
#[ignore = "a slow variation; `tests/gate` runs it"]
fn a_repository_that_is_new_to_the_nodes_keeps_its_backups_until_a_shorter_keep_is_allowed() {
    let cluster = Quickstart::deploy(&BACKUP.replace("db,", "db, keep: 1y,"));
    let now = cluster.repository()["backups"][0][0].as_u64().unwrap();
    let backups = json!([60, 40, 20, 0].map(|days| (now - days * 86_400, true)));
    cluster.change(|world| world["backups"]["repositories"][REPOSITORY]["backups"] = backups);
    cluster.write("backups: {nightly: {state: absent}}").run("apply --yes", 0, &[]);
    cluster.write(BACKUP).run("apply --yes", 3, &["2 of the backups", "--allow destructive"]);
    cluster.run("backup run nightly", 0, &[]);
    cluster.run("status", 0, &["so none expires"]);
    assert_eq!(cluster.backups(), 5);
    cluster.run("apply --yes --allow destructive", 0, &[]);
    cluster.run("backup run nightly", 0, &[]);
    assert_eq!(cluster.backups(), 4);
}

#[test]
#[ignore = "a slow variation; `tests/gate` runs it"]
fn a_backup_with_a_new_name_replaces_the_omitted_one() {
    let cluster = Quickstart::deploy(BACKUP);
    let expected = format!("offsite replaces it; the backups in {REPOSITORY} stay behind");
    cluster.write(&BACKUP.replace("nightly", "offsite")).run("plan", 2, &[&expected]);
    cluster.run("apply --yes", 0, &[&expected]);
}

#[test]
#[ignore = "a slow variation; `tests/gate` runs it"]
fn a_restore_stops_the_services_that_need_a_mount_of_its_volume() {
    let cluster = Quickstart(tempfile::tempdir().unwrap());
    cluster.set_password("first");
    let (start, _) = include_str!("specs/quickstart.yaml").split_once("  db:").unwrap();
    let start = start.replace("    replica: 2\n", "    replica: 2\n    lockstep: false\n");
    let app = "  app: {needsMounts: [data], resources: [{ocf: {agent: heartbeat:Dummy}}]}\n";
    fs::write(cluster.0.path().join("c.yaml"), [&start, app, &BACKUP.replace("service: db", "volume: data")].concat())
        .unwrap();
    for command in ["apply --yes", "backup run nightly", "service freeze app"] {
        cluster.run(command, 0, &[]);
    }
    cluster.run(RESTORE, 3, &["service unfreeze app"]);
    cluster.run("service unfreeze app", 0, &[]);
    let printed = cluster.run(RESTORE, 0, &["Service app runs until the data is restored"]);
    let (before, after) = printed.split_once("put the restored data in place").unwrap();
    assert!(before.contains("configure app-") && after.contains("configure app-"), "{printed}");
    cluster.run("service list", 0, &["started"]);
    cluster.run("service disable app", 0, &[]);
    cluster.run(RESTORE, 0, &[]);
    cluster.run("service list", 0, &["stopped"]);
}

#[test]
fn a_further_service_on_the_volume_must_be_disabled_for_a_restore_and_rules_out_stop() {
    let cluster = Quickstart(tempfile::tempdir().unwrap());
    cluster.set_password("first");
    let write = |stop: bool| {
        let (start, _) = include_str!("specs/quickstart.yaml").split_once("- postgresql:").unwrap();
        let start = start.replace("mounts:\n", "mounts:\n  other: {volume: data, path: /other}\n");
        let start = start.replace("    replica: 2\n", "    replica: 2\n    lockstep: false\n");
        let second = "shop: {resources: [{mount: other}, {ocf: {agent: heartbeat:Dummy, database: true}}]}";
        let backup = BACKUP.replace("service: db", &format!("volume: data, stop: {stop}"));
        let spec = format!("{start}- systemd: {{unit: nginx, packages: [nginx]}}\n  {second}\n{backup}");
        fs::write(cluster.0.path().join("c.yaml"), spec).unwrap();
    };
    write(true);
    cluster.run("validate", 1, &["service shop also uses volume data"]);
    write(false);
    cluster.run("apply --yes", 0, &[]);
    cluster.run("backup run nightly", 0, &[]);
    cluster.run("backup verify nightly", 1, &["is not verified", "only on a dump"]);
    cluster.run(RESTORE, 3, &["service shop also uses volume data", "service disable shop"]);
    cluster.run("service disable shop", 0, &[]);
    cluster.run(RESTORE, 0, &[]);
}

#[test]
fn a_database_gets_and_loses_a_second_repository_without_a_restart() {
    let cluster = Quickstart::deploy(BACKUP);
    let archives_to = |end: &str| cluster.world()["nodes"]["node02"].to_string().contains(&format!("push %p{end}'"));
    let offsite = BACKUP.replace("backups:\n  nightly", "  offsite").replace("nas", "far");
    cluster.write(&[BACKUP, &offsite].concat()).run("apply --yes", 0, &[]);
    cluster.run("backup verify offsite", 0, &[]);
    cluster.write(BACKUP).run("apply --yes", 0, &["keeps running"]);
    assert!(archives_to(" offsite"));
    cluster.write(&format!("{BACKUP}  offsite: {{state: absent}}\n")).run("apply --yes", 0, &[]);
    assert!(archives_to(""));
}

#[test]
#[ignore = "a slow variation; `tests/gate` runs it"]
fn the_files_of_a_database_are_verified_only_if_it_was_stopped() {
    let cluster = Quickstart(tempfile::tempdir().unwrap());
    cluster.set_password("first");
    let (start, _) = include_str!("specs/quickstart.yaml").split_once("- postgresql:").unwrap();
    let apply = |backups: &str| {
        let spec = format!("{start}- systemd: {{unit: nginx, packages: [nginx], database: true}}\n{backups}");
        fs::write(cluster.0.path().join("c.yaml"), spec).unwrap();
        cluster.run("apply --yes", 0, &[]);
    };
    apply("");
    cluster.run("status -v", 0, &["volume data of service db has no backup", "`volume: data`"]);
    apply(&BACKUP.replace("db,", "db, stop: false,"));
    cluster.run("backup run nightly", 0, &[]);
    cluster.run("backup verify nightly", 1, &["is not verified", "remove `stop: false`"]);
    apply(&BACKUP.replace("db,", "db, stop: true,"));
    cluster.run("backup verify nightly", 1, &["make a new backup"]);
    cluster.run("backup run nightly", 0, &[]);
    cluster.run("status -v", 0, &["never"]);
    cluster.run("backup verify nightly", 0, &[]);
}

const SETTINGS: &str = "/etc/bricklayer/backups/nightly/backup.settings";

impl Quickstart {
    fn settings(&self) -> String {
        self.world()["nodes"]["node01"]["files"][SETTINGS]["text"].as_str().unwrap().to_owned()
    }

    /// Makes the settings those of a release without these keys.
    fn forget_settings(&self, keys: &[&str]) {
        self.change(|world| {
            for node in ["node01", "node02"] {
                let text = &mut world["nodes"][node]["files"][SETTINGS]["text"];
                let lines = text.as_str().unwrap().split_inclusive('\n');
                *text = lines.filter(|line| !keys.iter().any(|it| line.starts_with(it))).collect::<String>().into();
            }
        });
    }
}

#[test]
fn on_xfs_a_backup_stops_a_container_by_default_but_a_deployed_one_only_if_that_is_allowed() {
    let cluster = Quickstart::with_container("{size: 1GiB, filesystem: xfs}", "");
    cluster.run("apply --yes", 0, &["stops service db"]);
    // The image keeps its file system.
    cluster.write_container("1GiB", "");
    cluster.run("apply --yes", 0, &[]);
    assert!(cluster.settings().contains("\nstop="));
    cluster.forget_settings(&["stop=", "verify_"]);
    cluster.run("apply --yes", 3, &["stop service db", "--allow disruptive", "`stop: false`"]);
    assert!(!cluster.settings().contains("\nstop=") && cluster.settings().contains("\nverify_period=604800\n"));
    cluster.run("apply --yes --allow disruptive", 0, &[]);
    assert!(cluster.settings().contains("\nstop="));
    cluster.run("simulate pass 5m", 0, &[]);
    assert!(!cluster.run("status -v", 0, &["nightly yes"]).contains("ago never"));
    cluster.run("plan", 0, &["no changes"]);
}

impl Quickstart {
    /// Writes a spec in which a container writes to this storage.
    fn with_container(storage: &str, backup_keys: &str) -> Self {
        let cluster = Self(tempfile::tempdir().unwrap());
        cluster.set_password("first");
        cluster.write_container(storage, backup_keys);
        cluster
    }

    fn write_container(&self, storage: &str, backup_keys: &str) {
        let container = "container: {name: vault, image: docker.io/vaultwarden/server:1, volumes: ['/srv/db/v:/data']}";
        let (start, _) = include_str!("../specs/quickstart.yaml").split_once("- postgresql").unwrap();
        let (before, after) = start.split_once("    storage: ").unwrap();
        let start = format!("{before}    storage: {storage}\n{}", after.split_once('\n').unwrap().1);
        let backups = BACKUP.replace("db,", &format!("db, {backup_keys}"));
        fs::write(self.0.path().join("c.yaml"), format!("{start}- {container}\n{backups}")).unwrap();
    }
}

#[test]
fn a_backup_of_storage_with_snapshots_stops_nothing_unless_the_spec_asks() {
    let cluster = Quickstart::with_container("1GiB", "");
    assert!(!cluster.run("apply --yes", 0, &[]).contains("stops service"));
    assert!(!cluster.settings().contains("\nstop=") && cluster.settings().contains("\nfallback_stop="));
    cluster.write_container("1GiB", "stop: true,");
    cluster.run("apply --yes", 0, &[]);
    assert!(cluster.settings().contains("\nstop=") && !cluster.settings().contains("\nfallback_stop="));
}

#[test]
fn a_restore_overwrites_only_files_and_shows_what_that_costs() {
    let overwrite = "backup restore nightly --to latest --overwrite";
    let cluster = Quickstart::with_container("1GiB", "");
    cluster.run("apply --yes", 0, &[]);
    cluster.run("backup run nightly", 0, &[]);
    cluster.run(overwrite, 3, &["all snapshots", "is stopped until all files", "--allow destructive --overwrite"]);
    cluster.run(&format!("{overwrite} --allow destructive"), 0, &["is restored"]);
    cluster.run("status", 0, &[]);
    Quickstart::deploy(BACKUP).run(overwrite, 3, &["only for files"]);
}

#[test]
fn a_repository_on_the_disk_of_a_node_is_refused_unless_the_spec_allows_it() {
    let cluster = Quickstart::deploy("");
    let unmount = |nodes: &[&str]| {
        cluster.change(|world| {
            let mut backups = world["backups"].take();
            if backups.is_null() {
                backups = serde_json::json!({"repositories": {}, "restores": {}, "areUnreachable": false});
            }
            backups["unmounted"] = nodes.into();
            world["backups"] = backups;
        });
    };
    let (apply, refusal) =
        ("apply --yes --allow disruptive", ["/mnt/nas is on a disk of node02", "allowLocalRepository"]);
    unmount(&["node02"]);
    cluster.write(BACKUP).run(apply, 3, &refusal);
    assert!(cluster.world()["nodes"]["node01"]["files"][SETTINGS].is_null());
    unmount(&[]);
    cluster.run(apply, 0, &[]);
    unmount(&["node01", "node02"]);
    cluster.run("backup run nightly", 1, &["/mnt/nas is on a disk of this node"]);

    // The backups of an earlier release go on until the user decides.
    cluster.forget_settings(&["remote="]);
    cluster.run(apply, 3, &refusal);
    cluster.run("backup run nightly", 0, &[]);
    cluster.run("status", 2, &["its repository is on a disk of node01"]);
    cluster.write(&BACKUP.replace("db,", "db, allowLocalRepository: true,")).run(apply, 0, &[]);
    assert!(!cluster.run("status", 0, &[]).contains("on a disk"));
}

const WIKI: &str = "\
apiVersion: bricklayer/v1
cluster: quickstart
transport: simulated
nodes:
  node01: {id: 1, addresses: {management: 192.168.8.11}}
  node02: {id: 2, addresses: {management: 192.168.8.12}}
fenceDevices:
  pdu: {agent: fence_apc_snmp, options: {ip: 10.9.0.100}, plugs: {node01: '1', node02: '2'}}
volumes:
  wiki: {replica: 2, bricks: [node01:/bricks/data/wiki, node02:/bricks/data/wiki]}
mounts:
  wiki: {volume: wiki, path: /srv/wiki, image: {size: 512MiB}}
services:
  wiki:
    resources:
      - mount: wiki
      - postgresql: {dataDir: /srv/wiki/db/pgsql}
backups:
  nightly-wiki-files: {volume: wiki, repository: {directory: /mnt/nas}, password: {file: ./password}}
  nightly-wiki: {service: wiki, repository: {directory: /mnt/nas}, password: {file: ./password}}
";

impl Quickstart {
    fn of(spec: &str) -> Self {
        let cluster = Self(tempfile::tempdir().unwrap());
        cluster.set_password("first");
        fs::write(cluster.0.path().join("c.yaml"), spec).unwrap();
        cluster.run("apply --yes", 0, &[]);
        cluster
    }
}

#[test]
fn the_files_and_the_database_of_one_volume_are_restored_one_at_a_time() {
    let cluster = Quickstart::of(WIKI);
    let settings = r"databases=db/pgsql\tdb/pgsql.new\tdb/pgsql.upgrade\n";
    assert_eq!(cluster.world()["nodes"]["node01"].to_string().matches(settings).count(), 1);
    cluster.run("backup run nightly-wiki", 0, &[]);
    cluster.run("backup run nightly-wiki-files", 0, &[]);
    let restore = "backup restore nightly-wiki-files --to latest --allow destructive";
    cluster.run(restore, 0, &["volume wiki without its database is restored"]);

    let repository = &cluster.world()["backups"]["repositories"]["/mnt/nas/quickstart/nightly-wiki-files"];
    let (volume, staged) =
        (repository["source"].as_str().unwrap(), json!({"phase": "staged", "target": "latest", "job": "1"}));
    cluster.change(|world| world["backups"]["restores"][volume] = staged);
    for refused in [restore, "backup restore nightly-wiki-files --cancel --allow destructive"] {
        cluster.run(refused, 3, &["the database of service wiki is not finished", "restore nightly-wiki --cancel"]);
    }
    cluster.run("backup restore nightly-wiki --cancel --allow destructive", 0, &[]);

    // The nodes do not know the new place yet, so they would replace it.
    fs::write(cluster.0.path().join("c.yaml"), WIKI.replace("db/pgsql", "pgsql")).unwrap();
    cluster.run(restore, 3, &["is not set up on", "bricklayer apply"]);
}

/// Two shares and a database on one volume. The first backup has `office/P/Müller`, which is then deleted.
fn office() -> Quickstart {
    let resources = "      - samba:
          users: {ann: {password: {file: ./password}}}
          shares: {office: {path: /srv/wiki/office, write: [ann]}, scans: {path: /srv/wiki/s, write: [ann]}}
      - ip: {address: 192.168.7.81/24}
accounts: {ann: {uid: 3001}}
backups:";
    let cluster = Quickstart::of(&WIKI.replace("backups:", resources));
    cluster.run("backup run nightly", 0, &["nightly-wiki: backup", "nightly-wiki-files: backup"]);
    cluster.change(|world| {
        let repository = &mut world["backups"]["repositories"]["/mnt/nas/quickstart/nightly-wiki-files"];
        let deleted = repository["backups"].as_array().unwrap().last().unwrap()[0].as_u64().unwrap() + 1;
        repository["files"] = json!({"office/P/Müller/a.odt": deleted, "office/both/a": null, "s/both/a": null});
    });
    cluster.run("simulate pass 1m", 0, &[]);
    cluster.run("backup run nightly-wiki-files", 0, &[]);
    cluster
}

fn document(cluster: &Quickstart, args: &str) -> Value {
    let words: Vec<&str> = args.split(' ').chain(["-o", "json"]).collect();
    let output = run(&cluster.0.path().join("c.yaml"), &cluster.0.path().join("state"), &words);
    serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{args}: {output:?}"))
}

#[test]
fn a_deleted_folder_comes_back_from_the_last_backup_that_has_it() {
    let cluster = office();
    let stored = document(&cluster, "backup list nightly-wiki-files")["backups"][0]["stored"].take();
    let [.., has_it, last] = &stored.as_array().unwrap()[..] else { panic!("{stored}") };
    let [has_it, last] = [has_it, last].map(|it| it["label"].as_str().unwrap());
    cluster.run("backup files --only office/P", 0, &["`/srv/wiki/office/P`", has_it, "Müller/"]);
    let listed = document(&cluster, "backup files nightly --only P/Müller");
    assert_eq!(listed["paths"][0]["files"][0]["name"], "a.odt");
    for (args, parts) in [
        (format!("--only P/Müller --to {last}"), ["does not contain", &format!("`--to {has_it}`")]),
        ("--only P/Müller --to latest --beside".to_owned(), ["does not contain", has_it]),
        ("--only both".to_owned(), ["in 2 places", "`--only /srv/wiki/office/both` or `--only /srv/wiki/s/both`"]),
        ("--only office/P/x".to_owned(), ["no backup contains `office/P/x`", "files --only /srv/wiki/office/P"]),
        ("--only /srv/wiki/db/pgsql/base".to_owned(), ["belongs to the database of service wiki", "hint"]),
        ("--only /etc/passwd".to_owned(), ["is not in a share", "below /srv/wiki"]),
        ("--only /srv/wiki".to_owned(), ["the whole volume", "restore nightly-wiki-files --to"]),
        ("nightly-wiki --only office/P".to_owned(), ["has a database", "name backup nightly-wiki-files"]),
        ("nightly --to latest".to_owned(), ["full name", "nightly-wiki or nightly-wiki-files"]),
    ] {
        cluster.run(&format!("backup restore {args}"), 1, &parts);
    }
    cluster.run("backup restore --only P/Müller --dry-run", 2, &["put back `/srv/wiki/office/P/Müller`"]);
    cluster.run("backup restore --only P/Müller/", 0, &["`office/P/Müller` is back", has_it]);
    cluster.run(r"backup restore nightly --only \\nas\office\P\Müller", 0, &[r"as `\\nas\office\P\Müller (backup 20"]);
    let outcome = document(&cluster, "backup restore --only scans");
    assert!(outcome["folder"].as_str().unwrap().starts_with("/srv/wiki/s/s (backup 20"), "{outcome}");
    cluster.run("backup restore --only P/Müller --beside", 0, &["the files are in"]);
    cluster.run("service disable wiki", 0, &[]);
    cluster.run("backup restore --only P/Müller", 3, &["no node has mounted volume wiki"]);
}

#[test]
fn the_history_of_a_file_has_its_backups_and_names_the_version_to_restore() {
    let cluster = office();
    let history = document(&cluster, "file history P/Müller");
    assert_eq!((&history["path"], &history["exists"]), (&json!("/srv/wiki/office/P/Müller"), &json!(false)));
    let [version] = &history["versions"].as_array().unwrap()[..] else { panic!("{history}") };
    let to = version["to"].as_str().unwrap();
    let restore = format!("file restore /srv/wiki/office/P/Müller --to {to}");
    cluster.run(
        r"file history \\nas\office\P\Müller",
        0,
        &["1 version, and is deleted", "of nightly-wiki-files", &restore],
    );
    for (args, parts) in [
        ("both", ["in 2 places", "`/srv/wiki/office/both` or `/srv/wiki/s/both`"]),
        ("office/both", ["has its current version", "file history /srv/wiki/office/both"]),
        ("office/P/x", ["`office/P/x` does not exist", "backup files"]),
        ("office/P --to 0badc0de", ["there is no snapshot or backup 0badc0de", "file history"]),
        ("office/P --to yesterday", ["the first snapshot or backup with", "file history"]),
        ("/srv/wiki/db/pgsql/base", ["belongs to the database of service wiki", "backup list"]),
        ("/etc/passwd", ["is not in a share", "hint"]),
        ("/srv/wiki", ["the whole storage", &format!("backup restore nightly-wiki-files --to {to}")]),
    ] {
        cluster.run(&format!("file restore {args}"), 1, &parts);
    }
    assert_eq!(document(&cluster, "file restore P/Müller --dry-run")["verdict"], "unfinished");
    cluster.run("file restore P/Müller --yes --timeout 1h", 0, &["`office/P/Müller` is back", to]);
    cluster.run(&restore, 0, &["as `/srv/wiki/office/P/Müller (backup 20"]);
    cluster.run("service disable wiki", 0, &[]);
    cluster.run("file history P/Müller", 0, &["the current files of wiki were not searched", "at least 1 version"]);
    cluster.run("file history office/P/x", 1, &["are unknown"]);
}

#[test]
fn the_beginning_of_several_names_selects_each_of_them() {
    let cluster = Quickstart::of(WIKI);
    assert_eq!(document(&cluster, "backup run nightly --dry-run")["actions"].as_array().unwrap().len(), 2);
    let outcome = document(&cluster, "backup run nightly");
    assert_eq!((&outcome["backup"], &outcome["completed"]), (&json!("nightly"), &json!(true)));
    for (name, count) in [("nightly", 2), ("nightly-wiki", 1)] {
        assert_eq!(document(&cluster, &format!("backup list {name}"))["backups"].as_array().unwrap().len(), count);
    }
    cluster.run("backup list night", 1, &["there is no backup `night`"]);
    cluster.change(|world| {
        world["backups"]["repositories"]["/mnt/nas/quickstart/nightly-wiki"]["isDamaged"] = json!(true);
    });
    cluster.run("backup verify nightly", 1, &["nightly-wiki: backup", "wrong checksum", "repository is consistent"]);
}
