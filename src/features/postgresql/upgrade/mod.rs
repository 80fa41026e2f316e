//! Converts a database to another major version of PostgreSQL or to the collations of another glibc, and keeps it away
//! from the nodes that do not fit it.

mod conversion;
mod obstacles;
mod placement;
pub(super) mod planner;
pub(super) mod platform;
pub(super) mod program;
pub(super) mod status;
