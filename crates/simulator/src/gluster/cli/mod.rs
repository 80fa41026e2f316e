//! The command `gluster`. `command.rs` parses its arguments and calls the module of the subcommand.

mod add_brick;
mod arguments;
mod bitrot;
pub(crate) mod command;
mod create;
mod heal;
mod info;
mod lifecycle;
pub(crate) mod options;
pub(crate) mod peers;
pub(crate) mod pool_options;
mod quota;
mod rebalance;
mod remove_brick;
mod replace_brick;
mod reset_brick;
mod staging;
mod status;
mod transaction;
mod transfer;
mod xml;
