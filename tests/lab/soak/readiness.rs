//! Tests that bricklayer finds on real daemons what would prevent a first `apply` or the next failover.

use crate::lab::harness::{FinishedCommand, Lab, Release};

const NODES: [&str; 2] = ["node01", "node02"];
const READY: &str = "after a crash or a pulled plug";

/// The guide's spec in a lab, with the changes that a test has made so far.
struct Cluster {
    lab: Lab,
    spec: String,
}

impl Cluster {
    fn new(lab: Lab) -> Self {
        // The nodes would repair the damage that `status` is to report.
        let spec = lab.prepare_guide().replace("controls: true\n", "");
        let (secrets, _) = Lab::guide_commands(2..=2).into_iter().find(|(it, _)| it.starts_with("umask")).unwrap();
        lab.shell(&secrets).exits(0);
        Self { lab, spec }
    }

    #[track_caller]
    fn edit(&mut self, from: &str, to: &str) {
        assert!(self.spec.contains(from), "the spec has no `{from}`");
        self.spec = self.spec.replace(from, to);
    }

    fn run(&self, command: &str) -> FinishedCommand {
        self.run_with(&self.spec, command)
    }

    /// Runs a command with a changed spec, and does not keep the change.
    #[track_caller]
    fn try_edit(&self, from: &str, to: &str, command: &str) -> FinishedCommand {
        assert!(self.spec.contains(from), "the spec has no `{from}`");
        self.run_with(&self.spec.replace(from, to), command)
    }

    fn run_with(&self, spec: &str, command: &str) -> FinishedCommand {
        std::fs::write(self.lab.path("db.yaml"), spec).unwrap();
        self.lab.shell(&format!("bricklayer {command} db.yaml"))
    }

    #[track_caller]
    fn set_secret(&self, file: &str, value: &str) {
        self.lab.shell(&format!("umask 077; echo {value} >{file}")).exits(0);
    }

    #[track_caller]
    fn repair(&self) {
        self.run("apply").exits(0).prints("up to date");
        self.run("status -v").exits(0).prints(READY);
    }
}

/// The command in the hint that starts with `start`. It is taken as printed, so it must not be wrapped.
#[track_caller]
fn hinted_command<'a>(run: &'a FinishedCommand, start: &str) -> &'a str {
    run.stdout.split('`').find(|text| text.starts_with(start)).unwrap_or_else(|| panic!("no hint runs `{start}`"))
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn unprepared_servers_block_the_first_apply_and_each_hint_works() {
    let mut cluster = Cluster::new(Lab::up_bare(Release::Bookworm, &NODES));
    cluster.edit(", addresses: {management: 192.168.8.11}", "");
    cluster.edit(", addresses: {management: 192.168.8.12}", "");
    let lab = &cluster.lab;
    for (node, other) in [("node01", "192.168.8.12 node02"), ("node02", "192.168.8.11 node01")] {
        lab.sh(node, "useradd -m ops && cp -r /root/.ssh ~ops && chown -R ops ~ops");
        lab.sh(node, &format!("echo {other} >>/etc/hosts && apt-get -qq update"));
    }
    cluster.try_edit("user: root", "user: ops", "apply").exits(3).prints("run as ops").prints("add `sudo: true`");

    let install = "apt-get -qq -y --no-install-recommends install";
    lab.sh("node01", &format!("{install} corosync >/dev/null"));
    lab.sh("node02", &format!("{install} nftables >/dev/null"));
    let chain = "chain input { type filter hook input priority 0; udp dport 5405 drop; }";
    lab.sh("node02", &format!("echo 'table inet filter {{\n{chain}\n}}' | nft -f -"));
    // apt-get has the lock while it waits for an answer.
    lab.sh("node02", "mkfifo /run/answer && systemd-run sh -c 'exec apt-get install ipmitool <>/run/answer'");
    lab.wait_until("node02", "ls -l /proc/[0-9]*/fd 2>/dev/null | grep -q dpkg/lock-frontend");

    let blocked = cluster.run("apply");
    blocked.exits(3).prints("node01 resolves node01 to 127.0.1.1").prints("example configuration");
    blocked.prints("node01 cannot reach 5405/udp on node02").prints("apt-get has the lock of dpkg on node02");
    for node in NODES {
        lab.sh(node, "test ! -e /etc/bricklayer");
    }
    lab.sh("node02", "echo n >/run/answer");
    for (node, start) in [
        ("node01", "systemctl stop"),
        ("node01", "sed -i s/^127.0.1.1/192.168.8.11"),
        ("node02", "sed -i s/^127.0.1.1/192.168.8.12"),
        ("node02", "nft "),
        ("node02", "tail "),
    ] {
        lab.sh(node, hinted_command(&blocked, start));
    }
    assert!(!cluster.run("plan").exits(2).stdout.contains("blocked"));
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn status_and_apply_find_what_would_prevent_the_next_failover() {
    let mut cluster = Cluster::new(Lab::up(&["node01", "node02", "node03"]));
    let lab = &cluster.lab;
    lab.run(&["source", "node01", "node02", "node03"]).exits(0);
    std::fs::copy(lab.ssh_dir().join("fence_key"), lab.path("fence_key")).unwrap();
    cluster.set_secret("web.password", "first");
    for node in ["node01", "node02", "node03"] {
        let unit = "[Service]\nExecStart=sleep infinity\n[Install]\nWantedBy=multi-user.target";
        lab.sh(node, &format!("echo '{unit}' >/etc/systemd/system/web.service && systemctl enable web"));
    }
    cluster.edit("\n\nfenceDevices:", &format!("\n{THIRD_NODE}\n\nfenceDevices:"));
    cluster.edit("\nfenceLevels:\n", &format!("{HYPERVISOR}\nfenceLevels:\n{THIRD_LEVELS}"));
    cluster.edit("[pdu]]", "[pdu], [hv]]");
    cluster.edit("services:\n  db:\n", SERVICES);
    cluster.repair();

    units_do_not_start_at_boot(&cluster);
    a_changed_key_reaches_the_nodes(&cluster);
    a_wrong_password_shows_the_message_of_the_agent(&cluster);
    secrets_in_the_store_of_pacemaker_are_rotated(&cluster);
    a_changed_address_is_refused(&cluster);
    a_removed_node_leaves_pacemaker(&mut cluster);
    a_missing_certificate_is_reported(&cluster);
}

const THIRD_NODE: &str = "  node03: {id: 3, addresses: {management: 192.168.8.13}}";
const THIRD_LEVELS: &str = "  node03: [[hv]]\n";
const HYPERVISOR: &str = "  hv:
    agent: fence_virsh
    options: {ip: 192.168.8.1, username: root}
    secrets: {identity_file: {file: ./fence_key}}
    plugs: {node01: RHCSvm01-gluster, node02: RHCSvm02-gluster, node03: RHCSvm03-gluster}
";
/// The agent `Dummy` appends its environment to `envfile` in each operation.
const SERVICES: &str = "\
failoverDomains:
  pair: {restricted: true, nodes: {node01: 1, node02: 1}}
services:
  web:
    failoverDomain: pair
    resources:
      - systemd: {unit: web}
      - ocf: {agent: pacemaker:Dummy, parameters: {envfile: /run/web.env}, secrets: {passwd: {file: ./web.password}}}
  db:
    failoverDomain: pair
";

fn units_do_not_start_at_boot(cluster: &Cluster) {
    let assert_disabled = || NODES.map(|node| cluster.lab.sh(node, "systemctl is-enabled web | grep -x disabled"));
    assert_disabled();
    cluster.lab.sh("node02", "systemctl enable web");
    cluster.run("status").exits(2).prints("node02 starts web.service at boot");
    cluster.repair();
    assert_disabled();
}

fn a_changed_key_reaches_the_nodes(cluster: &Cluster) {
    const KEY: &str = "/etc/bricklayer/secrets/hv.identity_file";
    let lab = &cluster.lab;
    // A new comment changes the file, and the hypervisor still accepts the key.
    lab.shell("ssh-keygen -q -c -C rotated -f fence_key").exits(0);
    lab.sh("node02", &format!("rm {KEY}"));
    cluster.run("status -v").exits(2).prints("degraded").prints(&format!("Identity file {KEY} does not exist"));
    cluster.repair();
    let key = std::fs::read_to_string(lab.path("fence_key")).unwrap();
    for node in NODES {
        assert_eq!(lab.sh(node, &format!("cat {KEY}")).trim(), key.trim());
    }
}

fn a_wrong_password_shows_the_message_of_the_agent(cluster: &Cluster) {
    const MESSAGE: &str = "fence_ipmilan: Failed: Unable to obtain correct plug status";
    cluster.set_secret("bmc.password", "wrong");
    let applied = cluster.run("apply");
    assert!(applied.code != 0 && !applied.prints(MESSAGE).stdout.contains("up to date"));
    cluster.run("status -v").exits(2).prints(MESSAGE);
    cluster.set_secret("bmc.password", "secret");
    cluster.repair();
}

fn secrets_in_the_store_of_pacemaker_are_rotated(cluster: &Cluster) {
    let lab = &cluster.lab;
    let owner = lab.owner("node01", "web").expect("the service runs");
    lab.sh(&owner, "grep -x OCF_RESKEY_passwd=first /run/web.env");
    cluster.set_secret("web.password", "second");
    cluster.set_secret("pdu.community", "wrong");
    let applied = cluster.run("apply");
    assert_ne!(applied.prints("fence_apc_snmp: ").prints("No Response").code, 0);
    lab.wait_until(&owner, "grep -x OCF_RESKEY_passwd=second /run/web.env");
    lab.sh("node01", "! cibadmin -Q | grep -E 'value=.(first|second|wrong|private).'");
    // `list` asks the device with the value that the fencer has.
    let list = "stonith_admin --list-targets pdu";
    assert_ne!(lab.try_sh("node01", list).code, 0);
    cluster.set_secret("pdu.community", "private");
    cluster.repair();
    for node in NODES {
        lab.sh(node, list);
    }
}

fn a_changed_address_is_refused(cluster: &Cluster) {
    // The address in the storage network serves as the new one.
    let before = cluster.lab.sh("node01", "cat /etc/corosync/corosync.conf");
    let applied = cluster.try_edit("192.168.8.12", "192.168.9.12", "apply --allow disruptive");
    applied.exits(3).prints("GlusterFS knows node02 as 192.168.8.12");
    assert_eq!(cluster.lab.sh("node01", "cat /etc/corosync/corosync.conf"), before);

    cluster.lab.sh("node02", "sed -i s/192.168.8.12/192.168.9.12/ /etc/corosync/corosync.conf");
    cluster.run("status").exits(2).prints("on node02 differs from the running Corosync");
    cluster.lab.sh("node02", "sed -i s/192.168.9.12/192.168.8.12/ /etc/corosync/corosync.conf");
}

fn a_removed_node_leaves_pacemaker(cluster: &mut Cluster) {
    cluster.lab.sh("node03", "systemctl stop pacemaker corosync");
    cluster.lab.gluster("peer detach 192.168.8.13");
    cluster.edit(THIRD_NODE, "  node03: {state: absent}");
    cluster.edit(THIRD_LEVELS, "");
    cluster.edit(", node03: RHCSvm03-gluster", "");
    cluster.run("apply --allow disruptive").exits(0).prints("remove node03 from Pacemaker");
    // A cold start reads the CIB. `crm_node --list` shows a cache that keeps the node until Pacemaker restarts.
    cluster.lab.sh("node01", "! crm_mon -1 | grep node03 && ! cibadmin --query --scope nodes | grep node03");
    cluster.run("status -v").exits(0).prints(READY);
}

fn a_missing_certificate_is_reported(cluster: &Cluster) {
    const SETTINGS: &str = "/etc/bricklayer/postgresql/db/postgresql.conf";
    let lab = &cluster.lab;
    let applied = cluster.try_edit(
        "- postgresql:\n",
        "- postgresql:\n          settings: {ssl_cert_file: /etc/lost.pem}\n",
        "apply",
    );
    applied.exits(3).prints("cannot read the ssl_cert_file");

    let standby = NODES.into_iter().find(|node| lab.owner(node, "db").as_deref() != Some(node)).unwrap();
    lab.sh(standby, &format!("echo \"ssl_cert_file = '/etc/lost.pem'\" >>{SETTINGS}"));
    cluster.run("status").exits(2).prints(&format!("PostgreSQL rejects its settings on {standby}"));
    cluster.repair();

    // No check reads the content of a certificate, so only the start finds this.
    lab.sh(standby, &format!("printf 'ssl = on\\nssl_cert_file = %s\\n' \"'/etc/hosts'\" >>{SETTINGS}"));
    lab.sh(standby, "crm_resource --move --resource db --node $(hostname)");
    lab.wait_until(standby, "crm_mon -1 --output-as=xml | grep -q '<failure op_key=.db-postgresql_start'");
    lab.sh(standby, "crm_resource --clear --resource db");
    cluster.run("status").exits(2).prints("could not load server certificate file");
}
