# Keeps room in a repository of files: a reserve, and the removal of expired backups.
# shellcheck disable=SC2154,SC2034 # see settings.sh

# restic has to write a lock and an index before it can delete anything.
reserve=$location/bricklayer-reserve

# A backup must not use up the reserve. sshfs hides why a write fails, and restic 0.18 then tries for 15 minutes.
need_room() {
  if [ "$type" = s3 ]; then return; fi
  if [ ! -e "$reserve" ]; then fill "$reserve" 32; fi
  fill "$reserve.probe" 1
  rm -f -- "$reserve.probe"
}

# fill FILE MIB
fill() {
  if said=$(dd if=/dev/urandom of="$1" bs=1M count="$2" conv=fsync status=none 2>&1); then return; fi
  rm -f -- "$1"
  fail "the repository is full, or cannot be written: ${said##*: }"
}

files_expire() {
  if [ "$1" = before ] && [ "$type" != s3 ]; then rm -f -- "$reserve"; fi
  remove_stale_locks
  failure='expired backups cannot be removed'
  # shellcheck disable=SC2086 # a list of IDs
  if [ -n "$expired" ]; then locking_restic "$failure" forget $expired; fi
  if [ "$1" = before ]; then locking_restic "$failure" prune --max-repack-size 0; fi
  # These are the incomplete snapshots. With `--prune`, restic prunes only if it has forgotten one.
  locking_restic "$failure" forget --group-by '' --keep-tag complete --keep-tag binlog --keep-within 1d --prune
  if [ -n "$expired" ]; then locking_restic "$failure" prune; fi
}
