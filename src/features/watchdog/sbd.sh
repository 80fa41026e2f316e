# sbd query                     prints the settings of sbd, and the watchdogs of the node.
# sbd configure DEVICE SECONDS  writes these settings, and enables sbd. All other lines of its file stay.
# sbd load MODULE DEVICE        loads the kernel module of a watchdog, and installs the drop-in on standard input.
# sbd find MODULES DEVICE       the same, but tries one module after the other, until the device exists.
# sbd restart                   stops and starts Corosync, Pacemaker and the daemons that depend on them.
set -eu
drop_in=/etc/systemd/system/sbd.service.d/bricklayer.conf
file=/etc/default/sbd
if [ -e /etc/sysconfig/sbd ]; then file=/etc/sysconfig/sbd; fi

# setting NAME DEFAULT: systemd reads the file, so it is not a shell script.
setting() {
  value=$(sed -n "s/^[[:space:]]*$1=//p" "$file" 2>/dev/null | tail -n 1 | tr -d "\"'[:space:]")
  printf '%s\n' "${value:-$2}"
}

query() {
  printf 'device\t%s\ntimeout\t%s\n' "$(setting SBD_WATCHDOG_DEV /dev/watchdog)" "$(setting SBD_WATCHDOG_TIMEOUT 5)"
  if [ -n "$(setting SBD_DEVICE '')" ]; then printf 'disk\tyes\n'; fi
  if [ -n "$(find "$file" -newer /run/sbd.pid 2>/dev/null)" ]; then printf 'outdated\tyes\n'; fi
  if [ -e "$drop_in" ]; then sed -n 's/^ExecStartPre=-modprobe /module\t/p; s/^ExecStartPre=.*for driver in .*/module\tauto/p' "$drop_in"; fi
  for device in /dev/watchdog*; do
    if [ ! -c "$device" ]; then continue; fi
    user=$(find /proc/[0-9]*/fd -maxdepth 1 -lname "$device" -printf '%h\n' 2>/dev/null | head -n 1)
    if [ -n "$user" ]; then user=" $(tr -c 'A-Za-z0-9._\n-' _ <"${user%/fd}/comm")"; fi
    printf 'watchdog\t%s%s\n' "$device" "$user"
  done
}

configure() {
  if [ "$(setting SBD_WATCHDOG_DEV /dev/watchdog) $(setting SBD_WATCHDOG_TIMEOUT 5)" != "$1 $2" ]; then
    others=
    if [ -e "$file" ]; then others=$(sed '/^[[:space:]]*SBD_WATCHDOG_\(DEV\|TIMEOUT\)=/d' "$file"); fi
    printf '%s\nSBD_WATCHDOG_DEV=%s\nSBD_WATCHDOG_TIMEOUT=%s\n' "$others" "$1" "$2" | put "$file" 0644
  fi
  systemctl --quiet enable sbd.service
}

# modules-load.d would skip a module on a blacklist, and Ubuntu has all watchdogs on one.
load() {
  modprobe -- "$1"
  keep "$@"
}

try_each() {
  for driver in $1; do [ -c "$2" ] || modprobe --quiet -- "$driver" || :; done
  keep "$driver" "$2"
}

keep() {
  if [ ! -c "$2" ]; then
    echo "the kernel module $1 does not provide $2" >&2
    exit 1
  fi
  (umask 022 && mkdir -p -- "${drop_in%/*}")
  sync -- "${drop_in%/*/*}"
  (put "$drop_in" 0644)
  systemctl daemon-reload
}

# `systemctl restart` would start a running sbd again even if it is disabled.
restart() {
  units='corosync.service pacemaker.service'
  if systemctl --quiet is-active corosync-qdevice.service; then units="$units corosync-qdevice.service"; fi
  systemctl stop corosync.service
  # shellcheck disable=SC2086 # a list of words
  systemctl start $units
}

case $#-${1-} in
  1-query | 1-restart | 3-configure | 3-load) "$@" ;;
  3-find) try_each "$2" "$3" ;;
  *) exit 2 ;;
esac
