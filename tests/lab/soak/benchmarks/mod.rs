//! Prints figures for `docs/performance.md`. They need no pass, and `tests/bench/lab` runs them.

mod backups;
mod failover;
mod tls;
