//! `init`: creates a spec to start from.

use std::fs::OpenOptions;
use std::io::{ErrorKind, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use clap::Args;
use clap::builder::PossibleValuesParser;

use crate::cli::{CliError, Exit};
use crate::model::{ClusterName, Next, SpecArguments};
use crate::spec::{self, templates};
use crate::view::Ui;

/// Create a commented spec to start from
///
/// It describes a replicated volume on a simulated cluster, so you can run `bricklayer apply` right away. Its comments
/// explain what to change for real nodes. A template also has a service, and gets random passwords in files next to
/// it. An existing file is not overwritten.
#[derive(Debug, Args)]
#[command(
    after_long_help = "Examples:\n  bricklayer init\n  bricklayer init clusters/db.yaml\n  bricklayer init --template samba files.yaml"
)]
pub struct InitArgs {
    /// The file to create
    #[arg(value_name = "FILE", default_value = "bricklayer.yaml")]
    file: PathBuf,
    /// Write a spec for two nodes with this kind of service
    #[arg(long, value_name = "NAME", value_parser = PossibleValuesParser::new(templates::names()))]
    template: Option<String>,
}

/// The name of the cluster if the name of the file is not a valid one.
const DEFAULT_NAME: &str = "cluster01";

pub fn run(args: &InitArgs, ui: &mut Ui, state_dir: Option<&Path>) -> Result<Exit, CliError> {
    let file = args.file.display();
    let cluster = cluster_name(&args.file);
    let text =
        args.template.as_ref().and_then(|it| templates::text(it, cluster)).unwrap_or_else(|| spec::starter(cluster));
    if !create(&args.file, &text, 0o666)? {
        return Err(
            CliError::new(format!("{file} already exists")).hint("choose another name, or move the existing file")
        );
    }
    for path in templates::secret_files(&text).map(|name| args.file.with_file_name(name)) {
        if create(&path, &random_password(), 0o600)? {
            ui.message(&format!("created {} with a random secret\n", path.display()));
        }
    }
    let plan = SpecArguments::of(&args.file, state_dir).suggest(Next::Plan);
    ui.message(&format!("created {file}; run {plan} to see what it would create\n"));
    Ok(Exit::Success)
}

/// Returns whether the file is new. It never overwrites one, even if another process creates it at the same time.
fn create(path: &Path, text: &str, mode: u32) -> Result<bool, CliError> {
    let file = OpenOptions::new().write(true).create_new(true).mode(mode).open(path);
    match file.and_then(|mut file| file.write_all(text.as_bytes())) {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == ErrorKind::AlreadyExists => Ok(false),
        Err(error) => Err(CliError::new(format!("cannot create {}: {error}", path.display()))),
    }
}

/// 100 bits, without characters that look alike.
fn random_password() -> String {
    let mut bytes = [0; 20];
    getrandom::fill(&mut bytes).expect("up to 256 bytes never fail (getrandom(2))");
    let letters = bytes.iter().map(|byte| char::from(b"abcdefghijkmnpqrstuvwxyz23456789"[usize::from(byte % 32)]));
    letters.chain(['\n']).collect()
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
        let args = InitArgs { file: folder.path().join("bricklayer.yaml"), template: Some("samba".into()) };
        let password = folder.path().join("ann.password");
        std::fs::write(&password, "mine").unwrap();
        let (mut ui, _, _) = testing::ui(None);
        assert_eq!(run(&args, &mut ui, None), Ok(Exit::Success));
        std::fs::write(&args.file, "mine").unwrap();
        assert!(run(&args, &mut ui, None).is_err());
        assert_eq!([args.file, password].map(|it| std::fs::read_to_string(it).unwrap()), ["mine"; 2]);
    }
}
