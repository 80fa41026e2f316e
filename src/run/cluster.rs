//! What commands and `watch` can do with a cluster.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use futures::future::LocalBoxFuture;
use tokio::sync::watch;

use crate::desired::Spec;
use crate::model::{
    Allow, Approval, ClusterName, History, NodeName, Plan, Report, Request, RunEvent, SpecArguments, Status, StepId,
};
use crate::run::deadline::TimeLimit;

/// A spec and the connections to its nodes. It is a trait, so that tests can run commands and `watch` with fakes.
pub trait Cluster {
    fn name(&self) -> &ClusterName;

    /// The text after the name in headings: `simulated`, or `None` for real nodes.
    fn label(&self) -> Option<&'static str>;

    fn spec(&self) -> &Spec;

    /// The spec path and `--state-dir` to append to the commands that hints suggest for this cluster.
    fn arguments(&self) -> &SpecArguments;

    /// The node on which this bricklayer runs, if it uses the spec that is stored there.
    fn own_node(&self) -> Option<&NodeName> {
        None
    }

    fn state_folder(&self) -> &Path;

    /// Replaces the spec. Connections stay open if the new spec has the same nodes and the same transport.
    ///
    /// # Errors
    /// The reason in one sentence. The previous spec remains in use.
    fn replace_spec(&mut self, spec: Spec) -> LocalBoxFuture<'_, Result<(), String>>;

    /// Limits all later plans to the steps for one user request, such as a drain, instead of the whole spec.
    fn request(&mut self, request: Request);

    /// Observes the nodes and makes a plan.
    fn plan<'a>(&'a mut self, allow: &'a Allow) -> LocalBoxFuture<'a, Plan>;

    /// Changes the nodes until they match the spec, or until the run has to end.
    ///
    /// # Errors
    /// The reason in one sentence, if the run could not start.
    fn apply<'a>(&'a mut self, run: ApplyRun<'a>) -> LocalBoxFuture<'a, Result<Report, String>>;

    /// Observes the nodes and returns their state.
    fn status(&mut self) -> LocalBoxFuture<'_, Status>;

    /// Builds the status from the query results cached by the last plan, then discards them. Contacts no node.
    fn take_status(&mut self) -> Status;

    /// Reads past outages from the logs of the nodes.
    fn history(&mut self) -> LocalBoxFuture<'_, History>;

    /// Lets time pass. A simulated cluster skips it.
    fn pause(&self, time: Duration) -> LocalBoxFuture<'_, ()> {
        Box::pin(tokio::time::sleep(time))
    }

    /// Closes the connections.
    fn close(&mut self) -> LocalBoxFuture<'_, ()> {
        Box::pin(std::future::ready(()))
    }
}

/// The permissions, time limits and event callback for one run of the reconcile loop.
pub struct ApplyRun<'a> {
    pub allow: &'a Allow,
    /// The steps that the user has approved. `None` permits every step that `allow` permits.
    pub approval: Option<Approval>,
    /// The steps that must not run again, with the reason.
    pub exhausted: BTreeMap<StepId, String>,
    /// After this time, no more steps start.
    pub timeout: TimeLimit,
    /// How long the run may wait in total while it has no step to run.
    pub max_wait: Duration,
    pub events: &'a mut (dyn FnMut(RunEvent) + Send),
    /// Becomes `true` when the run should end. Steps that are already running end normally.
    pub stop: watch::Receiver<bool>,
}
