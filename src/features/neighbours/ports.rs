//! Whether the ports that a service uses on its node are free on another one.

use super::claims::{self, ClaimKind, PortClaim};
use crate::model::{NodeName, ServiceName};
use crate::observed::failover::takeover::{Gaps, Takeover};
use crate::observed::pacemaker::PacemakerState;
use crate::observed::{PlanContext, programs};
use crate::tools::node::programs::{Listener, RunningPrograms};

pub(super) fn check_takeover(&Takeover { cx, name, from, to, .. }: &Takeover<'_>, gaps: &mut Gaps) {
    if programs::of_service(cx.spec, name).next().is_none() {
        return;
    }
    let [here, there] = [from, to].map(|node| programs::on(cx, node));
    if let (Some(here), Some(there)) = (gaps.need(&here), gaps.need(&there)) {
        gaps.on_node.extend(conflict(cx, name, here, (to, there)));
    }
}

/// Why a running service would fail to start on `to`.
pub(crate) fn taken(cx: &PlanContext<'_>, name: &ServiceName, to: &NodeName) -> Option<String> {
    programs::of_service(cx.spec, name).next()?;
    let from = programs::node_of(cx, PacemakerState::observed(cx).known()?, name).filter(|from| *from != to)?;
    let [here, there] = [from, to].map(|node| programs::on(cx, node));
    conflict(cx, name, here.known()?, (to, there.known()?))
}

fn conflict(
    cx: &PlanContext<'_>,
    name: &ServiceName,
    here: &RunningPrograms,
    (to, there): (&NodeName, &RunningPrograms),
) -> Option<String> {
    let owners: Vec<String> = programs::of_service(cx.spec, name).map(|it| programs::owner(&it)).collect();
    let is_own = |it: &Listener| it.owner.as_ref().is_some_and(|owner| owners.contains(owner));
    programs::of_service(cx.spec, name).zip(&owners).find_map(|(entry, owner)| {
        let declared = claims::of_resource(cx.spec, &entry);
        // A container that an earlier release has started still listens on its published ports.
        let is_listener = |it: &&Listener| !declared.iter().any(|own| own.is_published() && own.socket == it.socket);
        let observed = here.listeners.iter().filter(|it| it.owner.as_ref() == Some(owner)).filter(is_listener);
        let observed: Vec<PortClaim> = observed
            .map(|it| PortClaim { socket: it.socket, kind: ClaimKind::Listener, at: entry.path.clone() })
            .collect();
        // The check of these units also covers the next boot.
        let known_units = entry.resource.settings().conflicting_units();
        let is_rival = |it: &&Listener| {
            let shares_port_here = |same: &Listener| same == *it && same.owner.is_some();
            let is_known = it.owner.as_deref().is_some_and(|unit| known_units.contains(&unit));
            // A socket unit passes its port to the program.
            let is_passed = |same: &Listener| {
                is_own(same)
                    && same.socket == it.socket
                    && [same, it].iter().all(|it| it.program.as_deref() == Some("systemd"))
            };
            !is_own(it)
                && !is_known
                && !here.listeners.iter().any(is_passed)
                && !here.listeners.iter().any(shares_port_here)
        };
        observed.iter().chain(&declared).find_map(|claim| {
            let rival = there.listeners.iter().filter(|it| claim.excludes(it.socket)).find(is_rival)?;
            Some(describe(cx, (&entry.id(), &claim.describe()), rival, to))
        })
    })
}

fn describe(cx: &PlanContext<'_>, (id, socket): (&str, &str), rival: &Listener, to: &NodeName) -> String {
    let mut entries = cx.spec.present_services().flat_map(|(name, _)| programs::of_service(cx.spec, name));
    let (who, hint) = match (entries.find(|it| rival.owner == Some(programs::owner(it))), &rival.owner) {
        (Some(entry), _) => (entry.id(), "let each listen only on the address of its service"),
        (None, unit) => {
            let who = unit.as_deref().or(rival.program.as_deref()).unwrap_or("the kernel");
            (who.to_owned(), "stop it for good, or change one of the ports")
        }
    };
    format!("{id} needs {socket}, but {who} listens on {} on {to}: {hint}", rival.socket)
}
