//! Follows the guide of each template on bare nodes, and moves and unplugs them while a real client writes.

mod container;
pub mod guide;
mod mariadb;
mod nfs;
pub mod samba;
mod shares;
pub mod whole;
mod wiki;
