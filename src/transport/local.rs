//! Runs commands on this machine, for a cluster whose only node is the machine that runs bricklayer.

use std::os::unix::process::{CommandExt, ExitStatusExt};

use futures::future::{BoxFuture, FutureExt};

use super::batch::{Batch, TimedOutcome};
use super::overload::repeat_late;
use super::shell_process::exchange;
use super::{Transport, logged};
use crate::model::{Command, Failure, Lease, NodeName, Outcome};

/// Runs commands on this machine, as the user that runs bricklayer. Changes need root.
///
/// A shell that has started is never killed, even if its caller no longer waits for it. It ends its commands at their
/// time limits and removes its files, as it does on a node whose connection is lost.
#[derive(Clone, Copy, Debug, Default)]
pub struct Local;

impl Transport for Local {
    fn run<'a>(
        &'a self,
        node: &'a NodeName,
        commands: &'a [Command],
        lease: Option<&'a Lease>,
    ) -> BoxFuture<'a, Vec<Outcome>> {
        async move {
            if commands.is_empty() {
                return Vec::new();
            }
            #[allow(clippy::disallowed_methods)] // only this module may run programs
            let shell = || tokio::process::Command::new("sh");
            let repeat = |late: Vec<_>| async move { run_batch(shell(), &Batch::new(&late, None)).await }.boxed();
            let first = async { run_batch(shell(), &Batch::new(commands, lease)).await };
            logged(node, commands, first.then(|outcomes| repeat_late(commands, outcomes, repeat))).await
        }
        .boxed()
    }

    fn attach<'a>(&'a self, _: &'a NodeName, command: &'a Command, _: bool) -> BoxFuture<'a, Result<u8, Failure>> {
        #[allow(clippy::disallowed_methods)] // only this module may run programs
        let mut program = tokio::process::Command::new(command.program.name());
        program.args(&*command.args);
        run_attached(program).boxed()
    }
}

/// As in a shell, the exit code of a program that a signal has ended is 128 plus its number.
pub(super) async fn run_attached(mut program: tokio::process::Command) -> Result<u8, Failure> {
    let status = program
        .status()
        .await
        .map_err(|error| Failure::Unreachable(format!("the program cannot be started: {error}")))?;
    let code = status.code().or(status.signal().map(|number| 128 + number));
    Ok(code.and_then(|it| it.try_into().ok()).unwrap_or(u8::MAX))
}

/// Replaces this process with `program`, which gets the same arguments. It returns only if that fails.
pub(crate) fn replace_process(program: &str) -> std::io::Error {
    #[allow(clippy::disallowed_methods)] // only this module may run programs
    std::process::Command::new(program).args(std::env::args_os().skip(1)).exec()
}

pub(super) async fn run_batch(shell: tokio::process::Command, batch: &Batch<'_>) -> Vec<TimedOutcome> {
    let reply = match exchange(shell, batch).await {
        Ok(reply) => reply,
        Err(error) => return batch.outcomes(&[], |_| Failure::Unreachable(format!("sh cannot be started: {error}"))),
    };
    let has_started = batch.has_started(&reply.stdout);
    batch.outcomes(&reply.stdout, |command| match reply.status {
        None => Failure::TimedOut(command.deadline),
        Some(_) if has_started => Failure::Lost(reply.error_message()),
        Some(_) => Failure::Unreachable(reply.error_message()),
    })
}
