//! Simulates `PostgreSQL`: its data directory, its server and resource agent, and bricklayer's scripts for them.

pub(crate) mod agent;
pub(crate) mod catalog;
pub(crate) mod data_directory;
mod hba;
pub(crate) mod package;
pub(crate) mod state;
pub(crate) mod upgrade;
mod values;
