//! The operations on a cluster that `watch` needs. They are traits, so that tests can run its loop with fake clusters.

use std::path::Path;
use std::time::Duration;

use futures::future::LocalBoxFuture;
use tokio::sync::watch;

use crate::desired::Spec;
use crate::model::{Allow, History, Plan, Report, RunEvent, Status};

/// A cluster under `watch`: its spec and the connections to its nodes, which stay open between periodic checks.
pub trait Worker {
    /// The name of the cluster in log messages: `cluster01 (simulated)`.
    fn heading(&self) -> String;

    /// Replaces the spec. Connections stay open if the new spec has the same nodes and the same transport.
    ///
    /// # Errors
    /// The reason in one sentence. The previous spec remains in use.
    fn replace_spec(&mut self, spec: Spec) -> LocalBoxFuture<'_, Result<(), String>>;

    /// Observes the nodes and makes a plan.
    fn plan<'a>(&'a mut self, allow: &'a Allow) -> LocalBoxFuture<'a, Plan>;

    /// Runs the reconcile loop within the limits of `settings`.
    ///
    /// # Errors
    /// The reason in one sentence, if the loop could not start.
    fn apply<'a>(&'a mut self, settings: RunSettings<'a>) -> LocalBoxFuture<'a, Result<Report, String>>;

    /// The state of the cluster when the last plan was made. Runs no queries.
    fn status(&mut self) -> Status;

    /// Reads the past outages from the logs of the nodes.
    fn history(&mut self) -> LocalBoxFuture<'_, History>;

    /// Closes the connections.
    fn close(&mut self) -> LocalBoxFuture<'_, ()>;
}

/// The settings of one run of the reconcile loop.
pub struct RunSettings<'a> {
    pub allow: &'a Allow,
    /// The time limit of the reconcile loop. After it, no more steps start.
    pub timeout: Duration,
    /// How long the reconcile loop may wait for the cluster in total while no step is ready to run.
    pub max_wait: Duration,
    pub events: &'a mut (dyn FnMut(RunEvent) + Send),
    /// Becomes `true` when the run should end. Steps that are already running end normally.
    pub stop: watch::Receiver<bool>,
}

/// Opens the cluster of a spec as a [`Worker`] for `watch`. Tests implement it with fake clusters.
pub trait WorkerFactory {
    /// Creates a worker for the cluster of `spec`, which was read from `file`. Does not connect to any node yet.
    ///
    /// # Errors
    /// The reason in one sentence.
    fn open(&self, file: &Path, spec: Spec) -> Result<Box<dyn Worker>, String>;
}
