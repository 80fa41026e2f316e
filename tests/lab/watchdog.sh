# shellcheck shell=bash
# Gives a node a watchdog for sbd. A watchdog of the kernel would reset this machine, so /dev/watchdog in a node is a
# pseudo terminal. watchdog.py reads it outside of the node, and resets the node when the writes stop.

watchdog_dir() { printf '%s/nodes/%s/watchdog' "$LAB_DIR" "$1"; }

# The number of a terminal is reused after its program has ended, so the link alone is not enough.
watchdog_runs() { admin_daemon_runs "$(watchdog_dir "$1")" && [[ -c $(watchdog_dir "$1")/device ]]; }

# A node gets its devices when it boots, so a running node is shut down and booted again.
node_watchdog() {
  local node=$1 dir
  need_container "$node" watchdog
  dir=$(watchdog_dir "$node")
  watchdog_runs "$node" && return
  rm -rf --one-file-system "$dir"
  mkdir "$dir"
  admin_spawn "$dir/log" env LAB_DIR="$LAB_DIR" \
    /usr/bin/python3 "$LAB_HOME/watchdog.py" "$dir" "$LAB_HOME/lab" reset "$node"
  await 30 watchdog_runs "$node" || die "the watchdog of $node did not start; see $dir/log"
  node_is_running "$node" || return 0
  node_shut_down "$node"
  node_boot "$node"
}

# A real watchdog stops when its machine loses power or reboots.
watchdog_stop() { ! watchdog_runs "$1" || printf V >"$(watchdog_dir "$1")/device"; }

# The watchdog runs this when it expires. Unlike a power cut, a reset does not connect cables that were disconnected.
lab_reset() {
  local node=$1 links
  lab_lock shared
  node_lock "$node"
  node_is_running "$node" || return 0
  mapfile -t links < <(links_up "$node")
  node_cut "$node"
  disks_await_unmount "$(node_dir "$node")"
  ((${#links[@]} == 0)) || node_link "$node" up "${links[@]}"
  node_start "$node" "$(node_dir "$node")"
}

# Every node gets this, because installing the package can be enough to start sbd.
#
# sbd must not affect this machine, whose kernel it shares. It does not start if it could trigger SysRq. It cannot
# sync all file systems, use real-time priority, or leave its control group. It cannot reboot either, so the watchdog
# resets the node, which loses unsynced data and closes no connections.
#
# With -T, sbd omits the ioctl that sets the timeout. The unit writes the timeout to the device instead.
node_limit_sbd() {
  install -D -m 644 /dev/stdin "$1/etc/systemd/system/sbd.service.d/lab.conf" <<'UNIT'
[Service]
RestrictRealtime=yes
ProtectControlGroups=yes
SystemCallFilter=~sync:EPERM reboot:EPERM mlockall:EPERM ioprio_set:EPERM
ExecStartPre=/usr/bin/test ! -w /proc/sysrq-trigger -a ! -w /proc/sys/kernel/sysrq
ExecStartPre=/bin/sh -c '[ ! -c /dev/watchdog ] || echo "$${SBD_WATCHDOG_TIMEOUT:-5}" | tr -d s >/dev/watchdog'
ExecStart=
ExecStart=/usr/sbin/sbd $SBD_OPTS -T -p /run/sbd.pid watch
UNIT
}
