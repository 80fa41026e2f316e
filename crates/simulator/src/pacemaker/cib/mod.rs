//! The CIB (cluster information base): its XML, its configuration and its status.

pub(crate) mod cache;
pub(crate) mod config;
pub(crate) mod document;
pub(crate) mod state;
pub(crate) mod status;
pub(crate) mod xml;
