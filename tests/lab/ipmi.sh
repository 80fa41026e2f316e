# shellcheck shell=bash
# Gives each node a management controller for fence_ipmilan: OpenIPMI's simulator on the admin host, whose power switch
# is the lab's. It stays on when its node is cut.

ipmi_dir() { printf '%s/ipmi' "$(node_dir "$1")"; }
ipmi_port() { printf '%d' "$((6230 + 10#${1#node}))"; }

lab_ipmi() {
  local node dir
  (($#)) || die "specify at least one node, for example: lab ipmi node01 node02"
  for node in "$@"; do
    need_made "$node"
    dir=$(ipmi_dir "$node")
    [[ ! -d $dir ]] || continue
    mkdir "$dir"
    ipmi_config "$node" >"$dir/config"
    printf '%s\n' 'mc_setbmc 0x20' 'mc_add 0x20 0 no-device-sdrs 0x23 9 8 0x9f 0x1291 0xf02' 'mc_enable 0x20' \
      >"$dir/commands"
    admin_daemon "$dir/log" "$(ipmi_port "$node")" env LAB_DIR="$LAB_DIR" \
      ipmi_sim --nostdio --config-file "$dir/config" --command-file "$dir/commands" --state-dir "$dir"
  done
}

ipmi_config() {
  cat <<CONFIG
name "$1"
set_working_mc 0x20
startlan 1
  addr ${SUBNET[management]}.1 $(ipmi_port "$1")
  priv_limit admin
  allowed_auths_admin md5
  guid a123456789abcdefa123456789abcdef
endlan
chassis_control "$LAB_HOME/lab chassis $1"
user 2 true "fence" "secret" admin 10 md5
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
