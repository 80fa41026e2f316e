# Measures the speed of a command, and how busy the node is meanwhile.

# The running measurement locks this file and writes its process group to it, so that it can be stopped.
running=/run/bricklayer/bench

# reason_to_stop FOLDER...: prints why a measurement must not go on, or nothing. An estimate of the needed space is not
# enough: a replication slot or a slow archive keeps all WAL, and the service writes too.
reason_to_stop() {
  df -Pm -- "$@" | awk 'NR > 1 && $4 < $2 / 10 { print "less than a tenth of " $6 " is free"; exit }'
  awk -F'\t' 'NR == 1 { now = $1 + 0 } NR == 2 && $2 < now { print "the lease has expired" }' \
    /proc/uptime /run/bricklayer/lease
}

# supervise FOLDER...: from now on, this script ends if a file system is almost full, or if bricklayer is gone. The
# parent of the script is `timeout`, which leads the process group.
supervise() {
  (umask 077 && printf '%s\n' "$PPID" >"$running")
  exec 7<"$running"
  flock 7
  trap 'kill "${watchdog-}" 2>/dev/null || :; sed 1d "$running" >&2' EXIT
  # `timeout` repeats the signal, which must not suppress the reason.
  trap 'trap "" TERM; exit 143' TERM
  {
    until reason_to_stop "$@" | grep . >>"$running"; do sleep 1; done
    kill -TERM "-$PPID"
  } 7<&- &
  watchdog=$!
}

# counters: prints the uptime, the processor times, and the speed and the traffic of each network interface.
counters() {
  sed 's/^/uptime /' /proc/uptime
  head -n 1 /proc/stat
  for link in /sys/class/net/*; do
    speed=$(cat "$link/speed" 2>/dev/null) || continue
    for bytes in "$link"/statistics/?x_bytes; do printf '%s %s %s\n' "$bytes" "$(cat "$bytes")" "$speed"; done
  done
}

# measure COMMAND...: runs a command that prints a rate, and prints RATE, PROCESSOR, IOWAIT and NETWORK.
measure() {
  before=$(counters)
  rate=$("$@")
  printf '%s\n' "$before" "$(counters)" | awk -v rate="$rate" '
    !($1 in first) { first[$1] = $0; next }
    { split(first[$1], old) }
    $1 == "uptime" { seconds = $2 - old[2] + 0.01 }
    $1 == "cpu" { for (i = 2; i <= 9; i++) all += $i - old[i]; idle = $5 - old[5]; waiting = $6 - old[6] }
    $1 ~ /bytes$/ && $3 > 0 { used = ($2 - old[2]) * 8 / seconds / ($3 * 1e6); if (used > network) network = used }
    END { all += !all; printf "%s\t%.2f\t%.2f\t%.2f\n", rate, 1 - (idle + waiting) / all, waiting / all, network }'
}

# per_second AMOUNT COMMAND...: runs a command, and prints AMOUNT divided by its duration.
per_second() {
  amount=$1 start=$(date +%s%N)
  shift
  "$@" >/dev/null || return
  awk -v amount="$amount" -v ns="$(($(date +%s%N) - start))" 'BEGIN { printf "%f\n", amount / ns * 1e9 }'
}

# stop_measuring: ends the measurement of a run that was interrupted.
stop_measuring() {
  if [ -e "$running" ] && ! flock -n "$running" true; then
    kill -TERM "-$(head -n 1 "$running")" || :
    flock -w 60 "$running" true
  fi
}
