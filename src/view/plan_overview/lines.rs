//! Turns the steps of a plan into the lines of the short `plan` output, merging the same step on several nodes.

use std::collections::BTreeSet;
use std::fmt;

use super::super::plan_symbols::{self, Symbol};
use super::node_lists;
use crate::model::{
    Difference, NodeName, Place, Plan, PlannedStep, Risk, Run, Stdin, Step, Subject, SubjectKind, Verb, Work,
};

/// The placeholder for node names in a line of `plan` output, so that lines that differ only by node can merge.
const NODES: &str = "\u{0}";

/// A heading of the plan overview. The variants are in the order in which a cluster is built.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum OverviewSection {
    Nodes,
    Pool,
    Volume(String),
    Mounts,
    Cluster,
    Service(String),
}

impl fmt::Display for OverviewSection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Nodes => f.write_str("nodes"),
            Self::Pool => f.write_str("trusted pool"),
            Self::Volume(name) => write!(f, "volume {name}"),
            Self::Mounts => f.write_str("mounts"),
            Self::Cluster => f.write_str("cluster"),
            Self::Service(name) => write!(f, "service {name}"),
        }
    }
}

/// One line of the short `plan` output: a step, the same step on several nodes, or one setting that a step changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct OverviewLine {
    pub group: OverviewSection,
    pub symbol: Symbol,
    /// Whether the line only reports a written file, without changed settings. Such lines come last in their section.
    is_file: bool,
    /// Whether the line is about operations on resources, such as their timeouts. Changing these interrupts nothing.
    is_operation: bool,
    /// The text of the line, with the placeholder [`NODES`] instead of the node names.
    template: String,
    nodes: BTreeSet<String>,
    /// A changed setting that `plan` prints in place of this line's text.
    pub setting: Option<Difference>,
    pub risk: Risk,
    pub provisional: bool,
    /// The settings that the step changes.
    pub changes: Vec<Difference>,
    impact: Vec<String>,
}

impl OverviewLine {
    fn new(group: OverviewSection, symbol: Symbol, template: impl Into<String>) -> Self {
        let (nodes, template) = (BTreeSet::new(), template.into());
        Self {
            group,
            symbol,
            is_file: false,
            is_operation: false,
            template,
            nodes,
            setting: None,
            risk: Risk::Safe,
            provisional: false,
            changes: vec![],
            impact: vec![],
        }
    }

    pub(super) fn text(&self) -> String {
        self.with_nodes(&self.template)
    }

    pub(super) fn impact(&self) -> impl Iterator<Item = String> {
        self.impact.iter().map(|impact| self.with_nodes(impact))
    }

    fn with_nodes(&self, template: &str) -> String {
        template.replace(NODES, &node_lists::list(self.nodes.iter().map(String::as_str)))
    }

    /// Merges `other`, which is the same step on other nodes, into this line.
    fn merge(&mut self, other: Self) {
        self.nodes.extend(other.nodes);
        self.provisional |= other.provisional;
        if self.symbol != other.symbol {
            self.symbol = plan_symbols::CHANGED;
        }
    }

    /// Whether both lines are the same step on different nodes.
    fn is_same_step(&self, other: &Self) -> bool {
        let Self {
            group,
            symbol: _,
            is_file: _,
            is_operation: _,
            template,
            nodes: _,
            setting,
            risk,
            provisional: _,
            changes,
            impact,
        } = self;
        self.template.contains(NODES)
            && (group, template, setting) == (&other.group, &other.template, &other.setting)
            && (risk, changes, impact) == (&other.risk, &other.changes, &other.impact)
    }
}

/// The lines of the short `plan` output for all steps that can run, by section. `services` are the names in the spec.
pub(super) fn of(plan: &Plan, services: &[&str]) -> Vec<OverviewLine> {
    let mut lines: Vec<OverviewLine> = Vec::new();
    for step in plan.changes() {
        for line in lines_of(step, plan, services) {
            match lines.iter_mut().find(|earlier| earlier.is_same_step(&line)) {
                Some(earlier) => earlier.merge(line),
                None => lines.push(line),
            }
        }
    }
    // The sort is stable: within a group, the steps keep the order of the plan, with the files after them.
    lines.sort_by(|a, b| (&a.group, a.is_file).cmp(&(&b.group, b.is_file)));
    for index in 1..lines.len() {
        let (earlier, rest) = lines.split_at_mut(index);
        // The members read the file that was written before: the same settings again.
        if earlier.iter().any(|line| line.group == rest[0].group && line.changes == rest[0].changes) {
            rest[0].changes.clear();
        }
    }
    lines
}

fn lines_of(step: &Step, plan: &Plan, services: &[&str]) -> Vec<OverviewLine> {
    let Work::Run(run) = &step.work else { return Vec::new() };
    let mut lines = match step.subject.kind {
        SubjectKind::Volume if is_tuning(step) && !step.why.is_empty() && step.why.iter().all(is_bookkeeping) => {
            let group = OverviewSection::Volume(step.subject.name.clone());
            vec![OverviewLine::new(group, plan_symbols::CHANGED, "update the list of options that bricklayer manages")]
        }
        SubjectKind::Cib if step.subject.node.is_none() && !step.why.is_empty() => cib_lines(&step.why, services),
        SubjectKind::Volume if is_tuning(step) => {
            let group = OverviewSection::Volume(step.subject.name.clone());
            step.why.iter().filter(|change| !is_bookkeeping(change)).map(|change| setting(&group, change)).collect()
        }
        _ => Vec::new(),
    };
    if lines.is_empty() {
        lines.push(step_line(step, &run.place, group_of(&step.subject, plan)));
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
    let is_about = |line: &OverviewLine, impact: &str| impact.contains(&format!("{} ", line.group));
    let is_cause = |line: &OverviewLine| !line.is_operation && run.impact.iter().any(|impact| is_about(line, impact));
    let is_cause_known = lines.iter().any(is_cause);
    for line in lines.iter_mut().filter(|line| !is_cause_known || is_cause(line)) {
        line.risk = run.risk;
    }
    for impact in &run.impact {
        let marked = || lines.iter().enumerate().rev().filter(|(_, line)| line.risk != Risk::Safe);
        let line = marked().find(|(_, line)| is_about(line, impact)).or_else(|| marked().next());
        let Some(index) = line.map(|(index, _)| index) else { continue };
        let node = lines[index].nodes.first().cloned();
        lines[index].impact.push(template(impact, node.as_deref()));
    }
}

fn step_line(step: &Step, place: &Place, group: OverviewSection) -> OverviewLine {
    let place = match place {
        Place::On(node) => Some(node),
        Place::AnyOf(_) => None,
    };
    let of_subject = step.subject.node.as_ref().or(place).map(NodeName::as_str);
    let is_named = |name: &str| step.summary.split(' ').any(|word| word == name);
    // A step can change one node by a command on another one, such as `gluster peer probe`.
    let node = [Some(&*step.subject.name), of_subject].into_iter().flatten().find(|name| {
        is_named(name)
            && (Some(*name) == of_subject
                || matches!(step.subject.kind, SubjectKind::Peer | SubjectKind::Node | SubjectKind::Guard))
    });
    let mut text = template(&step.summary, node).replace(&format!(" of {group}"), "");
    if let (Some(node), None) = (&step.subject.node, node) {
        text = format!("{text} on {node}");
    }
    if step.subject.kind == SubjectKind::Peer {
        // The address is in the spec. Without it, many nodes are one line.
        text =
            text.split_once(" as ").filter(|(_, name)| !name.contains(' ')).map_or(text.clone(), |(to, _)| to.into());
    }
    let replaced = step.replaces.as_deref().filter(|_| step.subject.kind == SubjectKind::File);
    let symbol = if replaced.is_some() { plan_symbols::CHANGED } else { plan_symbols::symbol(step) };
    let mut line = OverviewLine::new(group, symbol, text);
    line.nodes.extend(node.map(str::to_owned));
    line.changes = match replaced {
        Some(old) => file_changes(step, old),
        None => step
            .why
            .iter()
            .filter(|change| is_changed_setting(change) || is_cache_size(step, change))
            .cloned()
            .collect(),
    };
    line.is_file = step.subject.kind == SubjectKind::File && line.changes.is_empty();
    line
}

/// The settings that a step changes in a file with the text `old`. For a configuration file without named settings,
/// such as `pg_hba.conf`, these are the removed and the added lines.
fn file_changes(step: &Step, old: &str) -> Vec<Difference> {
    let settings: Vec<Difference> = step.why.iter().filter(|change| !change.field.starts_with('/')).cloned().collect();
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

fn template(text: &str, node: Option<&str>) -> String {
    let words = text.split(' ').map(|word| if Some(word) == node { NODES } else { word });
    words.collect::<Vec<_>>().join(" ")
}

fn group_of(subject: &Subject, plan: &Plan) -> OverviewSection {
    let Subject { kind, name, node: _ } = subject;
    match kind {
        SubjectKind::Node
        | SubjectKind::Hosts
        | SubjectKind::Package
        | SubjectKind::Unit
        | SubjectKind::MountPoint
        | SubjectKind::Guard
        | SubjectKind::Drain
        | SubjectKind::Resume
        | SubjectKind::Replace => OverviewSection::Nodes,
        SubjectKind::Peer => OverviewSection::Pool,
        SubjectKind::Volume | SubjectKind::Gate | SubjectKind::Recovery => OverviewSection::Volume(name.clone()),
        SubjectKind::Brick => {
            let needs_it = |step: &&PlannedStep| step.requires.iter().any(|condition| condition.subject == *subject);
            let mut volumes = plan.steps.iter().filter(|step| step.subject.kind == SubjectKind::Volume);
            volumes
                .find(needs_it)
                .map_or(OverviewSection::Nodes, |volume| OverviewSection::Volume(volume.subject.name.clone()))
        }
        SubjectKind::Mount => OverviewSection::Mounts,
        // Roles and databases are named `SERVICE.NAME`.
        SubjectKind::Service | SubjectKind::Database | SubjectKind::Role | SubjectKind::SqlDatabase => {
            OverviewSection::Service(name.split('.').next().unwrap_or_default().to_owned())
        }
        SubjectKind::File | SubjectKind::Secret => group_of_file(name),
        SubjectKind::Member
        | SubjectKind::Cluster
        | SubjectKind::Cib
        | SubjectKind::Corosync
        | SubjectKind::QuorumDevice
        | SubjectKind::QuorumDeviceDaemon
        | SubjectKind::FailoverDomain
        | SubjectKind::LinkMonitor
        | SubjectKind::Section
        | SubjectKind::Fencing
        | SubjectKind::FenceDevice => OverviewSection::Cluster,
    }
}

fn group_of_file(path: &str) -> OverviewSection {
    if let Some((service, _)) = path.strip_prefix("/etc/bricklayer/postgresql/").and_then(|rest| rest.split_once('/')) {
        return OverviewSection::Service(service.to_owned());
    }
    let is_of_cluster = ["/etc/corosync/", "/etc/cluster/", "/usr/lib/ocf/"].iter().any(|at| path.starts_with(at));
    if is_of_cluster { OverviewSection::Cluster } else { OverviewSection::Nodes }
}

/// Whether a step only changes options of a volume that exists. Then the options say more than the summary.
fn is_tuning(step: &Step) -> bool {
    !step.provisional && matches!(step.verb, Verb::Set | Verb::Reset)
}

fn is_bookkeeping(change: &Difference) -> bool {
    change.field.starts_with("user.bricklayer.")
}

/// Whether a difference changes an existing setting. Files and systemd units do not count, because the step's summary
/// already names them.
fn is_changed_setting(Difference { field, from, to: _ }: &Difference) -> bool {
    let is_file = field.starts_with('/');
    let is_unit = field.contains(".service") || field.contains(".mount") || field.ends_with("at boot");
    from.is_some() && !is_file && !is_unit && !["state", "started by", "standby", "files"].contains(&field.as_str())
}

/// Whether a difference is the `shared_buffers` of a new database. Its other settings appear only with `-v`.
fn is_cache_size(step: &Step, change: &Difference) -> bool {
    step.verb == Verb::Make && change.field == "shared_buffers"
}

fn setting(group: &OverviewSection, change: &Difference) -> OverviewLine {
    let line = OverviewLine::new(group.clone(), plan_symbols::symbol_of([change]), "");
    OverviewLine { setting: Some(change.clone()), ..line }
}

/// The lines for a change of Pacemaker's configuration. One step can change the objects of several services.
fn cib_lines(changes: &[Difference], services: &[&str]) -> Vec<OverviewLine> {
    let groups: BTreeSet<OverviewSection> =
        changes.iter().map(|change| section_of_cib_change(change, services)).collect();
    let mut lines = Vec::new();
    for of in groups {
        let (whole, settings): (Vec<_>, Vec<_>) = changes
            .iter()
            .filter(|change| section_of_cib_change(change, services) == of)
            .partition(|change| !change.field.contains(' '));
        let (added, removed): (Vec<_>, Vec<_>) = whole.into_iter().partition(|change| change.to.is_some());
        if !added.is_empty() {
            lines.push(OverviewLine::new(
                of.clone(),
                plan_symbols::ADDED,
                format!("add {} to Pacemaker", objects(&added, &of)),
            ));
        }
        if !removed.is_empty() {
            lines.push(OverviewLine::new(
                of.clone(),
                plan_symbols::REMOVED,
                format!("remove {} from Pacemaker", objects(&removed, &of)),
            ));
        }
        // `db-ip ip` is a parameter, and `db-ip start timeout` a setting of an operation.
        let (operations, others): (Vec<_>, Vec<_>) =
            settings.into_iter().partition(|change| change.field.split(' ').count() > 2);
        lines.extend(cib_settings(&others).iter().map(|change| setting(&of, change)));
        let operation = |change| OverviewLine { is_operation: true, ..setting(&of, change) };
        lines.extend(cib_settings(&operations).iter().map(operation));
    }
    lines
}

/// The `plan` output section for a changed CIB object: that of its service, or else that of the cluster.
fn section_of_cib_change(change: &Difference, services: &[&str]) -> OverviewSection {
    let object = change.field.split(' ').next().unwrap_or_default();
    let is_of =
        |service: &&&str| object.strip_prefix(**service).is_some_and(|rest| rest.is_empty() || rest.starts_with('-'));
    // `web-db-ip` is of the service `web-db`, not of `web`.
    let service = services.iter().filter(is_of).max_by_key(|service| service.len());
    service.map_or(OverviewSection::Cluster, |service| OverviewSection::Service((*service).to_owned()))
}

/// Merges identical setting changes of several CIB objects into one, such as `db-mount, db-postgresql timeout`.
fn cib_settings(changes: &[&Difference]) -> Vec<Difference> {
    let mut merged: Vec<(Vec<&str>, &str, &Difference)> = Vec::new();
    for change in changes {
        let object = change.field.split(' ').next().unwrap_or_default();
        let name = change.field.rsplit(' ').next().unwrap_or_default();
        let is_same = |(_, other, first): &&mut (_, &str, &Difference)| {
            (*other, &first.from, &first.to) == (name, &change.from, &change.to)
        };
        match merged.iter_mut().find(is_same) {
            Some((objects, ..)) if objects.contains(&object) => {}
            Some((objects, ..)) => objects.push(object),
            None => merged.push((vec![object], name, *change)),
        }
    }
    let settings = merged.into_iter().map(|(objects, name, change)| Difference {
        field: format!("{} {name}", objects.join(", ")),
        ..change.clone()
    });
    settings.collect()
}

/// Lists objects of Pacemaker. For a whole service, these are its resources, without the constraints that come with it.
fn objects(changes: &[&Difference], group: &OverviewSection) -> String {
    let service =
        changes.iter().find(|change| matches!(group, OverviewSection::Service(name) if *name == change.field));
    let resources = service.and_then(|change| change.to.as_ref().or(change.from.as_ref()));
    resources.cloned().unwrap_or_else(|| changes.iter().map(|change| &*change.field).collect::<Vec<_>>().join(", "))
}

#[cfg(test)]
mod tests {
    use super::super::super::plan_text::{Caption, plan as print};
    use crate::model::{
        ClusterName, Command, Difference, NodeName, Place, Plan, PlannedStep, Program, Risk, Step, StepState, Subject,
        SubjectKind, Verb,
    };
    use crate::view::text::TextStyle;

    fn plan(steps: impl IntoIterator<Item = Step>) -> Plan {
        let steps = steps.into_iter().map(|step| PlannedStep { step, state: StepState::Ready }).collect();
        Plan { cluster: ClusterName::new("c1").unwrap(), steps, findings: vec![] }
    }

    fn run(subject: &Subject, verb: Verb, summary: &str, node: &NodeName) -> Step {
        let command = Command::changes(Program::Tool("true"), [""; 0]);
        Step::run(subject, verb, summary, Place::On(node.clone()), command)
    }

    fn overview(plan: &Plan) -> String {
        print(plan, &Caption { services: vec!["db", "db-web"], ..Caption::default() }, TextStyle::plain())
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
            .because(Difference::changed("user.bricklayer.options", "a", "a;b"));
        let cib =
            run(&Subject::new(SubjectKind::Cib, "c1"), Verb::Configure, "configure 5 objects in Pacemaker", &node)
                .because(Difference::changed("db-ip ip", "192.168.7.99", "192.168.7.100"))
                .because(Difference::changed("db-mount start timeout", "68s", "80s"))
                .because(Difference::changed("db-mount stop timeout", "68s", "80s"))
                .because(Difference::changed("db-postgresql stop timeout", "68s", "80s"))
                .because(Difference::new("db-web", "db-web-ip"))
                .because(Difference::new("db-web-ip", "IPaddr2"))
                .because(Difference::removed("hypervisor", "fence_virsh"))
                .at_risk(Risk::Disruptive, "service db is interrupted on node01");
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
            let start =
                run(&Subject::new(SubjectKind::Node, node), Verb::Glusterd, &format!("start glusterd on {node}"), node)
                    .because(Difference::changed("glusterd.service", "inactive", "active"));
            let restart = format!("restart Corosync and Pacemaker on {node}");
            let restart = run(&Subject::on(SubjectKind::Member, "c1", node), Verb::Restart, &restart, node)
                .because(Difference::changed("totem.token", "3000", "5000"))
                .at_risk(Risk::Disruptive, format!("services on {node} move or stop"));
            let join = format!("add {node} to the pool as {node}m");
            [start, restart, run(&Subject::new(SubjectKind::Peer, node), Verb::Join, &join, &nodes[0])]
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
