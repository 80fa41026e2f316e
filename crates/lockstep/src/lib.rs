//! The rules of the lockstep protocol, as one pure function: [`decide`] turns the [`Facts`] of a node into its next
//! [`Decision`]. `src/features/lockstep/README.md` describes the protocol.
//!
//! The simulator and the model check call it. The daemon on the nodes runs `rules.sh`, and the model check proves that
//! both decide alike in every state that it visits. So change them together.

#![expect(clippy::struct_excessive_bools, reason = "facts and decisions are independent flags")]

mod decision;
mod facts;
mod rules;
mod terms;

pub use decision::{Compares, Decision, Heals, decide};
pub use facts::{Brick, Checkpoint, Current, Facts, Link, Mode, Names, Peer, Phase, Step};
pub use rules::{Action, RULES, Rule};
