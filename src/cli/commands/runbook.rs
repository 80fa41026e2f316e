//! `runbook`: prints the commands for a manual recovery.

use clap::Args;

use crate::cli::cluster::specs::{read, single_spec};
use crate::cli::spec_argument::SpecFileArg;
use crate::cli::{CliError, Exit};
use crate::report;
use crate::view::{Ui, runbook};

/// Print the commands to recover the cluster manually, in case bricklayer itself does not work
///
/// The runbook is generated from the spec alone, without contacting any node. Print it, and keep it where you can read
/// it without a network.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:\n  bricklayer runbook clusters/db.yaml > runbook.md")]
pub struct RunbookArgs {
    #[command(flatten)]
    path: SpecFileArg,
}

pub fn run(args: &RunbookArgs, ui: &mut Ui) -> Result<Exit, CliError> {
    let file = single_spec(ui, &args.path)?;
    let spec = read(ui, &file)?;
    let text = runbook::runbook(&report::runbook(&spec), ui.data_style());
    ui.data(&text)?;
    Ok(Exit::Success)
}
