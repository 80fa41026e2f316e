//! Runs commands that belong to no plan, as those of a benchmark or a drill. Like steps, they need the lease of their
//! node, and are written to the journal.

use super::journal::JournalEntry;
use super::lease::{LeaseError, Leases};
use super::reconcile::Reconciler;
use crate::model::{Command, Failure, NodeName, StepId};
use crate::tools::error_message;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum DirectError {
    #[error(transparent)]
    Lease(#[from] LeaseError),
    #[error("the journal cannot be written: {0}")]
    Journal(String),
    #[error("{program} failed on {node}: {reason}")]
    Command { program: &'static str, node: NodeName, reason: String },
}

impl From<DirectError> for String {
    fn from(error: DirectError) -> Self {
        error.to_string()
    }
}

/// Keeps the leases that it takes until [`Self::release`], or until they expire.
pub(crate) struct DirectCommands<'a> {
    reconciler: &'a Reconciler<'a>,
    step: StepId,
    leases: Leases,
}

impl<'a> DirectCommands<'a> {
    /// `step` is the name of the commands in the journal.
    pub(crate) fn new(reconciler: &'a Reconciler<'a>, step: &str) -> Self {
        let leases = Leases::new(reconciler.owner.clone(), reconciler.is_gone);
        Self { reconciler, step: StepId(step.to_owned()), leases }
    }

    pub(crate) async fn lease(&mut self, nodes: impl IntoIterator<Item = &NodeName>) -> Result<(), DirectError> {
        let transport = self.reconciler.transport;
        let due = nodes.into_iter().filter(|node| !self.leases.is_fresh(node, transport)).cloned().collect();
        self.leases.take(transport, &due).await?;
        Ok(())
    }

    /// Notes that the lease of `node` has ended, by a reboot or by a run of the reconcile loop.
    pub(crate) fn forget(&mut self, node: &NodeName) {
        self.leases.lose(node);
    }

    pub(crate) async fn release(mut self) {
        self.leases.release(self.reconciler.transport).await;
    }

    /// Returns the standard output of the command.
    pub(crate) async fn run(&mut self, node: &NodeName, command: &Command) -> Result<String, DirectError> {
        self.lease([node]).await?;
        self.log(node, command, None)?;
        let (transport, lease) = (self.reconciler.transport, self.leases.lease().clone());
        let running = transport.run(node, std::slice::from_ref(command), Some(&lease));
        let outcome = self.leases.renew_during(transport, running).await.pop();
        let result = match outcome.unwrap_or_else(|| Err(Failure::Lost("no result".into()))) {
            Ok(output) if output.success() => Ok(output.stdout),
            Ok(output) => Err(error_message(&output)),
            Err(failure) => Err(failure.to_string()),
        };
        self.log(node, command, Some(result.as_ref().map_or_else(Clone::clone, |_| "Done".to_owned())))?;
        result.map_err(|reason| DirectError::Command { program: command.program.name(), node: node.clone(), reason })
    }

    fn log(&self, node: &NodeName, command: &Command, outcome: Option<String>) -> Result<(), DirectError> {
        let Reconciler { clock, owner, journal, .. } = self.reconciler;
        let entry = JournalEntry { outcome, ..JournalEntry::new(clock.now(), owner, &self.step, node, command) };
        journal.write(&entry).map_err(|error| DirectError::Journal(error.to_string()))
    }
}
