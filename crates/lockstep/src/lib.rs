//! The lockstep protocol, without any I/O. `src/features/lockstep/README.md` describes it.
//!
//! Its rules are one pure function: [`decide`] turns the [`Facts`] of a node into its next [`Decision`]. The daemon,
//! the simulator and the model check all call it. A node stores a [`Record`], and publishes a [`Report`].

#![expect(clippy::struct_excessive_bools, reason = "facts and decisions are independent flags")]

mod decision;
mod facts;
mod illness;
mod record;
mod report;
mod rules;
mod terms;
mod words;

pub use decision::{Compares, Decision, Heals, decide};
pub use facts::{Brick, Checkpoint, Current, Facts, Link, Mode, Names, Peer, Phase, Step, SystemDisk};
pub use record::{Holder, Record, ReplicaId, Run};
pub use report::Report;
pub use rules::{Action, RULES, Rule};
pub use words::{Malformed, OrDash};
