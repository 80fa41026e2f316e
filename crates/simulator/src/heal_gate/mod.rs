//! Simulates the resource agent `ocf:bricklayer:healgate`, which keeps services away from stale replicas.
//!
//! The agent runs on every node. Its gate is the node attribute `healgate-VOLUME`: 1 (open) if the node may serve the
//! volume, 0 (closed) if not. A stale replica cannot be recognised on its own node: the list of missing changes is on
//! the other bricks, which "blame" it. So each agent reports to its siblings, the nodes with other replicas of the same
//! data, whether its bricks blame theirs.

pub(crate) mod agent;
mod facts;
pub(crate) mod gate;
pub(crate) mod lost_replica;
pub(crate) mod parameters;
mod reports;
pub(crate) mod rules;
