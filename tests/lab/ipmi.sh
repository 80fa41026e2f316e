# shellcheck shell=bash
# Gives each node a management controller for fence_ipmilan: OpenIPMI's simulator on the admin host, whose power switch
# is the lab's. It stays on when its node is cut, but not when it is unplugged.

ipmi_dir() { printf '%s/ipmi' "$(node_dir "$1")"; }
ipmi_address() { printf '%s.%d' "$DEVICE_SUBNET" "$((10#${1#node}))"; }
ipmi_port() { printf '%d' "$((6230 + 10#${1#node}))"; }

lab_ipmi() {
  local node dir
  (($#)) || die "specify at least one node, for example: lab ipmi node01 node02"
  for node in "$@"; do
    need_made "$node"
    dir=$(ipmi_dir "$node")
    mkdir -p "$dir"
    ipmi_config "$node" >"$dir/config"
    printf '%s\n' 'mc_setbmc 0x20' 'mc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02' 'mc_enable 0x20' \
      >"$dir/commands"
    ! node_has_power "$node" || ipmi_start "$node"
  done
}

# Starts the controller of a node, if it has one.
ipmi_start() {
  local node=$1 dir
  dir=$(ipmi_dir "$node")
  [[ -d $dir ]] && ! admin_daemon_runs "$dir" || return 0
  device_address_add "$(ipmi_address "$node")"
  # shellcheck disable=SC2016 # expanded by the inner shell
  admin_daemon "$dir/log" "$(ipmi_port "$node")" sh -c 'echo $$ >"$0" && exec "$@"' "$dir/pid" env LAB_DIR="$LAB_DIR" \
    ipmi_sim --nostdio --config-file "$dir/config" --command-file "$dir/commands" --state-dir "$dir"
}

ipmi_stop() {
  device_address_remove "$(ipmi_address "$1")"
  admin_daemon_stop "$(ipmi_dir "$1")"
}

ipmi_config() {
  printf 'name "%s"\nset_working_mc 0x20\n' "$1"
  ipmi_channel 1 "$(ipmi_address "$1")" 623
  ipmi_channel 2 "${SUBNET[management]}.1" "$(ipmi_port "$1")"
  cat <<CONFIG
chassis_control "$LAB_HOME/lab chassis $1"
user 2 true "fence" "secret" admin 10 md5
CONFIG
}

ipmi_channel() {
  cat <<CONFIG
startlan $1
  addr $2 $3
  priv_limit admin
  allowed_auths_admin md5
  guid a123456789abcdefa123456789abcdef
endlan
CONFIG
}

# The simulator runs this to read and to switch the power.
lab_chassis() {
  local node=$1
  case ${*:2} in
    'get power') node_is_running "$node" && printf 'power:1\n' || printf 'power:0\n' ;;
    'set power 0') lab_lock shared && node_cut "$node" ;;
    'set power 1') node_boot_later "$node" ;;
    *) die "the controller of $node does not support '${*:2}'" ;;
  esac
}
