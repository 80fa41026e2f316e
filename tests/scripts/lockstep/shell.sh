# shellcheck shell=sh
# Runs before the script under test, and confines it to the stand-ins, processes and clock of the node's folder.

cd "$NODE" || exit
export PATH="$NODE/bin"
# Linux has no process ids this high.
export CLIENT=5000001 BRICK=5000002 SERVICE=5000003

# Real processes are the script's own jobs. They end before the check returns, so no result depends on the load.
kill() {
  if [ "$3" -gt 5000000 ]; then
    "$NODE/bin/kill" "$@"
  else
    while command kill -s 0 "$3" 2>/dev/null; do command -p sleep 0.01; done
    return 1
  fi
}

sleep() {
  IFS=. read -r uptime _ <proc/uptime
  if [ "$uptime" -gt 1000 ]; then echo 'waits forever' >&2 && exit 99; fi
  echo "$((uptime + 1)).00 0" >proc/uptime
}
