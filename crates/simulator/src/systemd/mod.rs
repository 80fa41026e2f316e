//! Simulates systemd 252: `systemctl`, and the effects of starting and stopping units.

pub(crate) mod activation;
pub(crate) mod jobs;
pub(crate) mod names;
pub(crate) mod state;
pub(crate) mod systemctl;
pub(crate) mod units;
