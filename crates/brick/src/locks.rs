//! The locks that GlusterFS's clients take for each change. Their domain is the name of the `cluster/replicate`.

use rustix::io::Errno;
use uuid::Uuid;

use crate::client::Op;
use crate::xdr::{Encoder, encode};
use crate::{Brick, Error, Name, Result};

/// GlusterFS's clients lock a whole file with the length 0. [`Brick::break_lock`] spares locks with any other length.
const OWN_LENGTH: u64 = i64::MAX as u64;
const SET: u32 = 1;
const SET_AND_WAIT: u32 = 2;
const WRITE_LOCK: u32 = 1;
const UNLOCK: u32 = 2;

/// It ends when it is dropped. If that fails, the connection has ended, and so each further request fails too.
#[must_use = "it ends when it is dropped"]
pub struct Lock<'a> {
    brick: &'a Brick,
    op: Op,
    file: Uuid,
    release: Encoder,
}

impl Drop for Lock<'_> {
    fn drop(&mut self) {
        _ = self.brick.change(self.op, self.file, &self.release);
    }
}

impl Brick {
    /// Keeps the clients from changing the names in a directory.
    pub fn lock_names(&self, directory: Uuid, domain: &str) -> Result<Lock<'_>> {
        self.lock_name(&Name::new(directory, ""), domain)
    }

    /// Keeps the clients from creating, renaming or removing this name. The empty name stands for all in its directory.
    pub fn lock_name(&self, name: &Name, domain: &str) -> Result<Lock<'_>> {
        let request = |command| {
            encode().u32(command).u32(1).u64(name.text.len() as u64).opaque(&name.text).opaque(domain.as_bytes())
        };
        self.change(Op::Entrylk, name.directory, &request(0))?;
        Ok(Lock { brick: self, op: Op::Entrylk, file: name.directory, release: request(1) })
    }

    /// Keeps the clients from changing the contents of a file.
    pub fn lock_data(&self, file: Uuid, domain: &str) -> Result<Lock<'_>> {
        self.lock_range(file, domain, SET_AND_WAIT, OWN_LENGTH).map_err(|error| {
            let has_timed_out = self.connection.borrow().as_ref().is_some_and(|it| it.has_timed_out);
            if has_timed_out { Error::LockTimeout(file) } else { error }
        })
    }

    /// Takes a lock that looks like one of a client. Tests leak it.
    pub fn lock_like_client(&self, file: Uuid, domain: &str) -> Result<Lock<'_>> {
        self.lock_range(file, domain, SET_AND_WAIT, 0)
    }

    fn lock_range(&self, file: Uuid, domain: &str, command: u32, length: u64) -> Result<Lock<'_>> {
        let request = |command, kind| {
            let range = encode().u32(command).u32(kind).u32(kind).u32(0).u64(0).u64(length);
            range.u32(0).opaque(b"").opaque(domain.as_bytes())
        };
        self.change(Op::Inodelk, file, &request(command, WRITE_LOCK))?;
        Ok(Lock { brick: self, op: Op::Inodelk, file, release: request(SET, UNLOCK) })
    }

    pub fn is_locked(&self, file: Uuid, domain: &str) -> Result<bool> {
        match self.lock_range(file, domain, SET, OWN_LENGTH) {
            Err(Error::Refused(errno)) => Ok(errno == Errno::AGAIN),
            other => other.map(|_| false),
        }
    }

    /// Takes the lock on a file's contents from GlusterFS's clients. Returns whether one had it.
    pub fn break_lock(&self, file: Uuid) -> Result<bool> {
        let answer = self.virtual_attribute(file, "glusterfs.clrlk.tinode.kgranted.0,0-0")?;
        Ok(String::from_utf8_lossy(&answer).contains("granted locks="))
    }
}
