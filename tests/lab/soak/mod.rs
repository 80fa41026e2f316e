//! Tests that take too long to run for every change. The scripts in `tests/soak` run them.

mod cuts;
mod failover;
mod replace;
mod short_ping_timeout;
mod speed;
