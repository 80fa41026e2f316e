//! Simulates Pacemaker's command-line programs, and bricklayer's scripts that call them.

pub(crate) mod cibadmin;
pub(crate) mod crm_attribute;
pub(crate) mod crm_mon;
pub(crate) mod crm_node;
pub(crate) mod crm_resource;
mod crm_simulate;
mod crm_verify;
pub(crate) mod errors;
pub(crate) mod first_cib;
