//! rgmanager, the cluster manager before Pacemaker: imports and renders its `cluster.conf`, and controls its services.

pub mod clustat;
pub(crate) mod export;
pub(crate) mod import;
pub mod mappings;
pub(crate) mod requests;
pub(crate) mod state;
pub(crate) mod status;
