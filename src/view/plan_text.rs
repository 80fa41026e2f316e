//! The text output of `plan`: heading, blocked changes, summary, and for `-v` each step with its node, reason and
//! command. The short list of steps is in `plan_overview`.

use std::collections::{BTreeMap, BTreeSet};

use super::plan_symbols::{difference, risk_paint, symbol};
use super::text::{Paint, TextStyle, WrappedText, count};
use super::{internal_files, plan_overview};
use crate::model::secret_masking::masked;
use crate::model::{
    Difference, Finding, LongForm, Place, Plan, PlannedStep, Risk, Run, Severity, Stdin, Step, StepId, StepState,
    SubjectKind, Wait, Work,
};

/// The column at which the details of a step start.
const BODY: usize = 6;

/// The context that is printed with a plan: the label of the cluster, its services, and the command to run next.
#[derive(Clone, Debug, Default)]
pub struct Caption<'a> {
    /// The text after the name of the cluster: `simulated`.
    pub label: Option<&'a str>,
    /// The command that applies the plan, without the options for risks. `None` if a question follows instead.
    pub command: Option<String>,
    pub long_forms: &'a [LongForm],
}

/// Formats a plan for users: as an overview, or with details as a list of all steps with their reasons and commands.
#[must_use]
pub fn plan(plan: &Plan, caption: &Caption<'_>, style: TextStyle) -> String {
    let mut page = WrappedText::new(style);
    write_head(&mut page, plan, caption.label);
    write_long_forms(&mut page, plan, caption.long_forms);
    if plan.is_empty() {
        return page.finish();
    }
    write_all_steps(&mut page, plan);
    write_summary(&mut page, plan, caption.command.as_deref());
    page.finish()
}

/// Formats the plan of a one-time request, which needs no `--allow`.
#[must_use]
pub fn request(plan: &Plan, label: Option<&str>, style: TextStyle) -> String {
    let mut page = WrappedText::new(style);
    write_head(&mut page, plan, label);
    write_all_steps(&mut page, plan);
    page.finish()
}

/// Without `-v`, only those of the objects that the plan changes.
fn write_long_forms(page: &mut WrappedText, plan: &Plan, all: &[LongForm]) {
    let is_changed = |form: &LongForm| {
        plan.steps.iter().any(|it| it.subject.kind != SubjectKind::Service && it.subject.name == form.name)
    };
    let mut shown: Vec<&LongForm> = all.iter().filter(|form| page.style().detail || is_changed(form)).collect();
    shown.sort_by_key(|form| form.kind);
    if !shown.is_empty() {
        page.blank_line();
        page.line(0, &[(Paint::Dim, "# What the short keys of the spec stand for")]);
    }
    for forms in shown.chunk_by(|a, b| a.kind == b.kind) {
        page.line(0, &[(Paint::Dim, &format!("{}s:", forms[0].kind))]);
        for LongForm { name, value, .. } in forms {
            page.paragraph(2, 4, &[(Paint::Dim, &format!("{name}: {value}"))]);
        }
    }
}

fn write_all_steps(page: &mut WrappedText, plan: &Plan) {
    if page.style().detail {
        write_unblocked_steps(page, plan);
    } else {
        plan_overview::write_steps(page, plan);
    }
    write_blocked_steps(page, plan);
}

/// Formats the findings and the first line of a plan, for a run that continues without a question.
#[must_use]
pub fn head(plan: &Plan, label: Option<&str>, style: TextStyle) -> String {
    let mut page = WrappedText::new(style);
    write_head(&mut page, plan, label);
    page.finish()
}

fn write_head(page: &mut WrappedText, plan: &Plan, label: Option<&str>) {
    for finding in &plan.findings {
        write_finding(page, finding);
    }
    page.blank_line();
    let name = format!("{}:", heading(plan.cluster.as_str(), label));
    let (paint, text) = if plan.is_empty() {
        (Paint::Good, "up to date, no changes".to_owned())
    } else {
        (Paint::Plain, Tally::of(plan).heading(plan))
    };
    page.paragraph(0, 2, &[(Paint::Strong, &name), (paint, &text)]);
}

/// The name of the cluster with its label: `cluster01 (simulated)`.
#[must_use]
pub fn heading(cluster: &str, label: Option<&str>) -> String {
    label.map_or_else(|| cluster.to_owned(), |label| format!("{cluster} ({label})"))
}

fn write_finding(page: &mut WrappedText, finding: &Finding) {
    let Finding { path, severity, code, message, hint } = finding;
    let (word, paint) = match severity {
        Severity::Error | Severity::ErrorIfNew => ("error:", Paint::Bad),
        Severity::Warning => ("warning:", Paint::Warn),
    };
    let place = if path.0.is_empty() { String::new() } else { format!("{path}:") };
    let code = format!("[{code}]");
    page.paragraph(0, 2, &[(paint, word), (Paint::Strong, &place), (Paint::Plain, message), (Paint::Dim, &code)]);
    if let Some(hint) = hint {
        page.paragraph(2, 4, &[(Paint::Help, "hint:"), (Paint::Plain, hint)]);
    }
}

/// Writes the steps that are not blocked, in order. An empty line separates steps for different types of objects.
fn write_unblocked_steps(page: &mut WrappedText, plan: &Plan) {
    let steps: Vec<&PlannedStep> = plan.steps.iter().filter(|step| !step.is_stuck()).collect();
    let numbers: BTreeMap<&StepId, usize> = steps.iter().zip(1..).map(|(step, n)| (&step.id, n)).collect();
    let mut kind = None;
    for step in steps {
        if kind != Some(step.subject.kind) {
            page.blank_line();
            kind = Some(step.subject.kind);
        }
        write_step(page, step, &numbers);
    }
}

fn write_step(page: &mut WrappedText, step: &PlannedStep, numbers: &BTreeMap<&StepId, usize>) {
    let (symbol, paint) = symbol(step);
    let number = numbers.get(&step.id).map_or_else(String::new, usize::to_string);
    let place = place(step);
    let risk = risk(step).filter(|risk| *risk != Risk::Safe);
    let risk_label = risk.map_or_else(String::new, |risk| format!("[{risk}]"));
    let provisional = if step.provisional { "(provisional)" } else { "" };
    page.paragraph(
        3usize.saturating_sub(number.len()),
        BODY,
        &[
            (Paint::Dim, number.as_str()),
            (paint, symbol),
            (Paint::Strong, &step.summary),
            (Paint::Plain, &place),
            (risk_paint(risk.unwrap_or(Risk::Safe)), &risk_label),
            (Paint::Dim, provisional),
        ],
    );
    for difference in &step.why {
        write_difference(page, difference);
    }
    match &step.work {
        Work::Run(run) => write_run(page, step, run),
        Work::Wait(wait) => write_wait(page, wait, &step.summary),
        Work::Blocked(_) => {}
    }
    if let StepState::After(ids) = &step.state {
        let after: Vec<String> =
            ids.iter().map(|id| numbers.get(id).map_or_else(|| id.to_string(), usize::to_string)).collect();
        page.paragraph(BODY, BODY + 2, &[(Paint::Dim, &format!("after {}", after.join(", ")))]);
    }
}

/// Where the step runs: `on node01`. Empty if the summary already names the node.
fn place(step: &Step) -> String {
    let Work::Run(Run { place, .. }) = &step.work else { return String::new() };
    match place {
        Place::On(node) if step.summary.names(node.as_str()) => String::new(),
        Place::On(node) => format!("on {node}"),
        Place::AnyOf(nodes) => match nodes.as_slice() {
            [] => String::new(),
            [only] => format!("on {only}"),
            [first, second] => format!("on {first}, else {second}"),
            [first, others @ ..] => format!("on {first}, else one of {} others", others.len()),
        },
    }
}

fn risk(step: &Step) -> Option<Risk> {
    match &step.work {
        Work::Run(run) => Some(run.risk),
        Work::Wait(_) | Work::Blocked(_) => None,
    }
}

fn write_difference(page: &mut WrappedText, change: &Difference) {
    page.paragraph(BODY, BODY + 2, &difference(&format!("{}:", change.field), change));
}

fn write_run(page: &mut WrappedText, step: &Step, run: &Run) {
    let Run { place: _, command, risk: _, impact, lane: _ } = run;
    for impact in impact {
        page.paragraph(BODY, BODY + 2, &[(Paint::Warn, "impact:"), (Paint::Plain, impact)]);
    }
    page.command(BODY, BODY + 4, command.shell_words());
    if command.stdin != Stdin::Nothing {
        page.paragraph(BODY + 4, BODY + 4, &[(Paint::Dim, &format!("(stdin: {})", command.stdin))]);
    }
    if let (Stdin::Text(text), true) = (&command.stdin, page.style().detail) {
        match internal_files::changes(step) {
            Some(changes) => changes.iter().for_each(|change| write_difference(page, change)),
            None => write_text(page, step.replaces.as_deref(), text),
        }
    }
}

/// Writes the standard input of a command: all of it, or only the lines that differ from the text that it replaces.
fn write_text(page: &mut WrappedText, replaced: Option<&str>, text: &str) {
    let [before, after] =
        [replaced.unwrap_or_default(), text].map(|it| internal_files::without_saved_spec(&masked(it)));
    let [old, new] = [&before, &after].map(|text| text.lines().collect::<BTreeSet<&str>>());
    for line in before.lines().filter(|line| !new.contains(line)) {
        page.line(BODY + 2, &[(Paint::Dim, "- "), (Paint::Dim, line.trim_start())]);
    }
    for line in after.lines().filter(|line| !old.contains(line)) {
        match replaced {
            Some(_) => page.line(BODY + 2, &[(Paint::Dim, "+ "), (Paint::Dim, line.trim_start())]),
            None => page.line(BODY + 2, &[(Paint::Dim, "| "), (Paint::Dim, line)]),
        }
    }
}

fn write_wait(page: &mut WrappedText, wait: &Wait, summary: &str) {
    let Wait { on, progress, resync, poll: _, polled: _ } = wait;
    if on != summary {
        page.paragraph(BODY, BODY + 2, &[(Paint::Plain, on)]);
    }
    if let Some(resync) = resync {
        page.paragraph(BODY, BODY + 2, &[(Paint::Plain, &resync.to_string())]);
    } else if let Some(progress) = progress {
        page.paragraph(BODY, BODY + 2, &[(Paint::Plain, &format!("{} {} left", progress.left, progress.unit))]);
    }
}

/// Writes the blocked changes. Each one is followed by the steps that require it.
fn write_blocked_steps(page: &mut WrappedText, plan: &Plan) {
    for step in plan.blocked() {
        write_blocked_step(page, 2, step);
        for change in &step.why {
            page.paragraph(4, 6, &difference(&format!("{}:", change.field), change));
        }
        write_dependents(page, 4, &dependents(plan, &step.id).join("; "));
    }
}

/// Writes a blocked change with its reason and its hint.
pub(super) fn write_blocked_step(page: &mut WrappedText, indent: usize, step: &PlannedStep) {
    page.blank_line();
    page.paragraph(indent, indent + 2, &[(Paint::Bad, "!"), (Paint::Strong, &step.summary)]);
    if let Work::Blocked(blocked) = &step.work {
        page.paragraph(indent + 2, indent + 4, &[(Paint::Bad, "blocked:"), (Paint::Plain, &blocked.because)]);
        if let Some(hint) = &blocked.hint {
            page.paragraph(indent + 2, indent + 4, &[(Paint::Help, "hint:"), (Paint::Plain, hint)]);
        }
    }
}

/// The changes that cannot run because `blocked` is blocked or has failed.
pub(super) fn dependents<'a>(plan: &'a Plan, blocked: &StepId) -> Vec<&'a str> {
    let is_change = |step: &&PlannedStep| !matches!(step.work, Work::Wait(_));
    let dependents = plan.steps.iter().filter(|step| is_listed_under(step, blocked)).filter(is_change);
    dependents.map(|step| &*step.summary).collect()
}

/// Writes the list of the changes that a step blocks, if it has any.
pub(super) fn write_dependents(page: &mut WrappedText, indent: usize, list: &str) {
    if !list.is_empty() {
        page.paragraph(indent, indent + 2, &[(Paint::Plain, "also blocks:"), (Paint::Dim, list)]);
    }
}

/// Whether `blocked` is the first change that blocks `step`. A step with several such changes is listed only once.
fn is_listed_under(step: &PlannedStep, blocked: &StepId) -> bool {
    matches!(&step.state, StepState::BlockedBy(causes) if causes.first() == Some(blocked))
}

/// Counts the steps of a plan: commands to run, waits, blocked changes, adoptions and risks.
pub(super) struct Tally {
    pub(super) runs: usize,
    pub(super) waits: usize,
    pub(super) blocked: usize,
    /// The number of existing objects to adopt.
    adopts: usize,
    risks: BTreeMap<Risk, usize>,
}

impl Tally {
    pub(super) fn of(plan: &Plan) -> Self {
        let adopts = plan.adopts().count();
        let mut tally = Self { runs: 0, waits: 0, blocked: 0, adopts, risks: BTreeMap::new() };
        for step in plan.steps.iter().filter(|step| Self::counts(step)) {
            match (&step.state, &step.work) {
                (StepState::Blocked | StepState::BlockedBy(_), _) | (_, Work::Blocked(_)) => tally.blocked += 1,
                (_, Work::Wait(_)) => tally.waits += 1,
                (_, Work::Run(run)) => {
                    tally.runs += 1;
                    if run.risk != Risk::Safe {
                        *tally.risks.entry(run.risk).or_default() += 1;
                    }
                }
            }
        }
        tally
    }

    /// Whether the plan's totals include the step. They omit blocked waits, and unblocked steps that only adopt.
    pub(super) fn counts(step: &PlannedStep) -> bool {
        match &step.work {
            Work::Wait(_) => !matches!(step.state, StepState::BlockedBy(_)),
            Work::Run(_) => step.is_stuck() || !step.only_adopts(),
            Work::Blocked(_) => true,
        }
    }

    fn heading(&self, plan: &Plan) -> String {
        let changes = self.changes(plan);
        match self.adopts {
            0 => changes,
            adopts => format!("{changes}, {} to adopt", count(adopts, "object")),
        }
    }

    fn changes(&self, plan: &Plan) -> String {
        match (self.runs, self.blocked) {
            (0, 0) if self.waits == 0 => "no changes".to_owned(),
            (0, 0) => format!("waiting for {}", plan.waiting().map(wait).collect::<Vec<_>>().join("; ")),
            (0, blocked) => format!("{} blocked", count(blocked, "change")),
            (runs, 0) => count(runs, "change"),
            (runs, blocked) => format!("{}, {blocked} blocked", count(runs, "change")),
        }
    }
}

/// Writes the number of changes, the options that they need and `command`, which applies them.
fn write_summary(page: &mut WrappedText, plan: &Plan, command: Option<&str>) {
    let tally = Tally::of(plan);
    // While every change is blocked, there may still be something to wait for, but nothing to apply.
    let has_work = tally.runs + tally.adopts > 0 || tally.blocked == 0;
    let command = command.filter(|_| plan.can_proceed() && has_work);
    page.blank_line();
    if tally.runs + tally.blocked > 0 {
        let risks = tally.risks.iter().map(|(risk, n)| {
            let verb = if *n == 1 { "needs" } else { "need" };
            format!("; {n} {verb} `--allow {risk}`")
        });
        let end = if command.is_some() { ". To apply, run:" } else { "." };
        let summary = format!("{}{}{end}", tally.heading(plan), risks.collect::<String>());
        page.paragraph(0, 2, &[(Paint::Strong, "Plan:"), (Paint::Plain, &summary)]);
    } else if command.is_some() {
        let purpose = match (tally.waits, tally.adopts) {
            (0, 0) => "To store the spec, run:",
            (0, _) => "To adopt them, run:",
            _ => "To wait until it is up to date, run:",
        };
        page.paragraph(0, 2, &[(Paint::Plain, purpose)]);
    }
    if let Some(command) = command {
        let risks: Vec<String> = tally.risks.keys().map(ToString::to_string).collect();
        let allow = if risks.is_empty() { String::new() } else { format!(" --allow {}", risks.join(",")) };
        // A command is not wrapped, so that it can be pasted.
        page.line(2, &[(Paint::Strong, &command.replacen(" apply", &format!(" apply{allow}"), 1))]);
    }
}

/// What a step waits for, with its progress.
fn wait(step: &PlannedStep) -> String {
    match &step.work {
        Work::Wait(Wait { resync: Some(resync), .. }) => format!("{} ({resync})", step.summary),
        Work::Wait(Wait { progress: Some(progress), .. }) => {
            format!("{} ({} {} left)", step.summary, progress.left, progress.unit)
        }
        _ => step.summary.to_string(),
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::model::{
        Cause, ClusterName, Command, Lane, NodeName, Program, SpecPath, Subject, SubjectKind, SubjectState, Verb,
    };

    fn node(name: &str) -> NodeName {
        NodeName::new(name).unwrap()
    }

    fn gluster(args: &[&str]) -> Command {
        Command::changes(Program::Tool("gluster"), args.iter().copied())
    }

    fn after(step: &Step) -> StepState {
        StepState::After(vec![step.id.clone()])
    }

    /// A plan with a step of every type.
    pub(crate) fn plan_with_every_step_type() -> Plan {
        let (one, two) = (node("node01"), node("node02"));
        let unit = Step::run(
            &Subject::on(SubjectKind::Unit, "glusterd", &one),
            Verb::Start,
            crate::model::Sentence::new("start glusterd").on(&NodeName::new("node01").unwrap()),
            Place::On(one.clone()),
            Command::changes(Program::Tool("systemctl"), ["enable", "--now", "glusterd"]),
        )
        .because(Difference::changed("active", "inactive", "active"))
        .because(Difference::changed("enabled", "disabled", "enabled"))
        .provides(Subject::on(SubjectKind::Unit, "glusterd", &one).is(SubjectState::Running));
        let volume = Subject::new(SubjectKind::Volume, "data00");
        let create = Step::run(
            &volume,
            Verb::Create,
            "create volume data00 (replica 2)",
            Place::AnyOf(vec![one.clone(), two.clone()]),
            gluster(&[
                "--mode=script",
                "volume",
                "create",
                "data00",
                "replica",
                "2",
                "node01m:/glvol00/brick",
                "node02m:/glvol00/brick",
            ]),
        )
        .because(Difference::new("bricks", "node01m:/glvol00/brick node02m:/glvol00/brick"))
        .in_lane(Lane::Gluster)
        .provisional_if(true)
        .requires(Subject::on(SubjectKind::Unit, "glusterd", &one).is(SubjectState::Running))
        .provides(volume.is(SubjectState::Created));
        let heal = Step::wait(&volume, Verb::Heal, "heal of data00", std::time::Duration::from_secs(5))
            .remaining(12, "entries")
            .requires(volume.is(SubjectState::Created))
            .provides(volume.is(SubjectState::Healed));
        let mount = Step::run(
            &Subject::on(SubjectKind::Mount, "gldata00", &two),
            Verb::Replace,
            "mount data00 at /gldata00",
            Place::On(two.clone()),
            Command::changes(
                Program::Tool("replace-mount"),
                ["gldata00.mount", "/etc/systemd/system/gldata00.mount", "0644"],
            )
            .with_input("[Unit]\nDescription=data00\n"),
        )
        .replacing(Some("[Unit]\nDescription=data\n".to_owned()))
        .because(Difference::changed("options", "defaults", "log-level=WARNING"))
        .at_risk(Risk::Disruptive, "/gldata00 is briefly unmounted on node02")
        .requires(volume.is(SubjectState::Created));
        let grow = Step::blocked(
            &volume,
            Verb::Grow,
            "add brick node03m:/glvol00/brick to volume data00",
            Cause::Unknown,
            "node03 cannot be reached: no route to host",
            "switch it on, or remove it from the spec",
        )
        .because(Difference::changed("replica", "2", "3"))
        .provides(volume.is(SubjectState::Grown));
        let later = Step::run(&volume, Verb::Set, "set options of data00", Place::On(one), gluster(&["volume", "set"]))
            .requires(volume.is(SubjectState::Grown));
        let step = |step: &Step, state| PlannedStep { step: step.clone(), state };
        Plan {
            cluster: ClusterName::new("cluster01").unwrap(),
            steps: vec![
                step(&unit, StepState::Ready),
                step(&create, after(&unit)),
                step(&heal, after(&create)),
                step(&mount, after(&create)),
                step(&grow, StepState::Blocked),
                step(&later, StepState::BlockedBy(vec![grow.id.clone()])),
            ],
            findings: vec![Finding {
                path: SpecPath::of(["nodes", "node02"]),
                severity: Severity::Warning,
                code: "clock",
                message: "its clock is 7 s ahead of the others".into(),
                hint: Some("synchronize its clock with chrony or systemd-timesyncd".into()),
            }],
        }
    }

    fn caption<'a>() -> Caption<'a> {
        let command = Some("bricklayer apply db.yaml".to_owned());
        Caption { label: Some("simulated"), command, long_forms: &[] }
    }

    const DETAILED: TextStyle = TextStyle { width: 80, colour: false, detail: true };

    #[test]
    fn the_overview_has_no_commands_and_ends_with_what_to_type() {
        insta::assert_snapshot!(plan(&plan_with_every_step_type(), &caption(), TextStyle::plain()), @r"
        warning: nodes.node02: its clock is 7 s ahead of the others [clock]
          hint: synchronize its clock with chrony or systemd-timesyncd

        cluster01 (simulated): 3 changes, 2 blocked

        nodes
          ~ start glusterd on node01
              active: inactive → active
              enabled: disabled → enabled

        volume data00
          + create volume data00 (replica 2) *

        mounts
          ~ mount data00 at /gldata00 on node02 [disruptive]
              options: defaults → log-level=WARNING
              impact: /gldata00 is briefly unmounted on node02

        * depends on state that is not visible yet. It is planned again before it runs.

          ! add brick node03m:/glvol00/brick to volume data00
            blocked: node03 cannot be reached: no route to host
            hint: switch it on, or remove it from the spec
            replica: 2 → 3
            also blocks: set options of data00

        Plan: 3 changes, 2 blocked; 1 needs `--allow disruptive`. To apply, run:
          bricklayer apply --allow disruptive db.yaml
        ");
    }

    #[test]
    fn with_details_each_step_has_its_reason_its_command_and_its_input() {
        insta::assert_snapshot!(plan(&plan_with_every_step_type(), &caption(), DETAILED), @r"
        warning: nodes.node02: its clock is 7 s ahead of the others [clock]
          hint: synchronize its clock with chrony or systemd-timesyncd

        cluster01 (simulated): 3 changes, 2 blocked

          1 ~ start glusterd on node01
              active: inactive → active
              enabled: disabled → enabled
              $ systemctl enable --now glusterd

          2 + create volume data00 (replica 2) on node01, else node02 (provisional)
              bricks: node01m:/glvol00/brick node02m:/glvol00/brick
              $ gluster --mode=script volume create data00 replica 2 \
                  node01m:/glvol00/brick node02m:/glvol00/brick
              after 1
          3 … heal of data00
              12 entries left
              after 2

          4 ~ mount data00 at /gldata00 on node02 [disruptive]
              options: defaults → log-level=WARNING
              impact: /gldata00 is briefly unmounted on node02
              $ replace-mount gldata00.mount /etc/systemd/system/gldata00.mount 0644
                  (stdin: 2 lines)
                - Description=data
                + Description=data00
              after 2

          ! add brick node03m:/glvol00/brick to volume data00
            blocked: node03 cannot be reached: no route to host
            hint: switch it on, or remove it from the spec
            replica: 2 → 3
            also blocks: set options of data00

        Plan: 3 changes, 2 blocked; 1 needs `--allow disruptive`. To apply, run:
          bricklayer apply --allow disruptive db.yaml
        ");
    }

    #[test]
    fn a_plan_without_steps_is_one_line() {
        let empty = Plan { steps: vec![], findings: vec![], ..plan_with_every_step_type() };
        assert_eq!(plan(&empty, &Caption::default(), TextStyle::plain()), "cluster01: up to date, no changes\n");
    }

    #[test]
    fn a_plan_that_only_waits_says_for_what() {
        let mut waits = Plan { findings: vec![], ..plan_with_every_step_type() };
        waits.steps.retain(|step| matches!(step.work, Work::Wait(_)));
        waits.steps[0].state = StepState::Ready;
        insta::assert_snapshot!(plan(&waits, &caption(), TextStyle::plain()), @r"
        cluster01 (simulated): waiting for heal of data00 (12 entries left)

        To wait until it is up to date, run:
          bricklayer apply db.yaml
        ");
    }

    #[test]
    fn no_line_is_wider_than_the_terminal_unless_a_word_is() {
        for detail in [false, true] {
            let text = plan(&plan_with_every_step_type(), &caption(), TextStyle { width: 50, colour: false, detail });
            let is_command = |line: &str| line.starts_with("  bricklayer ");
            let too_wide: Vec<&str> =
                text.lines().filter(|line| line.chars().count() > 50 && !is_command(line)).collect();
            assert!(too_wide.is_empty(), "{too_wide:#?}");
        }
    }
}
