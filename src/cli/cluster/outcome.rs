//! Prints the result of a command that changes a cluster, or of its dry run.

use crate::cli::change::ChangeArgs;
use crate::cli::commands::apply::exit_for;
use crate::cli::{CliError, Exit, OutputFormat};
use crate::model::{ChangeOutcome, Plan, Report, Verdict};
use crate::run::cluster::Cluster;
use crate::view::json::Document;
use crate::view::{Ui, apply_report, plan_text};

/// Prints `success` if the request was completed, or else the report of the run. A dry run prints its plan.
pub fn print_result(
    options: &ChangeArgs,
    ui: &mut Ui,
    cluster: &dyn Cluster,
    report: &Report,
    success: &str,
) -> Result<Exit, CliError> {
    if options.dry_run {
        return print_dry_run(options, ui, cluster, &report.left, None);
    }
    if options.output == OutputFormat::Human && report.verdict != Verdict::UpToDate {
        ui.data(&apply_report::report(report, cluster.label(), ui.data_style()))?;
        return Ok(exit_for(report.verdict));
    }
    print_outcome(options, ui, cluster, &ChangeOutcome::of_run(report, success))
}

/// Prints the plan of a dry run. `then` describes the rest of the command, which cannot be planned yet.
pub fn print_dry_run(
    options: &ChangeArgs,
    ui: &mut Ui,
    cluster: &dyn Cluster,
    plan: &Plan,
    then: Option<&str>,
) -> Result<Exit, CliError> {
    let mut outcome = ChangeOutcome::of_plan(plan);
    let then = then.filter(|_| outcome.verdict != Verdict::Blocked);
    if let Some(then) = then {
        outcome.actions.push(then.to_owned());
        outcome = ChangeOutcome { left: outcome.left, ..ChangeOutcome::of_actions(cluster.name(), outcome.actions) };
    }
    if options.output == OutputFormat::Human {
        if !plan.is_empty() {
            ui.data(&plan_text::request(plan, cluster.label(), ui.data_style()))?;
            if outcome.verdict == Verdict::Blocked {
                return Ok(Exit::Blocked);
            }
            ui.data("\n")?;
        }
        if let Some(then) = then {
            ui.data(&apply_report::result(&format!("then: {then}"), ui.data_style()))?;
        }
    }
    print_outcome(options, ui, cluster, &outcome)
}

/// Ends the dry run of a command that has no plan.
pub fn print_actions(
    options: &ChangeArgs,
    ui: &mut Ui,
    cluster: &dyn Cluster,
    actions: Vec<String>,
) -> Result<Exit, CliError> {
    if options.output == OutputFormat::Human {
        for action in &actions {
            ui.data(&apply_report::result(&format!("would {action}"), ui.data_style()))?;
        }
    }
    print_outcome(options, ui, cluster, &ChangeOutcome::of_actions(cluster.name(), actions))
}

/// Prints the message of `outcome`, or all of it as JSON.
pub fn print_outcome(
    options: &ChangeArgs,
    ui: &mut Ui,
    cluster: &dyn Cluster,
    outcome: &ChangeOutcome,
) -> Result<Exit, CliError> {
    if options.output == OutputFormat::Human {
        ui.data(&apply_report::result(&outcome.message, ui.data_style()))?;
    }
    print_if_json(options, ui, cluster, outcome)
}

/// Ends a command that has printed its text for people already.
pub fn print_if_json(
    options: &ChangeArgs,
    ui: &mut Ui,
    cluster: &dyn Cluster,
    outcome: &ChangeOutcome,
) -> Result<Exit, CliError> {
    if options.output == OutputFormat::Json {
        let outcome = ChangeOutcome { dry_run: options.dry_run, ..outcome.clone() };
        ui.data(&Document::new(outcome, cluster.label()).text())?;
    }
    Ok(exit_for(outcome.verdict))
}
