# Takes control of a client that the plain Filesystem agent has mounted, so that a running service moves to lockstep
# without a restart. Such a client differs from the daemon's own in three ways, until the volume is mounted again:
#
# - A socket stays in the control group in which it was made. So the firewall also matches the old ones, by their ports.
# - It asks for the volfile of all clients, and not for one of its own.
# - After restarts of this node's glusterd, it turns to the peer's, and never comes back by itself.
# shellcheck disable=SC2034,SC2154

# find_plain_client: sets pid. Any user can start a program with these arguments, so it must belong to root.
find_plain_client() {
  is_mounted || return
  # shellcheck disable=SC2013 # these are numbers
  for pid in $(grep -lsxzF -e "$mount_point" /proc/[0-9]*/cmdline | cut -d / -f 3); do
    grep -qsxz -e "--volfile-id=/*$volume" "/proc/$pid/cmdline" && grep -qsx glusterfs "/proc/$pid/comm" &&
      [ "$(stat -c %u "/proc/$pid")" = 0 ] && return
  done
  return 1
}

# inherit_client: fails while there is a plain client that has not confirmed its count. The file `inherited` has the
# process id, and after the confirmation also the inodes of the old sockets.
inherit_client() {
  find_clients
  if ! $in_group && find_plain_client; then
    rm -f -- "$volatile/filter.awk" "$volatile/mount-point"
    echo "$pid" >"$volatile/inherited" && echo "$pid" >"$cgroups/$group/cgroup.procs" || return
    find_clients
  fi
  read_inherited
  if ! $inherited || [ -n "$old_sockets" ]; then return; fi
  old_sockets=$(find "/proc/$inherited_pid/fd" -lname 'socket:*' -printf '%l ' | tr -cd '0-9 ')
  read_inherited_ports
  keep_own_glusterd
  set_count "$quorum_count" && echo "$inherited_pid $old_sockets" >"$volatile/inherited"
}

read_inherited() {
  inherited=false inherited_pid=- old_sockets='' inherited_ports=''
  { read -r inherited_pid old_sockets <"$volatile/inherited"; } 2>/dev/null
  case "$clients " in
    *" $inherited_pid "*) inherited=true && read_inherited_ports ;;
    *) if [ "$inherited_pid" != - ]; then forget_inherited; fi ;;
  esac
}

forget_inherited() {
  nft delete table inet "$group.glusterd" 2>/dev/null
  rm -f -- "$shared_volfile" "$volatile/redirected" "$volatile/inherited"
}

read_inherited_ports() {
  inherited_ports=$(ss -Htne state connected | awk -v old=" $old_sockets " '
    match($0, / ino:[0-9]+/) && index(old, " " substr($0, RSTART + 5, RLENGTH - 5) " ") {
      sub(/.*:/, "", $4)
      print $4
    }')
}

# share_volfile: an inherited client needs the daemon's volfile once it goes alone. Every client of this glusterd gets
# it, so it has no password. It is only a link on the disk, so that it ends with the boot.
share_volfile() {
  if ! $inherited || [ "$reads_from" = - ]; then
    rm -f -- "$shared_volfile"
    return
  fi
  grep -v -e 'option username' -e 'option password' "$client_volfile" >"$volatile/shared.new" &&
    mv -f -- "$volatile/shared.new" "$volatile/shared.vol" && ln -sf -- "$volatile/shared.vol" "$shared_volfile"
}

uses_own_glusterd() {
  for end in $(client_sockets 'dport = 24007' state established | awk '{ print $3 }'); do
    [ -z "$(ss -Htn state established "sport = 24007 and dst $end")" ] || return 0
  done
  return 1
}

# keep_own_glusterd: redirects the client's next connection to this node. The client also asks the peer's glusterd for
# the ports of its bricks, so the rule is removed afterwards.
keep_own_glusterd() {
  if $inherited && ! uses_own_glusterd; then
    route_from_loopback
    set_redirection "$(inherited_ports='' && print_client_rules sport 'tcp dport 24007' redirect)" &&
      : >"$volatile/redirected" && client_sockets 'dport = 24007' -K state all >/dev/null
  elif [ -e "$volatile/redirected" ]; then
    set_redirection '' && rm -f -- "$volatile/redirected"
  fi
}

# The client keeps the source address of its first connection, 127.0.0.1. Without a route, the kernel refuses that for
# the peer's address before any redirection.
route_from_loopback() {
  ip route replace default dev lo table 24007
  ip rule add priority 24007 from 127.0.0.1 ipproto tcp dport 24007 table 24007 2>/dev/null
}

# set_redirection RULE: the kernel translates a connection only for as long as some rule uses `redirect`.
set_redirection() {
  nft -f - <<RULES
table inet $group.glusterd { chain output { type nat hook output priority -100; }; }
flush table inet $group.glusterd
table inet $group.glusterd { chain output {
ip saddr 127.0.0.1 tcp dport 24007 redirect
$1
}; }
RULES
}
