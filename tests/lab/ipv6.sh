# shellcheck shell=bash
# Moves nodes to IPv6. Each network has a unique local prefix with the number of its IPv4 subnet: 192.168.9.11 becomes
# fd00:9::11. The addresses skip duplicate address detection, so they work at once.

ipv6_prefix() { printf 'fd00:%s::' "${1##*.}"; }
node_ipv6_address() { printf '%s%d' "$(ipv6_prefix "$2")" "$((10 + 10#${1#node}))"; }

# Prints the IPv6 addresses of a node, each after a comma.
node_ipv6_aliases() {
  local network
  for network in "${NETWORKS[@]}"; do printf ',%s' "$(node_ipv6_address "$1" "${SUBNET[$network]}")"; done
}

lab_ipv6() {
  local node keeps_ipv4=false
  [[ ${1-} != --dual ]] || { keeps_ipv4=true && shift; }
  (($#)) || die "specify at least one node, for example: lab ipv6 node01"
  for node in "$@"; do need_made "$node" && need_container "$node" ipv6; done
  admin_ipv6_addresses | ip -n "$(admin_ns)" -batch -
  hypervisor_add_address "$(ipv6_prefix "${SUBNET[management]}")1"
  for node in "$@"; do
    {
      if $keeps_ipv4; then node_addresses "$node"; else printf 'address flush dev %s\n' "${NETWORKS[@]}"; fi
      node_ipv6_addresses "$node"
    } >"$(node_dir "$node")/addresses"
    ip -n "$(node_ns "$node")" -batch "$(node_dir "$node")/addresses"
  done
}

admin_ipv6_addresses() {
  local network
  for network in "${NETWORKS[@]}"; do
    printf 'address replace %s1/64 dev %s nodad\n' "$(ipv6_prefix "${SUBNET[$network]}")" "$network"
  done
  printf 'address replace %s1/64 dev management nodad\n' "$(ipv6_prefix "$FLOATING_SUBNET")"
}

# `address flush` also removes the link-local address, which neighbor discovery needs.
node_ipv6_addresses() {
  local network
  for network in "${NETWORKS[@]}"; do
    printf 'address add %s/64 dev %s nodad\n' \
      "fe80::1${1#node}" "$network" "$(node_ipv6_address "$1" "${SUBNET[$network]}")" "$network"
  done
  printf 'address add %s/64 dev management nodad\n' "$(node_ipv6_address "$1" "$FLOATING_SUBNET")"
}
