//! The VFS modules of a share. With one that does not exist, Samba starts, but refuses each client.

use super::settings::{self, Settings, canonical};
use crate::desired::resources::samba::{Samba, SambaShare};
use crate::model::{Findings, SpecPath};

pub(super) const SETTING: [&str; 2] = ["vfs objects", "vfs object"];
/// Without streams, iOS cannot write. `fruit` reads the files `._NAME` that macOS has written to a share without them.
const FOR_APPLE: [&str; 2] = ["fruit", "streams_xattr"];
const PREVIOUS_VERSIONS: &str = "shadow_copy2";
/// The modules of Debian 12 and 13. A node can have others.
const KNOWN: &str = "acl_tdb acl_xattr aio_fork aio_pthread audit btrfs cap catia ceph ceph_snapshots commit \
                     crossrename default default_quota dfs_samba4 dirsort expand_msdfs extd_audit fake_perms fileid \
                     fruit full_audit glusterfs glusterfs_fuse gpfs io_uring linux_xfs_sgid media_harmony \
                     nfs4acl_xattr offline posix_eadb posixacl preopen readahead readonly recycle shadow_copy \
                     shadow_copy2 shell_snap snapper streams_depot streams_xattr syncops time_audit unityed_media \
                     virusfilter widelinks worm xattr_tdb";

fn split(list: &str) -> Vec<&str> {
    list.split([' ', ',', ';']).map(|it| it.trim_matches('"')).filter(|it| !it.is_empty()).collect()
}

pub(super) fn named(settings: &Settings) -> Option<Vec<&str>> {
    settings::value(settings, &SETTING).map(split)
}

/// A module can have the name of an instance after a colon.
pub(super) fn file_name(module: &str) -> &str {
    module.split_once(':').map_or(module, |(name, _)| name)
}

/// The list in `settings` that applies to `share`.
pub(super) fn chosen<'a>(samba: &'a Samba, share: &'a SambaShare) -> Option<Vec<&'a str>> {
    named(&share.settings).or_else(|| named(&samba.settings))
}

/// A list in `settings` replaces the default, and gets only the modules that other keys need.
pub(super) fn of_share<'a>(samba: &'a Samba, share: &'a SambaShare, may_have_btrfs: bool) -> Vec<&'a str> {
    let mut all = chosen(samba, share).unwrap_or_else(|| FOR_APPLE.to_vec());
    let has = |all: &[&str], prefix: &str| all.iter().position(|it| it.starts_with(prefix));
    if share.time_machine.is_some() {
        let streams = has(&all, "streams_").unwrap_or_else(|| {
            all.push("streams_xattr");
            all.len() - 1
        });
        if has(&all, "fruit").is_none() {
            all.insert(streams, "fruit");
        }
    }
    if share.recycle && has(&all, "recycle").is_none() {
        all.push("recycle");
    }
    if may_have_btrfs {
        // btrfs syncs no change of a name by itself, and a new file does not inherit `chattr +S` there.
        let missing = [("shadow_copy", PREVIOUS_VERSIONS), ("syncops", "syncops")]
            .map(|(prefix, it)| has(&all, prefix).is_none().then_some(it));
        all.extend(missing.into_iter().flatten());
    }
    all
}

/// Only the nodes can refuse a module.
pub(super) fn check(name: &str, value: &str, at: &SpecPath, findings: &mut Findings) {
    let is_list = SETTING.iter().any(|it| canonical(it) == canonical(name));
    let is_unknown = |module: &&str| is_list && !module.starts_with('/') && !KNOWN.split(' ').any(|it| it == *module);
    for module in split(value).into_iter().map(file_name).filter(is_unknown) {
        let hint = findings.did_you_mean(module, KNOWN.split(' '), "remove it, or install it on each node");
        findings.warn(at.clone(), "samba-module", format!("Debian's Samba has no module `{module}`"), hint);
    }
}
