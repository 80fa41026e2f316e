//! `status`: shows the current state of a cluster, or its past outages.

use std::path::Path;
use std::time::Duration;

use clap::{Args, ValueEnum};

use crate::cli::cluster::session::for_each_cluster;
use crate::cli::cluster::specs::{read, refuse_several};
use crate::cli::spec_argument::SpecFileArg;
use crate::cli::{CliError, Exit, GlobalOptions, OutputFormat};
use crate::model::{Allow, Health};
use crate::run::cluster::Cluster;
use crate::view::json::Document;
use crate::view::metrics::{self, ClusterMetrics, ClusterSample, Metrics};
use crate::view::{Ui, outage_history, status, status_summary};

/// How long `--watch` waits between two updates.
const PAUSE: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum StatusOutput {
    /// Readable text
    Human,
    /// One JSON document per spec
    Json,
    /// Metrics in the text format of Prometheus
    Prometheus,
}

/// Show the health of the cluster, and the state of its services, nodes, storage and backups
///
/// With `-v`, it shows all notices, and tables with the details.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  bricklayer status
  bricklayer status -v
  bricklayer status -o json clusters/db.yaml
  bricklayer status --history
  bricklayer status --watch
  bricklayer status -o prometheus clusters/

Exit codes:
  0  The cluster is healthy
  1  Error
  2  The cluster is degraded, or some nodes did not answer")]
pub struct StatusArgs {
    /// The output format
    #[arg(short, long, value_name = "FORMAT", default_value = "human")]
    output: StatusOutput,
    /// Show the outages of the last 30 days instead
    ///
    /// For each lost node, this shows when it was lost, fenced, booted, healed and a member again, and how long its
    /// services were down. The data comes from the logs of the nodes (the journal and the log of the self-heal daemon),
    /// so it also covers times when bricklayer did not run.
    #[arg(long)]
    history: bool,
    /// Show the state again every 2 seconds, until Ctrl-C
    #[arg(short, long, conflicts_with = "history")]
    watch: bool,
    #[command(flatten)]
    path: SpecFileArg,
}

/// Shows the state of the clusters at the path.
pub async fn run(args: &StatusArgs, ui: &mut Ui, global: &GlobalOptions) -> Result<Exit, CliError> {
    let output = match args.output {
        StatusOutput::Human => OutputFormat::Human,
        StatusOutput::Json => OutputFormat::Json,
        StatusOutput::Prometheus => return print_metrics(args, ui, global).await,
    };
    if args.watch {
        refuse_several(&args.path, "--watch")?;
    }
    for_each_cluster(ui, &args.path, global, read, async |ui, cluster| {
        let mut exit = show(args, output, ui, cluster).await?;
        while args.watch && !ui.is_closed() {
            tokio::time::sleep(PAUSE).await;
            exit = show(args, output, ui, cluster).await?;
        }
        Ok(exit)
    })
    .await
}

/// Prints the metrics of all clusters at the path as one document, because each metric may have only one description.
async fn print_metrics(args: &StatusArgs, ui: &mut Ui, global: &GlobalOptions) -> Result<Exit, CliError> {
    if args.history || args.watch {
        return Err(CliError::new("`-o prometheus` cannot be used with `--history` or `--watch`"));
    }
    let (mut specs, mut clusters) = (Vec::new(), Vec::new());
    let read = |ui: &mut Ui, file: &Path| {
        let spec = read(ui, file);
        specs.push((file.to_owned(), spec.is_ok()));
        spec
    };
    let exit = for_each_cluster(ui, &args.path, global, read, async |_, cluster| {
        let plan = cluster.plan(&Allow::default()).await;
        let sample = ClusterSample::new(cluster.take_status(), &plan);
        let exit = exit_for(sample.status.health);
        clusters.push(sample);
        Ok(exit)
    })
    .await?;
    let clusters = clusters.iter().map(|sample: &ClusterSample| {
        let cluster = &sample.status.cluster;
        ClusterMetrics { cluster, observed: Some(sample), reconciles: None }
    });
    ui.data(&metrics::text(&Metrics {
        specs: specs.iter().map(|(file, is_valid)| (file.as_path(), *is_valid)).collect(),
        clusters: clusters.collect(),
        reconcile_durations: None,
    }))?;
    Ok(exit)
}

fn exit_for(health: Health) -> Exit {
    match health {
        Health::Healthy => Exit::Success,
        Health::Degraded | Health::Unknown => Exit::Differs,
    }
}

async fn show(
    args: &StatusArgs,
    output: OutputFormat,
    ui: &mut Ui,
    cluster: &mut dyn Cluster,
) -> Result<Exit, CliError> {
    if args.history {
        return show_history(output, ui, cluster).await;
    }
    let status = cluster.status().await;
    let text = match output {
        OutputFormat::Human if ui.data_style().detail => status::status(&status, cluster.label(), ui.data_style()),
        OutputFormat::Human => status_summary::summary(&status, cluster.label(), cluster.arguments(), ui.data_style()),
        OutputFormat::Json => Document::new(&status, cluster.label()).text(),
    };
    if args.watch { ui.redraw(&text) } else { ui.data(&text) }?;
    Ok(exit_for(status.health))
}

async fn show_history(output: OutputFormat, ui: &mut Ui, cluster: &mut dyn Cluster) -> Result<Exit, CliError> {
    let history = cluster.history().await;
    if !cluster.spec().has_manager() {
        ui.hint("only Pacemaker logs when a node is lost, and this spec does not configure it");
    }
    ui.data(&match output {
        OutputFormat::Human => outage_history::history(&history, cluster.label(), ui.data_style()),
        OutputFormat::Json => Document::new(&history, cluster.label()).text(),
    })?;
    Ok(if history.unreachable_nodes.is_empty() { Exit::Success } else { Exit::Differs })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::cluster::specs::testing::FakeCluster;
    use crate::model::Verdict;
    use crate::view::plan_text::tests::plan_with_every_step_type;
    use crate::view::testing;

    #[tokio::test]
    async fn a_degraded_cluster_and_an_incomplete_history_exit_with_2() {
        let (mut ui, out, _) = testing::ui(None);
        let mut cluster = FakeCluster { plan: plan_with_every_step_type(), verdict: Verdict::UpToDate, runs: 0 };
        let args = StatusArgs { output: StatusOutput::Json, history: false, watch: false, path: "".into() };
        assert_eq!(show(&args, OutputFormat::Json, &mut ui, &mut cluster).await, Ok(Exit::Differs));
        assert!(out.text().contains(r#""health": "degraded""#));
        let args = StatusArgs { history: true, ..args };
        assert_eq!(
            show(&args, OutputFormat::Json, &mut ui, &mut cluster).await,
            Ok(Exit::Differs),
            "one node did not answer"
        );
        assert!(out.text().contains(r#""lostAt": "#));
    }
}
