//! `notify test`: has each node send a message to each channel.

use clap::{Args, Subcommand};

use crate::cli::change::ChangeArgs;
use crate::cli::cluster::outcome::{print_actions, print_outcome};
use crate::cli::cluster::session::{OpenCluster, open};
use crate::cli::cluster::specs::single_spec;
use crate::cli::{CliError, Exit, GlobalOptions, Interrupt};
use crate::desired::TransportSpec;
use crate::features::notify::{program, state};
use crate::model::{ChangeOutcome, Done, Failed, Next, NodeName, Sentence, StepId, Verdict};
use crate::run::cluster::Cluster;
use crate::run::direct::DirectCommands;
use crate::view::{Ui, apply_report};

const STEP: &str = "notify/test";

/// Test the notifications that the nodes send
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  bricklayer notify test clusters/db.yaml")]
pub struct NotifyArgs {
    #[command(subcommand)]
    command: NotifyCommand,
}

#[derive(Debug, Subcommand)]
enum NotifyCommand {
    /// Send a message from each node to each channel
    ///
    /// Exits with 1 if a node does not answer, or a server does not accept its message.
    Test(ChangeArgs),
}

pub async fn run(args: &NotifyArgs, ui: &mut Ui, global: &GlobalOptions) -> Result<Exit, CliError> {
    let NotifyCommand::Test(options) = &args.command;
    let file = single_spec(ui, &options.path)?;
    let mut cluster = open(ui, &file, global)?;
    let exit = test(options, ui, &cluster).await;
    cluster.close().await;
    exit
}

async fn test(options: &ChangeArgs, ui: &mut Ui, cluster: &OpenCluster) -> Result<Exit, CliError> {
    let nodes = || cluster.spec().nodes.keys();
    if cluster.spec().notify.is_empty() {
        return Err(CliError::new("the spec has no channel").hint("`bricklayer explain notify` shows an example"));
    }
    if let Some(node) = cluster.query(|cx| nodes().find(|node| state::is_outdated(cx, node))).await {
        let error = CliError::new(format!("the channels on {node} differ from the spec"));
        return Err(error.hint(format!("run {} first", cluster.arguments().suggest(Next::Apply))));
    }
    if options.dry_run {
        let actions = nodes().map(|node| format!("send a message from {node} to each channel"));
        return print_actions(options, ui, cluster, actions.collect());
    }
    let (journal, interrupt) = (cluster.journal()?, Interrupt::listen()?);
    let reconciler = cluster.reconciler(&journal, options.timeout, interrupt.stop());
    let deadline = reconciler.transport.now() + options.timeout.duration();
    let success = if cluster.spec().transport == TransportSpec::Simulated {
        "simulated nodes send no messages, so none will arrive"
    } else {
        "all servers have accepted the messages; check that they have arrived"
    };
    let mut outcome = ChangeOutcome::new(cluster.name(), Verdict::UpToDate, success);
    for node in nodes() {
        let start = reconciler.transport.now();
        if *reconciler.stop.borrow() || start >= deadline {
            (outcome.verdict, outcome.message) = (Verdict::Unfinished, format!("{node} was not tested"));
            break;
        }
        let mut commands = DirectCommands::new(&reconciler, STEP);
        let results = send(&mut commands, node).await;
        let took = reconciler.transport.now() - start;
        commands.release().await;
        for (route, failure) in results.unwrap_or_else(|error| vec![(node.to_string(), Some(error))]) {
            let line = format!("{route}: {}", failure.as_deref().unwrap_or("accepted"));
            options.show(ui, &apply_report::result(&line, ui.data_style()))?;
            let (id, summary) = (StepId(STEP.to_owned()), Sentence::new(route));
            match failure {
                None => outcome.done.push(Done { id, summary, node: node.clone(), took, adopted: None }),
                Some(why) => outcome.failed.push(Failed { id, summary, why }),
            }
        }
    }
    if !outcome.failed.is_empty() {
        let routes: Vec<String> = outcome.failed.iter().map(|it| it.summary.to_string()).collect();
        (outcome.verdict, outcome.message) =
            (Verdict::Failed, format!("the test has failed for {}", routes.join(", ")));
    }
    print_outcome(options, ui, cluster, &outcome)
}

/// Returns the route of each message, and why it has failed.
async fn send(commands: &mut DirectCommands<'_>, node: &NodeName) -> Result<Vec<(String, Option<String>)>, String> {
    let output = commands.run(node, &program::test()).await?;
    let results = program::read_test(&output).map_err(|error| error.to_string())?;
    Ok(results.into_iter().map(|(channel, failure)| (format!("{node} to {channel}"), failure)).collect())
}
