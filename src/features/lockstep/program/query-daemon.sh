# query-lockstep-daemon VOLUME: prints whether the daemon has missed its heartbeat, and what last kept a resync from
# going on. The daemon of an earlier release has no heartbeat.
set -u
volatile=/run/bricklayer/lockstep-$1
hangs=false problem=-
read -r now _ </proc/uptime
{
  if read -r beat <"$volatile/heartbeat" && [ "$((${now%.*} - beat))" -gt 10 ]; then hangs=true; fi
  read -r problem <"$volatile/problem"
} 2>/dev/null
printf '%s\t%s\n' "$hangs" "${problem:--}"
