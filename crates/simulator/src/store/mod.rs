//! Saves and loads simulated clusters.

pub(crate) mod file;
mod format;
