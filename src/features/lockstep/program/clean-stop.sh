# A marker on each brick says that its process has ended and its disk was synced, so that a reboot loses nothing.
# glusterd's unit runs `lockstep stopped` after it has ended the bricks, and `lockstep starting` before it starts them.
# shellcheck disable=SC2034,SC2154

# A brick empties this folder when it starts (`posix_create_unlink_dir`), so no marker outlasts a change.
clean_marker=.glusterfs/unlink/bricklayer-clean

# mark_clean_stop: the marker is opened before the check of the process. If a brick starts later, it has lost its name.
mark_clean_stop() {
  load_identity
  load_state
  find_bricks
  mkdir -p -- "$volatile/defects" && read_logs
  if [ -e "$volatile/refused" ] || has_defect write || has_defect other; then
    forget_indexed
    return
  fi
  if $unclean || [ -e "$volatile/suspect" ]; then return; fi
  if grep -qs . "$cgroups/$group/cgroup.procs"; then return; fi
  for path in $bricks; do
    (! is_served "$volume" "$path" && sync_brick "$path" && overwrite /dev/fd/3 "$replica") 3>"$path/$clean_marker"
  done
}

# has_stopped_cleanly: a brick that is not mounted counts as unclean.
has_stopped_cleanly() {
  find_bricks
  marked=''
  for path in $bricks; do
    { read -r owner <"$path/$clean_marker"; } 2>/dev/null && [ "$owner" = "$replica" ] &&
      marked="$marked $(stat -c %i.%W -- "$path/.glusterfs") "
  done
  for stamp in ${known_stamps:--}; do
    case $marked in *" $stamp "*) ;; *) return 1 ;; esac
  done
}

# use_clean_markers: moves their meaning to the state of this boot.
use_clean_markers() {
  if [ ! -e "$volatile/state" ]; then begin_boot && load_identity && load_state && save_state; fi
  remove_clean_markers
}

remove_clean_markers() {
  find_bricks
  for path in $bricks; do
    if [ -e "$path/$clean_marker" ]; then rm -- "$path/$clean_marker" && sync -- "$path/${clean_marker%/*}" || return; fi
  done
}
