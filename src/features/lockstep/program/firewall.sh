# Controls which bricks the service's client can reach.
# shellcheck disable=SC2034,SC2154

# client_sockets FILTER OPTION...: runs ss on those sockets of the client that match the filter.
client_sockets() {
  filter=$1
  shift
  ss -Htn "$@" "( cgroup $cgroups/$group ) and $filter"
}

# close_connections ADDRESSES: fails the client's pending requests to the bricks at these addresses.
close_connections() {
  for address in $1; do client_sockets "dst [$address]" -K state all >/dev/null; done
}

# print_client_rule RULE VERDICT: prints the rule for the sockets of the client.
print_client_rule() { echo "$1 socket cgroupv2 level 1 \"${cgroups#/sys/fs/cgroup}/$group\" $2"; }

# match DIRECTION ADDRESS: prints the nftables expression for an address.
match() {
  case $2 in *:*) echo "ip6 $1 $2" ;; *) echo "ip $1 $2" ;; esac
}

# print_detour: GlusterFS 11 keeps trying a wrong port of a brick until a connection to it succeeds. These rules lead
# the first connection to each port to the glusterd of the same host, and the client asks that for the right port.
# They make the kernel track all connections, so they apply only after a pause in which the client has missed a brick.
print_detour() {
  echo 'set tried { type inet_service; flags dynamic; }'
  echo 'chain detour { type nat hook output priority -100;'
  print_client_rule 'tcp flags syn tcp dport != { 53, 24007 } tcp dport != @tried' \
    'add @tried { tcp dport } dnat to :24007'
  echo '}'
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
  printf 'table inet %s\ndelete table inet %s\ntable inet %s {\n' "$group" "$group" "$group"
  if $doubts_ports && [ "$mode-$reach" = paused-both ]; then print_detour; fi
  echo 'chain input { type filter hook input priority -10;'
  if [ "$reach" != current ]; then
    for address in $spare_addresses; do
      print_client_rule "tcp flags & (fin | rst) != 0 tcp sport != 24007 $(match saddr "$address")" drop
    done
  fi
  echo '}'
  echo 'chain output { type filter hook output priority -10;'
  if [ "$reach" != both ]; then
    for address in $current_addresses; do echo "$(match daddr "$address") accept"; done
    for address in 127.0.0.1 ::1; do echo "$(match daddr "$address") tcp dport 24007 accept"; done
    verdict='reject with tcp reset'
    if [ "$reach" = held ]; then verdict=drop; fi
    print_client_rule 'tcp dport != 53' "$verdict"
  fi
  printf '}\n}\n'
}

# set_reach REACH: changes the firewall in one transaction.
set_reach() {
  reach=$1
  save_state && firewall=$(print_firewall) && printf '%s\n' "$firewall" | nft -f - && return
  # A kernel without `dnat` refuses the detour.
  firewall='' doubts_ports=false
  return 1
}
