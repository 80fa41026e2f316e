//! Runs the commands that are sent to several nodes at once as one change of a cluster in a file.
//!
//! Each change saves the whole cluster. With one change for each node, the time would grow with the square of the nodes.

use tokio::sync::oneshot;

use super::{Simulated, lock};
use crate::model::{Command, Failure, Lease, NodeName, Outcome};

/// The commands for one node, whose caller waits for their outcomes.
pub(super) struct QueuedBatch {
    node: NodeName,
    commands: Vec<Command>,
    lease: Option<Lease>,
    reply: oneshot::Sender<Vec<Outcome>>,
}

impl Simulated {
    /// Lets other callers queue their commands too. The first caller to continue runs all of them, in their order.
    pub(super) async fn run_queued(
        &self,
        node: &NodeName,
        commands: &[Command],
        lease: Option<&Lease>,
    ) -> Vec<Outcome> {
        let (reply, outcomes) = oneshot::channel();
        let batch = QueuedBatch { node: node.clone(), commands: commands.to_vec(), lease: lease.cloned(), reply };
        lock(&self.queue).push(batch);
        tokio::task::yield_now().await;
        self.run_queue();
        outcomes.await.expect("every batch gets a reply")
    }

    fn run_queue(&self) {
        let mut batches = std::mem::take(&mut *lock(&self.queue));
        batches.retain(|batch| !batch.reply.is_closed());
        if batches.is_empty() {
            return;
        }
        let ran = self.change(|world| {
            let run = |batch: &QueuedBatch| self.run_all(world, &batch.node, &batch.commands, batch.lease.as_ref()).0;
            batches.iter().map(run).collect::<Vec<_>>()
        });
        let outcomes = ran.unwrap_or_else(|error| {
            let unreachable = Err(Failure::Unreachable(error.to_string()));
            batches.iter().map(|batch| vec![unreachable.clone(); batch.commands.len()]).collect()
        });
        for (batch, outcomes) in batches.into_iter().zip(outcomes) {
            let _ = batch.reply.send(outcomes);
        }
    }
}
