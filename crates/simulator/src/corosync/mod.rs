//! Simulates Corosync 3.1 and its quorum device.
//!
//! What the programs print was recorded from real nodes (`tests/samples`, states 70 to 94), and delays were measured
//! there.

pub(crate) mod authkey;
pub(crate) mod conf;
pub(crate) mod daemon;
pub(crate) mod membership;
pub(crate) mod qdevice;
mod qnetd;
pub(crate) mod quorum;
pub(crate) mod state;
pub(crate) mod tools;
pub(crate) mod witness;
