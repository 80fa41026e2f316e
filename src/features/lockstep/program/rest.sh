# Waits between two rounds. A round starts many programs, so while nothing is to be done, the daemon dozes: a sentinel
# watches what the facts are read from, and signals each change. That decides when the next round begins, and never
# what it does: each round reads all facts anew.
# shellcheck disable=SC2034,SC2154

sentinel='' sentinel_for='' sentinel_at=0 sleeper=''
longest_doze_ms=60000

# rest: the resource agent and the sentinel end the wait with a signal.
rest() {
  if [ "$client-$mode" = mounted-alone ] && { $behind || [ "$peer_behind" = true ]; }; then
    brake_clients
  elif [ "$now_ms" -lt "$quick_until" ] || [ "$client" = waiting ] || [ "$mode" = paused ] || $asks; then
    nap "$((150 * slowness))"
  elif $calm && $was_watched; then
    doze
  else
    nap 1000
  fi
  woken=false
}

# nap MS
nap() {
  if $woken; then return; fi
  sleep "$1e-3" &
  sleeper=$!
  # The shell keeps the status of a child until it has waited for it.
  { ! $woken && wait "$sleeper"; } || { kill "$sleeper"; wait "$sleeper"; }
  sleeper=''
} 2>/dev/null

# The signal can also arrive just before the wait.
wake() {
  woken=true
  [ -z "$sleeper" ] || kill "$sleeper" 2>/dev/null
}

# is_calm: whether only a change of the facts can give the daemon something to do.
is_calm() {
  [ "$action-$brick" = wait-up ] && $has_room && ! $inherited && ! $has_guest && is_published && is_at_leisure || return
  case $client-$peer-$mode in
    mounting-* | waiting-*) return 1 ;;
    *-member-together) $checkpoints && reaches_both && [ "$peer_brick" = up ] ;;
    none-off-together | mounted-off-alone) [ "$link" = ok ] && [ -z "$job$healer" ] ;;
    *) return 1 ;;
  esac
}

# is_at_leisure: no repair runs or is due soon, and the disk does not seem to stall.
is_at_leisure() {
  [ -z "$repairer" ] && { ! has_defect '' || [ "$now_ms" -lt "$((repair_at - 2 * probe_interval_ms))" ]; } &&
    { [ "$((now_ms - probed_at))" -lt "$probe_interval_ms" ] || has_ended "$probe"; }
}

# doze: only the probes of the disk, the checkpoints and the facts without a sign need the daemon.
doze() {
  doze_until=$((now_ms + longest_doze_ms)) known="$link $peer_link $own_addresses $peer_addresses $firewall"
  while nap_until_probe && [ "$now_ms" -lt "$doze_until" ] && is_watched; do
    beat
    check_rarely
    read_links
    if $woken || [ "$known" != "$link $peer_link $own_addresses $peer_addresses $firewall" ]; then return; fi
    read_checkpoint
    keep_repairs
    keep_checkpoints
    keep_generation
    is_at_leisure || return
  done
}

# nap_until_probe: fails after a signal. Until the time in `dozing`, the sentinel sends the heartbeat.
nap_until_probe() {
  read_clock
  set -- "$((probed_at + probe_interval_ms - now_ms))"
  set -- "$(($1 > 0 ? $1 + 20 : 1000))"
  echo "$((now_ms + $1))" >"$volatile/dozing"
  nap "$1"
  : >"$volatile/dozing"
  if read -r beaten_at <"$volatile/heartbeat"; then next_beat=$((beaten_at * 1000 + 2500)); fi
  read_clock
  ! $woken
}

# is_watched: whether the sentinel has just looked. A round asks before it reads the facts, so no change gets lost.
is_watched() {
  { read -r looker looked_at <"$volatile/sentinel"; } 2>/dev/null &&
    [ "$looker" = "$sentinel" ] && [ "$((now_ms - looked_at))" -lt 3000 ]
}

# keep_sentinel: it runs only while the daemon is calm. Without it, the daemon makes a round each second.
keep_sentinel() {
  set -- "$peer" "$pacemaker $controller $brick_pids" "$bricks"
  if [ -n "$sentinel" ] && { ! $calm || [ "$*" != "$sentinel_for" ] || has_ended "$sentinel"; }; then
    was_watched=false
    end_process "$sentinel"
    sentinel=''
  fi
  if $calm && [ -z "$sentinel" ] && [ "$now_ms" -ge "$sentinel_at" ]; then
    exec_worker sentinel "$volume" "$cgroups/$group" "$@" &
    sentinel=$! sentinel_for=$* sentinel_at=$((now_ms + 5000))
  fi
}
