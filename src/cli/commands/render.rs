//! `render`: converts a spec to the configuration of another cluster manager.

use std::fs::OpenOptions;
use std::io::{ErrorKind, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

use clap::{Args, ValueEnum};

use crate::cli::cluster::specs::{read, single_spec};
use crate::cli::spec_argument::SpecFileArg;
use crate::cli::{CliError, Exit};
use crate::features::rgmanager::export::{self, RenderedClusterConf};
use crate::import;
use crate::input::{self, InputKind};
use crate::model::secret_masking::MASK;
use crate::model::{SecretError, SecretRef};
use crate::transport::read_secret;
use crate::view::Ui;

/// Convert a spec to the `cluster.conf` of rgmanager
///
/// Everything that rgmanager cannot express is reported. No node is contacted or changed. Passwords are masked, unless
/// you write the result to a file.
#[derive(Debug, Args)]
#[command(after_long_help = "\
Examples:
  bricklayer render --format cluster.conf
  bricklayer render --format cluster.conf --previous old.conf --out new.conf

Exit codes:
  0  The result has everything that the spec has
  1  Error
  2  Warnings show what rgmanager cannot express")]
pub struct RenderArgs {
    /// The configuration format to generate
    #[arg(long, value_name = "FORMAT")]
    format: RenderFormat,
    /// The `cluster.conf` to replace: the new `config_version` is one higher, and nodes and resources keep their ids
    #[arg(long, value_name = "FILE")]
    previous: Option<PathBuf>,
    /// Write the result with its passwords to this new file, which only you can read
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    #[command(flatten)]
    path: SpecFileArg,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum RenderFormat {
    /// The configuration of cman and rgmanager in RHEL 6
    #[value(name = "cluster.conf")]
    ClusterConf,
}

pub fn run(args: &RenderArgs, ui: &mut Ui) -> Result<Exit, CliError> {
    let RenderFormat::ClusterConf = args.format;
    let file = single_spec(ui, &args.path)?;
    let spec = read(ui, &file)?;
    let previous = args.previous.as_ref().map(|path| input::read(path, InputKind::Configuration)).transpose()?;
    let (version, previous) = previous.as_ref().map(import::versioned_cluster_conf).transpose()?.unzip();
    let folder = file.parent().unwrap_or(Path::new(""));
    let secret = |secret: &SecretRef| match &args.out {
        // Fence agents and Pacemaker also remove white space from the end of a secret file.
        Some(_) => read_secret(secret, folder).map(|text| text.trim_end().to_owned()),
        None => Ok(MASK.to_owned()),
    };
    // cman accepts a changed configuration only with a higher version.
    let rendered = export::cluster_conf(&spec, version.unwrap_or(0) + 1, previous.as_ref(), &secret);
    let RenderedClusterConf { text, findings } = rendered.map_err(|error: SecretError| CliError::new(error))?;
    for finding in &findings.0 {
        ui.warning(&format!("{}: {}", finding.path, finding.message));
    }
    match &args.out {
        Some(out) => {
            write_new(out, &text)?;
            ui.message(&format!("wrote {}; check it with `ccs_config_validate -f {}`\n", out.display(), out.display()));
        }
        None => ui.data(&text)?,
    }
    Ok(if findings.0.is_empty() { Exit::Success } else { Exit::Differs })
}

fn write_new(out: &Path, text: &str) -> Result<(), CliError> {
    let file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(out);
    file.and_then(|mut file| file.write_all(text.as_bytes())).map_err(|error| match error.kind() {
        ErrorKind::AlreadyExists => CliError::new(format!("{} already exists", out.display()))
            .hint("choose another name with `--out FILE`, or move the existing file"),
        _ => CliError::new(format!("cannot create {}: {error}", out.display())),
    })
}
