# shellcheck shell=bash
# Creates the lab's networks: a namespace for the admin host with one bridge per network, and a namespace per node with
# a cable to each bridge. This machine's own interfaces are not changed. The two ends of a cable are named after the
# network: "storage" in the node, "s-node01" in the admin host. Setting the end at the bridge to down looks like a
# disconnected cable to the node.

readonly NETWORKS=(management storage cluster)
declare -rA SUBNET=([management]=192.168.8 [storage]=192.168.9 [cluster]=192.168.10)
declare -rA NAME_SUFFIX=([management]="" [storage]=m [cluster]=h)
readonly FLOATING_SUBNET=192.168.7
# The addresses of fence devices. They belong to the admin host, and nodes reach them through the management network.
readonly DEVICE_SUBNET=10.9.0

admin_ns() { printf '%s-admin' "$LAB_NAME"; }
node_ns() { printf '%s-%s' "$LAB_NAME" "$1"; }
port_of() { printf '%s-%s' "${2:0:1}" "$1"; }

node_address() { printf '%s.%d' "${SUBNET[$2]}" "$((10 + 10#${1#node}))"; }

# Prints all host names and addresses of a node with the given separator.
node_aliases() {
  local network words=()
  for network in "${NETWORKS[@]}"; do
    words+=("$1${NAME_SUFFIX[$network]}" "$(node_address "$1" "$network")")
  done
  (IFS=$2 && printf '%s' "${words[*]}")
}

hosts_file() {
  local node network
  printf '127.0.0.1 localhost\n::1 localhost ip6-localhost ip6-loopback\n'
  printf '%s.1 admin\n' "${SUBNET[management]}"
  for node in "${ALL_NODES[@]}"; do
    for network in "${NETWORKS[@]}"; do
      printf '%s %s\n' "$(node_address "$node" "$network")" "$node${NAME_SUFFIX[$network]}"
    done
  done
}

admin_network() {
  local ns network
  ns=$(admin_ns)
  [[ -e /run/netns/$ns ]] && return
  ip netns add "$ns"
  ip -n "$ns" link set lo up
  for network in "${NETWORKS[@]}"; do
    ip -n "$ns" link add "$network" type bridge
    ip -n "$ns" address add "${SUBNET[$network]}.1/24" dev "$network"
    ip -n "$ns" link set "$network" up
  done
  ip -n "$ns" address add "$FLOATING_SUBNET.1/24" dev management
  # A device without power sends no reply, not even an error.
  ip -n "$ns" route add blackhole "$DEVICE_SUBNET.0/24"
}

device_address_add() { ip -n "$(admin_ns)" address replace "$1/32" dev management; }
device_address_remove() { ip -n "$(admin_ns)" address flush dev management to "$1/32"; }

# Starts a command on the admin host. It ends with the admin host.
admin_spawn() {
  (
    keep_nothing_open
    exec setsid --fork nsenter --net="/run/netns/$(admin_ns)" -- "${@:2}"
  ) </dev/null >"$1" 2>&1
}

# Starts a command on the admin host, and waits until it listens on its port.
admin_daemon() {
  local log=$1 port=$2
  admin_spawn "$log" "${@:3}"
  await 30 admin_listens "$port" || die "nothing listens on port $port of the admin host; see $log"
}

# The argument is the daemon's directory, with its PID in the file "pid". The PID may have been reused for another
# process, which does not have that directory in its arguments.
admin_daemon_runs() {
  local pid
  { read -r pid <"$1/pid" && grep -qzF -- "$1" "/proc/$pid/cmdline"; } 2>/dev/null
}

admin_daemon_stop() { ! admin_daemon_runs "$1" || end_processes "$(<"$1/pid")"; }

# The arguments are the directory of a daemon, and its address.
admin_certificate() {
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 30 -subj "/CN=$2" \
    -addext "subjectAltName=IP:$2,DNS:$2" -keyout "$1/key.pem" -out "$1/cert.pem" 2>/dev/null
}

admin_listens() { [[ -n $(nsenter --net="/run/netns/$(admin_ns)" -- ss -Hlntu "sport = $1") ]]; }

# Ends all processes on the admin host, except the command that called this.
admin_network_remove() {
  local ns
  ns=$(admin_ns)
  [[ -e /run/netns/$ns ]] || return 0
  end_processes "$(comm -23 <(ip netns pids "$ns" | sort) <(own_pids | sort))"
  ip netns delete "$ns"
}

# Prints the PIDs of this process and its ancestors.
own_pids() {
  local pid=$$
  while ((pid > 1)); do
    printf '%d\n' "$pid"
    pid=$(awk '$1 == "PPid:" { print $2 }' "/proc/$pid/status")
  done
}

node_network() {
  local node=$1 ns network
  if node_is_machine "$node"; then machine_network "$node"; return; fi
  ns=$(node_ns "$node")
  [[ -e /run/netns/$ns ]] && return
  ip netns add "$ns"
  ip -n "$ns" link set lo up
  for network in "${NETWORKS[@]}"; do
    ip -n "$(admin_ns)" link add "$(port_of "$node" "$network")" type veth \
      peer name "$network" netns "$ns"
    ip -n "$(admin_ns)" link set "$(port_of "$node" "$network")" master "$network"
    ip -n "$ns" link set "$network" up
  done
  node_addresses "$node" >"$(node_dir "$node")/addresses"
  ip -n "$ns" -batch "$(node_dir "$node")/addresses"
}

# Prints the commands that set a node's addresses when it boots.
node_addresses() {
  local network
  for network in "${NETWORKS[@]}"; do
    printf 'address flush dev %s\naddress add %s/24 dev %s\n' \
      "$network" "$(node_address "$1" "$network")" "$network"
  done
  # An address in the network of floating addresses, so that cluster software can find the interface for them.
  printf 'address add %s.%d/24 dev management\n' "$FLOATING_SUBNET" "$((10 + 10#${1#node}))"
  printf 'route replace %s.0/24 via %s.1\n' "$DEVICE_SUBNET" "${SUBNET[management]}"
}

node_network_remove() {
  local ns
  ns=$(node_ns "$1")
  [[ -e /run/netns/$ns ]] || return 0
  end_processes "$(ip netns pids "$ns")"
  ip netns delete "$ns" # this also removes the node's cables
}

node_link() {
  local node=$1 state=${2-} network networks=("${@:3}")
  [[ $state == up || $state == down ]] || die "usage: lab link NODE down|up [NETWORK...]"
  ((${#networks[@]})) || networks=("${NETWORKS[@]}")
  for network in "${networks[@]}"; do
    [[ -n ${SUBNET[$network]-} ]] || die "unknown network '$network'; use one of: ${NETWORKS[*]}"
    ip -n "$(admin_ns)" link set "$(port_of "$node" "$network")" "$state"
    ! node_is_machine "$node" || machine_carrier "$node" "$network" "$state"
  done
}

# lab rate NODE MBIT_PER_S|off: limits each cable of a node in both directions.
lab_rate() {
  local network queue=(root tbf rate "${2-}mbit" burst 256kb latency 50ms)
  need_made "${1-}"
  need_container "$1" rate
  [[ ${2-} =~ ^([1-9][0-9]*|off)$ ]] || die "usage: lab rate NODE MBIT_PER_S|off"
  [[ $2 != off ]] || queue=(root pfifo)
  for network in "${NETWORKS[@]}"; do
    tc -n "$(node_ns "$1")" qdisc replace dev "$network" "${queue[@]}"
    tc -n "$(admin_ns)" qdisc replace dev "$(port_of "$1" "$network")" "${queue[@]}"
  done
}

link_is_up() { [[ $(ip -n "$(admin_ns)" -o link show "$(port_of "$1" "$2")" 2>/dev/null) == *[\<,]UP[,\>]* ]]; }

links_up() {
  local network
  for network in "${NETWORKS[@]}"; do
    ! link_is_up "$1" "$network" || printf '%s\n' "$network"
  done
}

links_status() {
  local network
  for network in "${NETWORKS[@]}"; do
    printf ' %s %s %-4s' "$network" "$(node_address "$1" "$network")" \
      "$(link_is_up "$1" "$network" && echo up || echo down)"
  done
  printf '\n'
}

# Ends the given processes: sends SIGTERM, waits for two seconds, then sends SIGKILL.
end_processes() {
  local signal pid left=$1 _
  for signal in TERM KILL; do
    for pid in $left; do kill "-$signal" "$pid" 2>/dev/null || true; done
    for _ in {1..20}; do
      # A zombie has ended. The init process of a container may take seconds to reap it.
      left=$(for pid in $left; do ! grep -qsP '^State:\t[^Z]' "/proc/$pid/status" || printf '%s ' "$pid"; done)
      [[ -n $left ]] || return 0
      sleep 0.1
    done
  done
  say "these processes did not end after SIGKILL: $left"
  return 1
}
