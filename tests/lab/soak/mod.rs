//! Tests that take too long to run for every change. The scripts in `tests/soak` run them.

mod database_benchmarks;
mod drain;
mod heal_gate;
mod killed_applies;
mod lockstep;
mod power_cuts;
mod readiness;
mod replace_node;
mod slow_failover_cases;
mod upgrade;
mod watchdog;
