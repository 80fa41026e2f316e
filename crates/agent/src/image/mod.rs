//! Creates, mounts and grows the image on a volume, and moves files in and out (docs/images.md). `README.md` describes
//! the command line.

mod agent;
pub mod btrfs;
mod btrfs_extents;
mod check;
mod claim;
mod client;
mod copy;
pub mod corruption;
mod crash;
mod create;
pub mod extents;
mod filesystem;
pub mod graph;
pub mod header;
mod io_errors;
mod jobs;
pub mod loop_device;
mod manual;
mod moves;
mod outline;
pub mod places;
mod record;
mod reserve;
pub mod server;
mod service;
pub mod session;
mod xfs;

use std::path::Path;

use self::jobs::Task;
use self::places::Places;
use crate::error::{Kind, Result};
use crate::layout::key_blocks::find_damage;
use crate::snapshots;
use crate::system::commands::{Run, user_program};
use crate::system::{log, say};

/// Units and users start this module by that launcher.
const PROGRAM: &str = "/usr/local/lib/bricklayer/image";
const USAGE: &str = "\
usage: image mount VOLUME DIRECTORY   mount the image without Pacemaker
       image unmount VOLUME
       image release VOLUME           forget the node that has last mounted it
       image check|repair VOLUME      check or repair the file system, while nothing has it mounted";

pub fn main(arguments: &[&str]) -> Result<()> {
    if let ["job" | "run" | "release" | "check" | "repair", _, ..] = arguments {
        session::hide_mounts()?;
    }
    match *arguments {
        ["agent", ref rest @ ..] => agent::run(rest.first().unwrap_or(&"")),
        ["outline", ..] => outline::update_all(),
        [_, "", ..] => usage(),
        ["files", volume, ref groups @ ..] => extents::print_files(volume, groups),
        ["damage", brick, ..] => {
            if let Some(block) = find_damage(Path::new(brick)) {
                say!("{}", block.name);
            }
            Ok(())
        }
        ["start", volume, ref task @ ..] => jobs::start(volume, task),
        ["job", volume, ref task @ ..] => Task::parse(task).map_or_else(usage, |task| jobs::run(volume, &task)),
        ["run", volume, program, ref words @ ..] => run_inside(volume, program, words),
        ["mount", volume, directory] => manual::mount(volume, directory),
        ["unmount", volume, ..] => manual::unmount(volume),
        ["release", volume, ..] => manual::release(volume),
        ["check", volume, ..] => manual::check(volume, None),
        ["repair", volume, ref options @ ..] => manual::check(volume, Some(options)),
        [snapshots::COMMAND, volume, ref rest @ ..] => snapshots::main(volume, rest),
        [server::COMMAND, volume, image, guard, run] => {
            guard.parse().map_or_else(|_| usage(), |it| server::serve(volume, image, it, run))
        }
        [io_errors::SYNC_COMMAND, volume] => io_errors::sync_unless_running(&Places::of_service(volume)),
        _ => usage(),
    }
}

fn usage() -> Result<()> {
    log!("{USAGE}");
    exit_with(2)
}

/// For a status whose reason is already printed.
fn exit_with(status: u8) -> Result<()> {
    if status == 0 { Ok(()) } else { Err(Kind::Reported(status).because(format_args!("exit status {status}"))) }
}

/// A failure of the command is no failure of the file system.
fn run_inside(volume: &str, program: &str, words: &[&str]) -> Result<()> {
    let run = |_: &Places, root: &Path| user_program(program).args(words).env("BRICKLAYER_IMAGE", root).call();
    exit_with(session::with_files(volume, run)?)
}
