# Controls the service's GlusterFS client: how many bricks it needs, which it can reach, and whether it takes requests.
# shellcheck disable=SC2034,SC2154

# find_clients: sets clients, to the process ids. There is one, unless an earlier client has not ended yet.
find_clients() {
  clients='' in_group=false
  while read -r pid; do
    in_group=true name=
    { read -r name <"/proc/$pid/comm"; } 2>/dev/null
    if [ "$name" = glusterfs ]; then clients="$clients $pid"; fi
  done <"$cgroups/$group/cgroup.procs"
}

# print_client_graph: prints the volume's volfile with the count, and with a name that changes in each generation. While
# only one replica is current, the client reads from it.
#
# The service's client has a volfile of its own. `gluster volume set` would need the other nodes, would let every client
# of the volume write alone, and would outlive a reboot.
print_client_graph() {
  awk -v count="$quorum_count" -v volume="$volume" -v generation="$generation" -v source="$current_host" '
    $1 == "volume" { name = $2 }
    $2 == "remote-host" && $3 == source { is_current[name] = 1 }
    $1 == "option" && ($2 == "quorum-type" || $2 == "quorum-count") { next }
    $1 == "volume" && $2 == volume { $2 = volume "-generation-" generation }
    { print }
    $1 == "type" && $2 == "cluster/replicate" { print "    option quorum-type fixed\n    option quorum-count " count }
    $1 == "subvolumes" { for (i = 2; i <= NF; i++) if ($i in is_current) print "    option read-subvolume " $i }
  ' "$volfile"
}

# update_volfile: SIGHUP makes a client fetch its volfile again.
update_volfile() {
  print_client_graph >"$client_volfile.new" && mv -f -- "$client_volfile.new" "$client_volfile" || return
  for pid in $clients; do kill -s HUP "$pid" || return; done
}

# dump_client PID: sets dump, to the client's pending requests and the state of its translators.
dump_client() {
  dump='' prefix=/var/run/gluster/glusterdump.$1
  rm -f -- "$prefix".dump.*
  printf '%s\n' callpool=yes priv=yes mem=no iobuf=no inode=no fd=no history=no >"$prefix.options"
  kill -s USR1 "$1" && within 2 read_dump
  rm -f -- "$prefix".dump.* "$prefix.options"
  [ -n "$dump" ]
}

read_dump() {
  grep -qs '^DUMP-END-TIME' "$prefix".dump.* && dump=$(cat -- "$prefix".dump.*)
}

# within SECONDS COMMAND...: repeats the command until it succeeds. It may call this function again.
within() {
  read_clock
  repeat_until "$((now_ms + $1 * 1000))" "$@"
}

repeat_until() {
  until run_from_third "$@"; do
    read_clock
    if [ "$now_ms" -ge "$1" ]; then return 1; fi
    sleep 0.03
  done
}

run_from_third() { shift 2 && "$@"; }

# count_in_dump PATTERN: prints how many lines of the dump match.
count_in_dump() { printf '%s\n' "$dump" | grep -c -e "$1"; }

has_count() { dump_client "$1" && [ "$(count_in_dump "^quorum-count=$2\$")" = "$sets" ]; }
has_all_bricks() { dump_client "$1" && [ "$(count_in_dump '^child_up\[.\]=1$')" = "$((2 * sets))" ]; }
# A lock can be awaited for any time, and the client defers an open until the file is used.
is_idle() { dump_client "$1" && [ "$(count_in_dump '^op=')" = "$(count_in_dump '^op=\(LK\|OPEN\)$')" ]; }

# set_count COUNT: succeeds only if every client has confirmed the count.
set_count() {
  quorum_count=$1
  save_state && update_volfile || return
  for pid in $clients; do within 2 has_count "$pid" "$1" || return; done
}

# pause_clients: freezes the thread that reads requests from the kernel, so that programs wait and see no error. The
# other threads finish the requests that the client has already read.
pause_clients() {
  readers=$cgroups/$group/readers
  mkdir -p -- "$readers" && echo threaded >"$readers/cgroup.type" || return
  for pid in $clients; do
    for task in /proc/"$pid"/task/*; do
      read -r name <"$task/comm" || continue
      if [ "$name" != glfs_fuseproc ]; then continue; fi
      echo "${task##*/}" >"$readers/cgroup.threads" && within 2 freeze_reader "$task" || return
    done
    within 3 is_idle "$pid" || return
  done
}

# freeze_reader TASK: fails unless the thread was waiting for a request. At any other point, it may hold a lock.
freeze_reader() {
  echo 1 >"$readers/cgroup.freeze" && within 1 grep -qx 'frozen 1' "$readers/cgroup.events" &&
    read -r _ descriptor _ <"$1/syscall" && [ "$(readlink "$1/fd/$((descriptor))")" = /dev/fuse ] && return
  unpause_clients
  return 1
}

unpause_clients() {
  [ ! -d "$cgroups/$group/readers" ] || echo 0 >"$cgroups/$group/readers/cgroup.freeze"
}

# close_connections ADDRESSES: fails the client's pending requests to the bricks at these addresses.
close_connections() {
  for address in $1; do
    ss -HtK state all cgroup "$cgroups/$group" dst "[$address]" >/dev/null
  done
}

# match DIRECTION ADDRESS: prints the nftables expression for an address.
match() {
  case $2 in *:*) echo "ip6 $1 $2" ;; *) echo "ip $1 $2" ;; esac
}

# print_firewall: prints the rules for the client's connections, according to `reach`:
#
#   both      it reaches both bricks
#   held      its requests to the outdated brick wait
#   current   its requests to the outdated brick fail
#
# If a connection closes, the client fails its requests at once. So it does not learn that a brick without which it can
# go on has closed one. The brick then looks silent, which gives the daemon time to lower the count.
print_firewall() {
  socket="socket cgroupv2 level 1 \"${cgroups#/sys/fs/cgroup}/$group\""
  printf 'table inet %s\ndelete table inet %s\ntable inet %s {\n' "$group" "$group" "$group"
  echo 'chain input { type filter hook input priority -10;'
  if [ "$reach" != current ]; then
    for address in $spare_addresses; do
      echo "tcp flags & (fin | rst) != 0 tcp sport != 24007 $(match saddr "$address") $socket drop"
    done
  fi
  echo '}'
  echo 'chain output { type filter hook output priority -10;'
  if [ "$reach" != both ]; then
    for address in $current_addresses; do echo "$(match daddr "$address") accept"; done
    verdict='reject with tcp reset'
    if [ "$reach" = held ]; then verdict=drop; fi
    echo "tcp dport != 53 $socket $verdict"
  fi
  printf '}\n}\n'
}

# set_reach REACH: changes the firewall in one transaction.
set_reach() {
  reach=$1
  save_state && firewall=$(print_firewall) && printf '%s\n' "$firewall" | nft -f - && return
  firewall=
  return 1
}
