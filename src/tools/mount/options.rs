//! The options that `mount.glusterfs` of glusterfs 10.3 and 11.1 accepts. With any other option, it fails.

/// The options without a value. `mount` itself consumes those from `defaults` on.
const FLAGS: &str = "acl async atime auto auto_unmount aux-gfid-mount dev diratime dirsync enable-ino32 exec \
    fopen-keep-cache global-threading iversion lazyatime localtime-logging loud mand mem-accounting noatime noauto \
    nodev nodiratime noexec nofail noiversion nolazyatime nomand norelatime nostrictatime nosuid relatime resolve-gids \
    ro rw selinux silent strictatime suid sync thin-client worm _netdev defaults group nogroup noowner nouser nousers \
    owner user users";

/// The options that need a value. `mount` itself consumes `comment`.
const WITH_VALUE: &str = "attr-times-granularity attribute-timeout auto-invalidation background-qlen \
    backup-volfile-servers backupvolfile-server comment congestion-threshold context defcontext direct-io-mode \
    dump-fuse entry-timeout event-history fetch-attempts fopen-keep-cache fscontext fuse-dev-eperm-ratelimit-ns \
    fuse-flush-handle-interrupt fuse-mountopts gid-timeout halo-max-latency halo-max-replicas halo-min-replicas \
    inode-table-size invalidate-limit io-engine kernel-writeback-cache log-file log-level lru-limit negative-timeout \
    no-root-squash oom-score-adj process-name reader-thread-count root-squash rootcontext server-port subdir-mount \
    transport use-readdirp volfile-check volume-id volume-name xlator-option";

pub fn names() -> impl Iterator<Item = &'static str> {
    FLAGS.split(' ').chain(WITH_VALUE.split(' '))
}

#[must_use]
pub fn is_known(option: &str) -> bool {
    let (name, list) = option.split_once('=').map_or((option, FLAGS), |(name, _)| (name, WITH_VALUE));
    name.starts_with("x-") || name.starts_with("X-") || list.split(' ').any(|known| known == name)
}

/// How to write the option with the name of `option`: with or without a value. `None` if there is no such option.
#[must_use]
pub fn form(option: &str) -> Option<String> {
    let name = option.split_once('=').map_or(option, |(name, _)| name);
    [name.to_owned(), format!("{name}=VALUE")].into_iter().find(|form| is_known(form))
}
