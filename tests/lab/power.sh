# shellcheck shell=bash
# Supplies a node and its management controller with power. Both have power unless one of these files exists in the
# node's directory:
#   unplugged    its plug is pulled
#   outlet-off   its outlet of the power switch is off

node_has_power() { [[ ! -e $LAB_DIR/nodes/$1/unplugged && ! -e $LAB_DIR/nodes/$1/outlet-off ]]; }

node_need_power() {
  [[ ! -e $(node_dir "$1")/unplugged ]] || die "$1 is unplugged; run 'lab plug $1' first"
  [[ ! -e $(node_dir "$1")/outlet-off ]] || die "the outlet of $1 is off; run 'lab outlet $1 on' first"
}

node_unplug() { power_remove "$1" unplugged; }
node_plug() { power_restore "$1" unplugged; }

lab_outlet() {
  need_made "${1-}"
  lab_lock shared
  case ${2-} in
    off) power_remove "$1" outlet-off ;;
    on) power_restore "$1" outlet-off ;;
    *) die "usage: lab outlet NODE off|on" ;;
  esac
}

# The controller stops first. Otherwise, a fence agent could still confirm that the node is off.
power_remove() {
  local node=$1 reason=$2
  node_lock "$node"
  touch "$(node_dir "$node")/$reason"
  ipmi_stop "$node"
  node_cut "$node"
}

# Like most servers, a node boots when its power returns.
power_restore() {
  local node=$1 reason=$2
  node_lock "$node"
  [[ -e $(node_dir "$node")/$reason ]] || return 0
  rm "$(node_dir "$node")/$reason"
  if ! node_has_power "$node"; then
    say "$node still has no power: it is $(power_status "$node")"
    return
  fi
  ipmi_start "$node"
  node_boot "$node"
}

power_status() {
  if node_is_running "$1"; then
    printf running
  elif [[ -e $(node_dir "$1")/unplugged ]]; then
    printf unplugged
  elif [[ -e $(node_dir "$1")/outlet-off ]]; then
    printf outlet-off
  else
    printf off
  fi
}
