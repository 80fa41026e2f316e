# Waits for other programs, with time limits that follow the speed of this node. With fixed limits, a slow or overloaded
# node would give up the pause of every resync. The limits decide only when the daemon tries something else.
#
#   slowness   the factor for these limits: 1 on ordinary machines
# shellcheck disable=SC2034,SC2154

slowness=1
most_slowness=16
# An ordinary machine gathers the facts of a round in less time than this.
ordinary_facts_ms=100

read_clock() {
  read -r now _ </proc/uptime
  now_ms=${now%.*}${now#*.}0
}

# note_pace MS: takes the time that the facts have needed. A fault must not prolong a pause, so a timeout does not
# count, and the factor rises by only 1 in each round.
note_pace() {
  [ "$peer-$brick" = member-up ] && [ "$mode" != paused ] || return 0
  set -- "$(($1 / ordinary_facts_ms))"
  slowness=$(($1 > slowness ? slowness + 1 : $1))
  slowness=$((slowness < 1 ? 1 : slowness > most_slowness ? most_slowness : slowness))
}

# within SECONDS COMMAND...: repeats the command until it succeeds. It may call this function again.
within() {
  read_clock
  repeat_until "$((now_ms + $1 * 1000 * slowness))" "$@"
}

repeat_until() {
  until run_from_third "$@"; do
    read_clock
    if [ "$now_ms" -ge "$1" ]; then return 1; fi
    beat
    sleep "$((30 * slowness))e-3"
  done
}

run_from_third() { shift 2 && "$@"; }
