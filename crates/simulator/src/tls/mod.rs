//! Simulates certificates, what `GlusterFS` refuses without them, and bricklayer's scripts for them.

mod authority;
pub(crate) mod files;
pub(crate) mod handshake;
pub(crate) mod scripts;
