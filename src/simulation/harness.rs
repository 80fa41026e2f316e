//! Runs the real reconcile loop on a simulated cluster, and checks each command that it runs.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::future::Future;
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use futures::future::BoxFuture;
use jiff::Timestamp;
use tokio::sync::watch;
use tokio::time::Instant;

use super::{command_safety, comparison};
use crate::desired::Spec;
use crate::model::{
    AbsPath, Allow, Approval, Command, Effect, Failure, Intent, Lease, NodeBinary, NodeName, Outcome, Output, Program,
    Report, Request, Risk, RunEvent, SecretRef, SpecCopy, Stdin,
};
use crate::run::deadline::TimeLimit;
use crate::run::journal::Journal;
use crate::run::observe::Clock;
use crate::run::reconcile::Reconciler;
use crate::tools::{self, Judgement};
use crate::transport::Transport;
use crate::transport::simulated::{Machine, Simulated};

/// Runs `test` on a paused clock, which jumps ahead whenever all tasks wait.
pub fn with_paused_clock<T>(test: impl Future<Output = T>) -> T {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build();
    runtime.expect("a runtime without threads").block_on(test)
}

/// The record of an executed command that changes the cluster.
#[derive(Clone, Debug)]
pub struct ExecutedChange {
    /// The command and its node, for messages.
    pub description: String,
    /// The command's risk, judged by the cluster's state just before it ran.
    pub risk: Risk,
    /// When the command started and ended on the simulated node.
    pub during: (Instant, Instant),
    /// Why the command should not have been run: it failed, changed nothing, or was unsafe.
    pub problem: Option<String>,
}

/// The changes that bricklayer made in a simulation test, and the safety violations found.
#[derive(Default)]
pub struct CommandLog {
    /// The commands that were run to change simulated nodes, except those for leases.
    pub changes: Vec<ExecutedChange>,
    /// How many commands for leases were run.
    pub lease_commands: usize,
    /// Unsafe commands and cluster states found during the test, which no injected fault can justify.
    pub violations: Vec<String>,
    /// The node and command that the injected fault ([`Interference`]) has selected to fail on every retry.
    rejected: Option<(NodeName, Command)>,
}

/// A transport to a simulated cluster that records and checks all changing commands.
pub struct RecordingTransport<'a> {
    pub sim: &'a Simulated,
    spec: &'a Spec,
    interference: Interference,
    before_batch: Option<&'a (dyn Fn() + Sync)>,
    log: Mutex<CommandLog>,
    /// The computer from which the commands come.
    pub copy: SpecCopy,
}

/// A fault that a test injects into the transport. Unlike faults of the simulated cluster, it lasts for the whole run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Interference {
    None,
    /// Runs each command that changes a node twice, to test that it is idempotent.
    RunTwice,
    /// Injects a failure into the nth command that changes a node, and into its retries. Lease commands do not count.
    RejectNth(usize),
    /// Injects a permanent failure of this command, only on the first node that runs it.
    RejectOnOneNode(Command),
    /// Injects a permanent failure of this command on all nodes.
    RejectEverywhere(Command),
    /// Corrupts the output of this query on all simulated nodes, so that it cannot be parsed.
    GarbleReplies(Command),
    /// Delays the reply to each batch of queries.
    DelayReplies(Duration),
}

impl<'a> RecordingTransport<'a> {
    pub fn new(sim: &'a Simulated, spec: &'a Spec) -> Self {
        Self { sim, spec, interference: Interference::None, before_batch: None, log: Mutex::default(), copy: laptop() }
    }

    pub fn with_interference(self, interference: Interference) -> Self {
        Self { interference, ..self }
    }

    /// Calls `action` before each batch of commands.
    pub fn before_each_batch(self, action: &'a (dyn Fn() + Sync)) -> Self {
        Self { before_batch: Some(action), ..self }
    }

    pub fn log(&self) -> MutexGuard<'_, CommandLog> {
        self.log.lock().expect("no thread panics while it holds the lock")
    }

    fn rejects(&self, node: &NodeName, command: &Command) -> bool {
        let mut log = self.log();
        let is_target = match &self.interference {
            Interference::RejectNth(number) => log.changes.len() == *number,
            Interference::RejectOnOneNode(rejected) => rejected == command,
            Interference::RejectEverywhere(rejected) => return rejected == command,
            Interference::None
            | Interference::RunTwice
            | Interference::GarbleReplies(_)
            | Interference::DelayReplies(_) => false,
        };
        if log.rejected.is_none() && is_target {
            log.rejected = Some((node.clone(), command.clone()));
        }
        log.rejected.as_ref().is_some_and(|rejected| *rejected == (node.clone(), command.clone()))
    }

    async fn run_queries(&self, node: &NodeName, queries: &[Command], lease: Option<&Lease>) -> Vec<Outcome> {
        let reads_secret = |query: &Command| query.stdin.text().is_none();
        let with_secrets: Cow<'_, [Command]> =
            if queries.iter().any(reads_secret) { queries.iter().map(with_secret).collect() } else { queries.into() };
        let mut outcomes = self.sim.run(node, &with_secrets, lease).await;
        if let Interference::DelayReplies(delay) = self.interference {
            tokio::time::sleep(delay).await;
        }
        if let Interference::GarbleReplies(garbled) = &self.interference {
            let garbled = queries.iter().zip(&mut outcomes).filter(|(query, _)| *query == garbled);
            for output in garbled.filter_map(|(_, outcome)| outcome.as_mut().ok()) {
                *output = Output { status: 70, stdout: "?".to_owned(), stderr: "the test garbled this".to_owned() };
            }
        }
        outcomes
    }

    /// Fills the standard input of a command that reads a secret or a file of another node.
    fn with_stdin(&self, command: &Command) -> Result<Command, Failure> {
        let (node, program, paths) = match &command.stdin {
            Stdin::FileOf { node, path } => (node, "base64", std::slice::from_ref(path)),
            Stdin::FilesOf { node, paths } => (node, "cat", &paths[..]),
            _ => return Ok(with_secret(command)),
        };
        if !self.sim.world().nodes[&Machine::from(node)].is_on() {
            return Err(Failure::Unreachable("connection timed out".to_owned()));
        }
        let file = self.sim.by_hand(&node.into(), program, &paths.iter().map(AbsPath::as_str).collect::<Vec<_>>());
        Ok(command.clone().with_input(file.stdout))
    }

    async fn run_one(&self, node: &NodeName, command: &Command, lease: Option<&Lease>) -> Outcome {
        let run = async |command: &Command| self.sim.run(node, std::slice::from_ref(command), lease).await.remove(0);
        if command.effect == Effect::Reads {
            return run(command).await;
        }
        if command.program.name() == "lease" {
            self.log().lease_commands += 1;
            return run(command).await;
        }
        if self.rejects(node, command) {
            let stderr = "the test rejects this command".to_owned();
            return Ok(Output { status: 1, stdout: String::new(), stderr });
        }
        let complete = match self.with_stdin(command) {
            Ok(complete) => complete,
            Err(failure) => return Err(failure),
        };
        let command = &complete;
        let before = self.sim.world().clone();
        let machine = Machine::from(node);
        let risk = command_safety::risk_of(&before, &machine, command);
        let description = command_safety::describe(&machine, command);
        if let Some(reason) = command_safety::always_wrong(&before, &machine, command) {
            self.log().violations.push(format!("{description}: {reason}"));
        }
        let start = Instant::now();
        let mut outcome = run(command).await;
        if self.interference == Interference::RunTwice {
            outcome = run(command).await;
        }
        if let Some(reason) = command_safety::unsafe_state(&self.sim.world()) {
            self.log().violations.push(format!("after {description}: {reason}"));
        }
        let changed_nothing = || comparison::is_same(&before, &self.sim.world(), self.spec, &machine);
        let failure = match &outcome {
            Err(failure) => Some(failure.to_string()),
            Ok(output) => match tools::judge(command, output) {
                // Pacemaker may start a service between the plan and this command, which runs again later if needed.
                Judgement::Busy(_) if command.program == Program::Script(crate::tools::mount::MAKE_MOUNT_POINT) => {
                    return outcome;
                }
                Judgement::Done => None,
                Judgement::Busy(reason) | Judgement::Refused(reason) | Judgement::RetriesExhausted(reason) => {
                    Some(reason)
                }
            },
        };
        let no_effect = || changed_nothing().then(|| "it changed nothing".to_owned());
        let problem = failure.or_else(|| command_safety::wrong_without_faults(&before, command)).or_else(no_effect);
        self.log().changes.push(ExecutedChange { description, risk, during: (start, Instant::now()), problem });
        outcome
    }
}

impl Transport for RecordingTransport<'_> {
    fn run<'a>(
        &'a self,
        node: &'a NodeName,
        commands: &'a [Command],
        lease: Option<&'a Lease>,
    ) -> BoxFuture<'a, Vec<Outcome>> {
        Box::pin(async move {
            if let Some(before_batch) = self.before_batch {
                before_batch();
            }
            if commands.iter().all(|command| command.effect == Effect::Reads) {
                return self.run_queries(node, commands, lease).await;
            }
            let mut outcomes = Vec::new();
            for command in commands {
                outcomes.push(self.run_one(node, command, lease).await);
            }
            outcomes
        })
    }
}

/// Fills the standard input of a command that reads a secret. The text is made up, but always the same for a secret.
fn with_secret(command: &Command) -> Command {
    let read = |secret: &SecretRef| Ok(format!("contents of {secret}"));
    match &command.stdin {
        Stdin::Spec { version, content } => command.clone().with_input(content.line(version, &read).unwrap()),
        Stdin::SpecChecksum { content } => command.clone().with_input(content.checksum(&read).unwrap()),
        Stdin::Secret(secret) if secret.to_string().contains(".pem") => {
            command.clone().with_input(format!("-BEGIN PRIVATE KEY- -BEGIN CERTIFICATE- of {secret}"))
        }
        Stdin::Secret(secret) => command.clone().with_input(format!("contents of {secret}")),
        Stdin::Concealed { text, secrets, .. } if !secrets.is_empty() => {
            command.clone().with_input(Stdin::with_secret_lines(&text.0, secrets, read).unwrap())
        }
        Stdin::Verifier { password, salt } => {
            let salt = salt.as_deref().unwrap_or("4096:c2FsdA==");
            command.clone().with_input(format!("SCRAM-SHA-256${salt}$contents of {password}"))
        }
        _ => command.clone(),
    }
}

/// An operator's computer that has never seen the cluster.
pub fn laptop() -> SpecCopy {
    SpecCopy { binary: NodeBinary::Simulated, ..SpecCopy::default() }
}

/// The correct time in the simulated cluster, whatever the clocks of its nodes show.
pub struct WorldClock<'a>(pub &'a Simulated);

impl Clock for WorldClock<'_> {
    fn now(&self) -> Timestamp {
        let world = self.0.world();
        let correct_ms = world
            .nodes
            .values()
            .next()
            .map_or(0, |node| world.clock_of(node).saturating_add_signed(-node.clock_offset_ms));
        Timestamp::from_millisecond(i64::try_from(correct_ms).unwrap_or(0)).unwrap_or_default()
    }
}

/// The arguments of one `apply`.
pub struct ApplyOptions<'a> {
    pub spec: &'a Spec,
    /// The risk levels that bricklayer may apply, as given with `--allow`.
    pub allow: &'a Allow,
    /// The name under which the operator takes leases.
    pub owner: &'a str,
    pub limit: Duration,
    /// A request beyond the spec, such as draining a node.
    pub request: Option<Request>,
    /// If set, only the steps that were approved may run.
    pub approval: Option<Approval>,
}

/// Runs `apply` once and passes its events to `on_event`. Returns `None` if the operator crashed.
pub async fn apply(
    transport: &RecordingTransport<'_>,
    options: &ApplyOptions<'_>,
    on_event: impl FnMut(RunEvent),
) -> Option<Report> {
    apply_within(transport, options, TimeLimit::Fixed(options.limit), on_event).await
}

/// Like [`apply`], with `limit` instead of the fixed limit of the options.
pub async fn apply_within(
    transport: &RecordingTransport<'_>,
    options: &ApplyOptions<'_>,
    limit: TimeLimit,
    mut on_event: impl FnMut(RunEvent),
) -> Option<Report> {
    let (stop, stopped) = watch::channel(false);
    let journal = Journal::default();
    let clock = WorldClock(transport.sim);
    let reconciler = Reconciler {
        spec: options.spec,
        transport,
        clock: &clock,
        journal: &journal,
        owner: options.owner.to_owned(),
        is_gone: |_| false,
        seed: 1,
        limit,
        max_wait: Duration::MAX,
        stop: stopped,
    };
    let ApplyOptions { allow, request, approval, .. } = options;
    let intent = Intent {
        allow: (*allow).clone(),
        request: request.clone(),
        approval: approval.clone(),
        copy: transport.copy.clone(),
        ..Intent::default()
    };
    let report = tokio::select! {
        biased;
        () = transport.sim.death() => None,
        report = reconciler.run(intent, &mut on_event) => Some(report),
    };
    drop(stop);
    report.filter(|_| !transport.sim.crashed())
}

/// Applies a spec, or executes a request, with all risks allowed. Returns `None` if the operator crashed.
pub fn run(sim: &Simulated, spec: &Spec, request: Option<Request>) -> Option<Report> {
    run_allowed(sim, spec, request, &Allow::all())
}

/// Applies a spec or executes a request on a simulated cluster like [`run`], but allows only the risk levels in
/// `allow`.
pub fn run_allowed(sim: &Simulated, spec: &Spec, request: Option<Request>, allow: &Allow) -> Option<Report> {
    let options =
        ApplyOptions { spec, allow, owner: "first", limit: Duration::from_secs(600), request, approval: None };
    with_paused_clock(apply(&RecordingTransport::new(sim, spec), &options, |_| ()))
}

impl CommandLog {
    /// How many commands the test recorded: those that change a node, and those for leases.
    pub fn counts(&self) -> (usize, usize) {
        (self.changes.len(), self.lease_commands)
    }

    pub fn risky_changes(&self) -> BTreeSet<(Risk, String)> {
        let risky = self.changes.iter().filter(|change| change.risk > Risk::Safe);
        risky.map(|change| (change.risk, change.description.clone())).collect()
    }

    /// Messages for all safety violations in the test, and for each command that failed, changed nothing or was unsafe.
    pub fn problems(&self) -> Vec<String> {
        let problem = |change: &ExecutedChange| {
            change.problem.as_ref().map(|problem| format!("{}: {problem}", change.description))
        };
        self.violations.iter().cloned().chain(self.changes.iter().filter_map(problem)).collect()
    }

    /// Lists the recorded commands that change a node, one per line, and marks failed, needless or unsafe ones.
    pub fn transcript(&self) -> String {
        self.changes.iter().fold(String::new(), |text, change| {
            let problem = change.problem.as_ref().map(|problem| format!("   # {problem}")).unwrap_or_default();
            format!("{text}  {}{problem}\n", change.description)
        })
    }
}
