//! `explain`: prints what a key of the spec means.

use clap::Args;
use clap_complete::engine::ArgValueCandidates;

use super::completions;
use crate::cli::{CliError, Exit};
use crate::spec;
use crate::view::{self, Ui};

/// Explain a key of the spec: its type, default and meaning, with an example
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  bricklayer explain
  bricklayer explain volumes
  bricklayer explain services.resources.postgresql")]
pub struct ExplainArgs {
    /// The path of the key. Without it, the top-level keys are listed
    #[arg(value_name = "KEY", default_value = "", hide_default_value = true)]
    #[arg(add = ArgValueCandidates::new(completions::keys))]
    key: String,
}

pub fn run(args: &ExplainArgs, ui: &mut Ui) -> Result<Exit, CliError> {
    let explanation = spec::explain(&args.key).map_err(|error| CliError::new(&error).hint(error.hint))?;
    ui.data(&view::explain::explain(&explanation, ui.data_style()))?;
    Ok(Exit::Success)
}
