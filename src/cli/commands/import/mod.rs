//! `import`: creates a spec from the configuration of an existing cluster.

pub(super) mod live;
mod output;
mod stored;

use std::path::{Path, PathBuf};

use clap::Args;

use crate::cli::cluster::specs::show_errors;
use crate::cli::{CliError, Exit, OutputFormat};
use crate::desired::{Spec, SshSpec};
use crate::import::{self, Draft, ImportError, SecretFiles};
use crate::input::{self, InputKind};
use crate::model::{ImportReport, Next, SpecArguments};
use crate::spec;
use crate::view::{self, Ui};

/// Create a spec from the configuration of an existing cluster
///
/// With `--live`, it reads the configuration of a running cluster with Pacemaker or volumes, and changes nothing. One
/// host is enough. Instead, you can give it saved output of `cibadmin -Q` and `gluster volume info --xml`, or the
/// `cluster.conf` of rgmanager. The report lists everything that will differ, and what the spec cannot express.
///
/// If bricklayer already manages the cluster, `--live` gets the spec that its nodes store, also while a node is off.
///
/// Passwords are written to files that only you can read, in a folder next to the spec.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  bricklayer import --live root@db1
  bricklayer import cib.xml volumes.xml
  bricklayer import cluster.conf
  bricklayer import cluster.conf --out clusters/db.yaml

Exit codes:
  0  The spec has everything as it was
  1  Error. No file was written
  2  The report lists what was changed, dropped or left unmanaged")]
pub struct ImportArgs {
    /// The spec to create. An existing file is not overwritten
    #[arg(long, value_name = "FILE", default_value = "bricklayer.yaml")]
    out: PathBuf,
    /// The output format
    #[arg(short, long, value_name = "FORMAT", default_value = "human")]
    output: OutputFormat,
    /// Read the configuration of the running cluster that this host belongs to. The others are tried if it does not
    /// answer
    #[arg(long, value_name = "HOST", num_args = 1.., conflicts_with = "sources")]
    live: Vec<String>,
    /// The private key for `--live`, instead of the one in your SSH configuration
    #[arg(long, value_name = "FILE", requires = "live")]
    identity_file: Option<PathBuf>,
    /// The file with the host keys for `--live`, instead of the one in your SSH configuration
    #[arg(long, value_name = "FILE", requires = "live")]
    known_hosts: Option<PathBuf>,
    /// The files with the configuration, or `-` for standard input
    #[arg(value_name = "SOURCE", required_unless_present = "live")]
    sources: Vec<PathBuf>,
}

pub async fn run(args: &ImportArgs, ui: &mut Ui, state_dir: Option<&Path>) -> Result<Exit, CliError> {
    output::refuse_existing(&args.out)?;
    let login = login(&args.live, [&args.identity_file, &args.known_hosts])?;
    if let Some(cluster) = stored::StoredCluster::find(&args.live, &login).await? {
        return cluster.import(args, ui, state_dir).await;
    }
    let secrets = SecretFiles::new(output::secrets_folder(&args.out));
    let draft = if args.live.is_empty() {
        let sources = args.sources.iter().map(|path| input::read(path, InputKind::Configuration));
        import::from_files(&sources.collect::<Result<Vec<_>, _>>()?, secrets)?
    } else {
        live::import(&args.live, login, secrets).await?
    };
    finish(draft, args, ui)
}

/// How to log in to the nodes, for this command and for the spec that it writes.
pub(super) fn login(
    hosts: &[String],
    [identity_file, known_hosts]: [&Option<PathBuf>; 2],
) -> Result<SshSpec, CliError> {
    let absolute = |path: &Option<PathBuf>| path.as_ref().map(std::path::absolute).transpose();
    let invalid = |error| CliError::new(format!("cannot find the folder of a file: {error}"));
    let user = hosts.first().and_then(|host| host.rsplit_once('@')).map(|(user, _)| user.to_owned());
    let identity_file = absolute(identity_file).map_err(invalid)?;
    let known_hosts = absolute(known_hosts).map_err(invalid)?;
    Ok(SshSpec { user, identity_file, known_hosts, ..SshSpec::default() })
}

/// Writes the spec and its passwords, and prints the report.
fn finish(draft: Draft, args: &ImportArgs, ui: &mut Ui) -> Result<Exit, CliError> {
    let text = spec::write(&draft.spec, &draft.comments);
    check(&draft, &args.out, &text, ui)?;
    let secrets = output::create(&args.out, &text, &draft.secrets)?;
    let Draft { spec, is_adoption, elements, suggestions, .. } = draft;
    let report = ImportReport { spec: args.out.display().to_string(), secrets, elements, suggestions };
    let exit = if report.is_complete() { Exit::Success } else { Exit::Differs };
    match args.output {
        OutputFormat::Json => ui.data(&view::import_report::json(report))?,
        OutputFormat::Human => {
            if is_adoption {
                ui.data(&found(&spec))?;
            }
            ui.data(&view::import_report::text(&report, ui.data_style()))?;
            ui.hint(&format!(
                "run {} to see what to check in the spec",
                SpecArguments::of(&args.out, None).suggest(Next::Validate)
            ));
        }
    }
    Ok(exit)
}

/// The first line of the report: how many objects the spec has.
fn found(spec: &Spec) -> String {
    let objects = [
        view::count(spec.nodes.len(), "node"),
        view::count(spec.volumes.len(), "volume"),
        view::count(spec.mounts.len(), "mount"),
        view::count(spec.fence_devices.len(), "fence device"),
        view::count(spec.services.len(), "service"),
    ];
    format!("found {}\n", objects.join(", "))
}

/// Checks that the generated YAML `text` is a valid spec, and parses back to exactly the imported `draft`.
fn check(draft: &Draft, out: &Path, text: &str, ui: &mut Ui) -> Result<(), CliError> {
    let loaded = spec::from_bytes(&out.display().to_string(), text.as_bytes().to_vec());
    if loaded.spec.as_ref() == Some(&draft.spec) {
        return Ok(());
    }
    show_errors(ui, &loaded.source, loaded.findings);
    Err(CliError::new("the configuration does not give a valid spec, so nothing was written"))
}

impl From<ImportError> for CliError {
    fn from(error: ImportError) -> Self {
        let message = Self::new(&error);
        if error.hint.is_empty() { message } else { message.hint(error.hint) }
    }
}
