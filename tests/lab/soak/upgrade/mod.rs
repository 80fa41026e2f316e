//! Tests that this version takes over a cluster that a release has deployed, under load and with no restart that
//! was not allowed. `tests/soak/upgrade` builds the release and runs this.

mod all_services;
mod containers;
mod office;

use std::path::PathBuf;
use std::thread::sleep;

use bricklayer::lockstep_program::LAUNCHER;
use bricklayer::model::{AGENT_VERSION, EMBEDDED_AGENT};

use crate::lab::functional::backups::{BackedUp, SCHEDULED_WITHIN, text_of};
use crate::lab::harness::{Client, FinishedCommand, Lab, Release, TUNED_SPEC, binary, now};
use crate::lab::timing::failover::{MAX_OUTAGE, NODES, SERVICE, STEADY_TIME, VIP, apply_and_assert_recovered};
use crate::lab::timing::lockstep::cluster::Cluster;
use crate::lab::timing::lockstep::faults::Fault;
use crate::lab::timing::lockstep::sessions::survive;
use crate::lab::timing::lockstep::with_image::IMAGE_SPEC;

/// Prints the process IDs of the daemons, of the service's mount, and of the database's main process.
const PROCESSES: &str = "\
for name in glusterd glusterfsd corosync pacemakerd; do echo $name $(pgrep -x $name); done
echo mount $(pgrep -f '^/usr/sbin/glusterfs .* /gldata00$')
echo postgres $(pgrep --oldest -x postgres)";

fn in_release(path: &str) -> String {
    let release = PathBuf::from(std::env::var("BRICKLAYER_RELEASE").expect("`tests/soak/upgrade` sets it"));
    release.join(path).display().to_string()
}

fn release_binary() -> String {
    in_release("target/debug/bricklayer")
}

#[track_caller]
fn apply_with_release(lab: &Lab, spec: &str) {
    lab.run(&["admin", &release_binary(), "apply", "--yes", spec]).exits(0);
}

/// With TLS and several volumes, the release sometimes cannot mount a new volume. Its hint says to apply again.
#[track_caller]
fn deploy_several_volumes(apply: impl Fn() -> FinishedCommand) {
    let first = apply();
    if first.code != 0 {
        first.exits(3).prints("cannot be mounted");
        apply().exits(0);
    }
}

/// Asserts that an `apply` without `--allow` has left nothing but new defaults.
#[track_caller]
fn assert_only_defaults_wait(apply: &FinishedCommand) {
    if apply.code != 0 {
        apply.exits(3).prints("it is a new default");
    }
}

fn take_new_defaults(lab: &Lab, spec: &str) {
    lab.bricklayer(&["apply", "--yes", "--allow", "disruptive", spec]).exits(0);
    assert_eq!(lab.plan(spec).code, 0);
}

/// Deploys one of its specs with the release, and takes the cluster over with all that is new.
pub fn deploy_and_upgrade(lab: Lab, name: &str) -> Cluster {
    let spec = lab.spec_from(&in_release(&format!("specs/{name}")), &[]);
    apply_with_release(&lab, &spec);
    let cluster = Cluster { lab, spec };
    let client = cluster.start_client();
    assert_only_defaults_wait(&cluster.lab.apply(&cluster.spec));
    take_new_defaults(&cluster.lab, &cluster.spec);
    cluster.wait_until_current();
    client.stop().assert_no_rows_lost(&cluster.lab, VIP);
    cluster
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_cluster_of_a_release_is_taken_over_under_load_and_restarts_only_when_allowed() {
    let lab = Lab::up_bare(Release::Bookworm, &NODES);
    lab.add_host_names();
    let spec = lab.spec_from(&in_release(&format!("specs/{TUNED_SPEC}")), &[]);
    apply_with_release(&lab, &spec);
    lab.wait_for_service_on("node01", SERVICE);

    let processes = || NODES.map(|node| lab.sh(node, PROCESSES));
    let before = processes();
    assert!(before[0].lines().all(|line| line.contains(' ')), "a process was not found: {before:?}");
    let client = Client::start_with_witness(&lab, VIP);
    sleep(STEADY_TIME);
    assert_only_defaults_wait(&lab.apply(&spec));
    lab.assert_all_resources_run();
    sleep(STEADY_TIME);
    let log = client.stop();
    log.assert_no_rows_lost(&lab, VIP);
    log.assert_undisturbed();
    assert_eq!(processes(), before);

    let cluster = Cluster { lab, spec };
    let client = cluster.start_client();
    // The new daemons must be able to pause and resume the mount of the release.
    survive(&cluster, Fault::BrickDies, ("node02", "node01"));
    client.stop().assert_undisturbed();

    let client = cluster.start_client();
    take_new_defaults(&cluster.lab, &cluster.spec);
    cluster.lab.wait_for_service_on("node01", SERVICE);
    sleep(STEADY_TIME);
    client.stop().assert_no_rows_lost(&cluster.lab, VIP);

    let client = cluster.start_client();
    Fault::PowerCut.cause(&cluster.lab, "node01");
    cluster.lab.wait_for_service_on("node02", SERVICE);
    cluster.wait_until_resynced();
    cluster.lab.wait_for_service_on("node01", SERVICE);
    let log = client.stop();
    log.assert_no_rows_lost(&cluster.lab, VIP);
    assert!(log.longest_outage().duration < MAX_OUTAGE);
    apply_and_assert_recovered(&cluster.lab, &cluster.spec);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn an_image_of_a_release_is_taken_over_under_load_and_then_compares_little_after_a_blackout() {
    let lab = Lab::up(&NODES);
    let spec = lab.spec_from(&in_release(&format!("specs/{IMAGE_SPEC}")), &[]);
    apply_with_release(&lab, &spec);
    let cluster = Cluster { lab, spec };
    let (lab, client) = (&cluster.lab, cluster.start_client());
    assert_only_defaults_wait(&lab.apply(&cluster.spec));
    lab.wait_until_within(SCHEDULED_WITHIN, "node01", "test -e /var/lib/bricklayer/verify/data00/last-full");
    survive(&cluster, Fault::BrickDies, ("node02", "node01"));
    client.stop().assert_undisturbed();

    take_new_defaults(lab, &cluster.spec);
    let client = cluster.start_client();
    for node in NODES {
        cluster.wait_until(node, "test -e /var/lib/bricklayer/lockstep/data00/indexed");
    }
    Fault::Blackout.cause(lab, "node01");
    lab.boot_all();
    cluster.wait_until_current();
    for node in NODES {
        lab.sh(node, "[ $(awk '/^rchar/ { print $2 }' /proc/$(pidof glusterfsd)/io) -lt 500000000 ]");
    }
    cluster.assert_intact(client);
}

/// An `apply` that is interrupted, or that cannot reach a node, leaves such a pair.
#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_daemon_of_a_release_resyncs_with_a_new_one_in_both_directions() {
    let lab = Lab::up(&NODES);
    let spec = lab.spec_from(&in_release(&format!("specs/{}", Cluster::SPEC)), &[]);
    apply_with_release(&lab, &spec);
    for (name, contents) in [("lockstep", LAUNCHER.as_bytes()), ("bricklayer-agent", EMBEDDED_AGENT)] {
        let file = PathBuf::from(lab.path(name));
        std::fs::write(&file, contents).expect("the lab has a folder");
        lab.copy("node01", &file, "/root");
    }
    lab.sh("node01", &format!("install -D -t /usr/local/lib/bricklayer/agent/{AGENT_VERSION} /root/bricklayer-agent"));
    lab.sh("node01", "install /root/lockstep /usr/local/lib/bricklayer && sync -f /usr/local");
    lab.sh("node01", "systemctl restart bricklayer-lockstep-data00");

    let cluster = Cluster { lab, spec };
    let client = Client::start(&cluster.lab, VIP);
    survive(&cluster, Fault::PowerCut, ("node02", "node01"));
    survive(&cluster, Fault::PowerCut, ("node01", "node02"));
    client.stop().assert_no_rows_lost(&cluster.lab, VIP);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn the_backups_of_a_release_restore_the_times_before_and_after_its_own_restore() {
    let cluster = BackedUp::boot(Release::Bookworm, "ssh");
    let lab = &cluster.lab;
    let files =
        format!("files: {{volume: shared, password: {{file: ./password}}, repository: {}}}", cluster.repository);
    for (section, entry) in [
        ("volumes", "shared: {replica: 2, lockstep: false, bricks: [node01:/glvol00/shared, node02:/glvol00/shared]}"),
        ("mounts", "shared: {volume: shared, path: /shared}"),
        ("backups", &files),
    ] {
        cluster.edit(&format!("\n{section}:\n"), &format!("\n{section}:\n  {entry}\n"));
    }
    lab.install(release_binary());
    let release = |args: &str| _ = cluster.run(args).exits(0);
    let insert = |number| {
        cluster.insert(number);
        text_of(now())
    };
    release("apply --yes");
    lab.sh("node01", "echo 1 >/shared/file");
    release("backup run nightly");
    release("backup run files");
    let (first, abandoned) = (insert(1), insert(2));
    release(&format!("backup restore nightly --to {first} --allow destructive"));
    release("backup run nightly");
    let last = insert(3);

    lab.install(binary());
    let processes = NODES.map(|node| lab.sh(node, PROCESSES));
    cluster.run("backup list").exits(0);
    assert_only_defaults_wait(&cluster.run("apply --yes"));
    assert_eq!(NODES.map(|node| lab.sh(node, PROCESSES)), processes);
    take_new_defaults(lab, &cluster.spec);
    insert(4);
    assert_eq!(cluster.numbers_beside("nightly", &abandoned), [1, 2].into());
    assert_eq!(cluster.numbers_beside("nightly", &last), [1, 3].into());
    lab.sh("node01", "echo 2 >/shared/file");
    cluster.run("backup restore files --to latest --allow destructive").exits(0);
    assert_eq!(lab.sh("node02", "cat /shared/file"), "1\n");
    for name in ["nightly", "files"] {
        cluster.run(&format!("backup verify {name}")).exits(0);
        cluster.run(&format!("backup run {name}")).exits(0);
    }
    cluster.run("plan").exits(0);
}
