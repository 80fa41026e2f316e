//! `validate`: checks specs without contacting any node.

use std::path::{Path, PathBuf};

use clap::Args;

use crate::cli::cluster::secret_checks;
use crate::cli::cluster::specs::{self, refuse_duplicate};
use crate::cli::{CliError, Exit, OutputFormat, on_node};
use crate::model::Severity;
use crate::spec::{self, LoadedSpec};
use crate::view::{Ui, diagnostics};

/// Check specs, and show all errors and warnings at once
///
/// This does not contact any node.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  bricklayer validate
  bricklayer validate -o json clusters/

Exit codes:
  0  All specs are valid. They can have warnings.
  1  At least one spec has errors")]
pub struct ValidateArgs {
    /// The output format
    #[arg(short, long, value_name = "FORMAT", default_value = "human")]
    output: OutputFormat,
    /// Specs, folders of specs, or `-` for standard input
    #[arg(value_name = "PATH", default_value = "bricklayer.yaml")]
    paths: Vec<PathBuf>,
    /// The same as PATH
    #[arg(short, long, value_name = "PATH", conflicts_with = "paths")]
    file: Vec<PathBuf>,
}

pub fn run(args: &ValidateArgs, ui: &mut Ui) -> Result<Exit, CliError> {
    let mut exit = Exit::Success;
    let mut loaded = Vec::new();
    for path in if args.file.is_empty() { &args.paths } else { &args.file } {
        let files = specs::files(ui, on_node::or_own_spec(path)).map_err(|error| exit = error.print(ui));
        for file in files.unwrap_or_default() {
            match load(&file) {
                Ok(file) => loaded.push(file),
                Err(error) => exit = error.print(ui),
            }
        }
    }
    let mut defined = Vec::new();
    for LoadedSpec { spec, source, .. } in &loaded {
        let Some(spec) = spec else { continue };
        let file = PathBuf::from(&source.name);
        if let Err(error) = refuse_duplicate(&file, &spec.cluster, &defined) {
            exit = error.print(ui);
        }
        defined.push((file, spec.cluster.clone()));
    }
    let files: Vec<_> = loaded.iter().map(|file| (&file.source, file.findings.as_slice())).collect();
    match args.output {
        OutputFormat::Json => ui.data(&format!("{}\n", diagnostics::json(&files)))?,
        OutputFormat::Human if files.is_empty() => {}
        OutputFormat::Human => {
            let colour = ui.data_style().colour;
            for (source, findings) in &files {
                ui.data(&diagnostics::human(source, findings, colour))?;
            }
            ui.data(&format!("{}\n", diagnostics::summary(&files)))?;
        }
    }
    let has_errors = |file: &LoadedSpec| file.findings.iter().any(|found| found.finding.severity != Severity::Warning);
    Ok(if loaded.iter().any(has_errors) { Exit::Error } else { exit })
}

fn load(file: &Path) -> Result<LoadedSpec, CliError> {
    let mut loaded = spec::load(file)?;
    // A spec is often validated where its secrets are not available.
    secret_checks::check(&mut loaded, file, Severity::Warning);
    Ok(loaded)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::view::testing;

    #[test]
    fn all_specs_are_checked_even_if_one_is_missing() {
        let folder = tempfile::tempdir().unwrap();
        let [good, bad] = ["good.yaml", "bad.yaml"].map(|name| folder.path().join(name));
        std::fs::write(&good, spec::three_nodes("good")).unwrap();
        std::fs::write(&bad, "apiVersion: bricklayer/v1\n").unwrap();
        let validate = |paths: Vec<PathBuf>| {
            let (mut ui, out, err) = testing::ui(None);
            let exit = run(&ValidateArgs { output: OutputFormat::Human, paths, file: vec![] }, &mut ui);
            (exit.unwrap(), out.text(), err.text())
        };
        assert_eq!(validate(vec![good.clone()]).0, Exit::Success);
        let (exit, out, err) = validate(vec![folder.path().join("none.yaml"), good, bad]);
        assert_eq!(exit, Exit::Error);
        assert!(out.contains("bad.yaml") && err.contains("none.yaml"), "{out}{err}");
        std::fs::write(folder.path().join("twin.yaml"), spec::three_nodes("good")).unwrap();
        let (exit, _, err) = validate(vec![folder.path().to_owned()]);
        // The position of the line breaks depends on the path of the temporary folder.
        let err = err.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(exit == Exit::Error && err.contains("cluster good is also defined in"), "{err}");
    }
}
