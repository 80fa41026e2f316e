//! Runs one scenario: causes its failure, waits for the service, restores the cluster, and measures.
//!
//! Times are milliseconds on the clock of the witness, a node that does not fail.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use tokio::time::Instant;

use super::faults::{FaultCause, NodeRoles, PlannedFault};
use super::nodes::{BRIEFLY, DrillNodes};
use super::phases::Reaction;
use super::writes::{self, Burst};
use super::{advice, client, recovery};
use crate::desired::{Resource, pacemaker_ids, timing};
use crate::model::{DrillScenario, NodeName, Request, ScenarioResult};
use crate::observed::pacemaker::PacemakerState;
use crate::observed::{PlanContext, resource_ids};
use crate::run::direct::DirectCommands;
use crate::run::procedure::Procedure;
use crate::tools::logs;

/// How long the service may take to return by itself, before the drill begins to repair.
const RETURNS_WITHIN: Duration = Duration::from_secs(600);
/// A write that was under way can still be acknowledged for this many milliseconds after a failure.
const IN_FLIGHT: i64 = 1000;

/// How long the clients have to run for one scenario.
pub(super) fn longest_time(nodes: &DrillNodes<'_>) -> Duration {
    nodes.reconciler.limit.duration().saturating_add(2 * RETURNS_WITHIN)
}

pub(super) struct Trial<'a> {
    nodes: &'a DrillNodes<'a>,
    scenario: DrillScenario,
    fault: PlannedFault,
    victim: NodeName,
    witness: NodeName,
    /// How far the clock of each node is ahead.
    offsets: BTreeMap<&'a NodeName, i64>,
    /// The writes that were acknowledged before this scenario.
    earlier_writes: u64,
    began: (i64, Instant),
}

impl<'a> Trial<'a> {
    /// Checks that the failure is safe now. `commands` then has all leases, so no other run changes that.
    pub(super) async fn prepare(
        nodes: &'a DrillNodes<'a>,
        scenario: DrillScenario,
        earlier_writes: u64,
        commands: &mut DirectCommands<'_>,
    ) -> Result<Self, String> {
        for node in nodes.all() {
            commands.run(node, &client::extend(nodes.service, longest_time(nodes))).await?;
        }
        let roles = recovery::roles(nodes).await?;
        let fault = safe_fault(nodes, scenario, &roles).await?;
        let (victim, witness) = roles.victim_and_witness(scenario);
        let (victim, witness, began) = (victim.clone(), witness.clone(), (0, nodes.reconciler.transport.now()));
        let mut trial =
            Self { nodes, scenario, fault, victim, witness, offsets: BTreeMap::new(), earlier_writes, began };
        let first = trial.now().await?;
        for node in nodes.all() {
            trial.offsets.insert(node, trial.offset(node).await?);
        }
        trial.first_write_since(first - IN_FLIGHT, None).await?;
        commands.lease(nodes.all()).await?;
        trial.began = (trial.now().await?, nodes.reconciler.transport.now());
        Ok(trial)
    }

    /// Stores in `result` as much as it could measure.
    pub(super) async fn run(
        &self,
        mut commands: DirectCommands<'_>,
        repairs: &mut Procedure,
        result: &mut ScenarioResult,
    ) {
        result.fault = Some(self.fault.summary.clone());
        let resumed = self.fail(&mut commands, repairs).await;
        commands.release().await;
        result.surprises.extend(resumed.clone().err());
        self.nodes.pause(self.fault.lasts.saturating_sub(self.nodes.reconciler.transport.now() - self.began.1)).await;
        let has_drained = matches!(self.fault.cause, FaultCause::Request(Request::Drain(_)));
        match recovery::restore(self.nodes, repairs, has_drained, async || self.extend_clients().await).await {
            Ok(since) => result.redundancy_ms = u64::try_from((since - self.began.1).as_millis()).ok(),
            Err(why) => result.surprises.push(why),
        }
        let fresh_write = async || self.first_write_since(self.now().await? - IN_FLIGHT, None).await;
        let writing = self.nodes.retry(BRIEFLY, fresh_write).await;
        let resumed = writing.is_ok().then(|| resumed.unwrap_or(i64::MAX));
        if result.surprises.is_empty() {
            result.surprises.extend(writing.err());
        }
        if let Err(why) = self.nodes.retry(BRIEFLY, async || self.measure(resumed, result).await).await {
            result.surprises.push(format!("the writes could not be checked: {why}"));
        }
    }

    /// A client that this does not reach stops early, which the check of the writes reports.
    async fn extend_clients(&self) {
        let mut commands = self.nodes.commands();
        for node in self.nodes.all() {
            let _ = commands.run(node, &client::extend(self.nodes.service, longest_time(self.nodes))).await;
        }
        commands.release().await;
    }

    /// Causes the failure, and returns when the client could write again.
    async fn fail(&self, commands: &mut DirectCommands<'_>, repairs: &mut Procedure) -> Result<i64, String> {
        let limit = self.nodes.reconciler.limit.duration().min(RETURNS_WITHIN);
        repairs.set([self.fault.repair.clone()]).map_err(|error| error.to_string())?;
        self.nodes.announce(&self.fault.summary);
        match &self.fault.cause {
            FaultCause::Request(request) => self.nodes.request(request.clone(), limit).await?,
            FaultCause::Command(node, command) => drop(commands.run(node, command).await?),
        }
        // A node without Corosync goes on writing until it is fenced.
        let lost = self.scenario.fences().then_some(&self.victim);
        if let Some(node) = lost {
            commands.forget(node);
        }
        let failed = self.nodes.retry(BRIEFLY, async || self.now().await).await?;
        self.nodes.retry(limit, async || self.first_write_since(failed + IN_FLIGHT, lost).await).await
    }

    /// Without `resumed`, the client cannot write now. The pause then has no end, but the losses are still counted.
    async fn measure(&self, resumed: Option<i64>, result: &mut ScenarioResult) -> Result<(), String> {
        // The clients go on writing, so their logs must be read before the data.
        let (bursts, _) = self.logs(None).await?;
        let owner = recovery::owner(self.nodes).await?;
        let stored = self.nodes.query(&owner, &self.nodes.client(&owner).await?.stored()).await?;
        let reaction = self.reaction().await?;
        let lost = writes::lost(&bursts, &stored);
        result.acknowledged_writes = Some(writes::acknowledged(&bursts).saturating_sub(self.earlier_writes));
        result.lost_writes = Some(lost);
        result.surprises.extend((lost > 0).then(|| format!("the service has lost {lost} of its acknowledged writes")));
        result.surprises.extend(reaction.surprises());
        let Some(resumed) = resumed else { return Ok(()) };
        let [pause, later] = [self.began.0..resumed, resumed..i64::MAX].map(|it| writes::longest_pause(&bursts, it));
        result.pause_ms = Some(pause.as_ref().map_or(0, writes::length));
        result.later_pause_ms = Some(later.as_ref().map_or(0, writes::length));
        if let Some(pause) = pause {
            self.explain(&reaction, &pause, result).await;
        }
        Ok(())
    }

    async fn explain(&self, reaction: &Reaction<'_>, pause: &Range<i64>, result: &mut ScenarioResult) {
        let spec = self.nodes.reconciler.spec;
        let times = self.nodes.read(|cx| PacemakerState::observed(cx).known().map(PacemakerState::fence_times)).await;
        let head_start = timing::priority_fencing_delay(spec, &times.unwrap_or_default()).unwrap_or_default();
        let service = (spec, &spec.services[self.nodes.service]);
        result.phases = reaction.phases(pause);
        result.longest_phase = result.phases.iter().max_by_key(|time| time.ms).map(|time| time.phase);
        result.advice = result.longest_phase.map(|phase| advice::advice(service, head_start, self.scenario, phase));
    }

    async fn reaction(&self) -> Result<Reaction<'_>, String> {
        let mut events = Vec::new();
        for (node, offset) in self.offsets.iter().filter(|(node, _)| !self.scenario.fences() || ***node != self.victim)
        {
            let logged = self.nodes.query(node, &logs::node_history()).await?.events.into_iter();
            events.extend(logged.map(|(at, event)| (at.as_millisecond() - offset, node.as_str(), event)));
        }
        events.retain(|(at, ..)| *at >= self.began.0);
        events.sort_by_key(|(at, ..)| *at);
        let resources = |cx: &PlanContext<'_>| {
            let service = &resource_ids::deployed(cx).services[self.nodes.service];
            let mounts = service.resources.iter().map(|resource| matches!(resource, Resource::Mount(_)));
            pacemaker_ids::members(self.nodes.service, service).into_iter().zip(mounts).collect()
        };
        let resources = self.nodes.read(resources).await;
        Ok(Reaction { scenario: self.scenario, victim: self.victim.as_str(), resources, events })
    }

    async fn now(&self) -> Result<i64, String> {
        Ok(self.nodes.query(&self.witness, &client::log()).await?.clock)
    }

    /// Synchronized clocks agree better than a query can measure. So only a certain difference counts.
    async fn offset(&self, node: &NodeName) -> Result<i64, String> {
        let before = self.now().await?;
        let clock = self.nodes.query(node, &client::log()).await?.clock;
        let after = self.now().await?;
        Ok(if (before..=after).contains(&clock) { 0 } else { clock - before.midpoint(after) })
    }

    /// The acknowledged writes, and the last error of each client.
    async fn logs(&self, without: Option<&NodeName>) -> Result<(Vec<Burst>, Vec<String>), String> {
        let (mut bursts, mut errors) = (Vec::new(), Vec::new());
        for (node, offset) in self.offsets.iter().filter(|(node, _)| Some(**node) != without) {
            let log = self.nodes.query(node, &client::log()).await?;
            if !log.has_begun {
                return Err(format!("the log of the client on {node} was deleted"));
            }
            bursts.extend(log.bursts.into_iter().map(|it| Burst { from: it.from - offset, to: it.to - offset, ..it }));
            errors.extend(log.error.map(|error| format!("; its last error on {node} was: {error}")));
        }
        Ok((bursts, errors))
    }

    async fn first_write_since(&self, time: i64, without: Option<&NodeName>) -> Result<i64, String> {
        let (bursts, errors) = self.logs(without).await?;
        let first = bursts.iter().filter(|burst| burst.to >= time).map(|burst| burst.from.max(time)).min();
        first.ok_or_else(|| format!("the client cannot write{}", errors.concat()))
    }
}

/// The failure of `scenario`, unless the safety rules would block a move or the loss of its node.
pub(super) async fn safe_fault(
    nodes: &DrillNodes<'_>,
    scenario: DrillScenario,
    roles: &NodeRoles,
) -> Result<PlannedFault, String> {
    let fault = nodes.read(|cx| PlannedFault::of(cx, nodes.service, scenario, roles)).await?;
    let (victim, _) = roles.victim_and_witness(scenario);
    match &fault.cause {
        FaultCause::Request(request) if nodes.obstacle(request.clone()).await.is_some() => {
            nodes.obstacle(Request::Drain(victim.clone())).await.map_or_else(|| Ok(PlannedFault::drain(victim)), Err)
        }
        FaultCause::Command(..) if scenario.fences() => {
            let last_fenced = |cx: &PlanContext<'_>| {
                let seen = PacemakerState::observed(cx);
                let mut all = seen.known()?.state.fenced.iter();
                all.find(|event| event.target == victim.as_str() && event.status == "success")?.completed.clone()
            };
            nodes.obstacle(Request::Fence(victim.clone(), nodes.read(last_fenced).await)).await.map_or(Ok(fault), Err)
        }
        _ => Ok(fault),
    }
}
