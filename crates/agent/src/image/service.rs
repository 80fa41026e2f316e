//! The actions of the resource agent, and the same for a person who works without Pacemaker.

use std::path::PathBuf;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::{env, fs, thread};

use rustix::io::Errno;

use super::check::check_before_use;
use super::claim::Holder;
use super::crash::announce_failure;
use super::filesystem::{end_claim, mount_files, require_root, take_image, unmount_files};
use super::io_errors::{has_failed_so_far, sync_in_the_end};
use super::places::Places;
use super::server::{Guard, Server};
use super::{client, corruption, exit_with, header, loop_device, outline, record};
use crate::daemon::VolumeMount;
use crate::error::{Outcome, Result, fail};
use crate::layout::header::{Claimant, ImageState};
use crate::notes::{Note, Notes};
use crate::snapshots::keeper;
use crate::system::time::seconds;
use crate::system::{calls, files, log, mounts, processes};

const NOT_RUNNING: u8 = 7;

pub struct ServiceMount {
    pub places: Places,
    /// Where the file system in the image is mounted.
    root: PathBuf,
    options: String,
    /// Mounts the volume below the image, if that is in lockstep.
    lockstep: Option<VolumeMount>,
}

impl ServiceMount {
    pub fn new(volume: &str, directory: &str, options: &str, in_lockstep: bool) -> Self {
        let places = Places::of_service(volume);
        let root = mounts::resolve(&env::current_dir().unwrap_or_default().join(directory));
        let options: Vec<_> = [options].into_iter().chain(client::OPTIONS).filter(|it| !it.is_empty()).collect();
        let options = options.join(",");
        let lockstep = in_lockstep.then(|| VolumeMount {
            volume: volume.to_owned(),
            directory: places.sharded(),
            options: options.clone(),
        });
        Self { places, root, options, lockstep }
    }

    pub fn is_present(&self) -> Result<bool> {
        let places = &self.places;
        Ok(loop_device::is_attached(places)? || !places.mounts().is_empty() || mounts::is_mounted(&places.sharded()))
    }

    pub fn is_by_hand(&self) -> bool {
        files::read_text(self.places.claim_note()).starts_with(&Claimant::Hand.to_string())
    }

    fn is_mounted(&self) -> bool {
        self.places.mount_points().contains(&self.root)
    }

    pub fn start(&self, holder: Holder<'_>, wsync: bool) -> Result<()> {
        if self.is_present()? {
            if self.is_mounted() && !self.is_by_hand() {
                return Ok(());
            }
            self.take_down()?;
            // The start of lockstep also removes what its stop has left.
            _ = self.lockstep.as_ref().map(VolumeMount::stop);
        }
        match self.lockstep {
            Some(_) => record::report_start(&self.places.volume, || self.mount(holder, wsync)),
            None => self.mount(holder, wsync),
        }
    }

    fn mount(&self, holder: Holder<'_>, wsync: bool) -> Result<()> {
        let (places, volume, is_service) = (&self.places, &self.places.volume, matches!(holder, Holder::Service));
        files::make_folder(places.sharded())?;
        protect_clients();
        match &self.lockstep {
            Some(lockstep) => lockstep.start()?,
            None => client::mount_volume(places, &self.options)?,
        }
        let Some(found) = header::read(places).unless(&[Errno::IO])? else {
            fail!(Unmountable: "the header of the image on volume {volume} is unreadable");
        };
        // Only the CIB shows whether the plain files have changed since both sides were equal.
        if found.state != ImageState::Live && (found.equal_at.is_empty() || !is_service) {
            fail!(Refused: "the image on volume {volume} does not have the files of the service");
        }
        drop(take_image(places, holder, if self.lockstep.is_some() { Guard::Daemon } else { Guard::Locks })?);
        let needs_check = header::try_change(places, |header| {
            (header.state, header.equal_at) = (ImageState::Live, String::new());
            Ok(header.needs_check)
        })?;
        if needs_check {
            check_before_use(places, &self.root, is_service)?;
        }
        files::make_folder(&self.root)?;
        _ = corruption::forget_tree_errors(places);
        mount_files(places, &self.root, wsync)?;
        require_root(places, &self.root)?;
        loop_device::tune(places)?;
        self.keep_snapshots();
        Ok(())
    }

    /// `status` reports missing snapshots, which are no reason for a restart.
    fn keep_snapshots(&self) {
        if mounts::is_mounted(&self.places.top()) {
            _ = keeper::start_unless_running(&self.places);
        }
    }

    pub fn monitor(&self) -> Result<()> {
        let monitor_volume = || self.lockstep.as_ref().map_or(Ok(()), VolumeMount::monitor);
        let root = self.root.display();
        if !self.is_present()? {
            // A probe also gives the lockstep daemon the name of the resource.
            monitor_volume()?;
            return exit_with(NOT_RUNNING);
        }
        if !self.is_mounted() {
            fail!("the image is not mounted on {root}");
        }
        // No other node could take its claim over.
        if self.is_by_hand() {
            fail!("the image was mounted on {root} without Pacemaker");
        }
        Server::kill_if_hung(&self.places);
        // The next monitor tries again, and a restart would repair nothing.
        _ = corruption::start_repair_if_due(&self.places);
        if has_failed_so_far(&self.places)? {
            fail!("the file system on {root} has had an I/O error");
        }
        monitor_volume()?;
        // This fails if the client has ended.
        let version = self.places.sharded().join(".meta/version");
        fs::read(&version).at(version)?;
        // A full brick or a file that has just vanished is no reason for a restart.
        _ = outline::update(&self.places, &self.root);
        self.keep_snapshots();
        Ok(())
    }

    /// Works after any failure, because Pacemaker would otherwise fence the node.
    pub fn stop(&self) -> Result<()> {
        self.take_down()?;
        self.lockstep.as_ref().map_or(Ok(()), VolumeMount::stop)
    }

    /// All of a stop, except for that of lockstep.
    fn take_down(&self) -> Result<()> {
        let (places, notes) = (&self.places, Notes::of(&self.places.volume));
        let _watch = watch_server(places.clone());
        keeper::dismiss(places)?;
        sync_in_the_end(places)?;
        let is_unmounted = unmount_files(places)?;
        // The server can also have failed during the unmount.
        let mut has_failed = places.failure_note().exists();
        if let Err(error) = self.release(is_unmounted, has_failed) {
            log!("the image will be checked at its next start: {error}");
            if let Ok(claim) = fs::read_to_string(places.claim_note()) {
                announce_failure(places, claim.rsplit(' ').next().unwrap_or_default());
            }
            has_failed = true;
        }
        loop_device::detach(places)?;
        if is_unmounted {
            Server::await_end(places);
        }
        Server::kill(places);
        if has_failed && self.lockstep.is_some() {
            // Pacemaker may have tried to restart a program on the failed file system. The daemon clears that failure.
            _ = notes.set(Note::Disturbed);
        }
        // A start that was killed has left this.
        notes.remove(&[Note::Starting])?;
        files::remove(places.claim_note())?;
        files::remove(places.failure_note())?;
        // Lockstep cannot unmount a volume on which the kernel still has the image open.
        if self.lockstep.is_none() || !is_unmounted {
            client::unmount_volume(&places.sharded())?;
        }
        Ok(())
    }

    fn release(&self, is_unmounted: bool, has_failed: bool) -> Result<()> {
        if !is_unmounted {
            fail!("{} is still in use", self.root.display());
        }
        end_claim(&self.places, has_failed)
    }
}

/// Each step of a stop can wait for the server. The watch ends when the result is dropped.
fn watch_server(places: Places) -> mpsc::Sender<()> {
    let (watch, has_ended) = mpsc::channel();
    thread::spawn(move || {
        while has_ended.recv_timeout(seconds(1)) == Err(RecvTimeoutError::Timeout) {
            Server::kill_if_hung(&places);
        }
    });
    watch
}

/// The kernel needs the client to free memory. So it must not make the client wait for that, or kill it.
///
/// Children inherit both settings. A container may allow neither.
fn protect_clients() {
    _ = calls::become_io_flusher();
    processes::protect_from_oom_killer();
}
