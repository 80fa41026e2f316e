# query-lockstep-daemon VOLUME: prints whether the daemon has missed its heartbeat, and what last kept a resync from
# going on. Then prints the progress of a resync, and why it is a full one. The daemon of an earlier release may have
# none of these files.
set -u
volatile=/run/bricklayer/lockstep-$1
hangs=false problem=-
read -r now _ </proc/uptime
{
  if read -r beat <"$volatile/heartbeat" && [ "$((${now%.*} - beat))" -gt 10 ]; then hangs=true; fi
  read -r problem <"$volatile/problem"
} 2>/dev/null
printf '%s\t%s\n' "$hangs" "${problem:--}"
for name in progress reason; do
  line=''
  { read -r line <"$volatile/$name"; } 2>/dev/null
  [ -z "$line" ] || printf '%s\t%s\n' "$name" "$line"
done
