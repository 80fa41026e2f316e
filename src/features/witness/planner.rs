//! Plans corosync-qnetd on the witness, and a certificate for each node.

use super::program::{self, AWAIT_UNIT, AWAIT_UNIT_FILE, INSTALLATION, QNETD, QNETD_UNIT, Qnetd};
use super::state::{Hindrance, WitnessHost, WitnessState};
use crate::desired::{Witness, conditions};
use crate::model::{
    Blocked, Cause, Command, Condition, Difference, Hazard, NodeName, Observed, Place, Sentence, SpecPath, Step,
    Subject, SubjectKind, SubjectState, UnknownReason, Verb,
};
use crate::observed::PlanContext;
use crate::plan::corosync::conditions::{device_answers, device_host, device_removed, has_certificate};
use crate::plan::planner::Assessment;
use crate::tools::corosync::QDEVICE;
use crate::tools::{node, systemd};

pub(super) fn assess(cx: &PlanContext<'_>, found: &mut Assessment) {
    if cx.spec.absent.witness {
        return remove(cx, found);
    }
    let Some(state) = WitnessState::observed(cx) else { return };
    for (name, keys) in &state.keys {
        match keys {
            Observed::Unknown(why) => found.unknown(has_certificate(cx.spec, name), why),
            _ => await_nodes(cx, name, found),
        }
    }
    match state.host() {
        Some(Ok(host)) => {
            state.serve(&host, found);
            state.nodes().for_each(|node| state.certify(node, host.qnetd.as_ref(), found));
        }
        Some(Err(hindrance)) => state.go_on_without(hindrance, found),
        None => {
            let accepted = state.nodes().filter(|node| state.is_accepted(node));
            found.met.extend(accepted.map(|node| has_certificate(cx.spec, node)));
            if state.corosync.gains_device() {
                found.met(device_answers(state.host));
            }
        }
    }
}

/// A cluster that cannot get its new witness is not changed by half.
pub(super) fn obstacle(cx: &PlanContext<'_>) -> Option<Step> {
    let state =
        WitnessState::observed(cx).filter(|it| it.corosync.gains_device() && !cx.intent.copy.is_on_node_watch)?;
    let Hindrance { because, hint } = state.host()?.err()?;
    Some(Blocked::new(Cause::Refused, because, hint).step(&device_host(state.host), Verb::Check, "check the witness"))
}

impl WitnessState<'_> {
    fn is(&self, state: SubjectState) -> Condition {
        device_host(self.host).is(state)
    }

    fn on_witness(subject: &Subject, verb: Verb, summary: impl Into<String>, command: Command) -> Step {
        let machine = Witness::machine();
        Step::run(subject, verb, Sentence::new(summary).on(&machine), Place::On(machine), command)
    }

    /// The nodes keep the certificates that they have. If they get their votes, the login is not needed.
    fn go_on_without(&self, Hindrance { because, hint }: Hindrance, found: &mut Assessment) {
        let is_new = self.corosync.gains_device();
        let mut missing = Vec::new();
        for node in self.nodes() {
            let condition = has_certificate(self.cx.spec, node);
            if self.is_accepted(node) || (self.certificate(node).is_some() && !self.is_due(node) && !is_new) {
                found.met(condition);
            } else {
                missing.push(condition);
            }
        }
        if !missing.is_empty() || self.nodes().any(|node| self.corosync.lacks_vote(node)) {
            let blocked = Blocked::new(Cause::Unknown, because, hint);
            let step = blocked.step(&device_host(self.host), Verb::Observe, "query the witness");
            found.add_step(Step { provides: missing, ..step }.provides(device_answers(self.host)));
        }
    }

    fn serve(&self, WitnessHost { family, unit, qnetd }: &WitnessHost, found: &mut Assessment) {
        let subject = device_host(self.host);
        let Some(qnetd) = qnetd else {
            let step =
                Self::on_witness(&subject, Verb::Install, format!("install {QNETD}"), node::install(*family, &[QNETD]));
            let step = step.because(Difference::new(format!("package {QNETD}"), "installed"));
            found.add_step(step.provides(self.is(SubjectState::Installed)));
            return found.add_step(self.start("not installed").provisional_if(true));
        };
        found.met(self.is(SubjectState::Installed));
        if !unit.active() {
            return found.add_step(self.start(&unit.active_state));
        }
        // A restart would take the vote from its clients, and they may not all have certificates.
        if qnetd.authority.is_none() || (!qnetd.requires_tls && qnetd.clients == 0) {
            return found.add_step(self.start("without required TLS"));
        }
        if !qnetd.requires_tls {
            let message = format!("the witness {} also accepts nodes without TLS", self.host);
            let hint =
                "once all its clusters use TLS, add `-s req` to the options in /etc/default/corosync-qnetd there";
            found.findings.warn(SpecPath::of(["witness"]), "witness-in-clear", message, hint);
        }
        if !unit.enabled {
            let (summary, command) = (format!("enable {QNETD} at boot"), systemd::enable(&[QNETD_UNIT]));
            let step = Self::on_witness(&subject, Verb::Enable, summary, command);
            found.add_step(step.because(Difference::state(format!("{QNETD_UNIT} at boot"), "disabled", "enabled")));
        }
        found.met(self.is(SubjectState::Running));
        self.check_port(found);
    }

    fn start(&self, now: &str) -> Step {
        Self::on_witness(&device_host(self.host), Verb::Start, format!("start {QNETD}"), program::serve())
            .because(Difference::state(QNETD_UNIT, now, "active"))
            .requires(self.is(SubjectState::Installed))
            .provides(self.is(SubjectState::Running))
            .provides(device_answers(self.host))
    }

    fn check_port(&self, found: &mut Assessment) {
        let (host, answers) = (self.host, device_answers(self.host));
        let unconnected = self.nodes().filter(|node| !self.is_connected(node));
        let results: Vec<_> = unconnected.map(|node| (node, self.cx.query(node, &program::reaches(host)))).collect();
        match results.into_iter().find(|(_, reaches)| reaches.known() != Some(&true)) {
            None => found.met(answers),
            Some((_, Observed::Unknown(why))) => found.unknown(answers, &why),
            Some((_, Observed::Pending(_))) => found.unknown(answers, &UnknownReason::NotAsked),
            Some((node, Observed::Known(_))) => {
                let because = format!("{node} cannot connect to TCP port 5403 of the witness {host}");
                let hint = format!("open that port for the nodes, and check that {node} reaches {host}");
                let blocked = Blocked::new(Cause::Refused, because, hint);
                let summary = "connect the nodes to the witness";
                found.add_step(blocked.step(&device_host(host), Verb::Connect, summary).provides(answers));
            }
        }
    }

    /// The node makes a key, the witness signs its request, and the node installs the certificate.
    fn certify(&self, node: &NodeName, qnetd: Option<&Qnetd>, found: &mut Assessment) {
        let (spec, authority) = (self.cx.spec, qnetd.and_then(|it| it.authority.as_ref()));
        let now = match self.certificate(node) {
            None => "missing",
            Some(it) if Some(&it.authority) != authority => "of another witness",
            Some(_) if self.is_due(node) => "about to expire",
            Some(_) => return found.met(has_certificate(spec, node)),
        };
        let why = Difference::state("certificate", now, "valid");
        let subject = Subject::on(SubjectKind::Certificate, "witness", node);
        let [requested, signed] = [SubjectState::Made, SubjectState::Certified].map(|state| subject.is(state));
        let on_node = |verb, summary: &str, command| {
            Step::run(&subject, verb, Sentence::new(summary).on(node), Place::On(node.clone()), command)
        };
        let request = self.keys[node].known().and_then(|it| it.request.as_ref());
        if request.is_some() {
            found.met(requested.clone());
        } else {
            let step = on_node(Verb::Make, "create a key for the witness", program::request(&spec.cluster));
            let step = step.because(why.clone()).requires(conditions::package_installed(node, QDEVICE));
            found.add_step(step.provides(requested.clone()));
        }
        if request.is_some() && qnetd.and_then(|it| it.signed.get(node.as_str())) == request {
            found.met(signed.clone());
        } else {
            let (summary, place) =
                (Sentence::new("have the witness sign the key").on(node), Place::On(Witness::machine()));
            let step = Step::run(&subject, Verb::Certify, summary, place, program::sign(&spec.cluster, node));
            found.add_step(
                step.because(why.clone())
                    .requires(requested)
                    .requires(self.is(SubjectState::Running))
                    .provides(signed.clone()),
            );
        }
        let mut step =
            on_node(Verb::Install, "install the certificate for the witness", program::install(&spec.cluster, node));
        if self.has_vote(node) {
            step = step.endangers(Hazard::Quorum).requires(device_answers(self.host));
        }
        found.add_step(step.because(why).requires(signed).provides(has_certificate(spec, node)));
    }
}

fn await_nodes(cx: &PlanContext<'_>, node: &NodeName, found: &mut Assessment) {
    INSTALLATION.assess_files(cx, node, found);
    let units = cx.query(node, &systemd::units([AWAIT_UNIT]));
    if units.known().is_some_and(|it| !it.get(AWAIT_UNIT).is_some_and(|unit| unit.enabled)) {
        let subject = Subject::on(SubjectKind::Unit, AWAIT_UNIT, node);
        let summary = Sentence::new("enable the start without the witness").on(node);
        let step = Step::run(&subject, Verb::Enable, summary, Place::On(node.clone()), systemd::enable(&[AWAIT_UNIT]))
            .because(Difference::state(format!("{AWAIT_UNIT} at boot"), "disabled", "enabled"));
        let files = INSTALLATION.files.iter().map(|file| conditions::file_written(file.path, node));
        found.add_step(files.fold(step, Step::requires));
    }
}

/// The witness itself stays as it is, because other clusters may use it.
fn remove(cx: &PlanContext<'_>, found: &mut Assessment) {
    let keeps_device = cx.spec.quorum_device.is_some();
    for name in cx.spec.nodes.keys() {
        let has_unit = cx.query(name, &node::text_of(AWAIT_UNIT_FILE)).known().is_some_and(Option::is_some);
        let has_key = cx.query(name, &program::keys()).known().is_some_and(|it| it.certificate.is_some());
        if has_unit || (has_key && !keeps_device) {
            let subject = Subject::on(SubjectKind::Certificate, "witness", name);
            let summary = Sentence::new("delete the files for the witness").on(name);
            let mut step =
                Step::run(&subject, Verb::Remove, summary, Place::On(name.clone()), program::remove(keeps_device));
            step.requires.extend((!keeps_device).then(|| device_removed(cx.spec, name)));
            found.add_step(step.because(Difference::ended("witness", "set up")));
        }
    }
}
