# Waits between two rounds. A round starts many programs, so while all is well, the daemon only watches some counters of
# the kernel. They decide when the next round begins, and never what it does: each round reads all facts anew.
# shellcheck disable=SC2034,SC2154

# pacemakerd calls the fencer every 6 s, and so causes a round before this time is over.
longest_doze_ms=6500

# rest: the resource agent ends the wait with a signal.
rest() {
  if [ "$client-$mode" = mounted-alone ] && { $behind || [ "$peer_behind" = true ]; }; then
    brake_clients
  elif [ "$now_ms" -lt "$quick_until" ] || [ "$client" = waiting ] || [ "$mode" = paused ] || $asks; then
    nap "$((150 * slowness))e-3"
  else
    # A stalled disk shows no sign, so its next probe must not be late.
    doze_until=$((probed_at + longest_doze_ms))
    nap 1
    while may_doze; do
      beat
      nap 1
    done
  fi
  woken=false
}

nap() {
  if $woken; then return; fi
  sleep "$1" &
  wait "$!"
}

is_calm() {
  $checkpoints && reaches_both && $has_room && ! $inherited && [ "$action-$mode-$peer_brick" = wait-together-up ] &&
    [ "$client" != mounting ] && [ "$report" = "$published_report" ] && [ -z "$repairer" ] &&
    { ! has_defect '' || [ "$now_ms" -lt "$((repair_at - longest_doze_ms))" ]; }
}

may_doze() {
  read_clock
  $calm && ! $woken && [ "$now_ms" -lt "$doze_until" ] && has_ended "$probe" && read_signs &&
    [ "$signs" = "$noted_signs" ] && ! has_log_news
}

# note_signs: precedes the facts, so that no event gets lost between the two.
note_signs() {
  name=''
  { read -r name <"/proc/$fencer/comm"; } 2>/dev/null
  if $calm && [ "$name" != pacemaker-fence ]; then fencer=$(pidof -s pacemaker-fenced); fi
  read_signs
  noted_signs=$signs
}

# read_signs: sets signs, to a text that changes if
#
# - Pacemaker's fencer gets a message, as it does for each change of the CIB (its main loop then reads an eventfd),
# - a client starts or ends,
# - a brick ends, stops, or has written another MiB, which may fill its disk, or
# - a packet is repeated or cannot be sent, or a connection is reset.
read_signs() {
  signs=''
  read -r signs <"/proc/$fencer/io" || return
  while read -r pid; do signs="$signs $pid"; done <"$cgroups/$group/cgroup.procs"
  for pid in $brick_pids; do
    { read -r _ && read -r _ written; } <"/proc/$pid/io" && ! is_stopped "$pid" || return
    signs="$signs $((written >> 20))"
  done
  while read -r line; do
    # shellcheck disable=SC2086 # numbers
    set -- $line
    case $1$2 in
      Ip:[0-9]*) signs="$signs ${12} ${13}" ;;
      Tcp:[0-9]*) signs="$signs $9 ${13}" && return ;;
    esac
  done </proc/net/snmp
  return 1
} 2>/dev/null
