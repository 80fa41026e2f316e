# shellcheck shell=bash
# Simulates an APC rack power switch for fence_apc_snmp: snmpd on the admin host, which passes the requests for outlets
# to the lab. Outlet 1 supplies node01 and its management controller, and so on.

readonly PDU_ADDRESS=$DEVICE_SUBNET.100
readonly PDU_MODEL=.1.3.6.1.4.1.318.1.3.4.5
# The tables of outlets in APC's PowerNet MIB, and the columns that the agent uses, in the order of a walk.
readonly PDU_OUTLETS=.1.3.6.1.4.1.318.1.1.12.3
readonly PDU_COMMAND=$PDU_OUTLETS.3.1.1.4 PDU_NAME=$PDU_OUTLETS.5.1.1.2 PDU_STATE=$PDU_OUTLETS.5.1.1.4
readonly OUTLET_ON=1 OUTLET_OFF=2

pdu_dir() { printf '%s/pdu' "$LAB_DIR"; }

lab_pdu() {
  need_lab
  case ${1-on} in
    on) pdu_start ;;
    off) admin_daemon_stop "$(pdu_dir)" && device_address_remove "$PDU_ADDRESS" ;;
    *) die "usage: lab pdu [on|off]" ;;
  esac
}

pdu_start() {
  local dir
  dir=$(pdu_dir)
  admin_listens 161 && return
  mkdir -p "$dir/state"
  cat >"$dir/config" <<CONFIG
agentaddress udp:$PDU_ADDRESS:161
rwcommunity private
sysobjectid $PDU_MODEL
pass_persist $PDU_OUTLETS $LAB_HOME/lab snmp
CONFIG
  device_address_add "$PDU_ADDRESS"
  admin_daemon "$dir/log" 161 env LAB_DIR="$LAB_DIR" MIBS= SNMP_PERSISTENT_DIR="$dir/state" \
    snmpd -f -Lo -C -c "$dir/config" -I -smux -p "$dir/pid"
}

# snmpd starts this once, and writes its requests to it. With `pass` instead of `pass_persist`, snmpd would reply from
# a cache for 30 s.
lab_snmp() {
  local request oid value
  while read -r request; do
    case $request in
      PING) printf 'PONG\n' ;;
      get) read -r oid && pdu_get "$oid" ;;
      getnext) read -r oid && pdu_get "$(pdu_next "$oid")" ;;
      set) read -r oid && read -r _ value && pdu_set "$oid" "$value" ;;
    esac
  done
}

pdu_next() { { pdu_oids && printf '%s\n' "$1"; } | sort -uV | grep -A 1 -xF -- "$1" | tail -n +2; }

pdu_oids() {
  local node
  for node in "${ALL_NODES[@]}"; do
    [[ ! -d $LAB_DIR/nodes/$node ]] || printf "%s.$((10#${node#node}))\n" "$PDU_COMMAND" "$PDU_NAME" "$PDU_STATE"
  done
}

# Prints the node at the outlet of an OID, and fails if there is none.
pdu_node() { [[ $1 == *.[1-9] && -d $LAB_DIR/nodes/node0${1##*.} ]] && printf 'node0%d' "${1##*.}"; }

# An outlet is reported as off only after its node has stopped.
pdu_get() {
  local oid=$1 node state=$OUTLET_ON
  if ! node=$(pdu_node "$oid"); then
    printf 'NONE\n'
    return
  fi
  [[ ! -e $LAB_DIR/nodes/$node/outlet-off ]] || node_is_running "$node" || state=$OUTLET_OFF
  case ${oid%.*} in
    "$PDU_NAME") printf '%s\n' "$oid" string "$node" ;;
    "$PDU_COMMAND" | "$PDU_STATE") printf '%s\n' "$oid" integer "$state" ;;
    *) printf 'NONE\n' ;;
  esac
}

# Replies before the outlet has switched, because the agent repeats a request after one second.
pdu_set() {
  local oid=$1 node state
  if ! node=$(pdu_node "$oid") || [[ ${oid%.*} != "$PDU_COMMAND" ]]; then
    printf 'not-writable\n'
    return
  fi
  case $2 in
    "$OUTLET_ON") state=on ;;
    "$OUTLET_OFF") state=off ;;
    *) printf 'wrong-value\n' && return ;;
  esac
  (
    keep_nothing_open
    exec setsid --fork "$LAB_HOME/lab" outlet "$node" "$state"
  ) </dev/null >>"$(node_dir "$node")/console.log" 2>&1
  printf 'DONE\n'
}
