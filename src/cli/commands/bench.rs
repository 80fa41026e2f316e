//! `bench`: compares the speed of a service on its volume with that on a local disk.

use std::time::Duration;

use clap::{Args, value_parser};
use clap_complete::engine::ArgValueCandidates;

use super::apply::AllowedRisk;
use super::completions;
use crate::bench::{self, BenchError, BenchEvent, BenchOptions, BenchRunner, BenchSetup};
use crate::cli::change::{ChangeArgs, declined, time_limit};
use crate::cli::cluster::outcome::{print_actions, print_outcome};
use crate::cli::cluster::request::find_by_name;
use crate::cli::cluster::session::{OpenCluster, open};
use crate::cli::cluster::specs::single_spec;
use crate::cli::options::parse_duration;
use crate::cli::{CliError, Exit, GlobalOptions, Interrupt, OutputFormat};
use crate::desired::TransportSpec;
use crate::model::{ChangeOutcome, Effort, Health, Next, NodeName, ServiceName, Status, Verdict, Workload};
use crate::run::cluster::Cluster;
use crate::run::deadline::TimeLimit;
use crate::run::direct::DirectError;
use crate::view::json::Document;
use crate::view::{Paint, Ui, WrappedText, benchmark, count};

/// How long a restart of the service may take.
const RESTART_LIMIT: Duration = Duration::from_secs(600);
/// The time for the runs of a benchmark without options. The rest of five minutes is for observing and cleaning up.
const BUDGET: Duration = Duration::from_secs(240);

/// Measure the speed of a service, and compare it with a local disk
///
/// For a service with PostgreSQL, pgbench runs through the address of the service, and against a temporary server with
/// the same settings on the same node. MariaDB is compared in the same way. For other services, files are written,
/// listed and read, with fio if the node has it.
/// The benchmark uses its own database and folders, and removes them afterwards.
///
/// The service is slower meanwhile, and `apply` and `watch` cannot change its node.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  bricklayer bench db
  bricklayer bench db --size 4GB --time 30s --allow disruptive
  bricklayer bench db --yes -o json > before.json

Exit codes:
  0  The benchmark is complete
  1  Error
  2  The benchmark was declined or interrupted")]
#[command(mut_arg("timeout", time_limit("none", "Interrupt the benchmark after this time, and remove its data")))]
pub struct BenchArgs {
    /// The service to measure
    #[arg(value_name = "SERVICE", add = ArgValueCandidates::new(completions::services))]
    service: String,
    /// The size of the data, such as `500MB`. By default up to 150MB, or 256MB without a database
    #[arg(long, value_name = "SIZE", value_parser = parse_size)]
    size: Option<u64>,
    /// How often to run each workload. By default three times, or less often to end within five minutes
    #[arg(long, value_name = "N", value_parser = value_parser!(u16).range(1..))]
    runs: Option<u16>,
    /// How long pgbench runs each time. After a restart, it runs twice as long. By default 5s
    #[arg(long, value_name = "TIME", value_parser = parse_seconds)]
    time: Option<u64>,
    /// The number of pgbench's clients
    #[arg(long, value_name = "N", default_value = "8", value_parser = value_parser!(u16).range(1..))]
    clients: u16,
    /// With `disruptive`, restart a database service in each run, and measure its speed after that
    #[arg(long, value_name = "RISKS", value_delimiter = ',', hide_possible_values = true)]
    allow: Vec<AllowedRisk>,
    /// Only remove the data of a benchmark that was killed or lost its node
    #[arg(long, conflicts_with_all = ["size", "runs", "time", "clients", "allow"])]
    clean: bool,
    #[command(flatten)]
    options: ChangeArgs,
}

/// Parses a size such as `500MB` or `4GB` into MiB. As in PostgreSQL, all units are binary.
fn parse_size(text: &str) -> Result<u64, &'static str> {
    let (number, unit) = text.split_at(text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len()));
    match (number.parse::<u32>(), unit.trim().to_ascii_lowercase().as_str()) {
        (Ok(number @ 1..), "m" | "mb" | "mib") => Ok(number.into()),
        (Ok(number @ 1..), "g" | "gb" | "gib") => Ok(u64::from(number) * 1024),
        _ => Err("expected a size such as `500MB` or `4GB`"),
    }
}

fn parse_seconds(text: &str) -> Result<u64, String> {
    match parse_duration(text)?.as_secs() {
        seconds @ 1..=3600 => Ok(seconds),
        _ => Err("expected a duration between `1s` and `1h`".to_owned()),
    }
}

pub async fn run(args: &BenchArgs, ui: &mut Ui, global: &GlobalOptions) -> Result<Exit, CliError> {
    let interrupt = Interrupt::listen()?;
    let file = single_spec(ui, &args.options.path)?;
    let mut cluster = open(ui, &file, global)?;
    let service = find_by_name("service", &args.service, cluster.spec().services.keys())?.clone();
    if cluster.spec().transport == TransportSpec::Simulated {
        return Err(CliError::new("a simulated cluster stores no data, so its speed cannot be measured")
            .hint("use real nodes; `docs/lab.md` shows how to run them on one machine"));
    }
    let status = cluster.status().await;
    let command = BenchCommand { args, cluster: &cluster, service: &service, status, interrupt };
    let exit = if args.clean { command.clean(ui).await } else { command.measure(ui).await };
    cluster.close().await;
    exit
}

struct BenchCommand<'a> {
    args: &'a BenchArgs,
    cluster: &'a OpenCluster,
    service: &'a ServiceName,
    status: Status,
    interrupt: Interrupt,
}

impl BenchCommand<'_> {
    async fn measure(&self, ui: &mut Ui) -> Result<Exit, CliError> {
        let setup = self.setup().await.map_err(|error| self.explain(&error))?;
        announce(ui, &setup);
        let options = &self.args.options;
        if options.dry_run {
            let restarts = setup.workloads.contains(&Workload::ReadAfterRestart);
            let verb = if restarts { "measure and restart" } else { "measure" };
            let action = format!("{verb} service {} on {}, with {} MiB", self.service, setup.node, setup.size_mib);
            return print_actions(options, ui, self.cluster, vec![action]);
        }
        if !options.confirm(ui, "Start the benchmark?", "add `--yes` to start it without a prompt")? {
            return Ok(declined(ui));
        }
        self.interrupt.stop_after(options.timeout.duration());
        let _until_clean = self.interrupt.defer();
        let journal = self.cluster.journal()?;
        let reconciler = self.cluster.reconciler(&journal, TimeLimit::Fixed(RESTART_LIMIT), self.interrupt.stop());
        let runner = BenchRunner::start(&reconciler, &setup.node, &setup.testbed).await;
        let mut runner = runner.map_err(|error| self.explain(&error))?;
        let mut progress = |BenchEvent { run, side, workload, rate }| {
            ui.message(&benchmark::progress((run, setup.effort.runs), side, workload, rate));
        };
        let result = runner.run(&setup, &mut progress).await;
        let cleaned = runner.finish().await;
        ui.message("\n");
        let exit = match (result, self.args.options.output) {
            (Ok(result), OutputFormat::Json) => {
                ui.data(&Document::new(&result, None).text()).map(|()| Exit::Success)?
            }
            (Ok(result), OutputFormat::Human) => {
                ui.data(&benchmark::benchmark(&result, ui.data_style())).map(|()| Exit::Success)?
            }
            (Err(error @ BenchError::Interrupted), _) => {
                ui.message(&format!("{error}\n"));
                Exit::Differs
            }
            (Err(error), _) => self.explain(&error).print(ui),
        };
        cleaned.map(|()| exit).map_err(|error| self.not_cleaned(&error))
    }

    async fn setup(&self) -> Result<BenchSetup, BenchError> {
        let BenchArgs { size, runs, time, clients, ref allow, .. } = *self.args;
        let effort = Effort { runs: runs.unwrap_or(3), clients, seconds: time.unwrap_or(5) };
        let budget = (runs.is_none() && size.is_none() && time.is_none()).then_some(BUDGET);
        let options =
            BenchOptions { size_mib: size, effort, budget, may_restart: allow.contains(&AllowedRisk::Disruptive) };
        let node = self.owner()?;
        if self.status.health != Health::Healthy {
            return Err(BenchError::NotHealthy);
        }
        self.cluster.query(|cx| BenchSetup::new(cx, self.service, node, options)).await
    }

    fn owner(&self) -> Result<&NodeName, BenchError> {
        let mut services = self.status.manager.iter().flat_map(|manager| &manager.services);
        let owner = services.find(|service| service.name == *self.service).and_then(|it| it.owner.as_deref());
        let node = self.cluster.spec().nodes.keys().find(|node| Some(node.as_str()) == owner);
        node.ok_or_else(|| BenchError::NotRunning(self.service.clone()))
    }

    /// Removes leftover benchmark data from every node that may run the service. After a failover, the local files are
    /// on the old node, and the database is on the new one.
    async fn clean(&self, ui: &mut Ui) -> Result<Exit, CliError> {
        let (spec, options) = (self.cluster.spec(), &self.args.options);
        let nodes = spec.eligible_nodes(&spec.services[self.service]);
        if options.dry_run {
            let actions = nodes.iter().map(|node| format!("remove any data of a benchmark from {node}"));
            return print_actions(options, ui, self.cluster, actions.collect());
        }
        let (journal, deadline) = (self.cluster.journal()?, tokio::time::Instant::now() + options.timeout.duration());
        let reconciler = self.cluster.reconciler(&journal, TimeLimit::Fixed(RESTART_LIMIT), self.interrupt.stop());
        let mut result = self.owner().map(drop);
        for node in nodes {
            let clean_node = async {
                let testbed = self.cluster.query(|cx| bench::testbed(cx, self.service, node)).await?;
                BenchRunner::start(&reconciler, node, &testbed).await?.finish().await
            };
            let Ok(cleaned) = tokio::time::timeout_at(deadline, clean_node).await else {
                let message = "not finished yet; run the same command again";
                let outcome = ChangeOutcome::new(&spec.cluster, Verdict::Unfinished, message);
                return print_outcome(options, ui, self.cluster, &outcome);
            };
            result = result.and(cleaned);
        }
        result.map_err(|error| self.not_cleaned(&error))?;
        let message = format!("no data of a benchmark is left for service {}", self.service);
        print_outcome(options, ui, self.cluster, &ChangeOutcome::new(&spec.cluster, Verdict::UpToDate, message))
    }

    fn explain(&self, error: &BenchError) -> CliError {
        let hint = match error {
            BenchError::TooLarge { fits: Some(size), .. } => format!("use `--size {size}MB`"),
            BenchError::TooLarge { resource, .. } => format!("free some {resource}"),
            BenchError::Command(DirectError::Lease(_)) => "try again when that run has ended".to_owned(),
            BenchError::TooManyClients(free @ 2..) => format!("use `--clients {}`", free / 2),
            BenchError::Restart(..) => {
                format!(
                    "run {} to bring the service back to its desired state",
                    self.cluster.arguments().suggest(Next::Apply)
                )
            }
            BenchError::NotHealthy | BenchError::NotRunning(_) | BenchError::Unknown(_) => {
                format!("{} shows the reason", self.cluster.arguments().suggest(Next::Status))
            }
            _ => return CliError::new(error),
        };
        CliError::new(error).hint(hint)
    }

    fn not_cleaned(&self, error: &BenchError) -> CliError {
        let command = self.cluster.arguments().command(format_args!("bench --clean {}", self.service));
        CliError::new(format!("data of the benchmark may be left: {error}")).hint(format!("run `{command}` later"))
    }
}

/// Prints what the benchmark will do to the service.
fn announce(ui: &mut Ui, setup: &BenchSetup) {
    let BenchSetup { service, node, volume, size_mib, effort, testbed, .. } = setup;
    let (runs, parent) = (count(effort.runs.into(), "run"), &testbed.capacity.parent);
    let load = format!(
        "{runs} of {} will slow down service {service} on {node}. Each writes up to {size_mib} MiB to volume {volume} \
         and to {parent}/bricklayer-bench.",
        testbed.tool()
    );
    let restarts = setup.workloads.contains(&Workload::ReadAfterRestart);
    let mut page = WrappedText::new(ui.message_style());
    let restart = if restarts { "Each also restarts the service." } else { "" };
    // The lab loads 8 MiB per second.
    let is_long = testbed.server.is_some() && *size_mib > 2048;
    let duration = if is_long { "That can take an hour or more; `--size` makes it shorter." } else { "" };
    page.paragraph(0, 0, &[(Paint::Plain, &load), (Paint::Warn, duration), (Paint::Warn, restart)]);
    ui.message(&page.finish());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_size_needs_a_unit() {
        assert_eq!(["150MB", "2g", "1 GiB"].map(parse_size), [Ok(150), Ok(2048), Ok(1024)]);
        for wrong in ["150", "0MB", "1.5GB", "GB", "99999999999GB"] {
            assert!(parse_size(wrong).is_err(), "{wrong}");
        }
    }
}
