//! The program that guards the data on each node. It works while bricklayer is not running. `../README.md` is the map.

mod daemon;
mod error;
mod image;
mod layout;
mod notes;
mod rehearsal;
mod resync;
mod snapshots;
mod system;
mod verify;

use std::fs::File;
use std::process::ExitCode;

use rustix::fs::Mode;

use crate::error::{Kind, Result, fail};
use crate::system::{log, say};

/// bricklayer's build sets it to a checksum of the sources. bricklayer looks for this text in a build that a spec names.
const VERSION: &str = match option_env!("AGENT_VERSION") {
    Some(version) => version,
    None => "unversioned",
};

fn main() -> ExitCode {
    rustix::process::umask(Mode::WGRP | Mode::WOTH);
    let _in_use = hold_version();
    let arguments: Vec<String> = std::env::args_os().skip(1).map(|it| it.to_string_lossy().into_owned()).collect();
    let Err(error) = run(&arguments.iter().map(String::as_str).collect::<Vec<_>>()) else { return ExitCode::SUCCESS };
    if !matches!(error.kind, Kind::Reported(_)) {
        log!("{error}");
    }
    error.exit_status().into()
}

/// An upgrade does not remove the folder of a version that is in use.
fn hold_version() -> Option<File> {
    File::open(std::env::current_exe().ok()?.parent()?).ok().filter(|folder| folder.try_lock_shared().is_ok())
}

fn run(arguments: &[&str]) -> Result<()> {
    match arguments {
        ["lockstep", rest @ ..] => daemon::main(rest),
        ["image", rest @ ..] => image::main(rest),
        ["rehearse", rest @ ..] => rehearsal::main(rest),
        ["resync", rest @ ..] => resync::main(rest),
        ["situation"] => print_situation(),
        ["verify", rest @ ..] => verify::main(rest),
        ["version"] => {
            say!("{VERSION}");
            Ok(())
        }
        _ => fail!("usage: bricklayer-agent lockstep|image|rehearse|situation|verify|version"),
    }
}

/// The notifier describes the cluster on the standard input, as JSON.
fn print_situation() -> Result<()> {
    let invalid = |error| Kind::Other.because(format_args!("the description of the cluster is not valid: {error}"));
    let picture = serde_json::from_reader(std::io::stdin().lock()).map_err(invalid)?;
    say!("{}", serde_json::to_string(&situation::derive(&picture)).map_err(invalid)?);
    Ok(())
}
