# shellcheck shell=bash
# Puts a smart plug between a node and its socket: smart_plug.py on the admin host, which switches the node's outlet.

smart_plug_dir() { printf '%s/smart-plug' "$(node_dir "$1")"; }
smart_plug_address() { printf '%s.%d' "$DEVICE_SUBNET" "$((20 + 10#${1#node}))"; }

lab_smart-plug() {
  local node=${1-} dir
  need_made "$node"
  dir=$(smart_plug_dir "$node")
  case ${2-} in
    shelly1 | shelly2 | tasmota) smart_plug_start "$node" "$2" ;;
    works | silent | stuck)
      admin_daemon_runs "$dir" || die "$node has no smart plug; run 'lab smart-plug $node shelly2' first"
      printf '%s\n' "$2" >"$dir/mode"
      ;;
    *) die "usage: lab smart-plug NODE shelly1|shelly2|tasmota|works|silent|stuck" ;;
  esac
}

smart_plug_start() {
  local node=$1 kind=$2 dir address groups
  dir=$(smart_plug_dir "$node") address=$(smart_plug_address "$node")
  mapfile -t groups < <(node_groups "$node")
  admin_daemon_stop "$dir"
  mkdir -p "$dir"
  printf 'works\n' >"$dir/mode"
  device_address_add "$address"
  admin_spawn "$dir/log" env LAB_DIR="$LAB_DIR" /usr/bin/python3 -B "$LAB_HOME/smart_plug.py" "$dir" "$address" "$kind" \
    "$node" "$LAB_HOME/lab" "${groups[@]}"
  await 30 admin_daemon_runs "$dir" || die "the smart plug of $node has not started; see $dir/log"
  printf '%s has the smart plug %s, with the password in %s\n' "$node" "$address" "$dir/password"
}
