//! The names of units: of the services that several programs refer to, and of mounts.

use std::fmt::Write;

pub const COROSYNC: &str = "corosync.service";
pub const QDEVICE: &str = "corosync-qdevice.service";
pub const PACEMAKER: &str = "pacemaker.service";
pub const JOIN: &str = "bricklayer-join.service";

pub(crate) fn is_mount(unit: &str) -> bool {
    unit.strip_suffix(".mount").is_some()
}

/// The name of the mount unit for a path.
#[must_use]
pub fn mount_unit(path: &str) -> String {
    let is_plain = |b: u8| b.is_ascii_alphanumeric() || b":_.".contains(&b);
    let mut name = String::new();
    for byte in path.trim_matches('/').bytes() {
        match byte {
            b'/' => name.push('-'),
            _ if is_plain(byte) => name.push(char::from(byte)),
            _ => _ = write!(name, "\\x{byte:02x}"),
        }
    }
    name + ".mount"
}
