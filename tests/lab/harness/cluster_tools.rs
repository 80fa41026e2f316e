//! Controls and observes a lab's Pacemaker cluster and database through their own programs, so that tests do not rely
//! on what bricklayer reports.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::{Duration, Instant};

use super::commands::run_command;
use super::{FinishedCommand, Lab, SCRIPT, pause_before_next_check, report};

/// How long a failover may take, including fencing.
const FAILS_OVER_WITHIN: Duration = Duration::from_secs(120);
/// How long fencing may take. After a power-off, a fence agent waits long for the node to power on again.
const FENCED_WITHIN: Duration = Duration::from_secs(180);

impl Lab {
    /// Writes a spec from `specs/`, or from an absolute path, with the lab's SSH settings and with `edits` applied.
    /// Copies the fence device's key next to it.
    #[track_caller]
    pub fn spec_from(&self, file: &str, edits: &[(&str, &str)]) -> String {
        std::fs::copy(self.ssh_dir().join("fence_key"), self.path("fence_virsh_key"))
            .expect("the lab made a fence key");
        self.write_spec(&self.edited_spec(file, edits))
    }

    /// Runs `import --live` with the lab's SSH keys.
    pub fn import_live(&self, host: &str, spec: &str) -> FinishedCommand {
        let [key, hosts] = ["id_ed25519", "known_hosts"].map(|file| self.ssh_dir().join(file).display().to_string());
        let host = format!("root@{host}");
        self.bricklayer(&["import", "--live", &host, "--out", spec, "--identity-file", &key, "--known-hosts", &hosts])
    }

    #[track_caller]
    pub(super) fn edited_spec(&self, file: &str, edits: &[(&str, &str)]) -> String {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("specs").join(file);
        let mut text = std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        let transports = ["transport: {ssh: {user: root}}", "transport: simulated"];
        assert!(transports.iter().any(|line| text.contains(line)), "{file} has none of {transports:?}");
        text = text.replace("{ssh: {user: root}}", &format!("{{ssh: {}}}", self.ssh_login("known_hosts")));
        for (from, to) in edits {
            assert!(text.contains(from), "{file} has no `{from}`");
            text = text.replace(from, to);
        }
        if let Ok(size) = std::env::var("BRICKLAYER_LAB_IMAGE") {
            text =
                text.replace("    path: /gldata00\n", &format!("    path: /gldata00\n    image: {{size: {size}}}\n"));
        }
        // The tests that add a third brick are about the heals of GlusterFS itself.
        if text.contains("    replica: 3\n") && !text.contains("image:") {
            text = text.replace("    path: /gldata00\n", "    path: /gldata00\n    image: false\n");
        }
        // Clients in the lab log in without a password. Its network is isolated.
        text.replace("scram-sha-256", "trust")
    }

    /// Installs the fence device's SSH key on a node, as an administrator does by hand.
    #[track_caller]
    pub fn place_fence_key(&self, node: &str) {
        self.sh(node, "install -d -m 700 /etc/cluster");
        let place = "umask 077; cat >/etc/cluster/fence_virsh_key && sync /etc/cluster/fence_virsh_key";
        let mut lab = self.command(SCRIPT);
        let key = std::fs::File::open(self.ssh_dir().join("fence_key")).expect("the lab made a fence key");
        run_command(lab.args(["in", node, "sh", "-c", place]).stdin(key), &format!("lab in {node}: {place}")).exits(0);
    }

    /// Creates a data directory without bricklayer. It is copied there, because `initdb` takes longer on a volume.
    #[track_caller]
    pub fn create_database(&self, node: &str, directory: &str) {
        let create = format!("/usr/lib/postgresql/15/bin/initdb --no-sync /tmp/new && cp -r /tmp/new/. {directory}");
        self.sh(node, &format!("install -d -o postgres -m 700 {directory} && su postgres -c '{create}'"));
    }

    /// Sets how the hypervisor handles fencing requests: `works`, `slow`, `only-off`, `refuses` or `hangs`.
    #[track_caller]
    pub fn set_hypervisor_mode(&self, how: &str) {
        self.run(&["hypervisor", how]).exits(0);
    }

    /// The node on which all resources of a service run, as seen by `node`.
    pub fn owner(&self, node: &str, service: &str) -> Option<String> {
        let status = self.sh_unlogged(node, "crm_mon -1 --output-as=xml");
        let document = roxmltree::Document::parse(&status).ok()?;
        let group =
            document.descendants().find(|it| it.has_tag_name("group") && it.attribute("id") == Some(service))?;
        let mut owners = group.children().filter(|it| it.has_tag_name("resource")).map(|resource| {
            let runs = resource.attribute("role") == Some("Started") && resource.attribute("failed") == Some("false");
            let on = resource.children().find(|it| it.has_tag_name("node")).filter(|_| runs)?;
            // If `cached` is not true, Pacemaker has no current information about the node.
            (on.attribute("cached") == Some("true")).then(|| on.attribute("name").map(str::to_owned)).flatten()
        });
        let owner = owners.next()??;
        owners.all(|other| other.as_ref() == Some(&owner)).then_some(owner)
    }

    /// Waits until `node` reports that it runs the service.
    #[track_caller]
    pub fn wait_for_service_on(&self, node: &str, service: &str) {
        let start = Instant::now();
        while self.owner(node, service).as_deref() != Some(node) {
            assert!(start.elapsed() < FAILS_OVER_WITHIN, "{service} did not start on {node}");
            pause_before_next_check(start);
        }
        report(&format!("{service} runs on {node} after {:.1?}", start.elapsed()));
    }

    /// Asserts that Pacemaker runs every resource, including the agents on each node. An agent that lacks a program is
    /// only stopped, without a failure.
    #[track_caller]
    pub fn assert_all_resources_run(&self) {
        self.wait_until(&self.nodes[0], "crm_mon -1 --inactive >/run/status && ! grep -E 'Stopped|FAILED' /run/status");
    }

    /// Waits until a node has booted.
    #[track_caller]
    pub fn wait_until_booted(&self, node: &str) {
        self.wait_until(node, "systemctl is-system-running --wait >/dev/null; test -e /run/sshd");
    }

    /// Waits until `node` reports that `other` was fenced.
    #[track_caller]
    pub fn wait_until_fenced(&self, node: &str, other: &str) {
        let event = format!("target=.{other}.*status=.success");
        let fenced = format!("crm_mon -1 --output-as=xml | grep fence_event | grep -q '{event}'");
        self.wait_until_within(FENCED_WITHIN, node, &fenced);
    }

    /// Waits until `node` considers `other` safely offline: not a member, and no fencing pending.
    #[track_caller]
    pub fn wait_until_offline(&self, node: &str, other: &str) {
        let off = format!("name=.{other}. .*online=.false.*pending=.false.*unclean=.false");
        self.wait_until_within(FENCED_WITHIN, node, &format!("crm_mon -1 --output-as=xml | grep -q '{off}'"));
    }

    /// Runs a database query through the floating address from the admin host.
    #[track_caller]
    pub fn psql(&self, address: &str, question: &str) -> String {
        let server = format!("host={address} user=postgres dbname=postgres connect_timeout=10");
        self.run(&["admin", "psql", "-XqAt", "-v", "ON_ERROR_STOP=1", "-c", question, &server]).exits(0).stdout.clone()
    }

    /// Queries a column of numbers without printing them, as there may be many. A query fails while the service moves
    /// back to its preferred node, so this retries.
    #[track_caller]
    pub fn query_numbers(&self, address: &str, question: &str) -> BTreeSet<u64> {
        let server = format!("host={address} user=postgres dbname=postgres connect_timeout=10");
        let start = Instant::now();
        loop {
            let mut psql = self.command(SCRIPT);
            let asked =
                psql.args(["admin", "psql", "-XqAt", "-v", "ON_ERROR_STOP=1", "-c", question, &server]).output();
            let asked = asked.unwrap_or_else(|error| panic!("{error}"));
            if asked.status.success() {
                return String::from_utf8_lossy(&asked.stdout).lines().flat_map(str::parse).collect();
            }
            assert!(start.elapsed() < FAILS_OVER_WITHIN, "{question}: {}", String::from_utf8_lossy(&asked.stderr));
            pause_before_next_check(start);
        }
    }

    #[track_caller]
    pub fn databases(&self, address: &str) -> Vec<String> {
        self.psql(address, "SELECT datname FROM pg_database ORDER BY 1").lines().map(str::to_owned).collect()
    }
}
