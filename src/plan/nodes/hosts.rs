//! The names of the nodes in `/etc/hosts`.
//!
//! A line stays as long as anything uses its name, whatever the spec says. Without it, a peer or a brick cannot be
//! reached.

use std::collections::BTreeSet;
use std::fmt::Write;

use crate::desired::{Hosts, Spec, conditions, subjects};
use crate::model::{Condition, Difference, FieldKind, NodeName, Observed, Place, Sentence, Step, Verb};
use crate::observed::{PlanContext, boot_files};
use crate::plan::planner::Assessment;
use crate::tools::{corosync, gluster, node};

/// The desired lines of bricklayer's block in `/etc/hosts`: every address in the spec with a name and an IP.
pub(super) fn lines(spec: &Spec) -> String {
    let mut block = String::new();
    for node in spec.nodes.values() {
        let addresses = [&node.addresses.cluster, &node.addresses.storage];
        for (name, ip) in addresses.into_iter().flatten().filter_map(|at| Some((&at.name, at.ip?))) {
            let _ = writeln!(block, "{ip}\t{name}");
        }
    }
    block
}

/// Writes bricklayer's lines in `/etc/hosts` on node `name`, unless they are the `desired` ones.
pub(super) fn assess(cx: &PlanContext<'_>, name: &NodeName, desired: &str, found: &mut Assessment) {
    let condition = conditions::names_known(name);
    if cx.spec.hosts == Hosts::Unmanaged {
        // The names are in DNS, or a user maintains the file. Whether they resolve is checked before each probe.
        return found.met(condition);
    }
    let cluster = cx.spec.cluster.as_str();
    match cx.query(name, &node::hosts_file()) {
        Observed::Known(text) => {
            let seen = node::hosts_block(&text, cluster);
            let desired = desired.to_owned() + &still_used(cx, seen.as_deref().unwrap_or_default(), desired);
            let all = |text: &str| text.lines().map(str::to_owned).collect::<BTreeSet<_>>();
            if seen.as_deref().is_some_and(|seen| all(seen) == all(&desired)) || (seen.is_none() && desired.is_empty())
            {
                return found.met(condition);
            }
            // `status` has no other queries than those of a plan.
            boot_files::unresolved_names(cx, name);
            let step = Step::run(
                &subjects::node(name),
                Verb::Hosts,
                Sentence::new("update the nodes' names in /etc/hosts").on(name),
                Place::On(name.clone()),
                node::write_hosts(cluster, &desired),
            );
            let lines = |text: &str| format!("{} lines", text.lines().count());
            let why = Difference::between(
                format!("/etc/hosts, block {cluster}"),
                seen.as_deref().map(lines),
                Some(lines(&desired)),
            )
            .of_kind(FieldKind::State);
            found.add_step(step.because(why).provides(condition));
        }
        Observed::Pending(_) => {}
        Observed::Unknown(why) => found.unknown(condition, &why),
    }
}

/// The `/etc/hosts` lines to keep although the spec no longer has them, because their names may still be in use.
fn still_used(cx: &PlanContext<'_>, seen: &str, desired: &str) -> String {
    let name = |line: &str| line.split_once('\t').map(|(_, name)| name.to_owned()).unwrap_or_default();
    let again: BTreeSet<String> = desired.lines().map(name).collect();
    let old: Vec<&str> = seen.lines().filter(|line| !again.contains(&name(line))).collect();
    if old.is_empty() {
        return String::new();
    }
    let used = names_in_use(cx);
    let kept = old.into_iter().filter(|line| used.as_ref().is_none_or(|used| used.contains(&name(line))));
    kept.fold(String::new(), |text, line| text + line + "\n")
}

/// The names by which peers, bricks and Corosync reach the nodes. None if a node does not answer, because it may use
/// any.
fn names_in_use(cx: &PlanContext<'_>) -> Option<BTreeSet<String>> {
    let mut names = BTreeSet::new();
    // All queries before the first answer is read, so that they go out in one wave.
    let nodes = cx.spec.nodes.keys();
    let answers = nodes.map(|node| {
        (
            node,
            cx.query(node, &gluster::pool()),
            cx.query(node, &gluster::volumes()),
            cx.query(node, &node::text_of(corosync::CONF)),
        )
    });
    for (node, pool, volumes, conf) in answers.collect::<Vec<_>>() {
        let without_gluster = |seen: &Condition| *seen == conditions::package_installed(node, gluster::PACKAGE);
        match (pool, volumes) {
            (Observed::Known(pool), Observed::Known(volumes)) => {
                names.extend(pool.peers.values().flat_map(|peer| peer.hostnames.iter().cloned()));
                names.extend(volumes.values().flat_map(|volume| &volume.bricks).map(|brick| brick.host.clone()));
            }
            (Observed::Pending(missing), _) if without_gluster(&missing) => {}
            _ => return None,
        }
        let conf = conf.known()?.clone();
        names.extend(corosync::keys(&conf.unwrap_or_default()).into_values());
    }
    Some(names)
}
