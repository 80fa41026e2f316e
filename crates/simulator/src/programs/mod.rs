//! Simulates what any program of a service needs: accounts, files and a check.

pub(crate) mod accounts;
pub(crate) mod checks;
pub(crate) mod containers;
pub(crate) mod files;
pub(crate) mod mariadb;
pub(crate) mod proxy;
pub(crate) mod sockets;
