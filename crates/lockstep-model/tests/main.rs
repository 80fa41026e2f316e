//! All tests of the model, in one program.

mod checkpoints;
mod damage;
mod images;
mod mutations;
mod protocol;
mod weaker_rules;
