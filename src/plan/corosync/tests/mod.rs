//! Tests the Corosync planner against fake nodes in various states.

mod quorum_device;

use std::collections::BTreeMap;

use jiff::Timestamp;

use crate::desired::{Spec, corosync_conf};
use crate::features::{rehearsal, supervisor};
use crate::model::{
    Allow, Answer, Cause, Command, Facts, Failure, Intent, NodeName, Outcome, Output, Plan, PlannedStep, Risk,
    StepState, SubjectKind, Work,
};
use crate::observed::systemd_units::QDEVICE;
use crate::tools::corosync::{self, join_unit};
use crate::tools::node::Family;

const FILE: &str = "\
apiVersion: bricklayer/v1
cluster: c1
transport: simulated
nodes:
  node01: {id: 1, addresses: {cluster: node01h, storage: node01m}}
  node02: {id: 2, addresses: {cluster: node02h, storage: node02m}}
corosync: {token: 20s}
fencing: {none: \"a test\"}
";

/// A test fixture: the state from which a fake node answers the Corosync planner's queries.
#[derive(Clone, Default)]
#[allow(clippy::struct_excessive_bools)] // any mix of them occurs
struct FakeNode {
    is_unreachable: bool,
    files: BTreeMap<String, String>,
    key: Option<&'static str>,
    /// The `corosync.conf` that Corosync runs with, and the ids of the members that it sees.
    runs: Option<(String, Vec<u32>)>,
    waits_for_all: bool,
    has_cib: bool,
    at_boot: Vec<&'static str>,
    joins: bool,
    /// The status of corosync-qdevice, and whether it has the vote.
    device: Option<(&'static str, bool)>,
    /// The cluster name in the node's quorum device certificate.
    certificate: Option<&'static str>,
    uptime: u32,
}

/// A test fixture: a spec and the fake nodes to plan against.
struct TestCluster {
    spec: Spec,
    nodes: BTreeMap<&'static str, FakeNode>,
}

fn spec(file: &str) -> Spec {
    let loaded = crate::spec::from_bytes("c1.yaml", file.into());
    loaded.spec.unwrap_or_else(|| panic!("{:?}", loaded.findings))
}

/// The text of `corosync.conf` for a spec.
fn conf(file: &str) -> String {
    corosync_conf::text(&spec(file))
}

impl TestCluster {
    /// A test cluster whose nodes have the packages installed but no configuration.
    fn empty(file: &str) -> Self {
        let nodes = ["node01", "node02", "node03"].into_iter().map(|name| (name, FakeNode::default()));
        let spec = spec(file);
        let nodes = nodes.filter(|(name, _)| spec.nodes.keys().any(|node| node.as_str() == *name)).collect();
        Self { spec, nodes }
    }

    /// A running test cluster that matches the YAML spec `file`.
    fn running(file: &str) -> Self {
        let mut cluster = Self::empty(file);
        for node in cluster.nodes.values_mut() {
            node.files.insert(corosync::CONF.to_owned(), conf(file));
            node.key = Some("0123456789abcdef");
            node.runs = Some((conf(file), vec![1, 2]));
            node.has_cib = true;
            node.at_boot = vec!["corosync.service", "pacemaker.service"];
        }
        cluster
    }

    fn with(mut self, name: &'static str, change: impl Fn(&mut FakeNode)) -> Self {
        change(self.nodes.get_mut(name).unwrap());
        self
    }

    fn with_all(mut self, change: impl Fn(&mut FakeNode)) -> Self {
        self.nodes.values_mut().for_each(change);
        self
    }

    /// Replaces the spec with the YAML in `file`, and keeps the state of the fake nodes.
    fn with_spec(mut self, file: &str) -> Self {
        self.spec = spec(file);
        self
    }

    fn plan(&self) -> TestPlan {
        self.plan_with(&Intent::default())
    }

    fn plan_with(&self, intent: &Intent) -> TestPlan {
        let mut facts = Facts::default();
        let lost = FakeNode { is_unreachable: true, ..FakeNode::default() };
        loop {
            let (plan, questions) = crate::plan::draft(&self.spec, &facts, intent);
            let mut news = false;
            for (node, command) in questions.iter().flat_map(|(node, all)| all.iter().map(move |one| (node, one))) {
                if let Some(outcome) = self.nodes.get(node.as_str()).unwrap_or(&lost).answer_to(command) {
                    facts.record(node, command.clone(), Answer::new(outcome, Timestamp::UNIX_EPOCH));
                    news = true;
                }
            }
            if !news {
                return TestPlan(plan);
            }
        }
    }
}

impl FakeNode {
    fn answer_to(&self, command: &Command) -> Option<Outcome> {
        if self.is_unreachable {
            return Some(Err(Failure::Unreachable("no route to host".to_owned())));
        }
        let args: Vec<&str> = command.args.iter().map(String::as_str).collect();
        let says = |stdout: String| Output { stdout, ..Output::default() };
        let fails = |status, stderr: &str| Output { status, stderr: stderr.to_owned(), ..Output::default() };
        Some(Ok(match (command.program.name(), &args[..]) {
            ("query-node", packages) => {
                let up = self.uptime;
                let head = format!(
                    "os\tdebian 12\nfamily\tdebian\nhostname\tn\nclock\t0.0\nuptime\t{up}.0\nmemory\t1\nhold\tno\n"
                );
                let line = |package: &&str| format!("package\t{package}\t1\n");
                says(head + &packages.iter().filter(|name| **name != "needrestart").map(line).collect::<String>())
            }
            ("systemctl", ["show", _, units @ ..]) => says(units.iter().map(|unit| self.unit(unit)).collect()),
            ("cat", [path]) => match self.file(path) {
                Some(text) => says(text.to_owned()),
                None => fails(1, "cat: No such file or directory"),
            },
            ("query-node-agent" | "query-runtime", [_]) => says("complete\n".to_owned()),
            ("query-authkey", []) => {
                says(self.key.map_or_else(|| "-\t-\t-\n".to_owned(), |digest| format!("{digest}\t400\troot:root\n")))
            }
            ("query-cib-folder", []) => says(if self.has_cib { "used\n" } else { "empty\n" }.to_owned()),
            ("corosync-cmapctl", []) => match &self.runs {
                Some((text, members)) => says(self.cmap(text, members)),
                None => fails(1, "Failed to initialize the cmap API. Error CS_ERR_LIBRARY\n"),
            },
            ("corosync-qdevice-tool", ["-sv"]) => match self.device {
                Some((state, votes)) => {
                    let polls = if votes { "Yes (cast vote)" } else { "Yes" };
                    says(format!("{state}\nPoll timer running:\t{polls}\n"))
                }
                None => fails(3, "corosync-qdevice-tool: Can't connect to QDevice socket (is QDevice running?)\n"),
            },
            ("certutil", _) => match self.certificate {
                Some(of) => says(format!("Subject: \"CN={of}\"\nSSL Flags:\n    User\n")),
                None => fails(255, "certutil: Could not find cert: Cluster Cert\n"),
            },
            _ => return None,
        }))
    }

    /// Every node already has the supervisor and the rehearsal.
    fn file(&self, path: &str) -> Option<&str> {
        let mut own = supervisor::files::all(Family::Debian).chain(rehearsal::INSTALLATION.files);
        self.files.get(path).map(String::as_str).or(own.find(|it| it.path == path).map(|it| it.text))
    }

    fn unit(&self, name: &str) -> String {
        let active = match name {
            "corosync.service" | "pacemaker.service" => self.runs.is_some(),
            join_unit::UNIT => self.joins,
            QDEVICE => self.device.is_some(),
            _ => name == supervisor::files::UNIT,
        };
        let active = if active { "active" } else { "inactive" };
        let at_boot = self.at_boot.contains(&name) || name == supervisor::files::UNIT;
        let at_boot = if at_boot { "enabled" } else { "disabled" };
        format!(
            "Id={name}\nLoadState=loaded\nActiveState={active}\nUnitFileState={at_boot}\nNeedDaemonReload=no\n\
             ActiveEnterTimestampMonotonic=0\n\n"
        )
    }

    fn cmap(&self, text: &str, members: &[u32]) -> String {
        let keys = corosync::keys(text).into_iter().map(|(key, value)| format!("{key} (str) = {value}\n"));
        let members = members.iter().map(|id| format!("runtime.members.{id}.status (str) = joined\n"));
        let waits = u8::from(self.waits_for_all);
        let waits = format!("runtime.votequorum.wait_for_all_status (u8) = {waits}\n");
        keys.chain(members).chain([waits]).collect()
    }
}

struct TestPlan(Plan);

impl TestPlan {
    /// The ids of the planned Corosync steps that would run, in order. `*` marks a step that waits for another.
    fn runs(&self) -> Vec<String> {
        let star = |step: &PlannedStep| if matches!(step.state, StepState::Ready) { "" } else { "*" };
        let open = |step: &&PlannedStep| matches!(step.state, StepState::Ready | StepState::After(_));
        let ours = self.0.steps.iter().filter(|step| matches!(step.work, Work::Run(_)) && is_ours(step));
        ours.filter(open).map(|step| format!("{}{}", step.id, star(step))).collect()
    }

    fn step(&self, id: &str) -> &PlannedStep {
        self.0.steps.iter().find(|step| step.id.0 == id).unwrap_or_else(|| panic!("no {id}: {:?}", self.ids()))
    }

    fn ids(&self) -> Vec<&str> {
        self.0.steps.iter().map(|step| step.id.0.as_str()).collect()
    }

    fn has(&self, id: &str) -> bool {
        self.ids().contains(&id)
    }

    fn command(&self, id: &str) -> String {
        match &self.step(id).work {
            Work::Run(run) => run.command.to_string(),
            other => panic!("{id}: {other:?}"),
        }
    }

    /// Why a step is blocked.
    fn blocked(&self, id: &str) -> (Cause, &str) {
        match &self.step(id).work {
            Work::Blocked(blocked) => (blocked.cause, &blocked.because),
            other => panic!("{id}: {other:?}"),
        }
    }

    /// The fields that a planned step would change, each as `field: old → new`.
    fn why(&self, id: &str) -> Vec<String> {
        let text = |value: &Option<String>| value.clone().unwrap_or_else(|| "-".to_owned());
        let why = &self.step(id).why;
        why.iter().map(|one| format!("{}: {} → {}", one.field, text(&one.from), text(&one.to))).collect()
    }

    /// The blocked steps that a step waits for.
    fn blocked_on(&self, id: &str) -> Vec<&str> {
        match &self.step(id).state {
            StepState::BlockedBy(on) => on.iter().map(|id| id.0.as_str()).collect(),
            other => panic!("{id}: {other:?}"),
        }
    }
}

fn is_ours(step: &PlannedStep) -> bool {
    let subject = &step.subject;
    match subject.kind {
        SubjectKind::File
        | SubjectKind::Secret
        | SubjectKind::Member
        | SubjectKind::Corosync
        | SubjectKind::QuorumDeviceDaemon => true,
        SubjectKind::Cib => subject.node.is_some(),
        _ => false,
    }
}

fn allowed() -> Intent {
    Intent { allow: Allow([Risk::Safe, Risk::Disruptive].into()), ..Intent::default() }
}

const CONF_1: &str = "file//etc/corosync/corosync.conf/node01/write";
const CONF_2: &str = "file//etc/corosync/corosync.conf/node02/write";
const RELOAD: &str = "corosync/c1/reload";

#[test]
fn the_storage_network_is_the_second_link_if_every_node_has_both() {
    let keys = corosync::keys(&conf(FILE));
    assert_eq!(keys["nodelist.node.node02.ring0_addr"], "node02h");
    assert_eq!(keys["nodelist.node.node02.ring1_addr"], "node02m");
    let one = corosync::keys(&conf(&FILE.replace("cluster: node01h, ", "")));
    assert_eq!(one["nodelist.node.node01.ring0_addr"], "node01m");
    assert!(!one.keys().any(|key| key.ends_with("ring1_addr")));
}

#[test]
fn new_nodes_get_the_same_file_and_key_and_start_in_one_round() {
    let plan = TestCluster::empty(FILE).plan();
    let expected = [
        CONF_1,
        CONF_2,
        "secret//etc/corosync/authkey/node01/make",
        "cib/c1/node01/seed",
        "cib/c1/node02/seed",
        "secret//etc/corosync/authkey/node02/copy*",
        "member/c1/node01/start*",
        "member/c1/node02/start*",
    ];
    let mut runs = plan.runs();
    let mut expected = expected.map(str::to_owned).to_vec();
    runs.sort();
    expected.sort();
    assert_eq!(runs, expected);
    for node in ["node01", "node02"] {
        let StepState::After(after) = &plan.step(&format!("member/c1/{node}/start")).state else { panic!() };
        assert_eq!(after.len(), 6, "all files, keys and seeds of both: {after:?}");
    }
    assert_eq!(plan.command("member/c1/node02/start"), "systemctl enable --now corosync.service pacemaker.service");
    assert!(plan.step("member/c1/node01/join").provisional);
}

#[test]
fn members_that_match_the_spec_need_no_step() {
    assert_eq!(TestCluster::running(FILE).plan().runs(), [""; 0]);
}

#[test]
fn a_change_is_written_on_every_node_and_then_reloaded_once() {
    let old = FILE.replace("20s", "3s");
    let plan = TestCluster::running(&old).with_spec(FILE).plan();
    assert_eq!(plan.runs(), [CONF_1, CONF_2, &format!("{RELOAD}*")]);
    assert_eq!(plan.why(CONF_1), ["totem.consensus: 600 → 2000", "totem.token: 3000 → 20000"]);
    let written = |node: &mut FakeNode| drop(node.files.insert(corosync::CONF.to_owned(), conf(FILE)));
    let plan = TestCluster::running(&old).with_spec(FILE).with_all(written).plan();
    assert_eq!(plan.runs(), [RELOAD]);
    assert_eq!(plan.why(RELOAD), ["totem.consensus: 600 → 2000", "totem.token: 3000 → 20000"]);
    let half = |node: &mut FakeNode| node.runs = Some((conf(FILE), vec![1, 2]));
    let plan = TestCluster::running(&old).with_spec(FILE).with_all(written).with("node01", half).plan();
    assert_eq!(plan.runs(), [RELOAD], "what one member runs with is not what all run with");
}

#[test]
fn there_is_no_reload_while_the_file_of_a_member_is_unknown() {
    let old = FILE.replace("20s", "3s");
    let cluster = TestCluster::running(&old).with_spec(FILE).with("node02", |node| node.is_unreachable = true);
    assert_eq!(cluster.plan().blocked_on(RELOAD), ["node/node02/look"]);
    let gone = cluster.with("node01", |node| node.runs = Some((conf(&FILE.replace("20s", "3s")), vec![1])));
    assert_eq!(gone.plan().runs(), [CONF_1, &format!("{RELOAD}*")], "a node that is no member reads no file");
}

#[test]
fn settings_that_a_reload_cannot_change_restart_one_member_after_the_other() {
    let old = FILE.replace("cluster: c1\n", "cluster: c0\n");
    let written = |node: &mut FakeNode| drop(node.files.insert(corosync::CONF.to_owned(), conf(FILE)));
    let cluster = TestCluster::running(&old).with_spec(FILE).with_all(written);
    let (first, second) = ("member/c1/node01/restart", "member/c1/node02/restart");
    assert_eq!(cluster.plan().blocked(first).0, Cause::NotAllowed);
    let plan = cluster.plan_with(&allowed());
    assert_eq!(plan.runs(), [first.to_owned(), format!("{second}*")]);
    assert_eq!(plan.why(first), ["totem.cluster_name: c0 → c1"]);
    assert_eq!(plan.command(first), "systemctl restart corosync.service pacemaker.service");
    assert!(!plan.has(RELOAD));
    let alone =
        |node: &mut FakeNode| node.runs = Some((conf(&FILE.replace("cluster: c1\n", "cluster: c0\n")), vec![1]));
    let plan = cluster.with("node01", alone).with("node02", |node| node.runs = None).plan_with(&allowed());
    assert_eq!(plan.blocked(first).0, Cause::Unsafe);
}

#[test]
fn two_node_stays_while_a_member_is_missing_and_the_missing_one_may_come_back() {
    let more = format!("{FILE}quorumDevice: {{host: qd1, algorithm: ffsplit, tls: off}}\n");
    let plan = TestCluster::running(FILE).with_spec(&more).plan_with(&allowed());
    assert!(plan.runs().contains(&format!("{RELOAD}*")), "{:?}", plan.runs());
    let alone = |node: &mut FakeNode| node.runs = Some((conf(FILE), vec![1]));
    let cluster =
        TestCluster::running(FILE).with_spec(&more).with("node01", alone).with("node02", |node| node.runs = None);
    let plan = cluster.plan_with(&allowed());
    let (cause, because) = plan.blocked(CONF_1);
    assert_eq!(cause, Cause::Unsafe);
    assert!(because.contains("node02 is not a member"), "{because}");
    assert!(plan.runs().contains(&"member/c1/node02/start".to_owned()), "{:?}", plan.runs());
}

#[test]
fn a_foreign_file_stays_and_the_example_of_the_package_is_replaced() {
    let foreign = |text: &'static str| {
        move |node: &mut FakeNode| drop(node.files.insert(corosync::CONF.to_owned(), text.to_owned()))
    };
    let plan = TestCluster::empty(FILE).with("node02", foreign("totem {\n\tcluster_name: prod\n}\n")).plan();
    assert_eq!(plan.blocked(CONF_2).0, Cause::Refused);
    assert!(plan.blocked_on("member/c1/node01/start").contains(&CONF_2));
    let example = "totem {\n\tcluster_name: debian\n}\nnodelist {\n\tnode {\n\t\tring0_addr: 127.0.0.1\n\t}\n}\n";
    let plan = TestCluster::empty(FILE).with("node02", foreign(example)).plan();
    assert_eq!(plan.why(CONF_2), ["/etc/corosync/corosync.conf: package default → current version"]);
}

#[test]
fn a_key_is_made_only_if_no_node_is_known_to_have_one() {
    let plan = TestCluster::empty(FILE).with("node02", |node| node.is_unreachable = true).plan();
    assert_eq!(plan.blocked("secret//etc/corosync/authkey/node01/make").0, Cause::Unknown);
    let plan = TestCluster::empty(FILE).with("node02", |node| node.key = Some("aaaaaaaaaaaaaaaa")).plan();
    let copy = "secret//etc/corosync/authkey/node01/copy";
    assert_eq!(plan.command(copy), "write-secret /etc/corosync/authkey 0400 base64");
    assert_eq!(plan.why(copy), ["/etc/corosync/authkey: - → same as on node02"]);
    let both = TestCluster::running(FILE).with("node02", |node| node.key = Some("bbbbbbbbbbbbbbbb")).plan();
    assert_eq!(both.blocked("secret//etc/corosync/authkey/node02/copy").0, Cause::Refused);
    let lost = TestCluster::running(FILE).with_all(|node| node.key = None).plan();
    assert!(lost.blocked("secret//etc/corosync/authkey/node01/make").1.contains("a cluster runs on node01"));
}

#[test]
fn a_new_node_gets_no_first_cib_if_another_node_has_run_before() {
    let plan = TestCluster::empty(FILE).with("node01", |node| node.has_cib = true).plan();
    assert!(!plan.has("cib/c1/node02/seed"));
}

#[test]
fn a_member_sees_all_others_and_is_seen_by_them() {
    let blind = |node: &mut FakeNode| node.runs = Some((conf(FILE), vec![2]));
    let plan = TestCluster::running(FILE).with("node02", blind).plan();
    assert!(plan.step("member/c1/node01/join").summary.contains("it and node02 do not see each other yet"));
    assert!(plan.has("member/c1/node02/join"));
    let alone = |node: &mut FakeNode| {
        node.runs = Some((conf(FILE), vec![1]));
        node.waits_for_all = true;
    };
    let plan =
        TestCluster::running(FILE).with("node01", alone).with("node02", |node| node.is_unreachable = true).plan();
    assert!(plan.step("member/c1/node01/join").summary.contains("waits for node02 to join first"));
    let after = |node: &mut FakeNode| node.runs = Some((conf(FILE), vec![1]));
    let plan =
        TestCluster::running(FILE).with("node01", after).with("node02", |node| node.is_unreachable = true).plan();
    assert!(!plan.has("member/c1/node01/join"), "it goes on without the other: two_node");
}

#[test]
fn no_step_waits_for_a_member_that_does_not_answer() {
    let alone = |node: &mut FakeNode| {
        node.runs = Some((conf(FILE), vec![1]));
        node.waits_for_all = true;
    };
    let plan =
        TestCluster::running(FILE).with("node01", alone).with("node02", |node| node.is_unreachable = true).plan();
    assert_eq!(plan.blocked_on("member/c1/node01/join"), ["node/node02/look"]);
}

#[test]
fn members_are_enabled_at_boot() {
    let plan = TestCluster::running(FILE).with("node02", |node| node.at_boot.clear()).plan();
    assert_eq!(plan.runs(), ["member/c1/node02/enable"]);
    assert_eq!(plan.command("member/c1/node02/enable"), "systemctl enable corosync.service pacemaker.service");
}

#[test]
fn a_node_that_joins_after_its_heal_joins_by_itself() {
    let file = FILE.replace("token: 20s", "token: 20s, start: afterHeal");
    let plan = TestCluster::running(FILE).with_spec(&file).plan();
    for verb in ["disable", "enable*"] {
        assert!(plan.runs().contains(&format!("member/c1/node02/{verb}")), "{:?}", plan.runs());
    }
    let ready = |node: &mut FakeNode| {
        let unit = super::join::unit(&spec(&file), &NodeName::new("node01").unwrap());
        node.files.insert(join_unit::UNIT_FILE.to_owned(), unit);
        node.files.insert(join_unit::SCRIPT_FILE.to_owned(), join_unit::INSTALLATION.files[0].text.to_owned());
        node.at_boot = vec![join_unit::UNIT];
    };
    let cluster = TestCluster::running(FILE).with_spec(&file).with_all(ready);
    assert_eq!(cluster.plan().runs(), [""; 0]);
    let alone = |node: &mut FakeNode| node.runs = Some((conf(FILE), vec![1]));
    let back = cluster.with("node01", alone).with("node02", |node| node.runs = None);
    assert_eq!(back.plan().command("member/c1/node02/start"), "systemctl start bricklayer-join.service");
    let back = back.with("node02", |node| node.joins = true);
    assert_eq!(back.plan().runs(), [""; 0]);
    assert!(back.plan().has("member/c1/node02/join"));
    let nobody = back.with_all(|node| (node.runs, node.joins) = (None, false));
    assert_eq!(nobody.plan().command("member/c1/node02/start"), "systemctl start corosync.service pacemaker.service");
}

#[test]
fn a_third_node_joins_after_the_others_have_reloaded_their_file() {
    let three =
        FILE.replace("corosync:", "  node03: {id: 3, addresses: {cluster: node03h, storage: node03m}}\ncorosync:");
    let mut cluster = TestCluster::running(FILE);
    cluster.nodes.insert("node03", FakeNode::default());
    let plan = cluster.with_spec(&three).plan_with(&allowed());
    let StepState::After(after) = &plan.step("member/c1/node03/start").state else { panic!("{:?}", plan.runs()) };
    assert!(after.iter().any(|id| id.0 == RELOAD), "{after:?}");
    assert!(plan.why(RELOAD).contains(&"quorum.two_node: 1 → -".to_owned()), "{:?}", plan.why(RELOAD));
    let back = TestCluster::running(&three).with_all(|node| {
        let three = conf(
            &FILE.replace("corosync:", "  node03: {id: 3, addresses: {cluster: node03h, storage: node03m}}\ncorosync:"),
        );
        node.runs = Some((three, vec![1, 2, 3]));
    });
    let back = back.with_spec(FILE);
    assert_eq!(back.plan().blocked(CONF_1), (Cause::Unsafe, "node node03 is no longer in the spec"));
    let back = back.with("node03", |node| node.is_unreachable = true);
    let plan = back.with_spec(&FILE.replace("corosync:", "  node03: {state: absent}\ncorosync:")).plan();
    let refusal = "node03 is a member of the cluster, but bricklayer does not reach it";
    assert_eq!((plan.blocked("retirement/node03/begin"), plan.runs()), ((Cause::Unsafe, refusal), vec![]));
}
