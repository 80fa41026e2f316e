//! Tests a restore to a point in time, from a repository on a real SSH server, with a recovered spec.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::thread::sleep;
use std::time::{Duration, SystemTime};

use jiff::Timestamp;

use crate::lab::harness::{Client, FinishedCommand, Lab, Release, now};
use crate::lab::timing::failover::{SERVICE, STEADY_TIME, VIP};

pub const NODES: [&str; 2] = ["node01", "node02"];
/// A scheduled job begins at the next tick of the timer, which comes every minute.
pub const SCHEDULED_WITHIN: Duration = Duration::from_secs(240);

/// A database in lockstep with the backup `nightly`.
pub struct BackedUp {
    pub lab: Lab,
    pub spec: String,
    /// The value of `repository` in the spec.
    pub repository: String,
}

impl BackedUp {
    /// Boots the nodes and a server for `ssh` or `s3`, and writes the spec.
    pub fn boot(release: Release, server: &str) -> Self {
        Self::on(Lab::up_with(release, &NODES), server)
    }

    /// Like [`Self::boot`] on Debian 12, but faster. The test must not change the volume of the spec.
    pub fn with_database(server: &str) -> Self {
        Self::on(Lab::up_with_database(), server)
    }

    fn on(lab: Lab, server: &str) -> Self {
        lab.run(&["source", NODES[0], NODES[1]]).exits(0);
        let repository = lab.run(&["repository", server]).exits(0).stdout.trim().to_owned();
        let backup = format!(
            "backups:\n  nightly: {{service: {SERVICE}, verify: never, password: {{file: ./password}}, repository: {repository}}}\n"
        );
        let spec = lab.spec_from("lockstep.yaml", &[("\nservices:", &format!("\n{backup}services:"))]);
        let cluster = Self { lab, spec, repository };
        cluster.set_password("it's #1 of $PASSWORDS\n");
        cluster
    }

    pub fn deploy(release: Release) -> Self {
        let cluster = match release {
            Release::Bookworm => Self::with_database("ssh"),
            Release::Trixie => Self::boot(release, "ssh"),
        };
        cluster.run("apply --yes").exits(0);
        cluster.wait_for_backups(1);
        cluster
    }

    pub fn set_password(&self, password: &str) {
        let file = self.lab.path("password");
        fs::write(&file, password).unwrap();
        fs::set_permissions(&file, fs::Permissions::from_mode(0o600)).unwrap();
    }

    pub fn words<'a>(&'a self, args: &'a str) -> Vec<&'a str> {
        args.split(' ').chain([self.spec.as_str()]).collect()
    }

    pub fn run(&self, args: &str) -> FinishedCommand {
        self.lab.bricklayer(&self.words(args))
    }

    pub fn restore(&self, to: &str) -> FinishedCommand {
        self.run(&format!("backup restore nightly --to {to} --allow destructive"))
    }

    /// The node of the service, and the other one.
    pub fn nodes(&self) -> (&'static str, &'static str) {
        let owner = NODES.iter().find_map(|node| self.lab.owner(node, SERVICE)).expect("the service runs");
        if owner == NODES[0] { (NODES[0], NODES[1]) } else { (NODES[1], NODES[0]) }
    }

    pub fn wait_for_backups(&self, count: usize) {
        let has_them = format!("test $(grep -c ^backup /var/lib/bricklayer/backups/nightly/catalog) -ge {count}");
        self.lab.wait_until_within(SCHEDULED_WITHIN, self.nodes().0, &has_them);
    }

    /// Cuts the power of the service's node, and waits until the other node runs the service.
    pub fn fail_over(&self) {
        let (active, standby) = self.nodes();
        self.lab.run(&["cut", active]).exits(0);
        self.lab.wait_for_service_on(standby, SERVICE);
    }

    /// Waits until both nodes are back, and the service is on its preferred one.
    pub fn settle(&self) {
        for node in NODES {
            self.lab.wait_until_within(SCHEDULED_WITHIN, node, "systemctl is-active pacemaker");
        }
        self.run("apply --yes").exits(0);
    }
}

pub fn text_of(time: SystemTime) -> String {
    Timestamp::try_from(time).unwrap().to_string()
}

#[test]
#[ignore = "boots real nodes, see CONTRIBUTING.md"]
fn a_table_that_was_dropped_after_a_failover_is_restored_with_every_row() {
    let mut cluster = BackedUp::deploy(Release::Bookworm);
    let lab = &cluster.lab;
    let client = Client::start(lab, VIP);
    sleep(STEADY_TIME);
    cluster.fail_over();
    // The spec is lost too, so the rest uses the one that the remaining node gives back.
    let lost = std::mem::replace(&mut cluster.spec, lab.path("new/recovered.yaml"));
    lab.import_live(cluster.nodes().0, &cluster.spec).exits(0);
    assert_eq!(fs::read(lab.path("new/password")).ok(), fs::read(lab.path("password")).ok());
    lab.psql(VIP, "INSERT INTO rows VALUES (0)");
    cluster.settle();
    let before = now();
    sleep(Duration::from_secs(1));
    let log = client.stop();
    lab.psql(VIP, "DROP TABLE rows");

    cluster.restore("2001-01-01T00:00:00Z").exits(1).prints("only times after");
    cluster.run(&format!("backup restore nightly --to {}", text_of(before))).exits(3).prints("are lost");
    cluster.restore(&text_of(before)).exits(0);
    log.until(before).assert_no_rows_lost(lab, VIP);
    let later = format!("SELECT count(*) FROM rows WHERE at > '{}'", text_of(before));
    assert_eq!(lab.psql(VIP, &later).trim(), "0");
    assert_eq!(lab.sh(cluster.nodes().0, "ls -A /gldata00 | grep -v trashcan").trim(), "pgsql");
    cluster.run("plan").exits(0);
    lab.bricklayer(&["plan", &lost]).exits(0);
}
