//! The boundary between the actions of the daemon and the machine. Tests record the effects, and make each one fail.

use std::net::IpAddr;
use std::time::Duration;

use super::client::firewall::{Firewall, Rules};
use super::client::{Client, sockets};
use super::cluster::fencing;
use super::pace::Pace;
use super::setup::Setup;
use super::state::State;
use super::stored::{Stored, StoredFile};
use super::workers::{Purpose, Workers};
use crate::error::Result;
use crate::notes::{Note, Notes};
use crate::system::time;

#[derive(Clone, Debug)]
pub enum Effect<'a> {
    SaveState(&'a State),
    Store(StoredFile, &'a str),
    Remove(StoredFile),
    LoadFirewall(&'a Rules),
    /// It succeeds only if every client has confirmed the count of the state.
    ConfigureClient(&'a State),
    /// Fails the client's pending requests to the bricks at these addresses.
    CloseConnections(&'a [IpAddr]),
    /// If the service ran on a node that has lost power, this node's bricks would keep its locks until TCP gives up.
    ReleaseLocksOf(&'a [IpAddr]),
    /// Stops the programs, and waits until the client is idle.
    Pause,
    /// Lets the client and its programs go on, without the second brick.
    Unpause,
    /// Does so once the client uses both bricks, and has its files open on both.
    Resume,
    Permit(&'a str),
    Work(&'a Purpose),
    FinishHealer,
    StopHealer,
    /// Ends the repair and the job.
    StopWorkers,
    Fence,
}

pub trait Host {
    fn apply(&mut self, effect: Effect<'_>) -> Result<()>;
    fn has(&self, file: StoredFile) -> bool;
    fn has_job(&self) -> bool;
    fn uptime(&self) -> Duration;
    fn unix_time(&self) -> u64;
    /// See [`Pace::scale`].
    fn scale(&self, limit: Duration) -> Duration;
}

pub struct Linux {
    peer: String,
    notes: Notes,
    pub pace: Pace,
    pub stored: Stored,
    pub client: Client,
    pub firewall: Firewall,
    pub workers: Workers,
}

impl Linux {
    pub fn new(setup: &Setup) -> Self {
        let notes = Notes::of(&setup.volume);
        Self {
            peer: setup.peer.clone(),
            pace: Pace::new(notes.clone()),
            stored: Stored::of(&setup.volume),
            client: Client::new(setup, notes.clone()),
            firewall: Firewall::new(&setup.volume),
            workers: Workers::new(setup.clone(), notes.clone()),
            notes,
        }
    }
}

impl Host for Linux {
    fn apply(&mut self, effect: Effect<'_>) -> Result<()> {
        let (client, pace) = (&self.client, &self.pace);
        pace.beat();
        match effect {
            Effect::SaveState(state) => return self.notes.write(Note::State, state),
            Effect::Store(file, text) => return self.stored.write(file, text),
            Effect::Remove(file) => return self.stored.remove(file).map(drop),
            Effect::LoadFirewall(rules) => return self.firewall.load(rules),
            Effect::ConfigureClient(state) => return client.configure(state, pace),
            Effect::Pause => return client.pause(pace),
            Effect::Unpause => return client.unpause(),
            Effect::Resume => return client.resume(pace),
            Effect::Permit(request) => return self.notes.write(Note::Granted, request),
            Effect::Work(purpose) => return self.workers.work(purpose),
            Effect::FinishHealer => return self.workers.finish_healer(pace),
            Effect::StopHealer => return self.workers.stop_healer(pace),
            Effect::Fence => return fencing::fence(&self.peer),
            Effect::CloseConnections(addresses) => client.close_connections(addresses),
            Effect::ReleaseLocksOf(addresses) => sockets::close_accepted(&client.bricks(), addresses),
            Effect::StopWorkers => {
                self.workers.stop_repairer(pace);
                // A job that is killed sends no further request, even if it still waits for a disk.
                _ = self.workers.cancel_job();
            }
        }
        Ok(())
    }

    fn has(&self, file: StoredFile) -> bool {
        self.stored.has(file)
    }

    fn has_job(&self) -> bool {
        self.workers.has_job()
    }

    fn uptime(&self) -> Duration {
        time::uptime()
    }

    fn unix_time(&self) -> u64 {
        time::unix_time()
    }

    fn scale(&self, limit: Duration) -> Duration {
        self.pace.scale(limit)
    }
}
