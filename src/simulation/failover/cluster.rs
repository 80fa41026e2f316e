//! A simulated cluster with its spec, and the commands that a user runs on it.

use std::time::Duration;

use crate::desired::{Spec, packages};
use crate::features::controls;
use crate::model::{Allow, Facts, Intent, NodeFailure, Plan, Report, Request, SpecCopy, Status, Verdict};
use crate::observed::PlanContext;
use crate::run::observe::observe;
use crate::simulation::harness::{self, ApplyOptions, RecordingTransport, WorldClock, with_paused_clock};
use crate::simulation::scenario::SharedResults;
use crate::simulation::{cluster_gen, node};
use crate::transport::simulated::{Machine, Node, Schedule, Simulated, World};
use crate::view::{self, TextStyle, plan_text};

/// A spec without volumes, which is quick to deploy.
pub const SMALL: &str = "\
apiVersion: bricklayer/v1
cluster: test
transport: simulated
nodes: {node01: {id: 1}, node02: {id: 2}}
fenceDevices:
  hv: {agent: fence_virsh, options: {ip: 192.168.8.1, username: root}, plugs: {node01: vm1, node02: vm2}}
services:
  db:
    resources:
      - ip: {address: 192.168.7.99/24}
";

/// How long a failover may take. A fence device that hangs needs minutes before the next level is tried.
const FAILOVER_SECONDS: u32 = 600;

pub struct Cluster {
    text: String,
    pub spec: Spec,
    pub sim: Simulated,
    /// The computer on which bricklayer runs.
    pub copy: SpecCopy,
}

impl Clone for Cluster {
    fn clone(&self) -> Self {
        Self {
            text: self.text.clone(),
            spec: self.spec.clone(),
            sim: Simulated::new(self.sim.world().clone()),
            copy: self.copy.clone(),
        }
    }
}

impl Cluster {
    #[track_caller]
    pub fn blank(text: &str) -> Self {
        let spec = parse(text);
        let mut world = cluster_gen::blank([&spec]);
        for package in packages::listed_in(&spec) {
            world.packages.entry(package.to_owned()).or_default().insert(format!("{package}.service"));
        }
        world.packages.insert("nginx".to_owned(), ["nginx.service".to_owned()].into());
        Self { text: text.to_owned(), spec, sim: Simulated::new(world), copy: harness::laptop() }
    }

    /// A copy of the cluster with this spec. Each spec is deployed only once.
    pub fn deployed(text: &str) -> Self {
        static DEPLOYED: SharedResults<String, Cluster> = SharedResults::new();
        DEPLOYED.get_or_run(text.to_owned(), || {
            let cluster = Self::blank(text);
            cluster.converge();
            cluster.pass(30);
            cluster
        })
    }

    /// Replaces a part of the spec.
    #[track_caller]
    pub fn edit(&mut self, from: &str, to: &str) {
        self.set_spec(&replaced(&self.text, from, to));
    }

    /// The user's copy is based on the version of the first node, as after an `apply` from the same folder.
    #[track_caller]
    pub fn set_spec(&mut self, text: &str) {
        let first = self.spec.nodes.keys().next().filter(|_| self.spec.controls.is_some());
        let current = first.and_then(|node| self.file(node.as_str(), &controls::program::path("current")));
        self.copy.base = current.and_then(|name| name.parse().ok());
        (self.text, self.spec) = (text.to_owned(), parse(text));
    }

    pub fn pass(&self, seconds: u64) {
        self.sim.advance(Duration::from_secs(seconds));
    }

    pub fn change_node<T>(&self, name: &str, change: impl FnOnce(&mut Node) -> T) -> T {
        change(self.sim.world().node_mut(&node(name)))
    }

    pub fn change_nodes(&self, change: impl Fn(&mut Node)) {
        self.sim.world().nodes.values_mut().for_each(change);
    }

    pub fn file(&self, name: &str, path: &str) -> Option<String> {
        self.change_node(name, |node| node.files.get(path).map(|file| file.text.clone()))
    }

    /// Runs a command on a node, and returns its output.
    #[track_caller]
    pub fn run(&self, name: &str, command: &str) -> String {
        let words: Vec<&str> = command.split(' ').collect();
        let output = self.sim.by_hand(&node(name), words[0], &words[1..]);
        assert!(output.success(), "{command}: {output:?}");
        output.stdout
    }

    /// Replaces the first `from` in Pacemaker's configuration, if Pacemaker runs on any node.
    pub fn replace_in_cib(&self, from: &str, to: &str) {
        self.spec.nodes.keys().map(Machine::from).find_map(|node| {
            let cib = self.sim.by_hand(&node, "cibadmin", &["-Q"]).stdout;
            let value = |name: &str| Some(cib.split_once(&format!(" {name}=\""))?.1.split_once('"')?.0.to_owned());
            let content = cib.split_once("<configuration>")?.1.split_once("</configuration>")?.0;
            let content = content.replace("<constraints/>", "<constraints></constraints>").replacen(from, to, 1);
            let (admin_epoch, epoch) = (value("admin_epoch")?, value("epoch")?);
            let text = format!("<configuration>{content}</configuration>");
            self.sim.by_hand_with(&node, "push-cib", &[&admin_epoch, &epoch], &text).success().then_some(())
        });
    }

    fn observe(&self) -> (Plan, Facts) {
        self.observe_with(&Intent { copy: self.copy.clone(), ..Intent::default() })
    }

    pub fn observe_with(&self, intent: &Intent) -> (Plan, Facts) {
        let (transport, mut facts) = (RecordingTransport::new(&self.sim, &self.spec), Facts::default());
        let plan = with_paused_clock(observe(&self.spec, intent, &transport, &WorldClock(&self.sim), &mut facts));
        (plan, facts)
    }

    pub fn plan(&self) -> Plan {
        self.observe().0
    }

    pub fn plan_text(&self) -> String {
        plan_text::plan(&self.plan(), &plan_text::Caption::default(), TextStyle::plain())
    }

    pub fn status(&self) -> Status {
        self.plan_and_status().1
    }

    pub fn plan_and_status(&self) -> (Plan, Status) {
        let (plan, facts) = self.observe();
        (plan, crate::report::status(&PlanContext::new(&self.spec, &facts, &Intent::default())))
    }

    pub fn status_text(&self) -> String {
        view::status::status(&self.status(), None, TextStyle::plain())
    }

    pub fn apply(&self) -> Report {
        self.reconcile(None, Duration::from_secs(600), Schedule::none())
    }

    /// Like `apply` without `--allow`.
    pub fn apply_safe_steps(&self) -> Report {
        self.reconcile_with(&Allow::default(), None, Duration::from_secs(600), Schedule::none())
    }

    pub fn request(&self, request: Request) -> Report {
        self.reconcile(Some(request), Duration::from_secs(600), Schedule::none())
    }

    pub fn reconcile(&self, request: Option<Request>, limit: Duration, faults: Schedule) -> Report {
        self.reconcile_with(&Allow::all(), request, limit, faults)
    }

    /// The cluster follows the clock only during a run, so that real time cannot change the result of a seed.
    pub fn reconcile_with(&self, allow: &Allow, request: Option<Request>, limit: Duration, faults: Schedule) -> Report {
        let (spec, world) = (&self.spec, self.sim.world().clone());
        let options = ApplyOptions { spec, allow, owner: "first", limit, request, approval: None };
        with_paused_clock(async {
            let sim = Simulated::new(world).follow_time().taking_time().with_faults(faults);
            let mut transport = RecordingTransport::new(&sim, spec);
            transport.copy.clone_from(&self.copy);
            let report = harness::apply(&transport, &options, |_| ()).await;
            self.sim.world().clone_from(&sim.world());
            report.expect("bricklayer does not crash")
        })
    }

    #[track_caller]
    pub fn converge(&self) {
        let report = self.apply();
        assert_eq!(report.verdict, Verdict::UpToDate, "{}\n{}", self.text, report_text(&report));
    }

    /// Asserts that `apply` changes nothing, and that it prints these parts.
    #[track_caller]
    pub fn assert_refused(&self, parts: &[&str]) {
        let report = self.apply();
        assert!(report.verdict == Verdict::Blocked && report.done.is_empty(), "{}", report_text(&report));
        assert!(report.took < Duration::from_secs(10), "it took {:?}\n{}", report.took, report_text(&report));
        assert_shows(&report_text(&report), parts);
    }

    /// The node that runs the service `db`.
    pub fn active_node(&self) -> Option<Machine> {
        self.serving_node(&self.sim.world())
    }

    /// The node that takes over after a failure of the active node, in a copy of the cluster.
    pub fn node_after(&self, failure: NodeFailure) -> Option<Machine> {
        let failed = self.active_node()?;
        self.take_over(&mut self.sim.world().clone(), &failed, failure)
    }

    /// Causes a failure, and returns the node that takes over. The failed node stays off.
    pub fn take_over(&self, world: &mut World, failed: &Machine, failure: NodeFailure) -> Option<Machine> {
        match failure {
            NodeFailure::Crash => world.cut_power(failed, None),
            NodeFailure::PulledPlug => world.pull_plug(failed),
        }
        (0..FAILOVER_SECONDS).find_map(|_| {
            world.advance(1000);
            world.cancel_boot(failed);
            let serving = self.serving_node(world)?;
            self.spec
                .volumes
                .keys()
                .next()
                .is_none_or(|it| world.write_files(it.as_str(), 1).is_ok())
                .then_some(serving)
        })
    }

    fn serving_node(&self, world: &World) -> Option<Machine> {
        let (name, service) = self.spec.services.first_key_value()?;
        let members = crate::desired::pacemaker_ids::members(name, service);
        // No client reaches a node without a link.
        let mut nodes = world.nodes.iter().filter(|(_, node)| node.unplugged.is_empty());
        nodes.find(|(_, node)| members.iter().all(|id| node.resources.contains_key(id))).map(|(name, _)| name.clone())
    }
}

/// [`SMALL`] with a third node.
pub fn with_three_nodes() -> String {
    SMALL.replace("{id: 2}", "{id: 2}, node03: {id: 3}").replace("vm2", "vm2, node03: vm3")
}

/// [`SMALL`] with `line` in place of its fence devices.
pub fn without_devices(line: &str) -> String {
    let (head, devices) = SMALL.split_once("fenceDevices:").unwrap();
    format!("{head}{line}\nservices:{}", devices.split_once("services:").unwrap().1)
}

#[track_caller]
pub fn replaced(text: &str, from: &str, to: &str) -> String {
    assert!(text.contains(from), "the spec does not contain `{from}`:\n{text}");
    text.replace(from, to)
}

#[track_caller]
fn parse(text: &str) -> Spec {
    let loaded = crate::spec::from_bytes("test.yaml", text.into());
    let Some(spec) = loaded.spec else { panic!("{text}\n{:#?}", loaded.findings) };
    spec
}

/// The warnings and errors that `validate` prints.
pub fn validate(text: &str) -> String {
    let loaded = crate::spec::from_bytes("test.yaml", text.into());
    view::diagnostics::human(&loaded.source, &loaded.findings, false)
}

pub fn report_text(report: &Report) -> String {
    view::apply_report::report(report, None, TextStyle::plain())
}

/// Asserts that `text` contains each part, wherever its lines are wrapped.
#[track_caller]
pub fn assert_shows(text: &str, parts: &[&str]) {
    let line = text.split_whitespace().collect::<Vec<_>>().join(" ");
    for part in parts {
        assert!(line.contains(part), "`{part}` is missing:\n{text}");
    }
}
