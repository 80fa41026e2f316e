//! `service logs` and `service exec`: they find the node of a service, and connect the terminal to a program there.

use std::io::IsTerminal;

use clap::Args;
use clap_complete::engine::ArgValueCandidates;

use crate::cli::cluster::request::find_by_name;
use crate::cli::cluster::session::{OpenCluster, open};
use crate::cli::cluster::specs::single_spec;
use crate::cli::commands::completions;
use crate::cli::spec_argument::SpecFileArg;
use crate::cli::{CliError, Exit, GlobalOptions, Interrupt};
use crate::features::containers::access::{self, ContainerAccess};
use crate::model::{Command, Next, NodeName, ServiceName, did_you_mean};
use crate::observed::pacemaker::PacemakerState;
use crate::run::cluster::Cluster;
use crate::view::Ui;

/// Show the logs of a service, from the node that runs it
///
/// For a service that does not run, it shows those of each node.
#[derive(Debug, Args)]
#[command(
    after_long_help = "Examples:\n  bricklayer service logs photos\n  bricklayer service logs photos -c db --follow"
)]
pub(super) struct LogsArgs {
    #[command(flatten)]
    target: ContainerTarget,
    /// How many of the last lines to show
    #[arg(short = 'n', long, value_name = "NUMBER", default_value = "100")]
    lines: u32,
    /// Also show new lines, until Ctrl-C
    #[arg(long)]
    follow: bool,
    /// Show the logs of this node, such as the one that ran the service before a failover
    #[arg(long, value_name = "NODE", add = ArgValueCandidates::new(completions::nodes))]
    node: Option<String>,
}

/// Run a command in a container of a service, on the node that runs it
///
/// The exit code is that of the command. It gets a terminal if bricklayer has one.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  bricklayer service exec photos -c db -- psql -U postgres
  bricklayer service exec photos -c db clusters/office.yaml -- pg_dumpall -U postgres > dump.sql")]
pub(super) struct ExecArgs {
    #[command(flatten)]
    target: ContainerTarget,
    /// Run it as this user, in place of that of the container
    #[arg(short, long, value_name = "USER")]
    user: Option<String>,
    /// The program and its arguments
    #[arg(value_name = "COMMAND", last = true, required = true)]
    words: Vec<String>,
}

#[derive(Debug, Args)]
struct ContainerTarget {
    /// The name of the service
    #[arg(value_name = "NAME", add = ArgValueCandidates::new(completions::services))]
    name: String,
    /// One container of the service; in a Compose file, its key below `services`
    #[arg(short, long, value_name = "CONTAINER")]
    container: Option<String>,
    #[command(flatten)]
    path: SpecFileArg,
}

impl ContainerTarget {
    async fn run(
        &self,
        ui: &mut Ui,
        global: &GlobalOptions,
        command: impl AsyncFnOnce(&mut Ui, &OpenCluster, &ServiceName) -> Result<u8, CliError>,
    ) -> Result<Exit, CliError> {
        let file = single_spec(ui, &self.path)?;
        let mut cluster = open(ui, &file, global)?;
        let service = find_by_name("service", &self.name, cluster.spec().services.keys())?.clone();
        let code = command(ui, &cluster, &service).await;
        cluster.close().await;
        code.map(Exit::OfProgram)
    }

    fn container<'a>(&self, all: &'a [ContainerAccess<'a>]) -> Result<Option<&'a ContainerAccess<'a>>, CliError> {
        self.container.as_ref().map(|name| find_container(all, &self.name, name)).transpose()
    }
}

pub(super) fn find_container<'a>(
    all: &'a [ContainerAccess<'a>],
    service: &str,
    name: &str,
) -> Result<&'a ContainerAccess<'a>, CliError> {
    all.iter().find(|it| it.name == name).ok_or_else(|| {
        let hint = did_you_mean(name, all.iter().map(|it| it.name), choices(all));
        CliError::new(format!("service {service} has no container `{name}`")).hint(hint)
    })
}

fn choices(all: &[ContainerAccess<'_>]) -> String {
    if all.is_empty() {
        return "only the resources `container` and `compose` have containers".to_owned();
    }
    format!("choose with `--container` among {}", all.iter().map(|it| it.name).collect::<Vec<_>>().join(", "))
}

/// The node of the service, and all its nodes that answer.
async fn nodes(cluster: &OpenCluster, service: &ServiceName) -> (Option<NodeName>, Vec<NodeName>) {
    let read = cluster.query(|cx| {
        let mut nodes: Vec<NodeName> =
            cx.spec.eligible_nodes(&cx.spec.services[service]).into_iter().cloned().collect();
        nodes.retain(|node| cx.answers(node));
        let pacemaker = PacemakerState::observed(cx);
        let owner = pacemaker.known().and_then(|it| it.state.owner(service.as_str()));
        (nodes.iter().find(|node| Some(node.as_str()) == owner).cloned(), nodes)
    });
    read.await
}

/// Ctrl-C ends the program, and bricklayer then closes its connections.
async fn attach(cluster: &OpenCluster, node: &NodeName, command: &Command, has_terminal: bool) -> Result<u8, CliError> {
    let interrupt = Interrupt::listen()?;
    let (_deferred, mut stop) = (interrupt.defer(), interrupt.stop());
    tokio::select! {
        code = cluster.attach(node, command, has_terminal) => code,
        _ = stop.changed() => Ok(130),
    }
}

pub(super) async fn logs(args: &LogsArgs, ui: &mut Ui, global: &GlobalOptions) -> Result<Exit, CliError> {
    let show = async |ui: &mut Ui, cluster: &OpenCluster, service: &ServiceName| {
        let all = access::containers(cluster.spec(), service);
        let container = args.target.container(&all)?;
        let nodes = match &args.node {
            Some(node) => vec![find_by_name("node", node, cluster.spec().nodes.keys())?.clone()],
            None => match nodes(cluster, service).await {
                (Some(owner), _) => vec![owner],
                (None, all) if all.is_empty() => {
                    return Err(CliError::new(format!("no node of service {service} answers")));
                }
                (None, all) => all,
            },
        };
        let follows = args.follow && nodes.len() == 1;
        let options: Vec<String> =
            follows.then(|| "--follow".to_owned()).into_iter().chain([format!("--lines={}", args.lines)]).collect();
        let (command, mut code) = (access::logs(cluster.spec(), service, container, &options), 0);
        for node in &nodes {
            if nodes.len() > 1 {
                ui.message(&format!("service {service} does not run; its last lines on {node}:\n"));
            }
            code = code.max(attach(cluster, node, &command, false).await?);
        }
        Ok(code)
    };
    args.target.run(ui, global, show).await
}

pub(super) async fn exec(args: &ExecArgs, ui: &mut Ui, global: &GlobalOptions) -> Result<Exit, CliError> {
    let run = async |ui: &mut Ui, cluster: &OpenCluster, service: &ServiceName| {
        let all = access::containers(cluster.spec(), service);
        let container = args.target.container(&all)?.or(all.first().filter(|_| all.len() == 1)).ok_or_else(|| {
            CliError::new(format!("service {service} has {} containers", all.len())).hint(choices(&all))
        })?;
        let node = nodes(cluster, service).await.0.ok_or_else(|| {
            let hint = format!("run {} to see why", cluster.arguments().suggest(Next::Status));
            CliError::new(format!("service {service} runs on no node that answers")).hint(hint)
        })?;
        // A terminal would change the line ends of a dump.
        let has_terminal = std::io::stdin().is_terminal() && ui.is_data_on_terminal();
        let user = args.user.as_ref().map(|it| format!("--user={it}"));
        let options: Vec<String> = user.into_iter().chain(has_terminal.then(|| "--tty".to_owned())).collect();
        attach(cluster, &node, &container.exec(&options, &args.words), has_terminal).await
    };
    args.target.run(ui, global, run).await
}
