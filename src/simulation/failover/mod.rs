//! Checks that `status` is right about the next failure, and that `plan` finds the problems of new servers.

mod addresses;
pub(crate) mod cluster;
mod damage;
mod dependencies;
mod device_names;
mod distributions;
mod fence_devices;
mod filesystems;
mod gaps;
mod images;
mod links;
mod lost_files;
mod new_servers;
mod next_boot;
pub(super) mod power;
mod programs;
mod promise;
mod removal;
mod retire;
mod secrets;
mod service_changes;
pub(crate) mod shapes;
mod supervisor;
mod time_limit;
mod tls;
mod units;
mod upgrade;
