//! Simulates fencing: Pacemaker's fencer, fence agents and their devices, and sbd.

pub(crate) mod devices;
pub(crate) mod fencer;
pub(crate) mod sbd;
pub(crate) mod sbd_script;
pub(crate) mod smart_plugs;
pub(crate) mod state;
pub(crate) mod stonith_admin;
pub(crate) mod watchdog;
