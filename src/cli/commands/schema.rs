//! `schema`: prints the JSON Schemas of the files that bricklayer reads and of the JSON that it prints.

use clap::{Args, ValueEnum};

use crate::cli::{CliError, Exit};
use crate::spec;
use crate::view::Ui;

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
    /// The output of dry runs, and of commands such as `node drain`, with `-o json`
    Outcome,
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
    /// The output of `drill -o json`
    Drill,
    /// The output of `backup list -o json`
    Backups,
    /// The output of `backup files -o json`
    BackupFiles,
    /// The output of the other commands below `backup`, with `-o json`
    BackupOutcome,
    /// The output of `snapshot list -o json`
    Snapshots,
    /// The output of `file history -o json`
    FileHistory,
    /// The output of `volume verify -o json`
    Verify,
    /// The output of `spec history -o json`
    Versions,
}

pub fn run(args: &SchemaArgs, ui: &mut Ui) -> Result<Exit, CliError> {
    ui.data(match args.format {
        SchemaFormat::Cluster => spec::SCHEMA,
        SchemaFormat::Plan => include_str!("../../../schemas/plan.json"),
        SchemaFormat::Report => include_str!("../../../schemas/report.json"),
        SchemaFormat::Outcome => include_str!("../../../schemas/outcome.json"),
        SchemaFormat::Status => include_str!("../../../schemas/status.json"),
        SchemaFormat::History => include_str!("../../../schemas/history.json"),
        SchemaFormat::Services => include_str!("../../../schemas/services.json"),
        SchemaFormat::Import => include_str!("../../../schemas/import.json"),
        SchemaFormat::Bench => include_str!("../../../schemas/bench.json"),
        SchemaFormat::Drill => include_str!("../../../schemas/drill.json"),
        SchemaFormat::Backups => include_str!("../../../schemas/backups.json"),
        SchemaFormat::BackupFiles => include_str!("../../../schemas/backup-files.json"),
        SchemaFormat::BackupOutcome => include_str!("../../../schemas/backup-outcome.json"),
        SchemaFormat::Snapshots => include_str!("../../../schemas/snapshots.json"),
        SchemaFormat::FileHistory => include_str!("../../../schemas/file-history.json"),
        SchemaFormat::Verify => include_str!("../../../schemas/verify.json"),
        SchemaFormat::Versions => include_str!("../../../schemas/versions.json"),
    })?;
    Ok(Exit::Success)
}
