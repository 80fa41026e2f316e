//! All tests of the model, in one program.

mod mutations;
mod protocol;
