# query-failure RESOURCE TASK UNIT SECRET...: prints the program's own message for the last failure of a resource.
set -eu
resource=$1 task=$2 unit=$3
shift 3
log() { journalctl -qb -o cat "$@"; }

if [ "$task" = asyncmon ]; then
  cat "/run/bricklayer/checks/$resource.recovered" 2>/dev/null || :
elif [ "$unit" = - ]; then
  # Pacemaker logs the output of an agent in one line.
  log -n 2000 -t pacemaker-controld | grep -F -- "${resource}_start_0" |
    sed -n 's/^[^[]* output \[ \(.*\) \]$/\1/p' | tail -n 1 | sed 's/\\n/\n/g' | cause "$@"
else
  # This is the ID of systemd's message "Failed with result".
  run=$(log -n 1 --output-fields=INVOCATION_ID MESSAGE_ID=d9b373ed55a64feb8242e02dbe79a49c "UNIT=$unit")
  [ -n "$run" ] || exit 0
  # The output of a program that exits at once has no invocation ID, and can arrive late.
  times=$(journalctl -qb -o short-unix "INVOCATION_ID=$run" | grep -oE '^[0-9]+\.[0-9]+')
  first=$(echo "$times" | head -n 1) last=$(echo "$times" | tail -n 1)
  log --since "@$((${first%.*} - 1))" --until "@$((${last%.*} + 2))" "_SYSTEMD_UNIT=$unit" | cause "$@" | grep . ||
    log -p notice "INVOCATION_ID=$run" | cause "$@"
fi
