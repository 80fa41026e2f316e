//! Tests what the nodes do while bricklayer does not run: they report incidents, and renew their certificates.

use std::fs;
use std::iter::repeat_with;
use std::time::Duration;

use crate::lab::functional::backups::{BackedUp, NODES, SCHEDULED_WITHIN};
use crate::lab::harness::inbox::Inbox;
use crate::lab::harness::{Lab, Release, TUNED_SPEC};
use crate::lab::timing::failover::{SERVICE, VIP};

/// In seconds: longer than the second node waits for the first.
const LATE: u64 = 140;

fn edit(cluster: &BackedUp, from: &str, to: &str) {
    let text = fs::read_to_string(&cluster.spec).unwrap();
    assert!(text.contains(from), "the spec has no `{from}`");
    fs::write(&cluster.spec, text.replace(from, to)).unwrap();
}

fn deploy(cluster: &BackedUp) -> Inbox<'_> {
    let mut inbox = Inbox::open(&cluster.lab);
    edit(cluster, "\nservices:", &format!("\n{}services:", inbox.section));
    cluster.run("apply --yes").exits(0);
    cluster.run("plan").exits(0);
    cluster.run("notify test").exits(0);
    inbox.expect(&["test from node01"]);
    inbox.expect(&["test from node02"]);
    cluster.wait_for_backups(1);
    // For a minute after a command, the nodes take a move for planned.
    cluster.lab.wait_until("node02", "find /run/bricklayer/lock -mmin +1 | grep .");
    inbox
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_power_cut_is_one_message_and_one_all_clear_even_if_the_servers_hang() {
    let cluster = BackedUp::with_database("ssh");
    let (lab, mut inbox) = (&cluster.lab, deploy(&cluster));
    lab.run(&["inbox", "hangs"]).exits(0);
    cluster.fail_over();
    lab.psql(VIP, "CREATE TABLE written ()");
    lab.wait_until_within(SCHEDULED_WITHIN, "node02", "grep 'smtps.[12]' /run/bricklayer/notify/queues");
    cluster.run("status -o json").exits(2).prints("smtps has failed: no answer within 20 s; undelivered");
    lab.run(&["inbox", "on"]).exits(0);
    inbox.expect(&["node01 was fenced", "has moved from node01 to node02"]);
    inbox.expect(&["all clear: node01 is back"]);
    let beats = inbox.of("heartbeat").len();
    inbox.assert_quiet_for(LATE);
    for address in ["192.168.8.11", "192.168.8.12"] {
        assert!(inbox.of("heartbeat")[beats..].contains(&address.to_owned()));
    }

    fs::write(lab.ssh_dir().with_file_name("repository/inbox/password"), "wrong-secret").unwrap();
    cluster.run("notify test").exits(1).prints("differ from the spec");
    cluster.run("apply --yes").exits(0);
    cluster.run("notify test").exits(1).prints("node02 to starttls: SMTP 535").prints("node01 to ntfy: HTTP 403");
    assert!(!lab.sh_unlogged("node01", "journalctl -q; cibadmin -Q").contains("wrong-secret"));

    let absent = ["starttls", "smtps", "ntfy", "slack", "heartbeat"].map(|it| format!("  {it}: {{state: absent}}\n"));
    edit(&cluster, &inbox.section, &format!("notify:\n{}", absent.concat()));
    cluster.run("apply --yes").exits(0);
    let traces =
        "{ cibadmin -Q; systemctl; find /etc /usr/local/lib/bricklayer /var/lib/bricklayer; } | grep bricklayer.notify";
    assert_eq!(NODES.map(|node| lab.try_sh(node, traces).stdout), ["", ""]);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn failed_fencing_and_a_second_problem_are_reported_on_debian_13() {
    let cluster = BackedUp::boot(Release::Trixie, "ssh");
    edit(&cluster, "    path: /gldata00\n", "    path: /gldata00\n    image: {size: 600MiB}\n");
    let (lab, mut inbox) = (&cluster.lab, deploy(&cluster));
    lab.set_hypervisor_mode("hangs");
    lab.run(&["cut", "node01"]).exits(0);
    inbox.read_until(&[
        "service service01 is down",
        "fencing of node01 fails",
        "  bricklayer node confirm-off node01 ",
    ]);
    lab.set_hypervisor_mode("only-off");
    inbox.expect(&["resolved: ", "service service01 runs on node02", "Still open:\n- node01 is offline"]);
    fill(&cluster, "node02", "/gldata00");
    inbox.expect(&[
        "the image on volume data00 is 9",
        "raise its `storage` or `size`",
        "Still open:\n- node01 is offline",
    ]);
    lab.sh("node02", "rm /gldata00/filler");
    inbox.expect(&["resolved: the image on volume data00 is less than 90% full"]);
    lab.run(&["boot", "node01"]).exits(0);
    inbox.expect(&["all clear: node01 is back"]);
}

/// Waits for the message with this subject, and checks that `status` begins alike.
#[track_caller]
fn assert_both_say(cluster: &BackedUp, inbox: &mut Inbox<'_>, effect: &str, cause: &str) -> String {
    let subject = format!(": {effect} ({cause}");
    let mail = repeat_with(|| inbox.next_message()).find(|it| it.lines().next().unwrap().contains(&subject)).unwrap();
    cluster.run("status").exits(2).prints(&format!("Effect {effect} Cause {cause}"));
    mail
}

fn command_of(mail: &str) -> &str {
    mail.split_once("Type this ").and_then(|(_, rest)| rest.lines().nth(2)).expect("it has a command").trim()
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn the_mail_and_status_begin_with_the_same_effect_and_cause() {
    let cluster = BackedUp::boot(Release::Bookworm, "ssh");
    edit(&cluster, "    path: /gldata00\n", "    path: /gldata00\n    image: {size: 600MiB}\n");
    let (lab, mut inbox) = (&cluster.lab, deploy(&cluster));
    lab.run(&["repository", "ssh", "off"]).exits(0);
    let mail = assert_both_say(&cluster, &mut inbox, "service01 is running on node01", "backup nightly fails");
    lab.run(&["repository", "ssh"]).exits(0);
    lab.shell(command_of(&mail)).exits(0);
    inbox.read_until(&["all clear", "OK: service01 is running on node01."]);

    // The plug is pulled while the nodes take a move for planned.
    cluster.run("backup run nightly").exits(0);
    lab.set_hypervisor_mode("only-off");
    lab.run(&["cut", "node01"]).exits(0);
    let mail = assert_both_say(&cluster, &mut inbox, "service01 is running on node02", "node01 is off or disconnected");
    assert!(["node01 is offline", "has moved from node01"].iter().all(|it| mail.contains(it)), "{mail}");

    lab.sh("node02", "fallocate -l $(($(stat -fc '%a * %S' /gldata00) - 4000000)) /gldata00/filler");
    let mail =
        assert_both_say(&cluster, &mut inbox, "service01 cannot save changes", "the storage of service01 is full");
    assert!(command_of(&mail).starts_with("bricklayer apply") && mail.contains("\n- node01 is off or"), "{mail}");
}

/// `web` serves a page that its check fetches. `app` cannot start while `/run/broken` exists, and then logs its secret.
const PROGRAMS: &str = r#"services:
  web:
    resources:
      - systemd:
          unit: web
          check: {http: "http://localhost:8080/hostname", failAfter: 10s}
          files:
            /etc/systemd/system/web.service:
              content: "[Service]\nExecStart=python3 -m http.server -d /srv 8080\n"
  app:
    resources:
      - systemd:
          unit: app
          files:
            /etc/app.key: {secret: {file: ./app.key}}
            /etc/app.sh: {content: "[ ! -e /run/broken ] || { echo error: bad key $(cat /etc/app.key); exit 1; }\n"}
            /etc/systemd/system/app.service:
              content: "[Service]\nExecStartPre=sh /etc/app.sh\nExecStart=sleep infinity\n"
"#;

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn each_service_has_one_line_with_the_message_of_its_program() {
    let lab = Lab::up_with_database();
    let mut inbox = Inbox::open(&lab);
    lab.shell("umask 077; echo hiddenkey >app.key").exits(0);
    let everywhere = |command: &str| NODES.map(|node| lab.sh(node, command));
    everywhere("cp /etc/hostname /srv");
    let spec = lab.spec_from(TUNED_SPEC, &[("\nservices:\n", &format!("\n{}{PROGRAMS}", inbox.section))]);
    lab.apply(&spec).exits(0);
    everywhere("rm /srv/hostname; touch /run/broken; systemctl stop app");
    lab.sh(
        "node01",
        "mv /gldata00/pgsql/global/pg_control /root && kill -9 $(head -n 1 /gldata00/pgsql/postmaster.pid)",
    );

    let causes = ["(error: bad key ***)", "(HTTP 404 File not found)", "service service01 has failed: the start of"];
    let mut all = String::new();
    while !causes.iter().all(|cause| all.contains(cause)) {
        let message = inbox.next_message();
        let (first_lines, details) = message.split_once(" reports at ").unwrap();
        for service in ["web", "app", SERVICE] {
            let lines = [(first_lines, "\nCause:"), (first_lines, "\n-"), (details, "\n-")];
            let [cause, others, listed] =
                lines.map(|(it, start)| it.matches(&format!("{start} service {service} ")).count());
            assert!(cause + others <= 1 && listed <= 1, "{message}");
        }
        assert!(["Simulated", "asyncmon", "hiddenkey", "esolved"].iter().all(|it| !message.contains(it)), "{message}");
        all += &message;
    }
}

fn fill(cluster: &BackedUp, node: &str, mount: &str) {
    cluster.lab.sh(node, &format!("fallocate -l $(($(stat -fc '(%a - %b * 7 / 100) * %S' {mount}))) {mount}/filler"));
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn faults_of_disks_backups_replicas_and_certificates_get_past_a_node_without_access_to_the_servers() {
    let cluster = BackedUp::with_database("ssh");
    let (lab, mut inbox) = (&cluster.lab, deploy(&cluster));
    let firewall =
        "nft 'table ip out { chain out { type filter hook output priority 0; tcp dport { PORTS } reject; }; }'";
    lab.sh("node01", &firewall.replace("PORTS", "443"));
    lab.sh("node02", &firewall.replace("PORTS", "465, 587"));
    lab.sh("node01", "echo one >/gldata00/letter");
    lab.sh("node02", "echo two >/glvol00/brick/letter");
    cluster.run("volume verify data00").exits(2);
    lab.run(&["repository", "ssh", "off"]).exits(0);
    fill(&cluster, "node02", "/glvol00");
    lab.sh("node01", "/usr/local/lib/bricklayer/certificates renew 2000 30");
    let is_valid_for_a_year = format!(
        "openssl s_client -starttls postgres -connect {VIP}:5432 </dev/null | openssl x509 -noout -checkend 31536000"
    );
    lab.shell(&is_valid_for_a_year).exits(1).prints("will expire");
    inbox.read_until(&[
        "data00 differ",
        "backup nightly fails",
        "/glvol00 on node02 is 9",
        "glusterfs on node01 expires",
    ]);

    lab.run(&["repository", "ssh"]).exits(0);
    lab.sh("node02", "rm /glvol00/filler");
    lab.sh("node01", "systemctl restart bricklayer-certificates.timer");
    lab.wait_until("node01", &is_valid_for_a_year);
    cluster.run("volume verify data00 --repair --from node01").exits(0);
    inbox.read_until(&["are equal", "backup nightly works", "less than 90% full", "is valid until", "all clear"]);
    cluster.run("plan").exits(0);
    cluster.run(&format!("service relocate {SERVICE} --yes")).exits(0);

    lab.sh("node02", "truncate -s 100M /var/log/gluster.log; python3 /usr/local/lib/bricklayer/supervisor limit-logs");
    lab.sh("node02", "test $(stat -c %s /var/log/gluster.log) -lt 99999 -a -s /var/log/gluster.log.1");
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn planned_work_is_quiet_but_a_crash_right_after_it_is_not() {
    let cluster = BackedUp::with_database("ssh");
    let (lab, mut inbox) = (&cluster.lab, deploy(&cluster));
    for command in [
        "fence test node02",
        "apply",
        "drill service01 --only move,power-off-active",
        "node reboot --only node01",
        "node drain node02",
        "service disable service01",
    ] {
        lab.start(&cluster.words(&format!("{command} --yes"))).end_within(Duration::from_secs(1200)).exits(0);
    }
    lab.run(&["cut", "node02"]).exits(0);
    inbox.assert_quiet_for(LATE);
    lab.run(&["boot", "node02"]).exits(0);
    cluster.run("node resume node02").exits(0);
    cluster.run("service enable service01").exits(0);
    lab.sh(cluster.nodes().0, "kill -9 $(head -n 1 /gldata00/pgsql/postmaster.pid)");
    inbox.expect(&["service service01 had a failure: the monitor of service01-postgresql"]);
    inbox.expect(&["all clear: service service01 runs on"]);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn three_nodes_without_lockstep_report_a_dead_brick_once_and_a_stopped_cluster_never() {
    let lab = Lab::up(&["node01", "node02", "node03"]);
    let mut inbox = Inbox::open(&lab);
    let third = "\n  node03: {id: 3, addresses: {management: 192.168.8.13, cluster: node03h, storage: node03m}}";
    let spec = lab.spec_from(
        "postgres-ha-tuned.yaml",
        &[
            ("\nnodes:", &format!("\n{}nodes:{third}", inbox.section)),
            ("replica: 2", "replica: 3\n    arbiter: 1"),
            ("/brick]", "/brick, node03:/glvol00/brick]"),
            ("plugs: {", "plugs: {node03: RHCSvm03-gluster, "),
        ],
    );
    lab.apply(&spec).exits(0);
    inbox.assert_quiet_for(70);
    lab.sh("node03", "kill -9 $(cat /run/gluster/vols/data00/node03m-*.pid)");
    lab.psql(VIP, "CREATE TABLE written ()");
    inbox.expect(&["volume data00 lacks its brick on node03"]);
    lab.apply(&spec).exits(0);
    inbox.expect(&["all clear: all bricks of volume data00 are up to date"]);

    lab.bricklayer(&["cluster", "stop", "--yes", &spec]).exits(0);
    inbox.assert_quiet_for(2 * LATE);
    lab.bricklayer(&["cluster", "start", &spec]).exits(0);
    fs::write(&spec, fs::read_to_string(&spec).unwrap() + "state: absent\n").unwrap();
    lab.bricklayer(&["apply", "--yes", "--allow", "disruptive,destructive", &spec]).exits(0);
    inbox.assert_quiet_for(0);
    assert_eq!(lab.try_sh("node01", "{ systemctl; find /etc; } | grep -E 'bricklayer.(notify|certif)'").stdout, "");
}
