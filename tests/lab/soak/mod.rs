//! Tests that take too long to run for every change. The scripts in `tests/soak` run them.

mod cuts;
mod failover;
mod partition;
mod replace;
mod speed;
