//! The commands for a person who works without Pacemaker.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use signal_hook::consts::SIGINT;

use super::check::{checker, record_check, replay_log};
use super::claim::{self, Holder};
use super::filesystem::end_claim;
use super::places::Places;
use super::service::ServiceMount;
use super::session::{with_device, with_sharded_volume};
use super::{exit_with, header, record};
use crate::error::{Kind, Result, fail};
use crate::system::commands::{Run, user_program};
use crate::system::files;
use crate::system::time::seconds;

pub fn mount(volume: &str, directory: &str) -> Result<()> {
    let mount = ServiceMount::new(volume, directory, "", false);
    if mount.is_present()? {
        fail!("the image on volume {volume} is mounted on this node already");
    }
    // Ctrl-C must not leave half a mount.
    let is_interrupted = Arc::new(AtomicBool::new(false));
    signal_hook::flag::register(SIGINT, Arc::clone(&is_interrupted))?;
    let mut outcome = mount.start(Holder::Hand, false);
    if is_interrupted.load(Ordering::Relaxed) {
        outcome = Err(Kind::Other.because("the mount was interrupted"));
    }
    if outcome.is_err() {
        mount.stop()?;
    }
    outcome
}

pub fn unmount(volume: &str) -> Result<()> {
    let mount = ServiceMount::new(volume, "/", "", false);
    if mount.places.claim_note().exists() && !mount.is_by_hand() {
        fail!("Pacemaker has mounted the image on volume {volume}: disable the service instead");
    }
    mount.stop()
}

pub fn release(volume: &str) -> Result<()> {
    let places = Places::of_job(volume);
    with_sharded_volume(&places, || {
        let _lock = claim::lock_disk(&places, seconds(0))?;
        header::change(&places, |header| header.claim = header.claim.take().map(claim::abandoned))
    })
}

/// Without options for a repair, it only checks. If the log cannot be replayed, the program explains what else to do.
pub fn check(volume: &str, repair_options: Option<&[&str]>) -> Result<()> {
    let places = Places::of_job(volume);
    let repair = || {
        let root = places.run.join("files");
        files::make_folder(&root)?;
        match replay_log(&places, &root) {
            Err(error) if !matches!(error.kind, Kind::Other | Kind::Unmountable) => return Err(error),
            _ => {}
        }
        let (name, options) = checker(header::read(&places)?.filesystem(), repair_options.is_some());
        let status =
            user_program(name).args(options).args(repair_options.unwrap_or_default()).arg(&places.device).call()?;
        // Any other failure shows nothing about the file system.
        if status == 0 || (status == 1 && repair_options.is_none()) {
            record_check(&places, status == 0)?;
        }
        if status == 0 {
            record::forget_failed_mount(volume)?;
        }
        end_claim(&places, false)?;
        Ok(status)
    };
    exit_with(with_sharded_volume(&places, || with_device(&places, repair))?)
}
