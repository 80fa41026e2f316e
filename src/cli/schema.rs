//! `schema`: prints the JSON Schemas of the files that bricklayer reads and of the JSON that it prints.

use clap::{Args, ValueEnum};

use super::{CliError, Exit};
use crate::spec;
use crate::view::{Ui, json};

/// Print the JSON Schema of the spec, for completion and checks in editors
///
/// It can also print the schemas of the JSON output. All schemas use draft 2020-12.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:\n  bricklayer schema > cluster.json\n  bricklayer schema plan > plan.json")]
pub struct SchemaArgs {
    /// The format that the schema describes
    #[arg(value_name = "FORMAT", default_value = "cluster")]
    format: SchemaFormat,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum SchemaFormat {
    /// A spec
    Cluster,
    /// The output of `plan -o json`, and the file that `plan --out` writes
    Plan,
    /// The output of `apply -o json`
    Report,
    /// The output of `status -o json`
    Status,
    /// The output of `status --history -o json`
    History,
    /// The output of `service list -o json`
    Services,
    /// The output of `import -o json`
    Import,
    /// The output of `bench -o json`
    Bench,
}

pub fn run(args: &SchemaArgs, ui: &mut Ui) -> Result<Exit, CliError> {
    ui.data(&match args.format {
        SchemaFormat::Cluster => spec::schema(),
        SchemaFormat::Plan => json::plan_schema(),
        SchemaFormat::Report => json::report_schema(),
        SchemaFormat::Status => json::status_schema(),
        SchemaFormat::History => json::history_schema(),
        SchemaFormat::Services => json::services_schema(),
        SchemaFormat::Import => json::import_schema(),
        SchemaFormat::Bench => json::bench_schema(),
    })?;
    Ok(Exit::Success)
}
