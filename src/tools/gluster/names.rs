//! The names of volumes and hosts that the `gluster` command refuses (`cli-cmd-parser.c` in glusterfs).

use std::net::IpAddr;

/// The words that cannot be the name of a volume.
pub const RESERVED_VOLUMES: [&str; 14] = [
    "activate-on-create",
    "all",
    "auto-delete",
    "description",
    "end-volume",
    "force",
    "help",
    "option",
    "snap-max-hard-limit",
    "snap-max-soft-limit",
    "subvolumes",
    "type",
    "volume",
    "volume_not_in_ring",
];

/// Whether `gluster peer probe` accepts `host` (`valid_internet_address`).
#[must_use]
pub fn is_valid_host(host: &str) -> bool {
    let is_label = |label: &str| {
        label.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
            && !label.is_empty()
            && label.trim_matches('-') == label
    };
    host.parse::<IpAddr>().is_ok() || host.split('.').all(is_label)
}
