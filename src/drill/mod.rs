//! Causes failures on a running cluster, and measures them as a client of a service sees them.
//!
//! A client on each node writes while the service is there, and logs each acknowledgement on the node's own disk. The
//! gaps between these are the pauses, and Pacemaker's log divides a pause into phases. A failure is no desired state, so
//! it is a single command. Ordinary requests restore the cluster.

mod advice;
mod cleanup;
mod client;
mod faults;
mod nodes;
mod phases;
mod recovery;
pub(crate) mod role;
mod runner;
mod trial;
mod writes;

pub(crate) use cleanup::clean;
pub(crate) use nodes::{DrillEvent, DrillNodes};
pub(crate) use runner::{Agenda, DrillRefusal};

pub(crate) use client::INSTALLATION;
