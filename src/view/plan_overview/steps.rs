//! Turns the steps of a plan into the lines of the short `plan` output.

use std::collections::{BTreeMap, BTreeSet};

use super::super::{internal_files, node_lists, plan_symbols};
use super::cib;
use super::line::OverviewLine;
use super::sections::{self, OverviewSection};
use crate::model::{
    Difference, FieldKind, NodeName, Phrase, Place, Plan, PlannedStep, Risk, Run, Sentence, Stdin, Step, SubjectKind,
    Verb, Work,
};

/// The lines of the short `plan` output for all steps that can run, by section.
pub(super) fn lines(plan: &Plan) -> Vec<OverviewLine> {
    let volumes = sections::volumes_of_bricks(plan);
    let mut lines: Vec<OverviewLine> = Vec::new();
    // The indexes of the lines that can merge with each other.
    let mut similar = BTreeMap::<_, Vec<usize>>::new();
    let mut own_files = own_files_line(plan);
    let is_folding = own_files.is_some();
    let of_step = |step: &PlannedStep| {
        if is_folding && is_foldable(step) {
            return own_files.take().into_iter().collect();
        }
        lines_of(step, sections::of_step(step, &volumes))
    };
    for line in plan.changes().flat_map(of_step) {
        if let Some(key) = line.merge_key() {
            let similar = similar.entry(key).or_default();
            if let Some(&earlier) = similar.iter().find(|&&earlier| lines[earlier].is_same_step(&line)) {
                lines[earlier].merge(line);
                continue;
            }
            similar.push(lines.len());
        }
        lines.push(line);
    }
    // The sort is stable: within a group, the steps keep the order of the plan, with the files after them.
    lines.sort_by(|a, b| (&a.group, a.is_file).cmp(&(&b.group, b.is_file)));
    let mut shown = BTreeSet::new();
    for line in &mut lines {
        // The members read the file that was written before: the same settings again.
        let changes = line.changes.iter().map(|change| (change.field.clone(), change.from.clone(), change.to.clone()));
        if !shown.insert((line.group.clone(), changes.collect::<Vec<_>>())) {
            line.changes.clear();
        }
    }
    lines
}

/// Whether a step writes a file of bricklayer itself, without a risk or a changed setting.
fn is_foldable(step: &Step) -> bool {
    step.is_own_file && matches!(&step.work, Work::Run(run) if run.risk == Risk::Safe) && !step.why.iter().any(is_shown)
}

/// The line for all of bricklayer's own files, if there are several.
fn own_files_line(plan: &Plan) -> Option<OverviewLine> {
    let steps: Vec<_> = plan.changes().filter(|step| is_foldable(step)).collect();
    let paths: BTreeSet<&str> = steps.iter().map(|step| &*step.subject.name).collect();
    let nodes: BTreeSet<&str> = steps.iter().filter_map(|it| it.subject.node.as_ref()).map(NodeName::as_str).collect();
    let text = format!("write {} of bricklayer's own files on {}", paths.len(), node_lists::list(nodes));
    let symbol = plan_symbols::symbol_of(steps.iter().flat_map(|step| &step.why));
    let mut line = OverviewLine::new(OverviewSection::Nodes, symbol, &text.into(), None);
    line.provisional = steps.iter().any(|step| step.provisional);
    (paths.len() > 1).then_some(line)
}

fn lines_of(step: &Step, group: OverviewSection) -> Vec<OverviewLine> {
    let Work::Run(run) = &step.work else { return Vec::new() };
    let mut lines = match step.subject.kind {
        SubjectKind::Volume
            if step.verb == Verb::Set && !step.why.is_empty() && step.why.iter().all(is_bookkeeping) =>
        {
            let text = Sentence::new("update the list of options that bricklayer manages");
            vec![OverviewLine::new(group.clone(), plan_symbols::CHANGED, &text, None)]
        }
        SubjectKind::Volume if is_tuning(step) => {
            let options = step.why.iter().filter(|change| !is_bookkeeping(change));
            options.map(|change| OverviewLine::of_setting(&group, change)).collect()
        }
        _ => cib::lines(&step.why),
    };
    if lines.is_empty() {
        lines.push(step_line(step, &run.place, group));
    }
    for line in &mut lines {
        line.provisional = step.provisional;
    }
    if run.risk != Risk::Safe {
        mark_risk(&mut lines, run);
    }
    lines
}

/// Adds the risk and the impact of a step to the overview lines that cause them. One step can change several services
/// and interrupt only some of them.
fn mark_risk(lines: &mut [OverviewLine], run: &Run) {
    let is_about = |line: &OverviewLine, impact: &Sentence| {
        impact.parts().iter().any(|part| matches!(part, Phrase::Object(subject) if line.group.is_about(subject)))
    };
    let is_cause = |line: &OverviewLine| !line.is_operation && run.impact.iter().any(|impact| is_about(line, impact));
    let is_cause_known = lines.iter().any(is_cause);
    for line in lines.iter_mut().filter(|line| !is_cause_known || is_cause(line)) {
        line.risk = run.risk;
    }
    for impact in &run.impact {
        let marked = || lines.iter().enumerate().rev().filter(|(_, line)| line.risk != Risk::Safe);
        let line = marked().find(|(_, line)| is_about(line, impact)).or_else(|| marked().next());
        let Some(index) = line.map(|(index, _)| index) else { continue };
        lines[index].add_impact(impact);
    }
}

fn step_line(step: &Step, place: &Place, group: OverviewSection) -> OverviewLine {
    let place = match place {
        Place::On(node) => Some(node),
        Place::AnyOf(_) => None,
    };
    // A step can change one node by a command on another one, such as `gluster peer probe`.
    let is_about_node = matches!(step.subject.kind, SubjectKind::Peer | SubjectKind::Node | SubjectKind::Guard);
    let nodes =
        [is_about_node.then_some(&*step.subject.name), step.subject.node.as_ref().or(place).map(NodeName::as_str)];
    let node = nodes.into_iter().flatten().find(|node| step.summary.names(node));
    let mut text = step.summary.without(|part| match part {
        Phrase::Owner(subject) => group.is_about(subject),
        // The address is in the spec. Without it, many nodes are one line.
        Phrase::Address(_) => true,
        _ => false,
    });
    if let (Some(node), None) = (&step.subject.node, node) {
        text = text.on(node);
    }
    let replaced = step.replaces.as_deref().filter(|_| step.subject.kind == SubjectKind::File);
    let symbol = if replaced.is_some() { plan_symbols::CHANGED } else { plan_symbols::symbol(step) };
    let mut line = OverviewLine::new(group, symbol, &text, node);
    line.changes = match replaced {
        Some(old) => file_changes(step, old),
        None => step.why.iter().filter(|change| is_shown(change)).cloned().collect(),
    };
    line.is_file = step.subject.kind == SubjectKind::File && line.changes.is_empty();
    line
}

/// The settings that a step changes in a file with the text `old`. For a configuration file without named settings,
/// such as `pg_hba.conf`, these are the removed and the added lines.
fn file_changes(step: &Step, old: &str) -> Vec<Difference> {
    let settings: Vec<Difference> = step.why.iter().filter(|change| change.kind != FieldKind::State).cloned().collect();
    if let Some(changes) = internal_files::changes(step).filter(|_| settings.is_empty()) {
        return changes;
    }
    if settings.is_empty()
        && step.subject.name.starts_with("/etc/bricklayer/")
        && let Work::Run(run) = &step.work
        && let Stdin::Text(new) = &run.command.stdin
    {
        let removed = lines_only_in(old, new).map(|line| Difference::removed("line", line));
        return removed.chain(lines_only_in(new, old).map(|line| Difference::new("line", line))).collect();
    }
    settings
}

/// The lines of `text` that `other` lacks, without comments. Each ends before its first `=`, because a line that was
/// added by hand can have a password as the value of an option.
fn lines_only_in(text: &str, other: &str) -> impl Iterator<Item = String> {
    let other: BTreeSet<&str> = other.lines().collect();
    let lines = text.lines().filter(move |line| !line.is_empty() && !line.starts_with('#') && !other.contains(line));
    lines.map(|line| line.split_once('=').map_or_else(|| line.to_owned(), |(start, _)| format!("{start}=…")))
}

/// Whether a step only changes options of a volume that exists. Then the options say more than the summary.
fn is_tuning(step: &Step) -> bool {
    !step.provisional && matches!(step.verb, Verb::Set | Verb::Reset)
}

fn is_bookkeeping(change: &Difference) -> bool {
    change.kind == FieldKind::Bookkeeping
}

fn is_shown(change: &Difference) -> bool {
    match change.kind {
        FieldKind::KeySetting => true,
        FieldKind::State => false,
        FieldKind::Setting | FieldKind::Bookkeeping | FieldKind::Cib(_) => change.from.is_some(),
    }
}

#[cfg(test)]
mod tests {
    use super::super::super::plan_text::{Caption, plan as print};
    use crate::model::{
        CibField, CibPart, ClusterName, Command, Difference, FieldKind, NodeName, Phrase, Place, Plan, PlannedStep,
        Program, Risk, Sentence, ServiceName, Step, StepState, Subject, SubjectKind, Verb,
    };
    use crate::view::text::TextStyle;

    fn plan(steps: impl IntoIterator<Item = Step>) -> Plan {
        let steps = steps.into_iter().map(|step| PlannedStep { step, state: StepState::Ready }).collect();
        Plan { cluster: ClusterName::new("c1").unwrap(), steps, findings: vec![] }
    }

    fn run(subject: &Subject, verb: Verb, summary: impl Into<Sentence>, node: &NodeName) -> Step {
        let command = Command::changes(Program::Tool("true"), [""; 0]);
        Step::run(subject, verb, summary, Place::On(node.clone()), command)
    }

    fn overview(plan: &Plan) -> String {
        print(plan, &Caption::default(), TextStyle::plain())
    }

    #[test]
    fn changed_lines_are_shown_without_the_values_of_their_options() {
        let lines = super::lines_only_in("# note\nkept\nhost all all all ldap ldapbindpasswd=secret\n", "kept\n");
        assert_eq!(lines.collect::<Vec<_>>(), ["host all all all ldap ldapbindpasswd=…"]);
    }

    #[test]
    fn a_changed_option_is_shown_with_its_old_value_under_what_it_belongs_to() {
        let node = NodeName::new("node01").unwrap();
        let options = run(&Subject::new(SubjectKind::Volume, "data"), Verb::Set, "set 2 options of volume data", &node)
            .because(Difference::changed("network.ping-timeout", "24", "30"))
            .because(Difference::new("performance.cache-size", "64MB"))
            .because(Difference::changed("user.bricklayer.options", "a", "a;b").of_kind(FieldKind::Bookkeeping));
        let of = |service, object: &str, part| {
            FieldKind::Cib(Box::new(CibField { object: object.into(), service: ServiceName::new(service).ok(), part }))
        };
        let cib =
            run(&Subject::new(SubjectKind::Cib, "c1"), Verb::Configure, "configure 5 objects in Pacemaker", &node)
                .because(Difference::changed("db-ip ip", "192.168.7.99", "192.168.7.100").of_kind(of(
                    "db",
                    "db-ip",
                    CibPart::Parameter("ip".into()),
                )))
                .because(Difference::changed("db-mount start timeout", "68s", "80s").of_kind(of(
                    "db",
                    "db-mount",
                    CibPart::Nested("timeout".into()),
                )))
                .because(Difference::changed("db-mount stop timeout", "68s", "80s").of_kind(of(
                    "db",
                    "db-mount",
                    CibPart::Nested("timeout".into()),
                )))
                .because(Difference::changed("db-postgresql stop timeout", "68s", "80s").of_kind(of(
                    "db",
                    "db-postgresql",
                    CibPart::Nested("timeout".into()),
                )))
                .because(Difference::new("db-web", "db-web-ip").of_kind(of("db-web", "db-web", CibPart::Whole)))
                .because(Difference::new("db-web-ip", "IPaddr2").of_kind(of("db-web", "db-web-ip", CibPart::Whole)))
                .because(Difference::removed("hypervisor", "fence_virsh").of_kind(of("", "hypervisor", CibPart::Whole)))
                .at_risk(
                    Risk::Disruptive,
                    Sentence::about(&ServiceName::new("db").unwrap()).words("is interrupted on node01"),
                );
        insta::assert_snapshot!(overview(&plan([options, cib])), @r"
        c1: 2 changes

        volume data
          ~ network.ping-timeout: 24 → 30
          + performance.cache-size: 64MB

        cluster
          - remove hypervisor from Pacemaker

        service db
          ~ db-ip ip: 192.168.7.99 → 192.168.7.100 [disruptive]
              impact: service db is interrupted on node01
          ~ db-mount, db-postgresql timeout: 68s → 80s

        service db-web
          + add db-web-ip to Pacemaker

        Plan: 2 changes; 1 needs `--allow disruptive`.
        ");
    }

    #[test]
    fn the_same_step_on_thirty_nodes_is_one_line() {
        let nodes: Vec<NodeName> = (1..=30).map(|n| NodeName::new(format!("node{n:02}")).unwrap()).collect();
        let steps = nodes.iter().flat_map(|node| {
            let start = run(
                &Subject::new(SubjectKind::Node, node),
                Verb::Glusterd,
                Sentence::new("start glusterd").on(node),
                node,
            )
            .because(Difference::state("glusterd.service", "inactive", "active"));
            let restart = Sentence::new("restart Corosync and Pacemaker").on(node);
            let restart = run(&Subject::on(SubjectKind::Member, "c1", node), Verb::Restart, restart, node)
                .because(Difference::changed("totem.token", "3000", "5000"))
                .at_risk(Risk::Disruptive, Sentence::new("services").on(node).words("move or stop"));
            let join = Sentence::new("add").node(node).words("to the pool").with(Phrase::Address(format!("{node}m")));
            [start, restart, run(&Subject::new(SubjectKind::Peer, node), Verb::Join, join, &nodes[0])]
        });
        insta::assert_snapshot!(overview(&plan(steps)), @r"
        c1: 90 changes

        nodes
          ~ start glusterd on node[01-30]

        trusted pool
          ~ add node[01-30] to the pool

        cluster
          ~ restart Corosync and Pacemaker on node[01-30] [disruptive]
              totem.token: 3000 → 5000
              impact: services on node[01-30] move or stop

        Plan: 90 changes; 30 need `--allow disruptive`.
        ");
    }
}
