//! Takes over a release's cluster with each kind of service, fails over, and restores the release's backups.

use std::collections::BTreeSet;
use std::fs;
use std::thread::{scope, sleep};
use std::time::Duration;

use super::{assert_only_defaults_wait, deploy_several_volumes, release_binary};
use crate::lab::functional::backups::text_of;
use crate::lab::harness::inbox::Inbox;
use crate::lab::harness::{Client, FinishedCommand, Lab, Release, binary, now};
use crate::lab::soak::office::guide::assert_none_lost;
use crate::lab::timing::failover::{NODES, STEADY_TIME, VIP};

const SPEC: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/lab/soak/upgrade/all-services.yaml");
const SERVICES: [&str; 5] = ["service01", "maria", "files", "exports", "web"];
const BACKUPS: [&str; 3] = ["rows", "tables", "shares"];
/// Leaves out the client that a rehearsal starts each minute.
const PROCESSES: &str = "\
for name in glusterd glusterfsd glusterfs corosync pacemakerd; do
  echo $name $(pgrep -ax $name | grep -v bricklayer-rehearsal | cut -d ' ' -f 1)
done
for name in postgres mariadbd smbd ganesha.nfsd httpd nginx; do echo $name $(pgrep --oldest -x $name); done";
const SAVE: &str = "#!/bin/sh\necho $QUERY_STRING >>/data/log && sync /data/log /data && printf '\\r\\nsaved'\n";
/// Only ends a hang.
const RECOVERY: Duration = Duration::from_secs(600);

/// A service in which a client can store numbers.
#[derive(Clone, Copy, Debug)]
enum Store {
    Mariadb,
    Samba,
    Container,
}
const STORES: [Store; 3] = [Store::Mariadb, Store::Samba, Store::Container];

fn sql(lab: &Lab, statement: &str) -> FinishedCommand {
    lab.shell(&format!("MYSQL_PWD=$(cat password) timeout 30 mariadb -h 192.168.7.98 -u app -N app -e '{statement}'"))
}

impl Store {
    fn write(self, lab: &Lab, number: u64) -> bool {
        let run = match self {
            Self::Mariadb => sql(lab, &format!("insert into numbers values ({number})")),
            Self::Samba => lab.shell(&format!(
                "echo {number} | PASSWD_FILE=password timeout 30 smbclient -U ann //192.168.7.81/office -c 'put - {number}'"
            )),
            Self::Container => lab.shell(&format!("curl -fsS -m 30 192.168.7.83:8080/cgi-bin/save?{number} | grep saved")),
        };
        run.code == 0 && !run.stdout.contains("NT_STATUS") && !run.stderr.contains("NT_STATUS")
    }

    fn read(self, lab: &Lab) -> String {
        let run = match self {
            Self::Mariadb => sql(lab, "select * from numbers"),
            Self::Samba => lab.shell(
                "cd $(mktemp -dp .); PASSWD_FILE=../password smbclient -U ann //192.168.7.81/office -c 'prompt; mget *' >&2
                 cat ./*",
            ),
            Self::Container => lab.shell("curl -fsS 192.168.7.83:8080/log"),
        };
        run.exits(0).stdout.clone()
    }
}

/// Writes numbers from `first` on to all stores. Returns those that each has acknowledged, and how many it has refused.
fn under_load(lab: &Lab, first: u64, action: impl FnOnce() + Send) -> [(BTreeSet<u64>, usize); 3] {
    let mut results = STORES.map(|_| (BTreeSet::new(), 0));
    scope(|threads| {
        let action = threads.spawn(action);
        for number in (first..u64::MAX).take_while(|_| !action.is_finished()) {
            for (store, (stored, refused)) in STORES.iter().zip(&mut results) {
                if store.write(lab, number) { _ = stored.insert(number) } else { *refused += 1 }
            }
            sleep(Duration::from_secs(1));
        }
    });
    results
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn all_kinds_of_services_are_taken_over_under_load_fail_over_and_restore_old_backups() {
    let lab = &Lab::up_bare(Release::Bookworm, &NODES);
    lab.run_for_all("registry").exits(0);
    lab.run(&["pdu"]).exits(0);
    let mut inbox = Inbox::open(lab);
    let repository = lab.run(&["repository", "ssh"]).exits(0).stdout.trim().to_owned();
    let notify = format!("\n{}backups:", inbox.section);
    let spec = lab.spec_from(SPEC, &[("REPOSITORY", &repository), ("\nbackups:", &notify)]);
    lab.shell("umask 077; echo 'a long secret' >password; echo private >community").exits(0);
    let run_with = |program: &str, args: &str| {
        let words: Vec<&str> = ["admin", program].into_iter().chain(args.split(' ')).chain([spec.as_str()]).collect();
        lab.run_within("1800", &words)
    };
    let release = |args: &str| run_with(&release_binary(), args);
    let current = |args: &str| run_with(&binary(), args);

    deploy_several_volumes(|| release("apply --yes --timeout 25m"));
    // A service starts on the node whose replica is ready first.
    for service in SERVICES.into_iter().filter(|it| lab.owner("node01", it).as_deref() != Some("node01")) {
        release(&format!("service relocate {service} --to node01")).exits(0);
    }
    fs::write(lab.path("save"), SAVE).unwrap();
    lab.copy("node01", lab.path("save").as_ref(), "/root");
    lab.sh("node01", "install -D /root/save /srv/web/data/cgi-bin/save && sync -f /srv/web");
    sql(lab, "create table numbers (number bigint primary key)").exits(0);
    lab.psql(VIP, "CREATE TABLE old AS SELECT 1 AS n");
    assert!(STORES.iter().all(|store| store.write(lab, 1)));
    for name in BACKUPS {
        release(&format!("backup run {name}")).exits(0);
    }
    sleep(Duration::from_secs(2));
    let before_takeover = text_of(now());

    let processes = || NODES.map(|node| lab.sh(node, PROCESSES));
    let before = processes();
    assert!(before[0].lines().all(|line| line.contains(' ')), "a process was not found: {before:?}");
    let client = Client::start_with_witness(lab, VIP);
    let during_takeover = under_load(lab, 1000, || {
        assert_only_defaults_wait(&current("apply --yes"));
        sleep(STEADY_TIME);
    });
    client.stop().assert_undisturbed();
    assert!(during_takeover.iter().all(|(stored, refused)| !stored.is_empty() && *refused == 0), "{during_takeover:?}");
    assert_eq!(processes(), before);
    current("apply --yes --allow disruptive --timeout 25m").exits(0);
    current("plan").exits(0);

    let client = Client::start(lab, VIP);
    let during_failover = under_load(lab, 2000, || {
        sleep(STEADY_TIME);
        lab.run(&["unplug", "node01"]).exits(0);
        for service in SERVICES {
            lab.wait_for_service_on("node02", service);
        }
        sleep(STEADY_TIME);
    });
    client.stop().assert_no_rows_lost(lab, VIP);
    for (store, ((first, _), (second, _))) in STORES.iter().zip(during_takeover.iter().zip(&during_failover)) {
        assert_none_lost(&(first | second), &store.read(lab));
    }
    inbox.read_until(&["node01 was fenced"]);
    lab.run(&["plug", "node01"]).exits(0);
    lab.wait_until_within(RECOVERY, "node02", "crm_mon -1 | grep -q 'Online:.*node01'");
    current("apply --yes").exits(0);

    lab.psql(VIP, "DROP TABLE old");
    for name in BACKUPS {
        current(&format!("backup restore {name} --to {before_takeover} --allow destructive --yes")).exits(0);
    }
    assert_eq!(lab.psql(VIP, "SELECT n FROM old").trim(), "1");
    for store in [Store::Mariadb, Store::Samba] {
        assert_eq!(store.read(lab), "1\n", "{store:?}");
    }
    current("plan").exits(0);
}
