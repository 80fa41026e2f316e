//! Detects that a cluster has recovered from an outage. `watch` reads the outage history only then, because searching
//! the nodes' journals is expensive.

use crate::model::{FencedStatus, ManagerStatus, MemberPhase, ServicePhase, ServiceStatus, Status};

#[derive(Debug, Default)]
pub struct RecoveryDetector {
    was_disturbed: bool,
    /// The services and the latest fencing at the previous `watch` check. A change reveals an outage between checks.
    traces: Option<(Vec<ServiceStatus>, Option<FencedStatus>)>,
}

impl RecoveryDetector {
    /// Records `status`, and returns whether it is the first stable status after an outage.
    pub fn has_recovered(&mut self, status: &Status) -> bool {
        // Only Pacemaker logs outages.
        let Some(manager) = status.manager.as_ref().filter(|manager| !manager.rgmanager) else { return false };
        let former = self.traces.replace((manager.services.clone(), manager.fenced.first().cloned()));
        let is_disturbed = status.nodes.iter().any(|node| !node.reachable) || !is_settled(manager);
        let was_disturbed = std::mem::replace(&mut self.was_disturbed, is_disturbed);
        !is_disturbed && (was_disturbed || former.is_some() && former != self.traces)
    }
}

/// Whether all nodes are members, and no service is on its way to another state.
fn is_settled(ManagerStatus { members, services, .. }: &ManagerStatus) -> bool {
    members.iter().all(|member| {
        matches!(member.state, Some(MemberPhase::Online | MemberPhase::Standby | MemberPhase::Maintenance))
    }) && !services
        .iter()
        .any(|service| matches!(service.state, None | Some(ServicePhase::Starting | ServicePhase::Stopping)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::view::status::tests::{degraded, service};

    /// Whether a recovery is detected after each status, given as (all nodes answer, the service's node).
    fn recoveries<const N: usize>(ticks: [(bool, &str); N]) -> [bool; N] {
        let mut detector = RecoveryDetector::default();
        ticks.map(|(reachable, owner)| {
            let services = vec![ServiceStatus { owner: Some(owner.into()), ..service(Some(ServicePhase::Started)) }];
            let mut status = Status { manager: Some(ManagerStatus { services, ..Default::default() }), ..degraded() };
            status.nodes[1].reachable = reachable;
            detector.has_recovered(&status)
        })
    }

    #[test]
    fn each_outage_counts_once_after_it_has_ended_even_if_no_tick_saw_it() {
        assert_eq!(recoveries([(true, "a"), (false, "b"), (true, "b"), (true, "b")]), [false, false, true, false]);
        assert_eq!(recoveries([(true, "a"), (true, "b"), (true, "b")]), [false, true, false]);
    }
}
