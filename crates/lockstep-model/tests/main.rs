//! All tests of the model, in one program.

mod checkpoints;
mod mutations;
mod protocol;
