//! Simulates `GlusterFS` 10.3: glusterd, bricks, clients and self-heal, and bricklayer's scripts for them.

pub(crate) mod address_family;
pub(crate) mod brick_queries;
pub(crate) mod brick_setup;
pub(crate) mod bricks;
pub(crate) mod cli;
pub(crate) mod client;
pub(crate) mod glusterd;
pub(crate) mod guard;
pub(crate) mod self_heal;
pub(crate) mod service;
pub(crate) mod state;
pub(crate) mod store;
pub(crate) mod versions;
