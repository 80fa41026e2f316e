//! One node's part in the protocol: its record, its identity and its state, and the order in which they may change.

use std::net::IpAddr;
use std::time::Duration;

use lockstep::{Current, Holder, Mode, Phase, Record, ReplicaId, Step};
use uuid::Uuid;

use super::checkpoint::Checkpoints;
use super::clean_stop;
use super::client::firewall::Rules;
use super::host::{Effect, Host, Linux};
use super::setup::{Addresses, Setup};
use super::state::{Reach, State};
use super::stored::{Identity, StoredFile};
use crate::error::{Result, fail};
use crate::notes::{Note, Notes};
use crate::system::files;

pub struct Node<H> {
    pub host: H,
    pub setup: Setup,
    pub notes: Notes,
    pub record: Record,
    pub identity: Option<Identity>,
    pub state: State,
    pub addresses: Addresses,
    pub checkpoints: Checkpoints,
    /// Whether the client has missed a brick in the last pause, and may have a wrong port for it.
    pub doubts_ports: bool,
    /// Whether the last epoch has ended because the healer did not get a lock.
    pub was_stuck: bool,
    pub asking_since: Duration,
    pub trim_at: Duration,
}

impl Node<Linux> {
    /// The first call after a boot begins the state, and uses the markers of a clean stop for that.
    pub fn load(setup: Setup) -> Result<Self> {
        let (host, notes) = (Linux::new(&setup), Notes::of(&setup.volume));
        let (record, identity) = (host.stored.record()?, host.stored.identity()?);
        files::make_folder(notes.defects().0)?;
        let state = if notes.has(Note::State) {
            let Some(state) = notes.parse(Note::State) else {
                fail!("{} is damaged", notes.path(Note::State).display())
            };
            state
        } else {
            // Anything can have happened to the bricks while this node was off.
            notes.set(Note::Uninspected)?;
            State::after_boot(identity.as_ref().is_some_and(|it| clean_stop::has_markers(&setup.volume, it)))
        };
        Ok(Self { record, identity, ..Self::new(host, setup, notes, state) })
    }
}

impl<H: Host> Node<H> {
    pub fn new(host: H, setup: Setup, notes: Notes, state: State) -> Self {
        let checkpoints = Checkpoints::new(notes.clone());
        let (record, identity, addresses, asking_since, trim_at) = Default::default();
        let (doubts_ports, was_stuck) = (false, false);
        Self {
            host,
            setup,
            notes,
            record,
            identity,
            state,
            addresses,
            checkpoints,
            doubts_ports,
            was_stuck,
            asking_since,
            trim_at,
        }
    }

    pub fn replica(&self) -> Option<&ReplicaId> {
        self.identity.as_ref().map(|it| &it.replica)
    }

    pub fn counts_as_current(&self) -> bool {
        match &self.record.holder {
            Holder::Only(replica) => self.replica() == Some(replica),
            other => *other == Holder::Both,
        }
    }

    pub fn save_state(&mut self) -> Result<()> {
        self.host.apply(Effect::SaveState(&self.state))
    }

    /// No healer, repair or job may outlive the epoch in which it was started. `since` counts only for a new holder.
    pub fn write_record(&mut self, epoch: u64, holder: Holder, since: Option<u64>, client: Phase) -> Result<()> {
        self.host.apply(Effect::StopHealer)?;
        self.host.apply(Effect::StopWorkers)?;
        self.state.step = Step::Start;
        self.save_state()?;
        self.notes.remove(&[Note::Together])?;
        let mut record = Record { epoch, holder, since: self.record.since };
        if record.holder != self.record.holder {
            record.since = since.unwrap_or_else(|| self.host.unix_time());
            self.end_untouched()?;
            if self.record.holder == Holder::Both && matches!(client, Phase::None | Phase::Waiting) {
                self.notes.set(Note::Untouched)?;
            }
        }
        self.host.apply(Effect::Store(StoredFile::Record, &record.to_string()))?;
        self.record = record;
        Ok(())
    }

    pub fn end_untouched(&self) -> Result<()> {
        self.notes.remove(&[Note::Trial, Note::Untouched])
    }

    /// Makes this a new replica. The record is gone from the disk before the replica has a new name.
    pub fn renew_identity(&mut self, stamps: Vec<String>) -> Result<()> {
        (self.state.unclean, self.state.sealed_epoch) = (true, None);
        self.checkpoints.drop("its replica was replaced")?;
        self.forget_indexed()?;
        self.forget_unmountable()?;
        self.save_state()?;
        self.notes.remove(&[Note::Together])?;
        self.host.apply(Effect::Remove(StoredFile::Record))?;
        self.record = Record::default();
        let replica = ReplicaId { node: self.setup.node.clone(), id: format!("{:08x}", Uuid::new_v4().as_fields().0) };
        self.store_identity(Identity { replica, stamps })
    }

    pub fn store_identity(&mut self, identity: Identity) -> Result<()> {
        self.host.apply(Effect::Store(StoredFile::Identity, &identity.to_string()))?;
        self.identity = Some(identity);
        Ok(())
    }

    pub fn forget_indexed(&mut self) -> Result<()> {
        if self.host.has(StoredFile::Indexed) { self.host.apply(Effect::Remove(StoredFile::Indexed)) } else { Ok(()) }
    }

    /// The replica has been replaced, so Pacemaker may try this node again.
    pub fn forget_unmountable(&mut self) -> Result<()> {
        if self.host.has(StoredFile::Unmountable) {
            self.host.apply(Effect::Remove(StoredFile::Unmountable))?;
            self.notes.set(Note::Disturbed)?;
        }
        Ok(())
    }

    /// The addresses of the only current replica, and those of the stale one.
    pub fn sides(&self, current: Current) -> [&[IpAddr]; 2] {
        let Addresses { own, peer } = &self.addresses;
        match current {
            Current::Me => [own, peer],
            Current::Peer => [peer, own],
            // While this node's brick is replaced, it has no record, and its client stays with the peer.
            Current::None if self.state.reads_from.as_ref() == Some(&self.setup.peer_host) => [peer, own],
            _ => [&[], &[]],
        }
    }

    pub fn firewall_rules(&self, current: Current) -> Rules {
        let ([current, stale], Addresses { own, peer }) = (self.sides(current), &self.addresses);
        Rules {
            reach: self.state.reach,
            current: current.to_vec(),
            spare: if stale.is_empty() { [&own[..], peer].concat() } else { stale.to_vec() },
            has_detour: self.doubts_ports && (self.state.mode, self.state.reach) == (Mode::Paused, Reach::Both),
        }
    }

    pub fn set_reach(&mut self, reach: Reach, current: Current) -> Result<()> {
        self.state.reach = reach;
        self.save_state()?;
        let rules = self.firewall_rules(current);
        // A kernel without `dnat` refuses the detour.
        self.host.apply(Effect::LoadFirewall(&rules)).inspect_err(|_| self.doubts_ports = false)
    }

    pub fn set_count(&mut self, count: u8) -> Result<()> {
        self.state.quorum_count = count;
        self.save_state()?;
        self.host.apply(Effect::ConfigureClient(&self.state))
    }
}
