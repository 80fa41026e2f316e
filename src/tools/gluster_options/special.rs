//! The options that a plain `gluster volume set` cannot set, or not on every volume.
//!
//! The rules are from `glusterd_op_stage_set_volume` and `glusterd-volume-set.c` in glusterfs 10.3.

use super::{int, same};
use crate::tools::gluster::VolumeShape;

pub const QUOTA: &str = "features.quota";
pub const INODE_QUOTA: &str = "features.inode-quota";
pub const DEEM_STATFS: &str = "features.quota-deem-statfs";
pub const BITROT: &str = "features.bitrot";
pub const SCRUB: &str = "features.scrub";
pub const SCRUB_FREQUENCY: &str = "features.scrub-freq";
pub const SCRUB_THROTTLE: &str = "features.scrub-throttle";
pub const GRANULAR_HEAL: &str = "cluster.granular-entry-heal";
pub const TRASH: &str = "features.trash";
pub const LINUX_AIO: &str = "storage.linux-aio";
pub const MULTIPLEX: &str = "cluster.brick-multiplex";
pub const OP_VERSION: &str = "cluster.op-version";
/// The options that turn on TLS between clients and bricks.
pub const TLS: [&str; 2] = ["client.ssl", "server.ssl"];
/// The options that name the files for TLS.
pub const TLS_FILES: [&str; 3] = ["ssl.own-cert", "ssl.private-key", "ssl.ca-list"];

/// Whether an option needs a command of its own, or one that runs after other options are set.
#[must_use]
pub fn is_set_alone(name: &str) -> bool {
    [QUOTA, BITROT, GRANULAR_HEAL].contains(&name) || feature_of(name).is_some()
}

/// The option that must be on before `name` can be set.
#[must_use]
pub fn feature_of(name: &str) -> Option<&'static str> {
    match name {
        INODE_QUOTA | DEEM_STATFS => Some(QUOTA),
        SCRUB | SCRUB_FREQUENCY | SCRUB_THROTTLE => Some(BITROT),
        "features.trash-dir" => Some(TRASH),
        "cluster.max-bricks-per-process" => Some(MULTIPLEX),
        _ => None,
    }
}

/// The value that glusterd gives an option when it turns the feature of that option on or off.
#[must_use]
pub fn implied(name: &str, is_feature_on: bool) -> Option<&'static str> {
    match name {
        INODE_QUOTA | DEEM_STATFS => Some(if is_feature_on { "on" } else { "off" }),
        SCRUB => Some(if is_feature_on { "Active" } else { "Inactive" }),
        _ => None,
    }
}

/// Whether `value` follows from the state of the option's feature.
#[must_use]
pub fn is_implied(name: &str, value: &str, is_feature_on: bool) -> bool {
    implied(name, is_feature_on).is_some_and(|implied| same(name, implied, value))
}

/// What to do about a setting that `gluster volume info` lists among the options, and that bricklayer never changes.
/// These belong to snapshots and NFS-Ganesha, or create and delete a volume.
#[must_use]
pub fn manual_change(name: &str, value: &str) -> Option<String> {
    Some(match name {
        "auto-delete" | "snap-max-hard-limit" | "snap-max-soft-limit" => {
            format!("run `gluster snapshot config {name} {value}` on a node")
        }
        "snap-activate-on-create" => format!("run `gluster snapshot config activate-on-create {value}` on a node"),
        "nfs-ganesha" => format!("run `gluster nfs-ganesha {value}` on a node"),
        "cluster.enable-shared-storage" => format!("run `gluster volume set all {name} {value}` on a node"),
        "cluster.max-op-version" => "install another version of GlusterFS".to_owned(),
        _ => return None,
    })
}

/// Why glusterd refuses an option on a volume of this shape, if it does.
#[must_use]
pub fn misfit(name: &str, value: &str, shape: VolumeShape) -> Option<String> {
    let outside = |min: u32, max: u32| {
        let is_inside = int(value).is_some_and(|count| (min.into()..=max.into()).contains(&count));
        (!is_inside).then(|| format!("for this volume, `{name}` must be from {min} to {max}"))
    };
    match name {
        "cluster.data-self-heal"
        | "cluster.entry-self-heal"
        | "cluster.metadata-self-heal"
        | "cluster.quorum-count"
        | "cluster.self-heal-daemon"
        | "cluster.shd-max-threads"
            if shape.replica < 2 =>
        {
            Some(format!("glusterd accepts `{name}` only for a replicated volume"))
        }
        "cluster.disperse-self-heal-daemon" | "disperse.quorum-count" | "disperse.shd-max-threads"
            if shape.disperse == 0 =>
        {
            Some(format!("glusterd accepts `{name}` only for a dispersed volume"))
        }
        "cluster.quorum-count" => outside(1, shape.replica),
        "disperse.quorum-count" => outside(shape.disperse.saturating_sub(shape.redundancy), shape.disperse),
        _ => None,
    }
}

/// The options that add a translator to the graph of each client (`client_graph_builder` in glusterd-volgen.c).
const TRANSLATORS: [&str; 18] = [
    "debug.delay-gen",
    "debug.error-gen",
    "debug.trace",
    "features.cloudsync",
    "features.ctime",
    "features.shard",
    "features.uss",
    "network.compression",
    "performance.client-io-threads",
    "performance.io-cache",
    "performance.nl-cache",
    "performance.open-behind",
    "performance.parallel-readdir",
    "performance.quick-read",
    "performance.read-ahead",
    "performance.readdir-ahead",
    "performance.stat-prefetch",
    "performance.write-behind",
];

/// Whether a change of the option makes mounted clients switch to a new graph. A value of `None` is the default.
#[must_use]
pub fn switches_graph(name: &str, from: Option<&str>, to: Option<&str>) -> bool {
    let [from, to] = [from, to].map(|value| value.or_else(|| super::default(name)).unwrap_or("off"));
    TRANSLATORS.contains(&name) && !super::same(name, from, to)
}
