//! Operates a pair without the operator's folder: from its nodes, from a message, and from a new folder.

use std::time::Duration;

use super::office::guide::{Guide, NODES};
use crate::lab::harness::inbox::Inbox;
use crate::lab::harness::{Lab, Release};
use crate::status_page::{check_layout, wait_for};

const FOLDER: &str = "/etc/bricklayer/controls";
const SPEC: &str = "/etc/bricklayer/controls/spec/bricklayer.yaml";
/// Only ends a hang.
const PATIENCE: Duration = Duration::from_secs(420);

fn address(node: &str) -> String {
    format!("192.168.8.1{}", &node[5..])
}

fn wait_until_healthy(lab: &Lab) {
    lab.wait_until_within(
        PATIENCE,
        NODES[0],
        "grep -q 'health.healthy' /run/bricklayer-watch/report && bricklayer status",
    );
}

/// Nobody runs a command.
pub fn kill_brick_and_await_it(lab: &Lab, node: &str) {
    let pid = "$(cat /run/gluster/vols/*/*.pid)";
    let killed = lab.sh(node, &format!("kill -KILL {pid} && echo {pid}"));
    lab.wait_until_within(
        PATIENCE,
        node,
        &format!("test {pid} != {} && grep -q gluster /proc/{pid}/comm", killed.trim()),
    );
}

/// Without the login, and as an ordinary user of a node.
pub fn assert_private(lab: &Lab, node: &str) {
    let curl = format!("curl -s --cacert ca.pem https://{}:9751", address(node));
    std::fs::write(lab.path("ca.pem"), lab.sh(node, "cat /etc/bricklayer/tls/ca.pem")).unwrap();
    std::fs::write(lab.path("page-login"), lab.sh(node, &format!("cat {FOLDER}/password"))).unwrap();
    for page in ["/", "/metrics", "/?events"] {
        for login in ["", "-u admin:wrong"] {
            lab.shell(&format!("{curl}'{page}' {login} -w '%{{http_code}}'")).exits(0).prints("on each node. 401");
        }
    }
    lab.shell(&format!("{curl}/metrics -u \"admin:$(cat page-login)\"")).exits(0).prints("bricklayer_");
    lab.shell(&format!("curl -s http://{}:9751/", address(node))).exits(0).prints("Write https://");
    let as_nobody = "setpriv --reuid nobody --regid nogroup --clear-groups";
    lab.try_sh(node, &format!("{as_nobody} bricklayer status")).exits(1).prints("as root");
    let secrets = format!("cat {FOLDER}/password {FOLDER}/spec/a*.password");
    let search = format!("{as_nobody} grep -rlsFf - -D skip /etc /var/lib/bricklayer /run /tmp /usr/local");
    assert_eq!(
        lab.try_sh(node, &format!("{{ {secrets}; echo '# the outlets'; }} | {search} --exclude=bricklayer")).stdout,
        ""
    );
}

/// Opens the page of `node` on a phone and on a desktop, once it has each of the `texts`.
pub fn assert_page_shows(lab: &Lab, node: &str, texts: &[&str]) {
    let (password, address) = (lab.sh(node, &format!("cat {FOLDER}/password")), address(node));
    let page = &mut lab.browser(&address);
    page.call("Security.setIgnoreCertificateErrors", &serde_json::json!({"ignore": true}));
    page.open(&format!("https://anyone:{}@{address}:9751/", password.trim()));
    page.open(&format!("https://{address}:9751/"));
    wait_for(page, "#connection", "Live");
    for text in texts {
        wait_for(page, "main", text);
    }
    check_layout(page, &format!("node-{}", texts[0].replace(' ', "-")), &address);
}

/// Imports the spec into a new folder, in which `plan` must then be empty.
pub fn import(lab: &Lab, node: &str) {
    let ssh = lab.ssh_dir();
    let login = format!("--identity-file {0}/id_ed25519 --known-hosts {0}/known_hosts", ssh.display());
    lab.shell(&format!("mkdir new; cd new; bricklayer import {login} --live root@{}; bricklayer plan", address(node)))
        .exits(0)
        .prints("up to date");
}

fn deploy(guide: &Guide) -> Inbox<'_> {
    let lab = &guide.lab;
    guide.run("init --template samba").exits(0);
    guide.adapt();
    let (inbox, repository) = (Inbox::open(lab), lab.run(&["repository", "ssh"]).exits(0).stdout.trim().to_owned());
    let backup = format!("backups:\n  nightly: {{service: files, password: {{env: KEY}}, repository: {repository}}}\n");
    guide.edit("\nservices:", &format!("\n{}{backup}services:", inbox.section));
    lab.shell("KEY=only-in-a-variable bricklayer apply files.yaml").exits(0).prints("https://192.168.8.11:9751/");
    lab.wait_until("node02", "test -e /run/bricklayer-watch/report");
    lab.shell("echo Dear >letter; PASSWD_FILE=ann.password smbclient -U ann //192.168.7.81/office -c 'put letter'")
        .exits(0);
    lab.sh("node02", "bricklayer backup run nightly");
    wait_until_healthy(lab);
    assert_private(lab, "node01");
    let key = std::fs::read_to_string(lab.ssh_dir().join("id_ed25519")).unwrap();
    lab.try_sh("node01", &format!("grep -rF '{}' {FOLDER}", key.lines().nth(2).unwrap())).exits(1);
    lab.shell("rm -r files.yaml .bricklayer ./*.password pdu.community").exits(0);
    inbox
}

fn lose_bricks(guide: &Guide) {
    let (lab, [_, standby]) = (&guide.lab, guide.active_and_standby("files"));
    kill_brick_and_await_it(lab, standby);
    wait_until_healthy(lab);
    let has_acted =
        |node: &&str| lab.succeeds(node, "grep -q volume/files/serve /var/lib/bricklayer/controls/files/journal");
    let (acted, others): (Vec<&str>, Vec<&str>) = NODES.into_iter().partition(has_acted);
    let ([acted], [survivor]) = (&acted[..], &others[..]) else { panic!("{acted:?} have started the brick") };
    lab.run(&["unplug", acted]).exits(0);
    lab.wait_until_offline(survivor, acted);
    lab.wait_for_service_on(survivor, "files");
    lab.try_sh(survivor, "bricklayer status").exits(2).prints(acted);
    lab.wait_until_within(PATIENCE, survivor, "run-parts /etc/update-motd.d | grep 'ATTENTION.*bricklayer status'");
    assert_page_shows(lab, survivor, &["at risk", "What to do"]);
    kill_brick_and_await_it(lab, survivor);
    lab.run(&["plug", acted]).exits(0);
    wait_until_healthy(lab);
}

/// The standby is fenced, and boots into the partition.
fn edit_on_both_sides(guide: &Guide) {
    let (lab, [active, standby]) = (&guide.lab, guide.active_and_standby("files"));
    let edits = [(active, "performance.cache-size: 64MB"), (standby, "performance.io-thread-count: 8")];
    let rule = |hook, field| {
        let chain = format!("add chain inet cut {hook} {{ type filter hook {hook} priority -50; }}");
        format!("{chain}; add rule inet cut {hook} ip {field} {} drop", address(standby))
    };
    let boot = lab.sh(standby, "cat /proc/sys/kernel/random/boot_id");
    lab.sh(active, &format!("nft 'add table inet cut; {}; {}'", rule("input", "saddr"), rule("output", "daddr")));
    lab.wait_until_offline(active, standby);
    let is_back = format!("! grep {} /proc/sys/kernel/random/boot_id && gluster peer status", boot.trim());
    lab.wait_until_within(PATIENCE, standby, &is_back);
    for (node, option) in edits {
        lab.sh(node, &format!("echo 'volumes: {{files: {{options: {{{option}}}}}}}' >>{SPEC}"));
        lab.try_sh(node, "bricklayer apply --yes").exits(3).prints("store the spec");
    }
    // This raises the version of the volume on one side.
    kill_brick_and_await_it(lab, active);
    lab.sh(active, "nft delete table inet cut");
    for node in NODES {
        lab.wait_until_within(PATIENCE, node, &format!("test $(ls {FOLDER}/versions | grep -c '^2-') = 2"));
        lab.wait_until_within(PATIENCE, node, "gluster peer status | grep -F 'Peer in Cluster (Connected)'");
    }
    lab.try_sh(standby, "bricklayer status").exits(2).prints("stored independently");
    lab.sh(standby, &format!("sed -i 's/{0}/{0}, {1}/' {SPEC}", edits[1].1, edits[0].1));
    lab.try_sh(standby, "bricklayer apply --yes").exits(3).prints("--allow overwrite");
    lab.sh(standby, "bricklayer apply --yes --allow overwrite");
    let options = lab.sh(active, "gluster volume info");
    assert!(edits.iter().all(|(_, option)| options.contains(option)), "{options}");
    wait_until_healthy(lab);
}

fn follow_the_message(lab: &Lab, inbox: &Inbox<'_>) {
    let earlier = inbox.of("starttls").len();
    lab.run(&["unplug", "node01", "node02"]).exits(0);
    lab.run(&["plug", "node02"]).exits(0);
    let command = inbox.await_command("starttls", earlier, "recover");
    lab.answer("node02", &command, "node01").exits(0);
    assert_eq!(lab.owner("node02", "files").as_deref(), Some("node02"));
    lab.run(&["plug", "node01"]).exits(0);
    wait_until_healthy(lab);
}

fn restore_from_a_new_folder(lab: &Lab) {
    import(lab, "node01");
    let smb = "PASSWD_FILE=new/ann.password smbclient -U ann //192.168.7.81/office -c";
    lab.shell(&format!("{smb} 'del letter'")).exits(0);
    lab.shell("cd new; bricklayer backup restore nightly --to latest --allow destructive --yes").exits(0);
    lab.shell(&format!("{smb} 'get letter -'")).exits(0).prints("Dear");
}

fn rotate_and_remove(lab: &Lab) {
    let keys = "grep bricklayer-node /root/.ssh/authorized_keys";
    let before = lab.sh("node01", keys);
    lab.sh("node02", "bricklayer key rotate ssh && bricklayer key rotate certificates && bricklayer plan");
    let after = lab.sh("node01", keys);
    assert!(after != before && after.lines().count() == 1, "{after}");
    lab.shell("cd new; sed -i 's/^controls: .*/controls: false/' bricklayer.yaml; bricklayer apply --allow overwrite; bricklayer plan")
        .exits(0);
    lab.try_sh("node01", &format!("{keys} || command -v bricklayer || pgrep -x bricklayer || ls -d {FOLDER}/spec"))
        .exits(2);
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn the_nodes_need_no_operator() {
    let guide = Guide::on_bare_nodes(Release::Trixie, "files.yaml");
    let (lab, inbox) = (&guide.lab, deploy(&guide));
    lose_bricks(&guide);
    edit_on_both_sides(&guide);
    follow_the_message(lab, &inbox);
    restore_from_a_new_folder(lab);
    rotate_and_remove(lab);
}
