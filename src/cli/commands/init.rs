//! `init`: creates a spec to start from.

use std::fs::OpenOptions;
use std::io::{ErrorKind, Write};
use std::path::{Path, PathBuf};

use clap::Args;

use crate::cli::{CliError, Exit};
use crate::model::{ClusterName, Next, SpecArguments};
use crate::spec;
use crate::view::Ui;

/// Create a commented spec to start from
///
/// It describes a replicated volume on a simulated cluster, so you can run `bricklayer apply` right away. Its comments
/// explain what to change for real nodes. An existing file is not overwritten.
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:\n  bricklayer init\n  bricklayer init clusters/db.yaml")]
pub struct InitArgs {
    /// The file to create
    #[arg(value_name = "FILE", default_value = "bricklayer.yaml")]
    file: PathBuf,
}

/// The name of the cluster if the name of the file is not a valid one.
const DEFAULT_NAME: &str = "cluster01";

pub fn run(args: &InitArgs, ui: &mut Ui, state_dir: Option<&Path>) -> Result<Exit, CliError> {
    let file = args.file.display();
    // `create_new` never overwrites a file, even if another process creates it at the same time.
    let written = OpenOptions::new()
        .write(true)
        .create_new(true)
        .open(&args.file)
        .and_then(|mut to| to.write_all(spec::starter(cluster_name(&args.file)).as_bytes()));
    match written {
        Ok(()) => {
            let arguments = SpecArguments::of(&args.file, state_dir);
            let next = format!("run {} to see what it would create", arguments.suggest(Next::Plan));
            ui.message(&format!("created {file}; {next}\n"));
            Ok(Exit::Success)
        }
        Err(error) if error.kind() == ErrorKind::AlreadyExists => {
            Err(CliError::new(format!("{file} already exists")).hint("choose another name, or move the existing file"))
        }
        Err(error) => Err(CliError::new(format!("cannot create {file}: {error}"))),
    }
}

/// The name of the cluster in a new spec: `db` for `clusters/db.yaml`.
fn cluster_name(file: &Path) -> &str {
    let stem = file.file_stem().and_then(|stem| stem.to_str()).filter(|stem| *stem != "bricklayer");
    stem.filter(|stem| ClusterName::new(*stem).is_ok()).unwrap_or(DEFAULT_NAME)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::view::testing;

    #[test]
    fn the_cluster_is_named_after_the_file_if_that_is_a_valid_name() {
        let names = ["bricklayer.yaml", "clusters/db.yaml", "a b.yaml", "/"].map(|file| cluster_name(Path::new(file)));
        assert_eq!(names, ["cluster01", "db", "cluster01", "cluster01"]);
    }

    #[test]
    fn an_existing_file_is_not_overwritten() {
        let folder = tempfile::tempdir().unwrap();
        let args = InitArgs { file: folder.path().join("bricklayer.yaml") };
        let (mut ui, _, _) = testing::ui(None);
        assert_eq!(run(&args, &mut ui, None), Ok(Exit::Success));
        std::fs::write(&args.file, "mine").unwrap();
        assert!(run(&args, &mut ui, None).is_err());
        assert_eq!(std::fs::read_to_string(&args.file).unwrap(), "mine");
    }
}
