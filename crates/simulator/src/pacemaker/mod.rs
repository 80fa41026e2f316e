//! Simulates Pacemaker 2.1.
//!
//! The scheduler covers only the features of Pacemaker that bricklayer uses. What the programs print was recorded from
//! real nodes (`tests/samples`, states 70 to 94), and delays were measured there.

pub(crate) mod cib;
pub(crate) mod daemon;
pub(crate) mod election;
pub(crate) mod join_script;
pub(crate) mod partition;
pub(crate) mod resources;
pub(crate) mod shutdown;
pub(crate) mod state;
pub(crate) mod tools;
