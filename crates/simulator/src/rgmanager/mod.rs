//! Simulates a node of RHEL 6 with rgmanager: `clustat`, `clusvcadm`, and none of the programs that are newer.

pub(crate) mod state;
pub(crate) mod tools;
