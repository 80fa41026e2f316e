//! Plans the agent for smart plugs, and the proof of which plug powers each node. `README.md` has the design.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::json;

use crate::desired::{Spec, agent_secrets, conditions, pacemaker_ids, subjects};
use crate::model::{
    Command, Condition, Difference, Next, NodeName, Observed, Place, Program, Sentence, Step, Subject, SubjectKind,
    SubjectState, Verb,
};
use crate::observed::PlanContext;
use crate::observed::failover::Gaps;
use crate::observed::failover::takeover::Takeover;
use crate::observed::fence_checks::FenceChecks;
use crate::observed::pacemaker::{PacemakerState, is_new_cluster};
use crate::observed::roles::TakeoverCheck;
use crate::plan::agent_secrets::secrets_in_place;
use crate::plan::files;
use crate::plan::planner::{Assessment, Planner};
use crate::tools::fencing::{self, catalog};
use crate::tools::node;
use crate::tools::node::installation::{Installation, OwnFile};
use crate::tools::node::runtime::launcher;

const PROGRAM: &str = "/usr/local/lib/bricklayer/plug";
const SETTINGS: &str = "/etc/bricklayer/plugs.json";
const RECORDS: &str = "/var/lib/bricklayer/plugs";
/// A measurement takes 80 s, and can wait for one that the timer has started.
const PREPARE_LIMIT: Duration = Duration::from_secs(600);

pub(crate) const INSTALLATION: Installation = Installation {
    purpose: "fence through [smart plugs](fencing.md#smart-plugs), and measure which one powers each node",
    files: &[
        OwnFile::program(PROGRAM, launcher!("plug")),
        OwnFile::program("/usr/sbin/fence_bricklayer_plug", include_str!("agent.sh")).running(PROGRAM),
        OwnFile::plain("/etc/systemd/system/bricklayer-plug.service", include_str!("plug.service")),
        OwnFile::plain("/etc/systemd/system/bricklayer-plug.timer", include_str!("plug.timer")),
    ],
    triggers: &[("bricklayer-plug.timer", "the timer that checks the smart plug")],
    state: &[SETTINGS, RECORDS, "/run/bricklayer-plug"],
    ends_with_membership: true,
    ..Installation::NOTHING
};

pub(crate) struct PlugAgent;

/// The plug that the spec has for a node.
struct NodePlug<'a> {
    node: &'a NodeName,
    /// The id of its resource in Pacemaker.
    id: String,
    options: BTreeMap<String, String>,
}

fn plugs(spec: &Spec) -> Vec<NodePlug<'_>> {
    let mut all = Vec::new();
    for (name, device) in spec.fence_devices.iter().filter(|(_, it)| it.is_smart_plug()) {
        for (node, own) in &device.per_node {
            let secrets = device.secrets.keys().map(|option| agent_secrets::fence_option(name, option));
            let options = device.options.clone().into_iter().chain(secrets).chain(own.clone()).collect();
            all.push(NodePlug { node, id: pacemaker_ids::fencer(name, node), options });
        }
    }
    all
}

impl NodePlug<'_> {
    fn address(&self) -> &str {
        self.options.get("ip").map_or("", String::as_str)
    }

    fn record_path(&self) -> String {
        format!("{RECORDS}/{}", self.node)
    }

    /// What the node has measured itself: `ADDRESS OUTLET MAC`, or `none`.
    fn record(&self, cx: &PlanContext<'_>) -> Observed<Option<String>> {
        cx.query(self.node, &node::text_of(&self.record_path()))
    }

    fn is_proven_by(&self, record: Option<&str>) -> bool {
        let outlet = self.options.get("outlet").map_or("1", String::as_str);
        record.is_some_and(|text| text.split(' ').take(2).eq([self.address(), outlet]))
    }

    fn subject(&self) -> Subject {
        Subject::on(SubjectKind::FenceDevice, &self.id, self.node)
    }

    /// Whether another node cannot use the plug. It may have been replaced, which only a new measurement shows.
    fn is_unusable(&self, cx: &PlanContext<'_>) -> bool {
        let pacemaker = PacemakerState::observed(cx);
        let checks = pacemaker.known().map(|it| FenceChecks::observed(cx, it));
        checks.is_some_and(|it| it.broken().any(|(path, _)| path.device == self.id))
    }

    fn prepare(&self, cx: &PlanContext<'_>) -> Step {
        let summary = Sentence::new(format!("check that the plug at {} powers", self.address())).node(self.node);
        let command = Command::changes(Program::Tool(PROGRAM), ["prepare"]).within(PREPARE_LIMIT);
        let step = Step::run(&self.subject(), Verb::Verify, summary, Place::On(self.node.clone()), command)
            .because(Difference::new("proof", "its meter follows 80 s of processor load"))
            .because(Difference::new("its settings", "on after a blackout, no automatic timers"))
            .provides(self.subject().is(SubjectState::Ready))
            .provides(conditions::fence_device_ready(&self.id));
        let files = [PROGRAM, SETTINGS].map(|path| conditions::file_written(path, self.node));
        files.into_iter().chain(secrets_in_place(cx)).fold(step, Step::requires)
    }

    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        let (path, ready, prepare) = (self.record_path(), conditions::fence_device_ready(&self.id), self.prepare(cx));
        let others = cx.spec.nodes.keys().filter(|name| *name != self.node);
        let copies: Vec<_> = others.map(|name| (name, cx.query(name, &node::text_of(&path)))).collect();
        let record = match self.record(cx) {
            Observed::Known(record) => record,
            Observed::Pending(_) => return,
            Observed::Unknown(why) => return found.unknown(ready, &why),
        };
        let mut is_copied = true;
        for (name, copy) in copies {
            let step = record.as_deref().and_then(|it| files::compare((&path, name), &copy, it, node::write, found));
            is_copied &= step.is_none();
            // Its text is not known when the user approves the measurement.
            let part_of = Some(prepare.id.clone());
            found.steps.extend(step.map(|step| Step { part_of, ..step.provides(ready.clone()) }));
        }
        let needs_another = || is_copied && !cx.intent.ran.contains(&prepare.id) && self.is_unusable(cx);
        if !self.is_proven_by(record.as_deref()) || needs_another() {
            return found.add_step(prepare);
        }
        found.met(self.subject().is(SubjectState::Ready));
        if is_copied {
            found.met(ready);
        }
    }
}

impl Planner for PlugAgent {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        let plugs = plugs(cx.spec);
        if plugs.is_empty() {
            return remove_settings(cx, found);
        }
        let options: BTreeMap<_, _> = plugs.iter().map(|it| (it.node, &it.options)).collect();
        let addresses: BTreeMap<_, _> = cx.spec.nodes.keys().map(|it| (it, cx.spec.storage_of(it))).collect();
        for name in cx.spec.nodes.keys() {
            let settings = json!({ "node": name, "plugs": options, "addresses": addresses });
            files::ensure_text(cx, (SETTINGS, name), &format!("{settings:#}\n"), node::write, found);
            match plugs.iter().find(|it| it.node == name) {
                Some(own) => INSTALLATION.assess(cx, name, &own.subject().is(SubjectState::Ready), found),
                None => INSTALLATION.assess_files(cx, name, found),
            }
        }
        for plug in &plugs {
            plug.assess(cx, found);
        }
    }
}

/// Without its settings, the timer does nothing. The agent needs them for as long as Pacemaker has a plug.
fn remove_settings(cx: &PlanContext<'_>, found: &mut Assessment) {
    if !cx.spec.has_manager() {
        return;
    }
    let pacemaker = PacemakerState::observed(cx);
    let Some(PacemakerState { cib, .. }) = pacemaker.known() else { return };
    let is_used = fencing::devices(cib).iter().any(|it| it.agent == catalog::SMART_PLUG);
    for name in cx.spec.nodes.keys() {
        files::ensure_absent(cx, (SETTINGS, name), found);
        let is_removal = |step: &Step| step.subject == subjects::file(SETTINGS, name);
        if is_used {
            found.delay(&conditions::pacemaker_configured(cx.spec), is_removal);
        }
    }
}

/// Pacemaker gets a new plug only with its proof. A plug that it has already must not block other changes.
pub(super) fn requirements(cx: &PlanContext<'_>) -> Vec<Condition> {
    let plugs = plugs(cx.spec);
    if plugs.is_empty() {
        return Vec::new();
    }
    let pacemaker = PacemakerState::observed(cx);
    let is_new = |plug: &&NodePlug<'_>| match pacemaker.known() {
        Some(it) => it.cib.resource(&plug.id).and_then(|it| it.get("type")) != Some(catalog::SMART_PLUG),
        None => is_new_cluster(cx),
    };
    let proofs = plugs.iter().filter(is_new).filter(|it| cx.answers(it.node));
    let nodes = cx.spec.nodes.keys().filter(|name| cx.answers(name));
    let files = nodes.flat_map(|name| INSTALLATION.written(name).chain([conditions::file_written(SETTINGS, name)]));
    files.chain(proofs.map(|it| conditions::fence_device_ready(&it.id))).collect()
}

impl TakeoverCheck for PlugAgent {
    /// The check of the device sees only the copy of the record, which can be older than the node's last boot.
    fn check_takeover(&self, Takeover { cx, from, .. }: &Takeover<'_>, gaps: &mut Gaps) {
        let Some(plug) = plugs(cx.spec).into_iter().find(|it| it.node == *from) else { return };
        if gaps.need(&plug.record(cx)).is_some_and(|it| !plug.is_proven_by(it.as_deref())) {
            let (address, apply) = (plug.address(), cx.suggest(Next::Apply));
            gaps.on_node.push(format!("the plug at {address} is not known to power {from}: run {apply}"));
        }
    }
}
