//! The only way to run commands on nodes.
//!
//! [`Transport`] has three implementations: `Ssh` uses the system's OpenSSH, `Local` runs commands on this machine, and
//! `Simulated` runs fake programs in a simulated cluster, which print what the real ones print. The rest of bricklayer
//! works the same with each of them. `Ssh` and `Local` turn the commands into one program for a real `sh` (see
//! `batch.rs`).

mod attended;
mod batch;
mod from_node;
mod local;
mod overload;
mod quote;
mod relay;
mod shell_process;
mod ssh;

pub(crate) mod scram;
mod secrets;
#[cfg(feature = "simulator")]
pub mod simulated;

use std::time::Duration;

use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::time::{Instant, sleep};
use tracing::Span;
use tracing::field::Empty;

pub use attended::Attended;
pub use from_node::FromNode;
pub use local::Local;
pub(crate) use local::replace_process;
pub(crate) use quote::quoted;
pub use secrets::{WithSecrets, read_secret};
pub(crate) use secrets::{check_secret, read_original, stand_in};
pub use ssh::{Login, Ssh};

use crate::model::{Command, Effect, Failure, Lease, NodeName, Outcome};
use batch::TimedOutcome;

/// Runs commands on nodes.
pub trait Transport: Send + Sync {
    /// Runs `commands` on `node` in one round trip, and returns one outcome for each, in order. Commands that only read
    /// run in parallel. Commands that can change the node run one after another.
    ///
    /// # Guarantees
    /// - It never fails as a whole. A command that could not run has a [`Failure`](crate::model::Failure) as its
    ///   outcome.
    /// - The node ends each command at its time limit, even if the connection is lost.
    /// - A query that an overloaded node ends at that limit can run a second time, with a longer one.
    /// - With a lease, a command that can change the node runs only if the node confirms that the lease is valid.
    /// - If the program for the node arrives incomplete, none of it runs.
    fn run<'a>(
        &'a self,
        node: &'a NodeName,
        commands: &'a [Command],
        lease: Option<&'a Lease>,
    ) -> BoxFuture<'a, Vec<Outcome>>;

    /// Runs one installed program with the standard streams of this process, and without a time limit. Returns its exit
    /// code. With `has_terminal`, it gets one on the node.
    fn attach<'a>(
        &'a self,
        node: &'a NodeName,
        _: &'a Command,
        _has_terminal: bool,
    ) -> BoxFuture<'a, Result<u8, Failure>> {
        Box::pin(std::future::ready(Err(Failure::Unreachable(format!("{node} is simulated, and runs no programs")))))
    }

    /// Closes all connections. Dropping the transport does the same, but a process that exits may not drop it.
    fn close(&self) -> BoxFuture<'_, ()> {
        Box::pin(std::future::ready(()))
    }

    /// The current time, for measuring durations. A simulated cluster skips waiting times, so its time can be ahead of
    /// real time.
    fn now(&self) -> Instant {
        Instant::now()
    }

    /// The current time on the clock by which the nodes let a lease expire.
    fn lease_time(&self) -> Instant {
        self.now()
    }

    /// Sleeps for `pause` while the cluster works by itself, as in a self-heal. A simulated cluster can skip this time.
    fn wait(&self, pause: Duration) -> BoxFuture<'_, ()> {
        sleep(pause).boxed()
    }

    /// The label after the name of the cluster in headings: `simulated`. `None` for real nodes.
    fn label(&self) -> Option<&'static str> {
        None
    }
}

/// Waits for the outcomes of `commands`, and logs each one in a tracing span for its command. The standard input of the
/// commands is never logged.
async fn logged(
    node: &NodeName,
    commands: &[Command],
    outcomes: impl Future<Output = Vec<TimedOutcome>>,
) -> Vec<Outcome> {
    let spans: Vec<Span> = commands.iter().map(|command| span(node, command)).collect();
    let outcomes = outcomes.await;
    for ((command, span), TimedOutcome { outcome, took }) in commands.iter().zip(&spans).zip(&outcomes) {
        if let Some(took) = took {
            span.record("seconds", took.as_secs_f64());
        }
        match outcome {
            Ok(output) => span.record("status", output.status),
            Err(failure) => span.record("failure", tracing::field::display(failure)),
        };
        span.in_scope(|| match command.effect {
            Effect::Reads => tracing::debug!(target: "bricklayer::command", "ended"),
            Effect::Changes => tracing::info!(target: "bricklayer::command", "ended"),
        });
    }
    outcomes.into_iter().map(|timed| timed.outcome).collect()
}

/// The tracing span of a command that is about to run.
fn span(node: &NodeName, command: &Command) -> Span {
    macro_rules! span {
        ($level:ident) => {
            tracing::$level!(
                target: "bricklayer::command",
                "command",
                %node,
                %command,
                status = Empty,
                failure = Empty,
                seconds = Empty
            )
        };
    }
    match command.effect {
        Effect::Reads => span!(debug_span),
        Effect::Changes => span!(info_span),
    }
}
