# glusterd replaces its files without a sync, also on peers that run no command. New files inherit the flag `+S` of their
# folder, which syncs each write. The top folder gets the flag last. Not every file system has it.
sync_glusterd_store() {
  [ -d /var/lib/glusterd ] || return 0
  case $(lsattr -d /var/lib/glusterd/ | cut -d ' ' -f 1) in *S*) return 0 ;; esac
  find /var/lib/glusterd/ -xdev -depth -type d -exec chattr +S -- {} + || :
} 2>/dev/null

