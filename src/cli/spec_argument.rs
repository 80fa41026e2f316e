//! The argument for the spec, which almost all commands have.

use std::ops::Deref;
use std::path::{Path, PathBuf};

use clap::Args;

/// The path of a spec. `-f` is there because users of kubectl type it.
#[derive(Clone, Debug, Args)]
pub struct SpecFileArg {
    /// The spec of the cluster, a folder of specs, or `-` for standard input
    #[arg(value_name = "PATH", default_value = "bricklayer.yaml")]
    path: PathBuf,
    /// The same as PATH
    #[arg(short, long, value_name = "PATH", conflicts_with = "path")]
    file: Option<PathBuf>,
}

impl Deref for SpecFileArg {
    type Target = Path;

    fn deref(&self) -> &Path {
        self.file.as_ref().unwrap_or(&self.path)
    }
}

#[cfg(test)]
impl From<&str> for SpecFileArg {
    fn from(path: &str) -> Self {
        Self { path: path.into(), file: None }
    }
}
