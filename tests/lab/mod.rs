//! Tests bricklayer on real nodes: real glusterd, real bricks, real SSH, real power cuts.
//!
//! The simulated cluster contains only behaviour that its authors knew about, so these tests use the real daemons. Each
//! test boots its own nodes with `tests/lab/lab`, works on them as a user would, and checks the result with the
//! daemons' own programs, not only with bricklayer.
//!
//! The tests need root on Debian 12. `tests/gate` runs all of them; CONTRIBUTING.md shows how to run a single one.

mod functional;
mod harness;
mod soak;
mod suites;
mod timing;
