# Waits between two rounds. A round starts many programs, so a daemon with nothing to do idles. A sentinel then watches
# the sources of the facts, and counts their changes. That decides when the next round begins, and never what it does:
# each round reads all facts anew.
# shellcheck disable=SC2034,SC2154

sentinel='' sentinel_for='' sentinel_at=0 sleeper=''
longest_idle_ms=60000

# rest: the resource agent and the sentinel end the wait with a signal.
rest() {
  if [ "$client-$mode" = mounted-alone ] && { $behind || [ "$peer_behind" = true ]; }; then
    brake_clients
  elif [ "$now_ms" -lt "$quick_until" ] || [ "$client" = waiting ] || [ "$mode" = paused ] || $asks; then
    nap "$((150 * slowness))"
  elif $calm && is_unchanged; then
    idle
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
  [ "$action-$brick" = wait-up ] && $has_room && ! $has_guest && [ -n "$firewall" ] && $has_volfile &&
    is_published && has_no_pending_work || return
  case $client-$peer-$mode in
    mounting-* | waiting-*) return 1 ;;
    *-member-together) $checkpoints && reaches_both && [ "$peer_brick" = up ] ;;
    none-off-together | mounted-off-alone) [ "$link" = ok ] && [ -z "$job$healer" ] ;;
    *) return 1 ;;
  esac
}

# has_no_pending_work: no repair runs or is due soon, and the disk does not seem to stall.
has_no_pending_work() {
  [ -z "$repairer" ] && { ! has_defect '' || [ "$now_ms" -lt "$((repair_at - 2 * probe_interval_ms))" ]; } &&
    { [ "$((now_ms - probed_at))" -lt "$probe_interval_ms" ] || has_ended "$probe"; }
}

# idle: keeps up the probes of the disk and the checkpoints, and reads the facts that the sentinel cannot watch.
idle() {
  idle_until=$((now_ms + longest_idle_ms)) known="$link $peer_link $own_addresses $peer_addresses $firewall"
  while nap_until_probe && [ "$now_ms" -lt "$idle_until" ]; do
    beat
    check_rarely
    read_links
    if $woken || [ "$known" != "$link $peer_link $own_addresses $peer_addresses $firewall" ]; then return; fi
    read_checkpoint
    keep_repairs
    keep_checkpoints
    keep_generation
    has_no_pending_work || return
  done
}

# nap_until_probe: fails after a change. Until the time in `idle`, the sentinel sends the signals and the heartbeat.
nap_until_probe() {
  read_clock
  set -- "$((probed_at + probe_interval_ms - now_ms))"
  set -- "$(($1 > 0 ? $1 + 20 : 1000))"
  echo "$((now_ms + $1))" >"$volatile/idle"
  if is_unchanged; then nap "$1"; fi
  : >"$volatile/idle"
  if read -r beaten_at <"$volatile/heartbeat"; then next_beat=$((beaten_at * 1000 + 2500)); fi
  ! $woken && is_unchanged
}

# read_changes: sets changes, to the sentinel's id and count. That is empty unless it works.
read_changes() {
  changes=''
  read_clock
  if { read -r poller count polled_at <"$volatile/sentinel"; } 2>/dev/null && [ "$poller" = "$sentinel" ] &&
    [ "$((now_ms - polled_at))" -lt 3000 ] && ! has_ended "$sentinel"; then changes=$sentinel.$count; fi
}

# note_changes: precedes the facts, so that no change gets lost between the two.
note_changes() { read_changes && noted_changes=$changes; }
is_unchanged() { read_changes && [ -n "$changes" ] && [ "$changes" = "$noted_changes" ]; }

# keep_sentinel: it runs only while the daemon is calm. Without it, the daemon makes a round each second.
keep_sentinel() {
  set -- "$peer" "$pacemaker $controller $brick_pids" "$bricks"
  if [ -n "$sentinel" ] && { ! $calm || [ "$*" != "$sentinel_for" ] || has_ended "$sentinel"; }; then
    end_process "$sentinel"
    sentinel=''
  fi
  if $calm && [ -z "$sentinel" ] && [ "$now_ms" -ge "$sentinel_at" ]; then
    exec_worker sentinel "$volume" "$cgroups/$group" "$@" &
    sentinel=$! sentinel_for=$* sentinel_at=$((now_ms + 5000))
  fi
}
