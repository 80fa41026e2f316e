//! Checks that a volume with database files has the options that a database needs.

use crate::desired::{Profile, Spec};
use crate::model::{Findings, SpecPath, VolumeName};
use crate::tools::gluster_options;

/// The option that resolves a split-brain automatically, file by file.
const FAVORITE_CHILD: &str = "cluster.favorite-child-policy";

/// Two volume options that together cause stale file sizes. With write-behind, a read can overtake a write that extends
/// the file. stat-prefetch then caches the old size from the reply to the read.
const STALE_SIZE_OPTIONS: [&str; 2] = ["performance.write-behind", "performance.stat-prefetch"];

/// `profile` is the one to suggest. `stale_sizes` says what old file sizes do to this database.
pub(crate) fn check(spec: &Spec, name: &VolumeName, profile: &str, stale_sizes: &str, findings: &mut Findings) {
    let Some(volume) = spec.volumes.get(name) else { return };
    let path = SpecPath::of(["volumes"]).at(name);
    let options = volume.configured_options();
    if options.get(FAVORITE_CHILD).is_some_and(|policy| !policy.eq_ignore_ascii_case("none")) {
        let message = format!(
            "`{FAVORITE_CHILD}` resolves a split-brain of volume {name} file by file, and mixes the files of two versions \
             of the database"
        );
        let hint = "remove it; after a split-brain, `bricklayer service recover` keeps one complete replica";
        findings.error_if_new(path.at("options").at(FAVORITE_CHILD), "favorite-child", message, hint);
    }
    // The default profile is not set yet, or the spec says that it wants none.
    if volume.profile.or(volume.profile_by_default).is_none_or(|profile| profile == Profile::None) {
        return;
    }
    let differs = |(option, value): &&(&str, &str)| {
        !options.get(*option).is_some_and(|configured| gluster_options::same(option, configured, value))
    };
    let missing: Vec<&str> = gluster_options::DB_WORKLOAD.iter().filter(differs).map(|(option, _)| *option).collect();
    // The client of an image has no caches.
    if missing.is_empty() || spec.mounts.values().any(|mount| mount.volume == *name && mount.image.is_some()) {
        return;
    }
    let message = match missing.as_slice() {
        all if all.len() == gluster_options::DB_WORKLOAD.len() => {
            "the volume contains a database, but its clients cache and reorder reads and writes".to_owned()
        }
        some if STALE_SIZE_OPTIONS.iter().all(|option| some.contains(option)) => {
            format!("with both `{}`, {stale_sizes}", STALE_SIZE_OPTIONS.join("` and `"))
        }
        some => format!(
            "the volume contains a database, but these options differ from the recommended ones: `{}`",
            some.join("`, `")
        ),
    };
    findings.warn(
        path,
        "database-profile",
        message,
        format!("write `profile: {profile}`, and remove options that override it"),
    );
}
