# query-history: prints lost and returned nodes, fencing, resource operations and self-heal from the logs of this node.
set -eu
if ! command -v journalctl >/dev/null; then
  echo 'journalctl is not installed' >&2
  exit 127
fi
printf 'clock\t%s\n' "$(date +%s.%N)"
read_journal() { journalctl --quiet --no-pager --output=short-unix "$@" 2>/dev/null || :; }

# If a node lost power, the last entry of the boot shows until when it was running.
journalctl --list-boots --no-pager 2>/dev/null | awk '$1 ~ /^-?[0-9]+$/ { print $2 }' | tail -n 20 |
  while read -r boot; do
    first=$(read_journal --boot="$boot" | { read -r at _ && printf %s "$at"; } || :)
    last=$(read_journal --boot="$boot" --lines=1 | { read -r at _ && printf %s "$at"; } || :)
    if [ -n "$first" ] && [ -n "$last" ]; then printf 'boot\t%s\t%s\n' "$first" "$last"; fi
  done

# A service may have started months before its node fails, so the time is not limited. Filter by unit too, because any
# user can write to the journal with any identifier.
read_journal --unit=pacemaker --identifier=pacemaker-controld --identifier=pacemaker-fenced | awk '
  /state is now (lost|member)/ || /Initiating controller shutdown/ || /Operation .* targeting .* by .* for / ||
  /Result of (start|stop|monitor) operation for / {
    at = $1; identifier = $3
    sub(/\[.*/, "", identifier)
    sub(/^[^:]*: +(notice|warning|error|info): +/, "")
    gsub(/\t/, " ")
    printf "event\t%s\t%s\t%s\n", at, identifier, $0
  }' | tail -n 5000

# Print one line for each ten seconds of a heal, to limit the output. A lockstep volume has a healer of its own.
# A line that does not begin with its time only reports that an earlier one was repeated.
for log in /var/log/glusterfs/glustershd.log.1 /var/log/glusterfs/glustershd.log /var/log/glusterfs/lockstep-*.log.1 \
  /var/log/glusterfs/lockstep-*.log; do
  [ ! -r "$log" ] || cat -- "$log"
done | awk '
  /^\[[-0-9]+ [:.0-9]+[] ]/ && / Completed (data|metadata|entry) selfheal on / {
    at = substr($1, 2) "T" $2 "Z"
    volume = ""
    for (i = 3; i < NF; i++) {
      if ($i ~ /^[0-9]+-.*-replicate-[0-9]+:$/) volume = $i
      if ($i == "on") { entry = $(i + 1); break }
    }
    if (volume == "") next
    sub(/^[0-9]+-/, "", volume)
    sub(/-replicate-[0-9]+:$/, "", volume)
    part = volume "\t" substr(at, 1, 18)
    if (!(part in from)) { from[part] = at; whose[part] = volume; entries[part] = 0 }
    to[part] = at
    if ($NF == "files.") entries[part] += entry
    else if (!seen[part, entry]++) entries[part]++
  }
  END {
    for (part in from) printf "healed\t%s\t%s\t%s\t%d\n", whose[part], from[part], to[part], entries[part]
  }'
