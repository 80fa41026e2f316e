//! One-time requests, such as `service relocate` and `node drain`: how they are run and reported.

use std::path::Path;
use std::time::Duration;

use clap::Args;

use super::session::open;
use super::specs::single_spec;
use crate::cli::commands::apply::{apply_with_progress, exit_for, parse_duration};
use crate::cli::spec_argument::SpecFileArg;
use crate::cli::{CliError, Exit, GlobalOptions, Interrupt};
use crate::model::{Allow, Report, Request, Risk, Verdict, did_you_mean};
use crate::run::cluster::Cluster;
use crate::run::procedure::Procedure;
use crate::view::{RunView, StepStream, Ui, apply_report};

/// The command-line options shared by one-time commands such as `node drain` and `volume heal`.
#[derive(Debug, Args)]
pub struct RequestArgs {
    /// End the run after this time, also if a command still runs
    #[arg(long, value_name = "TIME", default_value = "10m", value_parser = parse_duration)]
    pub timeout: Duration,
    #[command(flatten)]
    pub path: SpecFileArg,
}

/// Opens the cluster of the only spec at `path`, runs `command` for it, and closes its connections.
pub async fn with_cluster(
    ui: &mut Ui,
    path: &Path,
    global: &GlobalOptions,
    command: impl AsyncFnOnce(&mut Ui, &mut dyn Cluster, &Interrupt) -> Result<Exit, CliError>,
) -> Result<Exit, CliError> {
    let file = single_spec(ui, path)?;
    let interrupt = Interrupt::listen()?;
    let mut cluster = open(ui, &file, global)?;
    let exit = command(ui, &mut cluster, &interrupt).await;
    cluster.close().await;
    exit
}

/// Runs the steps for `request`. The user has asked for the interruption that the request causes, so it needs no
/// `--allow`.
pub async fn run_request(
    request: Request,
    timeout: Duration,
    ui: &mut Ui,
    cluster: &mut dyn Cluster,
    interrupt: &Interrupt,
) -> Result<Report, CliError> {
    let risks = match request {
        // The user has confirmed the data loss by typing the name of the node, or with `--allow`.
        Request::ConfirmOff(_) | Request::Recover(..) | Request::Replace(_) | Request::Backup(_) => {
            [Risk::Disruptive, Risk::Destructive].into()
        }
        _ => [Risk::Disruptive].into(),
    };
    cluster.request(request);
    let progress = RunView::on(ui, StepStream::Messages);
    apply_with_progress(timeout, (ui, progress), cluster, (&Allow(risks), None), interrupt).await
}

/// Runs the requests of a procedure until one is not completed, and returns the last report. `follow_up` can add a
/// request that depends on the result of a run.
pub async fn run_procedure(
    procedure: &mut Procedure,
    mut follow_up: impl FnMut(&Request, &Report) -> Option<Request>,
    timeout: Duration,
    (ui, cluster): (&mut Ui, &mut dyn Cluster),
    interrupt: &Interrupt,
) -> Result<Option<Report>, CliError> {
    let mut last: Option<Report> = None;
    loop {
        let Some(request) = procedure.left().next().cloned() else { return Ok(last) };
        let report = run_request(request.clone(), timeout, ui, cluster, interrupt).await?;
        if let Some(next) = follow_up(&request, &report) {
            procedure.append(next).map_err(CliError::new)?;
        }
        if report.verdict != Verdict::UpToDate {
            return Ok(Some(report));
        }
        procedure.complete_first().map_err(CliError::new)?;
        last = Some(report);
    }
}

/// Prints `success` if the request was completed, or else the report of the run.
pub fn print_result(ui: &mut Ui, cluster: &dyn Cluster, report: &Report, success: &str) -> Result<Exit, CliError> {
    let text = match report.verdict {
        Verdict::UpToDate => apply_report::result(success, ui.data_style()),
        _ => apply_report::report(report, cluster.label(), ui.data_style()),
    };
    ui.data(&text)?;
    Ok(exit_for(report.verdict))
}

/// Finds the object with the name that the user has typed. `kind` is its type in error messages: `node`.
pub fn find_by_name<'a, N: std::borrow::Borrow<str>>(
    kind: &str,
    typed: &str,
    mut names: impl Iterator<Item = &'a N> + Clone,
) -> Result<&'a N, CliError> {
    let all: Vec<&str> = names.clone().map(std::borrow::Borrow::borrow).collect();
    let available = match all.len() {
        0 => format!("the spec has no {kind}s"),
        _ => format!("the spec has {}", all.join(", ")),
    };
    names.find(|name| (*name).borrow() == typed).ok_or_else(|| {
        let hint = did_you_mean(typed, all.iter().copied(), available);
        CliError::new(format!("there is no {kind} `{typed}` in the spec")).hint(hint)
    })
}
