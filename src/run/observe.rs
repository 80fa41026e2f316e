//! Queries the nodes for all the state that planning needs.
//!
//! An observation never fails as a whole. If a node does not answer, the reason is stored as its answer.

use std::collections::BTreeMap;

use futures::stream::{self, StreamExt};
use jiff::Timestamp;

use crate::desired::Spec;
use crate::model::{Answer, Command, Facts, Intent, NodeName, PendingQueries, Plan};
use crate::plan;
use crate::transport::Transport;

/// How many nodes are queried at the same time.
const NODES_AT_ONCE: usize = 64;

/// The source of the current time. Simulated runs use the time of the simulated cluster.
pub trait Clock: Send + Sync {
    fn now(&self) -> Timestamp;
}

/// Queries the nodes until the plan is complete, and returns the plan. `facts` keeps the answers.
///
/// A draft of the plan lists the queries that it still needs. They run in one round trip per node, on all nodes in
/// parallel. Then the next draft is made. Planners run their queries as early as they can, so two or three waves of
/// queries are usually enough.
pub async fn observe(
    spec: &Spec,
    intent: &Intent,
    transport: &dyn Transport,
    clock: &dyn Clock,
    facts: &mut Facts,
) -> Plan {
    answered(transport, clock, facts, |facts| plan::draft(spec, facts, intent)).await
}

/// Runs the queries that `draft` still needs until there are none left, and returns the last result of `draft`.
pub async fn answered<T>(
    transport: &dyn Transport,
    clock: &dyn Clock,
    facts: &mut Facts,
    draft: impl Fn(&Facts) -> (T, PendingQueries),
) -> T {
    loop {
        let (result, queries) = draft(facts);
        if queries.is_empty() {
            return result;
        }
        send_queries(transport, clock, facts, queries).await;
    }
}

/// Runs `queries` on all nodes in parallel, and records the answers.
pub async fn send_queries(
    transport: &dyn Transport,
    clock: &dyn Clock,
    facts: &mut Facts,
    queries: BTreeMap<NodeName, impl IntoIterator<Item = Command>>,
) {
    let query_node = |(node, commands): (NodeName, Vec<Command>)| async move {
        let outcomes = transport.run(&node, &commands, None).await;
        let at = clock.now();
        (node, commands, outcomes, at)
    };
    let queries = queries.into_iter().map(|(node, commands)| (node, commands.into_iter().collect()));
    let mut answers = stream::iter(queries.map(query_node)).buffer_unordered(NODES_AT_ONCE);
    while let Some((node, commands, outcomes, at)) = answers.next().await {
        for (command, outcome) in commands.into_iter().zip(outcomes) {
            facts.record(&node, command, Answer::new(outcome, at));
        }
    }
}
