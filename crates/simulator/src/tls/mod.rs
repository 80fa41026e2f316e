//! Simulates certificates, what `GlusterFS` refuses without them, and bricklayer's scripts for them.

pub(crate) mod files;
pub(crate) mod handshake;
pub(crate) mod scripts;
