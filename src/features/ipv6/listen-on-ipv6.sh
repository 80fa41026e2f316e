# listen-on-ipv6: sets the address family in glusterd.vol, and restarts a glusterd that listens only on IPv4.
set -eu
file=/etc/glusterfs/glusterd.vol
text=$(awk '
  $1 == "option" && $2 == "transport.address-family" { next }
  $1 == "end-volume" { print "    option transport.address-family inet6"; found = 1 }
  { print }
  END { exit !found }' "$file") || {
  echo "$file has no line end-volume; it was not changed" >&2
  exit 1
}
printf '%s\n' "$text" | put "$file" 644
if [ -n "$(ss -Hltn4 'sport = 24007')" ]; then systemctl try-restart glusterd.service; fi
