//! Tests that take too long to run for every change. The scripts in `tests/soak` run them.

mod database_benchmarks;
mod failover;
mod power_cuts;
mod replace_node;
mod short_ping_timeout;
