//! What users notice, why, and what to do about it. `status`, the status page and each message begin with that.

mod result;

pub use result::{Impact, Remedy, RemedyCommand, Situation};
