//! Tests that take too long to run for every change. The scripts in `tests/soak` run them.

mod backups;
mod bench;
mod database_benchmarks;
mod debian_upgrade;
mod disk_names;
mod drain;
mod failover;
mod heal_gate;
mod ipv6;
mod killed_applies;
mod lifecycle;
mod links;
mod lockstep;
mod migration;
mod power;
mod power_cuts;
mod readiness;
mod removal;
mod replace_node;
mod security;
mod shapes;
mod update;
mod upgrade;
mod volume_features;
mod walkthrough;
mod watchdog;
