# query-family: prints the address family in glusterd.vol, and the one on which glusterd listens.
set -eu
file=/etc/glusterfs/glusterd.vol
configured=- running=-
if [ -e "$file" ]; then
  if ! command -v ss >/dev/null; then
    echo 'ss is not installed' >&2
    exit 127
  fi
  configured=$(awk '
    $1 == "option" && $2 == "transport.address-family" { family = tolower($3) }
    END { print family == "inet6" ? "inet6" : "inet" }' "$file")
  ipv4=$(ss -Hltn4 'sport = 24007')
  ipv6=$(ss -Hltn6 'sport = 24007')
  if [ -n "$ipv6" ]; then running=inet6; elif [ -n "$ipv4" ]; then running=inet; fi
fi
printf '%s\t%s\n' "$configured" "$running"
