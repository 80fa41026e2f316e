//! The same images on all nodes, so that a failover needs no registry.

mod commands;
pub(super) mod planner;
pub(crate) mod state;
pub(crate) mod wanted;

/// It has an image while that is copied between two nodes.
pub(super) const COPIES: &str = "/var/lib/containers/bricklayer-copies";
