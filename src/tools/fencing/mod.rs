//! Fence agents: what each one needs and achieves, how the CIB uses them, and how to check that a device works.

pub mod catalog;
mod check;
mod kind;
pub mod self_fencing;
mod topology;

pub use check::{DeviceCheck, check, switch_off};
pub use kind::{DeviceKind, DeviceTiming, needs_login, unsafe_character};
pub use topology::{ConfiguredDevice, devices, levels};
