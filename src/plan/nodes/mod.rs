//! Plans the basics of each node: packages, glusterd, and the names of the other nodes in `/etc/hosts`.

mod hosts;

use std::collections::BTreeMap;

use super::planner::{Assessment, POLL, Planner};
use super::roles::PlanRoles;
use super::split_brain;
use crate::desired::{conditions, packages, subjects};
use crate::model::{
    Cause, Condition, Difference, NodeName, Observed, Phrase, Place, Sentence, SpecPath, Step, UnknownReason, Verb,
};
use crate::observed::pacemaker::is_standby;
use crate::observed::systemd_units::{self, Units};
use crate::observed::{PlanContext, drained};
use crate::tools::node::host::NEEDRESTART;
use crate::tools::node::{self, Family, NodeFacts};
use crate::tools::{corosync, gluster, guard, systemd};

/// How far the clocks of two nodes may differ, in seconds. Beyond that, file times of a replica differ noticeably.
const CLOCK_SKEW_MAX: f64 = 5.0;

pub(super) struct NodeBasics;

impl Planner for NodeBasics {
    fn assess(&self, cx: &PlanContext<'_>, found: &mut Assessment) {
        let hosts_lines = hosts::lines(cx.spec);
        for (name, units) in systemd_units::by_node(cx) {
            let facts = cx.node_facts(name);
            hosts::assess(cx, name, &hosts_lines, found);
            match facts {
                Observed::Known(facts) => {
                    release_hold(name, &facts, found);
                    install(cx, name, &facts, found);
                    if facts.packages.contains_key(packages::NEEDRESTART) {
                        NEEDRESTART.assess_files(cx, name, found);
                    }
                    if packages::needs_gluster(cx.spec) {
                        glusterd(cx, name, &units, found);
                    }
                }
                Observed::Unknown(UnknownReason::NotAsked) => {}
                Observed::Pending(_) => unreachable!("querying a node requires no condition"),
                Observed::Unknown(why) => no_answer(cx, name, &why, found),
            }
        }
        compare_clocks(cx, found);
        compare_versions(cx, found);
    }
}

fn no_answer(cx: &PlanContext<'_>, name: &NodeName, why: &UnknownReason, found: &mut Assessment) {
    let spec = cx.spec;
    let (because, hint) = match why {
        UnknownReason::Drained(_) => (why.to_string(), drained::resume_hint(cx, name)),
        UnknownReason::NoAnswer(_, failure) if is_standby(cx, name) => {
            (failure.to_string(), format!("it is in standby; once it is on, {}", drained::resume_hint(cx, name)))
        }
        other => {
            let hint = format!("make {name} reachable again; until then, nothing is changed on it");
            let because = match other {
                UnknownReason::NoAnswer(_, failure) => failure.to_string(),
                other => other.to_string(),
            };
            (because, hint)
        }
    };
    found.add_step(Step::blocked(
        &subjects::node(name),
        Verb::Observe,
        format!("query {name}"),
        Cause::Unknown,
        because,
        hint,
    ));
    for package in packages::candidates(spec) {
        found.unknown(conditions::package_installed(name, package), why);
    }
    found.unknown(conditions::daemon_running(name, gluster::DAEMON), why);
}

/// Removes the `policy-rc.d` that an interrupted package installation left behind. It keeps daemons from starting.
fn release_hold(name: &NodeName, facts: &NodeFacts, found: &mut Assessment) {
    if facts.hold {
        let step = Step::run(
            &subjects::node(name),
            Verb::Release,
            Sentence::new("allow services to start again").on(name),
            Place::On(name.clone()),
            node::release_hold(),
        );
        found.add_step(step.because(Difference::removed("policy-rc.d", "left by an interrupted installation")));
    }
}

fn install(cx: &PlanContext<'_>, name: &NodeName, facts: &NodeFacts, found: &mut Assessment) {
    let desired = packages::needed(cx.spec, name, facts);
    let (there, mut missing): (Vec<&str>, Vec<&str>) = desired.iter().partition(|p| facts.packages.contains_key(**p));
    for package in there {
        found.met(conditions::package_installed(name, package));
    }
    if facts.family == Family::Other {
        return other_family(cx, name, facts, found);
    }
    missing
        .retain(|package| !PlanRoles::get().install_order.iter().any(|feature| feature.postpones(cx, facts, package)));
    if missing.is_empty() {
        return;
    }
    let mut step = Step::run(
        &subjects::node(name),
        Verb::Install,
        Sentence::new("install").with(Phrase::List(missing.iter().map(ToString::to_string).collect())).on(name),
        Place::On(name.clone()),
        node::install(facts.family, &missing),
    );
    for package in missing {
        let installed = conditions::package_installed(name, package);
        step = step.because(Difference::new(format!("package {package}"), "installed")).provides(installed);
    }
    let preparations =
        PlanRoles::get().install_order.iter().filter_map(|feature| feature.before_install(cx.spec, name, facts));
    found.add_step(preparations.fold(step, Step::requires));
}

/// Checks the required programs on a node with an unsupported package manager. A program counts as installed if it
/// runs; otherwise a blocked step asks for a manual installation.
fn other_family(cx: &PlanContext<'_>, name: &NodeName, facts: &NodeFacts, found: &mut Assessment) {
    let installed = |package: &str| conditions::package_installed(name, package);
    let mut manual = |verb, what: &str, package, lacking: bool, all: &[&str], hint: &str| {
        if !lacking {
            return all.iter().for_each(|package| found.met(installed(package)));
        }
        let summary = format!("install {what} on {name}");
        let because = format!("bricklayer does not support the package manager of {}", facts.os);
        let step = Step::blocked(&subjects::node(name), verb, summary, Cause::Refused, because, hint);
        found.add_step(step.provides(installed(package)));
    };
    if packages::needs_gluster(cx.spec) {
        let lacking = missing(&cx.query(name, &gluster::pool())) == Some(&installed(gluster::PACKAGE));
        let hint =
            "install glusterfs (server and client) and attr manually, so that `gluster` and `getfattr` are in the PATH";
        manual(Verb::Install, "glusterfs", gluster::PACKAGE, lacking, packages::GLUSTER, hint);
    }
    if cx.spec.has_manager() {
        let lacking = missing(&cx.query(name, &corosync::cmap())) == Some(&installed(corosync::DAEMON));
        let hint =
            "install corosync, pacemaker and the agents manually, so that `corosync` and `crm_mon` are in the PATH";
        let all = packages::pacemaker_candidates(cx.spec);
        manual(Verb::InstallManager, "corosync", corosync::DAEMON, lacking, &all, hint);
    }
}

/// The condition, such as a running daemon, that a pending value waits for. `None` if the value is not pending.
fn missing<T>(seen: &Observed<T>) -> Option<&Condition> {
    match seen {
        Observed::Pending(condition) => Some(condition),
        Observed::Known(_) | Observed::Unknown(_) => None,
    }
}

fn glusterd(cx: &PlanContext<'_>, name: &NodeName, units: &Units, found: &mut Assessment) {
    let condition = conditions::daemon_running(name, gluster::DAEMON);
    let unit = match units {
        Observed::Known(units) => systemd_units::glusterd(units),
        Observed::Pending(_) => systemd::Unit::default(),
        Observed::Unknown(UnknownReason::NotAsked) => return,
        Observed::Unknown(why) => {
            let summary = format!("query glusterd on {name}");
            let step =
                Step::blocked(&subjects::node(name), Verb::Glusterd, summary, Cause::Unknown, why.to_string(), "");
            return found.add_step(step.provides(condition));
        }
    };
    if unit.active() {
        found.met(condition.clone());
    }
    let override_guard = split_brain::start_despite_stopped_bricks(cx, name).filter(|_| !unit.active());
    // A guard that waits for a stopped brick keeps the unit in this state for most of the time.
    if unit.active_state == "activating" && override_guard.is_none() {
        let wait = Step::wait(&subjects::node(name), Verb::Glusterd, format!("glusterd to start on {name}"), POLL);
        return found.add_step(wait.provides(condition));
    }
    if unit.active() && unit.enabled {
        return;
    }
    if let Some(blocked) = split_brain::why_not_started(cx, name).filter(|_| !unit.active()) {
        return found.add_step(blocked.provides(condition));
    }
    let needs_current_guard = override_guard.is_some();
    let verb = if unit.active() { "enable" } else { "start" };
    let mut step = Step::run(
        &subjects::node(name),
        Verb::Glusterd,
        Sentence::new(format!("{verb} glusterd")).on(name),
        Place::On(name.clone()),
        override_guard.unwrap_or_else(|| systemd::enable_now(gluster::UNIT)),
    )
    .requires(conditions::package_installed(name, gluster::PACKAGE))
    .provides(condition);
    if needs_current_guard {
        step = step.requires(conditions::file_written(guard::SCRIPT_FILE, name));
    }
    if !unit.active() {
        let seen = if unit.loaded { unit.active_state.as_str() } else { "not installed" };
        step = step.because(Difference::state(gluster::UNIT, seen, "active"));
    }
    if !unit.enabled {
        step = step.because(Difference::state("at boot", "disabled", "enabled"));
    }
    found.add_step(step);
}

fn all_facts<'a>(cx: &'a PlanContext<'_>) -> impl Iterator<Item = (&'a NodeName, Observed<NodeFacts>)> {
    cx.spec.nodes.keys().map(|name| (name, cx.node_facts(name)))
}

fn compare_clocks(cx: &PlanContext<'_>, found: &mut Assessment) {
    let ahead = all_facts(cx).filter_map(|(name, seen)| {
        let at = cx.node_facts_at(name)?.as_duration().as_secs_f64();
        Some((name, seen.known()?.clock - at))
    });
    let ahead: Vec<(&NodeName, f64)> = ahead.collect();
    let by_clock = |a: &&(&NodeName, f64), b: &&(&NodeName, f64)| a.1.total_cmp(&b.1);
    let (Some(slowest), Some(fastest)) = (ahead.iter().min_by(by_clock), ahead.iter().max_by(by_clock)) else {
        return;
    };
    let apart = fastest.1 - slowest.1;
    if apart > CLOCK_SKEW_MAX {
        found.findings.warn(
            SpecPath::of(["nodes", fastest.0.as_str()]),
            "clocks-apart",
            format!("the clock of {} is {apart:.0} s ahead of the clock of {}", fastest.0, slowest.0),
            "run a time service such as chrony on every node",
        );
    }
}

fn compare_versions(cx: &PlanContext<'_>, found: &mut Assessment) {
    let mut by_version: BTreeMap<String, Vec<&NodeName>> = BTreeMap::new();
    for (name, seen) in all_facts(cx) {
        if let Some(version) = seen.known().and_then(|facts| facts.packages.get(gluster::PACKAGE)) {
            by_version.entry(version.clone()).or_default().push(name);
        }
    }
    if by_version.len() > 1 {
        let list = |(version, nodes): (&String, &Vec<&NodeName>)| {
            let nodes: Vec<&str> = nodes.iter().map(|name| name.as_str()).collect();
            format!("{version} on {}", nodes.join(", "))
        };
        let list: Vec<String> = by_version.iter().map(list).collect();
        found.findings.warn(
            SpecPath::of(["nodes"]),
            "versions-differ",
            format!("the nodes run different versions of glusterfs: {}", list.join("; ")),
            "upgrade the nodes to the same version, one at a time, and wait for the heal after each one",
        );
    }
}
