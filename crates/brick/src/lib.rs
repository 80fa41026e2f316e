//! A client of one GlusterFS brick. Changes go through the brick's process, which keeps its handles, indices and caches
//! right.
//!
//! A mount and libgfapi can neither change marks atomically nor take the locks of the replication. So this speaks
//! version 400 of the protocol, which `glusterfs4-xdr.x` in GlusterFS's sources defines.

#![expect(clippy::missing_errors_doc, reason = "each request can fail in the ways of `Error`")]

mod client;
mod file;
mod hosts;
mod listing;
mod locks;
mod rpc;
mod tls;
pub mod volfile;
mod xdr;

use std::io;

use rustix::io::Errno;
use uuid::Uuid;

pub use client::{Brick, Lookup, Seek, Usage};
pub use file::{Attributes, Counters, Fields, File, Name, ROOT};
pub use hosts::{GLUSTERD_PORT, addresses_of};
pub use locks::Lock;
pub use rpc::finish_requests;

pub type Result<T> = std::result::Result<T, Error>;

/// The errors with which a brick says that a file no longer exists.
pub const GONE: &[Errno] = &[Errno::NOENT, Errno::STALE];

#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The answer to one request.
    #[error("{}", io::Error::from(*.0))]
    Refused(Errno),
    /// The connection is unusable from now on, and its locks have ended.
    #[error("{0}")]
    Link(String),
    /// Like [`Self::Link`]. A client has kept its lock for minutes, so it has probably leaked it.
    #[error("GlusterFS's client did not release the file with the id {0}")]
    LockTimeout(Uuid),
}

/// Turns these answers of a brick into `None`.
fn unless<T>(expected: &[Errno], result: Result<T>) -> Result<Option<T>> {
    match result {
        Err(Error::Refused(errno)) if expected.contains(&errno) => Ok(None),
        other => other.map(Some),
    }
}
