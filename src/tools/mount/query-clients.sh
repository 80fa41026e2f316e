# query-clients [VOLUME PATH]...: prints how many seconds the client of each mount waits for an unresponsive brick. A
# new ping-timeout applies to mounted clients at once, a new TCP timeout only after the volume is mounted again.
set -u
query() {
  if ! grep -q " $2 fuse.glusterfs " /proc/mounts; then
    printf '%s\t-\n' "$2"
    return
  fi
  ping='' tcp=0
  for client in "$2/.meta/graphs/active/$1-client-"*; do
    ping=$(timeout 5 sed -n 's/^ping_timeout = //p' "$client/private") || return 1
    if [ -e "$client/options/transport.tcp-user-timeout" ]; then
      tcp=$(timeout 5 cat "$client/options/transport.tcp-user-timeout") || return 1
    fi
    break
  done
  if [ -z "$ping" ]; then return 1; fi
  if [ "$tcp" -gt 0 ] && [ "$tcp" -lt "$ping" ]; then ping=$tcp; fi
  printf '%s\t%s\n' "$2" "$ping"
}
failed=0
while [ $# -ge 2 ]; do
  query "$1" "$2" || failed=1
  shift 2
done
exit "$failed"
