//! Removes a cluster under load, compares the files of its nodes with those before the first `apply`, and deploys again.

use std::collections::BTreeSet;
use std::thread::sleep;

use crate::lab::functional::backups::{BackedUp, NODES};
use crate::lab::harness::{Client, Lab, Release, now, report};
use crate::lab::timing::failover::{SERVICE, STEADY_TIME, VIP};
use crate::lab::timing::lockstep::with_image::WITH_IMAGE;

/// Lists the files of a node that no package has brought. Logs and caches are left out.
const LIST_FILES: &str = r"export TMPDIR=/dev/shm LC_ALL=C
cat /var/lib/dpkg/info/*.list | sed -E 'p;s,^/(s?bin|lib),/usr&,' | sort -u >/dev/shm/packaged
find / /run /tmp -xdev \( -path /usr/share -o -path /usr/include -o -path /var/log -o -path /var/cache \
  -o -path /var/lib/dpkg -o -path /var/lib/apt -o -path /run/systemd \) -prune -o -print | sort -u |
  comm -23 - /dev/shm/packaged";

/// What may stay: the state of the daemons themselves, the empty mount point, and the lock of the last run.
const MAY_STAY: &[&str] = &[
    "/gldata00",
    // The fence agent logs in to the hypervisor.
    "/root/.ssh/known_hosts",
    "/run/bricklayer",
    "/run/bricklayer/lock",
    "/run/bricklayer/step",
    "/run/crm",
    "/run/gluster*",
    "/run/mount*",
    "/run/postgresql*",
    "/run/resource-agents*",
    "/usr/local/lib",
    "/var/lib/corosync/ringid_*",
    "/var/lib/glusterd/*",
    "/var/lib/pacemaker/pengine/*",
    "/var/lib/systemd/*",
];

const REMOVE: &str = "apply --yes --allow disruptive,destructive";

fn files(lab: &Lab) -> BTreeSet<String> {
    let of_node = |node| lab.sh_unlogged(node, LIST_FILES).lines().map(|path| format!("{node} {path}")).collect();
    NODES.into_iter().flat_map::<Vec<_>, _>(of_node).collect()
}

#[track_caller]
fn assert_clean(cluster: &BackedUp, before: &BTreeSet<String>) {
    let lab = &cluster.lab;
    let may_stay = |line: &&String| {
        let path = line.split_once(' ').map_or("", |(_, path)| path);
        MAY_STAY.iter().any(|it| it.strip_suffix('*').map_or(path == *it, |start| path.starts_with(start)))
    };
    let after = files(lab);
    let left: Vec<&String> = after.difference(before).filter(|line| !may_stay(line)).collect();
    report(&format!("{} files before the first apply, {} after the removal", before.len(), after.len()));
    assert!(before.len() > 100 && left.is_empty(), "{left:#?}");
    for node in NODES {
        lab.sh(node, "touch /gldata00/writable && rm /gldata00/writable && test -z \"$(nft list tables)\"");
        // That mount belongs to the lab.
        lab.sh(node, "! systemctl list-units --all --no-legend | grep -v ' dev-bricklayer.mount ' | grep bricklayer");
        lab.sh(node, "! pgrep -l 'corosync|pacemaker|gluster|postgres|sshfs|lockstep'");
        lab.sh(node, "! systemctl is-enabled corosync pacemaker glusterd");
    }
    cluster.run(REMOVE).exits(0).prints("no changes");
}

fn write(cluster: &BackedUp, text: &str) {
    std::fs::write(&cluster.spec, text).unwrap();
}

impl BackedUp {
    pub fn cold_start_and_failover(&self) {
        self.lab.run(&["cut", NODES[0], NODES[1]]).exits(0);
        self.lab.run(&["boot", NODES[0], NODES[1]]).exits(0);
        self.settle();
        sleep(STEADY_TIME);
        self.fail_over();
        sleep(STEADY_TIME);
    }
}

/// Renames the service and changes its address. Neither may leave a failure behind.
fn rename_and_readdress(cluster: &BackedUp, text: &str) -> String {
    let text = text.replace(SERVICE, "pg").replace("\nservices:\n", "\nservices:\n  service01: {state: absent}\n");
    write(cluster, &text);
    let plan = cluster.run("plan");
    assert!(!plan.stdout.contains("rejects"), "{}", plan.stdout);
    cluster.run("apply --yes --allow disruptive").exits(0);
    let text = text.replace(VIP, "192.168.7.98");
    sleep(STEADY_TIME * 5);
    cluster.lab.sh(NODES[0], "! crm_mon -1 | grep -i failed");
    write(cluster, &text);
    cluster.run("apply --yes --allow disruptive").exits(0);
    cluster.lab.psql("192.168.7.98", "SELECT count(*) FROM rows");
    text
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_removed_cluster_leaves_only_its_data_and_is_deployed_again_with_every_row() {
    let cluster = BackedUp::boot(Release::Bookworm, "ssh");
    cluster.edit(WITH_IMAGE.0, WITH_IMAGE.1);
    let (lab, text) = (&cluster.lab, std::fs::read_to_string(&cluster.spec).unwrap());
    let before = files(lab);
    cluster.run("apply --yes").exits(0);
    cluster.run("backup run nightly").exits(0);
    let repository = lab.ssh_dir().with_file_name("repository/ssh/data");
    let in_repository = || -> BTreeSet<_> {
        walkdir::WalkDir::new(&repository).into_iter().flatten().map(walkdir::DirEntry::into_path).collect()
    };
    let backups: BTreeSet<_> =
        in_repository().into_iter().filter(|it| !it.to_string_lossy().contains(".tmp")).collect();
    let client = Client::start(lab, VIP);
    sleep(STEADY_TIME);

    write(&cluster, &format!("{text}state: absent\n"));
    cluster.run("apply --yes").exits(3).prints("--allow disruptive");
    let began = now();
    cluster.run("apply --yes --allow disruptive").exits(0);
    report(&format!("the removal took {:.1?}", began.elapsed().unwrap_or_default()));
    assert_clean(&cluster, &before);
    assert!(backups.len() > 5 && backups.is_subset(&in_repository()));

    write(&cluster, &text);
    cluster.run("apply --yes").exits(0);
    cluster.cold_start_and_failover();
    client.stop().assert_no_rows_lost(lab, VIP);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn all_objects_are_removed_in_one_run_and_the_nodes_then_take_a_new_cluster() {
    let lab = Lab::up(&NODES);
    let spec = lab.spec_from("lockstep.yaml", &[]);
    let cluster = BackedUp { lab, spec, repository: String::new() };
    let (lab, text) = (&cluster.lab, std::fs::read_to_string(&cluster.spec).unwrap());
    let before = files(lab);
    cluster.run("apply --yes").exits(0);
    let client = Client::start(lab, VIP);
    sleep(STEADY_TIME * 2);
    let renamed = rename_and_readdress(&cluster, &text);
    client.stop().assert_no_rows_lost(lab, "192.168.7.98");

    let absent = format!(
        "{}\nvolumes: {{data00: {{state: absent}}}}\nmounts: {{gldata00: {{state: absent}}}}\n\
         fenceDevices: {{kvmhost01: {{state: absent}}}}\nservices: {{pg: {{state: absent}}}}\n",
        renamed.split_once("\nvolumes:").unwrap().0
    );
    write(&cluster, &absent);
    cluster.run(REMOVE).exits(0);
    cluster.run(REMOVE).exits(0).prints("no changes");
    write(&cluster, &format!("{absent}state: absent\n"));
    cluster.run(REMOVE).exits(0);
    assert_clean(&cluster, &before);
    for node in NODES {
        lab.sh(node, "test -s /glvol00/brick/pgsql/PG_VERSION && test -z \"$(ls /var/lib/glusterd/peers)\"");
    }

    write(&cluster, &text.replace("/glvol00/brick", "/glvol00/new"));
    cluster.run("apply --yes").exits(0);
    let client = Client::start(lab, VIP);
    cluster.cold_start_and_failover();
    client.stop().assert_no_rows_lost(lab, VIP);
}
