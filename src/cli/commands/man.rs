//! `man`: generates the manual pages, for packages.

use std::path::PathBuf;

use clap::{Args, Command};
use clap_mangen::Man;

use crate::cli::{CliError, Exit};
use crate::view::Ui;

/// Print the manual page, or write the pages of all commands to a folder
#[derive(Debug, Args)]
#[command(after_long_help = "Examples:\n  bricklayer man | man -l -\n  bricklayer man --out /usr/share/man/man1")]
pub struct ManArgs {
    /// Write one page per command to this folder
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
}

pub fn run(args: &ManArgs, ui: &mut Ui, command: Command) -> Result<Exit, CliError> {
    if let Some(folder) = &args.out {
        return match clap_mangen::generate_to(command, folder) {
            Ok(()) => Ok(Exit::Success),
            Err(error) => Err(CliError::new(format!("cannot write the manual pages to {}: {error}", folder.display()))),
        };
    }
    let mut page = Vec::new();
    Man::new(command).render(&mut page)?;
    ui.data(&String::from_utf8_lossy(&page))?;
    Ok(Exit::Success)
}
