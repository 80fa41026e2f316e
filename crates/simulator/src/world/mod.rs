//! The state of a simulated cluster and of its nodes, and the basic types that the state of each program uses.

pub(crate) mod hash;
pub(crate) mod memo;
pub(crate) mod name;
pub(crate) mod node;
pub(crate) mod shared;
pub(crate) mod state;
pub(crate) mod timestamps;
