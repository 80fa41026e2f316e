//! Simulates the scripts of a drill, and the client that they install.

pub(crate) mod client;
pub(crate) mod scripts;
pub(crate) mod state;
