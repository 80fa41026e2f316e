//! Checks a node by itself: the login, the kernel, the package manager, and a Corosync that already runs.

use super::obstacle::obstacle;
use crate::desired::{TransportSpec, heal_gates, packages};
use crate::model::{Findings, NodeName, Observed, SpecPath, Step, UnknownReason};
use crate::observed::PlanContext;
use crate::observed::corosync::CorosyncState;
use crate::plan::roles::PlanRoles;
use crate::tools::node::host::{self, HostSetup, KernelFeature, Repository};

/// The distributions on which the tests run.
const TESTED: [&str; 2] = ["debian 12", "debian 13"];

pub(super) fn login(cx: &PlanContext<'_>, node: &NodeName) -> Option<Step> {
    let facts = cx.node_facts(node);
    let user = facts.known()?.unprivileged_user.as_ref()?;
    let hint = match cx.spec.transport {
        TransportSpec::Ssh(_) => "add `sudo: true` below `transport.ssh`, or write `user: root` there",
        _ => "run bricklayer as root",
    };
    Some(obstacle(node, "login", format!("commands on {node} run as {user}, but need root"), hint.to_owned()))
}

pub(super) fn warn_of_untested(cx: &PlanContext<'_>, findings: &mut Findings) {
    let untested = cx.spec.nodes.keys().find_map(|node| {
        let os = cx.node_facts(node).known().filter(|facts| !facts.rgmanager)?.os.clone();
        (!TESTED.contains(&os.as_str())).then_some((node, os))
    });
    if let Some((node, os)) = untested {
        let message = format!("{node} runs {os}, on which bricklayer is untested");
        let hint = "test a failover before you rely on the cluster, or use Debian 12 or 13";
        findings.warn(SpecPath::of(["nodes", node.as_str()]), "untested-distribution", message, hint);
    }
}

pub(super) fn obstacles(
    cx: &PlanContext<'_>,
    corosync: Option<&CorosyncState<'_>>,
    node: &NodeName,
    findings: &mut Findings,
) -> Vec<Step> {
    let example = corosync.filter(|state| state.nodes[node].runs_example()).map(|_| {
        let because = format!("Corosync runs on {node} with the example configuration of its package");
        obstacle(node, "Corosync", because, format!("run `systemctl stop corosync` on {node}"))
    });
    let setup = match cx.query(node, &host::setup()) {
        Observed::Known(setup) => setup,
        Observed::Pending(_) | Observed::Unknown(UnknownReason::NotAsked) => return example.into_iter().collect(),
        Observed::Unknown(why) => {
            let message = format!("the kernel and the package manager of {node} could not be checked: {why}");
            findings.warn(SpecPath::of(["nodes", node.as_str()]), "unchecked-node", message, "");
            return example.into_iter().collect();
        }
    };
    let others = [
        kernel(cx, node, &setup, findings),
        package_manager(cx, node, &setup),
        PlanRoles::get().node_checks.iter().find_map(|feature| feature.obstacle_on(cx, node, &setup)),
    ];
    example.into_iter().chain(others.into_iter().flatten()).collect()
}

fn kernel(cx: &PlanContext<'_>, node: &NodeName, setup: &HostSetup, findings: &mut Findings) -> Option<Step> {
    let hint = "boot the standard kernel of the distribution";
    if setup.lacks.contains(&KernelFeature::SocketDestroy) && !heal_gates::volumes(cx.spec).is_empty() {
        let message = format!(
            "the kernel of {node} lacks CONFIG_INET_DIAG_DESTROY, so files hang for the whole ping-timeout after a node \
             is fenced"
        );
        findings.warn(SpecPath::of(["nodes", node.as_str()]), "slow-kernel", message, hint);
    }
    let mounts = cx.spec.mounts.values().any(|mount| mount.is_on(node));
    (mounts && setup.lacks.contains(&KernelFeature::Fuse)).then(|| {
        let because = format!("{node} has no FUSE, so it cannot mount a volume");
        obstacle(node, "kernel", because, format!("{hint}; a container needs the device /dev/fuse"))
    })
}

fn package_manager(cx: &PlanContext<'_>, node: &NodeName, setup: &HostSetup) -> Option<Step> {
    let facts = cx.node_facts(node);
    // bricklayer's own interrupted installation is waited for.
    let facts = facts.known().filter(|facts| !facts.hold)?;
    packages::needed(cx.spec, node, facts).iter().find(|package| !facts.packages.contains_key(**package))?;
    if let Some((pid, name)) = &setup.package_lock {
        let hint =
            format!("wait until `tail --pid={pid} -f /dev/null` ends on {node}, then run the same command again");
        return Some(obstacle(node, "package manager", format!("{name} has the lock of dpkg on {node}"), hint));
    }
    let enable = |repository: &Repository| match repository {
        Repository::HighAvailability => cx
            .spec
            .has_manager()
            .then_some("dnf -y install dnf-plugins-core && dnf config-manager --set-enabled highavailability"),
        Repository::Gluster => packages::needs_gluster(cx.spec).then_some(
            "dnf -y install dnf-plugins-core centos-release-gluster11 && dnf config-manager --set-enabled crb",
        ),
    };
    let commands: Vec<&str> = setup.disabled_repositories.iter().filter_map(enable).collect();
    (!commands.is_empty()).then(|| {
        let because = format!("{node} does not use the repositories with the packages of a cluster");
        obstacle(node, "package manager", because, format!("run `{}` on {node}", commands.join(" && ")))
    })
}
