//! The programs and the resource agents of rgmanager, the cluster manager before Pacemaker.
pub(crate) mod clustat;
pub(crate) mod mappings;
