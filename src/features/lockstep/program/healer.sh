# The process that copies from the current replica to the outdated one.
#
# If the marks are not clear, GlusterFS guesses the direction, and can choose the outdated replica. So its own self-heal
# daemon is off, and this one runs only during a resync. The worker does nearly all of the work, and GlusterFS heals
# the marks that are left after that.
# shellcheck disable=SC2034,SC2154

was_stuck=false

# print_healer_graph: prints a volfile for a self-heal daemon. It has no quorum, because with one it would also guess if
# both bricks blame each other.
print_healer_graph() {
  awk '
    $1 == "volume" { name = $2; text = ""; keep = 0 }
    $1 == "option" && $2 ~ /^(quorum-|ping-timeout|heal-timeout|shd-max)|self-heal(-daemon)?$/ { next }
    { text = text $0 "\n" }
    $1 == "type" && $2 == "protocol/client" { keep = 1; text = text "option ping-timeout 5\n" }
    $1 == "type" && $2 == "cluster/replicate" {
      keep = 1
      sets = sets " " name
      text = text "option iam-self-heal-daemon yes\noption self-heal-daemon on\noption heal-timeout 5\n"
      text = text "option shd-max-threads 4\n"
      text = text "option entry-self-heal on\noption metadata-self-heal on\noption data-self-heal on\n"
    }
    $1 == "end-volume" && keep { printf "%s", text }
    END { print "volume healer\ntype debug/io-stats\nsubvolumes" sets "\nend-volume" }
  ' "$volfile"
}

# keep_healer: runs the healer that the rules ask for.
keep_healer() {
  if [ "$heals" = "$healer_heals" ] && ! has_ended "$healer"; then return; fi
  # The problem of the pause is over. That of a healer which has failed stays while the next one tries again.
  if [ "$heals" = data ] && [ "$healer_heals" != data ] && ! $was_stuck; then rm -f -- "$volatile/problem"; fi
  finish_healer || return
  case $heals-$action in
    nothing-* | *-close) return ;;
    names-* | files-*) exec_tasks "heal,$heals" & ;;
    data-*)
      print_healer_graph >"$volatile/healer.vol" || return
      options=--no-daemon,--volfile=$volatile/healer.vol,--client-pid=-6,--process-name=lockstep-healer
      exec_tasks "heal-data,/var/log/glusterfs/lockstep-$volume.log,$options" &
      ;;
  esac
  healer=$! healer_heals=$heals
}

# finish_healer: fails until the bricks have answered the worker's last requests.
finish_healer() {
  case $healer_heals in
    names | files) if kill -s TERM "$healer" 2>/dev/null; then within 1 has_ended "$healer" || return; fi ;;
  esac
  stop_healer
}

# A healer that is killed sends no further request, even if it still waits for a disk.
stop_healer() {
  if [ -z "$healer" ]; then return 0; fi
  within 1 end_process "$healer"
  healer='' healer_heals=''
  forget_healer
}

forget_healer() { rm -f -- "$volatile/names" "$volatile/behind" "$volatile/progress" "$volatile/stuck"; }

# restore_deferred BRICK: an earlier release kept a part of the brick's index in another folder during a resync.
restore_deferred() {
  set -- "$1/.glusterfs/indices"
  [ ! -d "$1/deferred" ] || { find "$1/deferred" -type f -exec mv -f -t "$1/xattrop" {} + && rmdir -- "$1/deferred"; }
}
