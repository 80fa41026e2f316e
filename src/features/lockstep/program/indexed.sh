# The fact `indexed` says that this node's bricks list each shard in which the replicas can differ, also after a power cut.
#
# It needs an image whose shards are synced with each write, on bricks with `dirsync` or `chattr +D`. A brick adds a shard to its index
# before it writes to it, and `dirsync` puts that entry on the disk at once.
# shellcheck disable=SC2034,SC2154

keep_indexed() {
  for path in $bricks; do
    [ -d "$path/.bricklayer-image" ] || { forget_indexed; return; }
    case $(lsattr -d -- "$path/.bricklayer-image" | cut -d ' ' -f 1)/$(findmnt -fno FS-OPTIONS -T "$path") in
      *S*/*dirsync* | *SD*/*) ;;
      *) forget_indexed && return ;;
    esac
  done 2>/dev/null
  if $checkpoints && ! $indexed; then store "$stored/indexed" "$replica"; fi
}

forget_indexed() { [ ! -e "$stored/indexed" ] || { rm -f -- "$stored/indexed" && sync_stored; }; }
