//! Simulates one run of a check. The daemon that repeats it, and recovers a service, is not simulated.

use crate::program::{Call, failed, printed};
use crate::{NodeName, Output, World};

/// Simulates `python3 -IS supervisor probe RESOURCE...` and `connect TARGET...`.
pub fn probe(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    if let ["-IS", _, "connect", targets @ ..] = call.args {
        let connect = |target: &&str| {
            let words: Vec<&str> = target.split(',').collect();
            super::sockets::connect(world, at, words[0], &words[1..]).stdout
        };
        return printed(targets.iter().map(connect).collect::<String>());
    }
    let ["-IS", _, "probe", resources @ ..] = call.args else {
        return failed(2, "python3: the simulator runs only checks\n");
    };
    let node = &world.nodes[at];
    let checks = node.files.get("/etc/bricklayer/checks.json").map_or("", |it| &it.text);
    if let Some(resource) = resources.iter().find(|it| !checks.contains(&format!("\"{it}\""))) {
        return failed(1, format!("KeyError: '{resource}'\n"));
    }
    let result = |resource: &&str| match node.broken.get(*resource) {
        Some(reason) => format!("overdue\t{reason}\n"),
        None if node.resources.contains_key(*resource) => "passed\t-\n".to_owned(),
        None => "failed\t[Errno 111] Connection refused\n".to_owned(),
    };
    printed(resources.iter().map(result).collect::<String>())
}

/// The modules of Samba in Debian 12: those in `smbd`, and the files of `samba-vfs-modules`.
const SAMBA_MODULES: &str = "default not_implemented posixacl acl_tdb acl_xattr aio_fork aio_pthread audit btrfs cap \
    catia ceph ceph_snapshots commit crossrename default_quota dfs_samba4 dirsort expand_msdfs extd_audit fake_perms \
    fileid fruit full_audit glusterfs glusterfs_fuse gpfs io_uring linux_xfs_sgid media_harmony nfs4acl_xattr offline \
    posix_eadb preopen readahead readonly recycle shadow_copy shadow_copy2 shell_snap snapper streams_depot \
    streams_xattr syncops time_audit unityed_media virusfilter widelinks worm xattr_tdb";

/// Simulates `check-samba-settings MODULE...`. The simulator has no list of Samba's settings, and accepts all.
pub fn samba_settings(world: &mut World, at: &NodeName, call: &Call<'_>) -> Output {
    let node = &world.nodes[at];
    let exists = |module: &str| SAMBA_MODULES.split(' ').any(|it| it == module) || node.files.contains_key(module);
    match call.args.iter().find(|module| node.packages.contains_key("samba") && !exists(module)) {
        Some(module) => printed(format!("Samba has no module {module}, so it would refuse each client\n")),
        None => printed(""),
    }
}
