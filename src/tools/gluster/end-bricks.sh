#!/bin/sh
# Stops the bricks and the self-heal daemon of this node, which keep running when glusterd stops. Several scripts share
# this part.

# running: prints the process IDs of the bricks and self-heal daemons that are running, according to their pid files.
running() {
  for file in /run/gluster/vols/*/*.pid /run/gluster/glustershd/*.pid /run/gluster/shd/*/*.pid; do
    [ -f "$file" ] || continue
    pid='' comm=''
    { read -r pid <"$file"; } 2>/dev/null || :
    case $pid in '' | *[!0-9]*) continue ;; esac
    { read -r comm <"/proc/$pid/comm"; } 2>/dev/null || continue
    case $comm in glusterfsd | glusterfs) printf '%s\n' "$pid" ;; esac
  done
}

# end_bricks: stops them, and fails if one is still running after 30 s.
end_bricks() {
  for pid in $(running); do kill -s TERM "$pid" || :; done
  tenths=0
  while left=$(running) && [ -n "$left" ]; do
    if [ "$tenths" -ge 300 ]; then
      echo "still running: $left" >&2
      return 75
    fi
    sleep 0.1
    tenths=$((tenths + 1))
  done
}

