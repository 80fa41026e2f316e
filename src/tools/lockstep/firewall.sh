# Controls which bricks the service's client can reach.
# shellcheck disable=SC2034,SC2154

# close_connections ADDRESSES: fails the client's pending requests to the bricks at these addresses.
close_connections() {
  for address in $1; do
    ss -HtK state all cgroup "$cgroups/$group" dst "[$address]" >/dev/null
  done
}

# match DIRECTION ADDRESS: prints the nftables expression for an address.
match() {
  case $2 in *:*) echo "ip6 $1 $2" ;; *) echo "ip $1 $2" ;; esac
}

# print_firewall: prints the rules for the client's connections, according to `reach`:
#
#   both      it reaches both bricks
#   held      its requests to the outdated brick wait
#   current   its requests to the outdated brick fail
#
# If a connection closes, the client fails its requests at once. So it does not learn that a brick without which it can
# go on has closed one. The brick then looks silent, which gives the daemon time to lower the count.
print_firewall() {
  socket="socket cgroupv2 level 1 \"${cgroups#/sys/fs/cgroup}/$group\""
  printf 'table inet %s\ndelete table inet %s\ntable inet %s {\n' "$group" "$group" "$group"
  echo 'chain input { type filter hook input priority -10;'
  if [ "$reach" != current ]; then
    for address in $spare_addresses; do
      echo "tcp flags & (fin | rst) != 0 tcp sport != 24007 $(match saddr "$address") $socket drop"
    done
  fi
  echo '}'
  echo 'chain output { type filter hook output priority -10;'
  if [ "$reach" != both ]; then
    for address in $current_addresses; do echo "$(match daddr "$address") accept"; done
    verdict='reject with tcp reset'
    if [ "$reach" = held ]; then verdict=drop; fi
    echo "tcp dport != 53 $socket $verdict"
  fi
  printf '}\n}\n'
}

# set_reach REACH: changes the firewall in one transaction.
set_reach() {
  reach=$1
  save_state && firewall=$(print_firewall) && printf '%s\n' "$firewall" | nft -f - && return
  firewall=
  return 1
}
