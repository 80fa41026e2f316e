//! Decides when `watch` reads the past outages. Searching the journals of the nodes is expensive, so it does that only
//! after its start and after a change. The journals keep the outages, so a restart of `watch` loses none.

use crate::model::{FencedStatus, ManagerStatus, MemberPhase, ServicePhase, ServiceStatus, Status};

#[derive(Debug, Default)]
pub struct HistoryTrigger {
    former: Option<OutageTraces>,
    is_read: bool,
}

/// A change of these reveals an outage, even one between two checks.
#[derive(Debug, PartialEq)]
struct OutageTraces {
    answers: Vec<bool>,
    members: Vec<Option<MemberPhase>>,
    services: Vec<ServiceStatus>,
    fencing: Option<FencedStatus>,
}

impl HistoryTrigger {
    /// Records `status`, and returns whether to read the outages now. That delays the page, so during a failure it waits
    /// until two checks agree.
    pub fn is_due(&mut self, status: &Status) -> bool {
        // Only Pacemaker logs outages.
        let Some(manager) = status.manager.as_ref().filter(|manager| !manager.rgmanager) else { return false };
        let answers: Vec<bool> = status.nodes.iter().map(|node| node.reachable).collect();
        let (has_source, is_calm) = (answers.contains(&true), !answers.contains(&false) && is_settled(manager));
        let traces = Some(OutageTraces {
            answers,
            members: manager.members.iter().map(|it| it.state).collect(),
            services: manager.services.iter().map(|it| ServiceStatus { waits_for: None, ..it.clone() }).collect(),
            fencing: manager.fenced.first().cloned(),
        });
        let is_same = traces == self.former;
        self.former = traces;
        self.is_read &= is_same;
        !self.is_read && has_source && (is_calm || is_same)
    }

    pub fn note_read(&mut self) {
        self.is_read = true;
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

    /// The positions of the checks after which the history is read. Each has the number of nodes that answer, and the
    /// node of the service.
    fn reads(ticks: &[(usize, &str)]) -> Vec<usize> {
        let mut trigger = HistoryTrigger::default();
        let reads = |index: &usize| {
            let (answers, owner) = ticks[*index];
            let services = vec![ServiceStatus { owner: Some(owner.into()), ..service(Some(ServicePhase::Started)) }];
            let mut status = Status { manager: Some(ManagerStatus { services, ..Default::default() }), ..degraded() };
            (status.nodes[0].reachable, status.nodes[1].reachable) = (answers > 0, answers > 1);
            trigger.is_due(&status).then(|| trigger.note_read()).is_some()
        };
        (0..ticks.len()).filter(reads).collect()
    }

    #[test]
    fn the_history_is_read_at_the_start_and_once_after_each_outage_even_if_no_tick_saw_it() {
        assert_eq!(reads(&[(2, "a"), (2, "a"), (1, "a"), (2, "a"), (2, "a"), (2, "b"), (2, "b")]), [0, 3, 5]);
    }

    #[test]
    fn a_lasting_failure_is_read_once_unless_no_node_answers() {
        assert_eq!(reads(&[(1, "a"), (1, "b"), (1, "b"), (1, "b"), (0, "b"), (0, "b")]), [2]);
    }
}
