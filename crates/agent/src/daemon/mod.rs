//! The lockstep daemon of one volume, and its resource agent. `README.md` lists its parts.

mod actions;
mod checkpoint;
mod clean_stop;
mod client;
mod cluster;
mod commands;
mod disk;
mod facts;
mod generation;
mod guests;
mod helper;
mod host;
mod mount;
mod names;
mod node;
mod pace;
mod repairs;
mod rounds;
mod setup;
mod state;
mod stored;
mod system_disk;
#[cfg(test)]
mod tests;
mod workers;

use std::path::Path;

use rustix::fs::Mode;

pub use self::mount::VolumeMount;
use self::setup::Setup;
use crate::error::{Kind, Result};
use crate::system::{log, mounts};

const USAGE: &str = "\
usage: lockstep run VOLUME NODE HOST PEER PEER_HOST FIRST MOUNT_POINT
       lockstep recover|accept-older|remove|stopped|starting VOLUME";

pub fn main(arguments: &[&str]) -> Result<()> {
    if let ["agent", action] = arguments {
        return mount::resource_agent(action);
    }
    rustix::process::umask(Mode::RWXG | Mode::RWXO);
    match *arguments {
        ["run", volume, node, host, peer, peer_host, first, mount_point] => rounds::run(Setup {
            volume: volume.to_owned(),
            node: node.to_owned(),
            host: host.to_owned(),
            peer: peer.to_owned(),
            peer_host: peer_host.to_owned(),
            is_first: first == "true",
            mount_point: mounts::resolve(Path::new(mount_point)),
        }),
        ["recover", volume] => commands::recover(volume),
        ["accept-older", volume] => commands::accept_older(&crate::notes::Notes::of(volume)),
        ["remove", volume] => commands::remove(volume),
        ["stopped", volume] => clean_stop::mark(volume),
        ["starting", volume] => clean_stop::use_markers(volume),
        // The daemon starts these.
        ["helper"] => helper::serve(),
        ["reopen", mount_point] => client::programs::reopen_files(Path::new(mount_point)),
        ["watch-clock", volume] => checkpoint::become_watcher(volume),
        _ => {
            log!("{USAGE}");
            Err(Kind::Reported(2).because(USAGE))
        }
    }
}
