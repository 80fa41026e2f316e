# Controls the service's GlusterFS client: how many bricks it needs.
# shellcheck disable=SC2034,SC2154

is_mounted() { grep -qF " $mount_point fuse.glusterfs " /proc/mounts; }

# find_clients: sets mount_point, and clients, to the process ids. There is one, unless an earlier one has not ended.
find_clients() {
  clients='' in_group=false mount_point=$unit_mount_point
  while read -r pid; do
    in_group=true name=
    { read -r name <"/proc/$pid/comm"; } 2>/dev/null
    if [ "$name" = glusterfs ]; then clients="$clients $pid"; fi
  done <"$cgroups/$group/cgroup.procs"
  # The resource agent says where it has started the client.
  if $in_group && [ -s "$volatile/mount-point" ]; then read -r mount_point <"$volatile/mount-point"; fi
}

# has_plain_client: whether the plain Filesystem agent has mounted the volume. A client that has crashed does not count.
has_plain_client() {
  find_clients
  ! $in_group && is_mounted || return
  timeout 5 ls -- "$mount_point" >/dev/null 2>&1
  [ $? != 2 ]
}

# print_client_graph: prints the volume's volfile with the count. Only options may change in it: after a change of the
# graph itself, the kernel has two caches for each open file, and one of them goes stale.
#
# A client that has been alone goes on reading from that brick, because some of its files are open only there.
#
# The service's client has a volfile of its own. `gluster volume set` would need the other nodes, would let every client
# of the volume write alone, and would outlive a reboot.
print_client_graph() {
  awk -v count="$quorum_count" -v source="$reads_from" '
    $1 == "volume" { name = $2 }
    $2 == "remote-host" && $3 == source { is_current[name] = 1 }
    $1 == "option" && ($2 ~ /^quorum-/ || (source != "-" && $2 ~ /^(choose-local|read-subvolume)/)) { next }
    { print }
    $1 == "type" && $2 == "cluster/replicate" { print "    option quorum-type fixed\n    option quorum-count " count }
    $1 == "subvolumes" && ($2 in is_current || $3 in is_current) {
      print "    option choose-local off\n    option read-subvolume " ($2 in is_current ? $2 : $3)
    }
  ' "$volfile" | if [ -e "$volatile/filter.awk" ]; then awk -f "$volatile/filter.awk"; else cat; fi
}

# update_volfile: SIGHUP makes a client fetch its volfile again. The root disk has only a link, because it may be full.
update_volfile() {
  print_client_graph >"$volatile/client.new" && mv -f -- "$volatile/client.new" "$volatile/client.vol" &&
    { [ -L "$client_volfile" ] || ln -sf -- "$volatile/client.vol" "$client_volfile"; } || return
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

# count_in_dump PATTERN: prints how many lines of the dump match.
count_in_dump() { printf '%s\n' "$dump" | grep -c -e "$1"; }

has_count() { dump_client "$1" && [ "$(count_in_dump "^quorum-count=$2\$")" = "$sets" ]; }
has_all_bricks() { dump_client "$1" && [ "$(count_in_dump '^child_up\[.\]=1$')" = "$((2 * sets))" ]; }

# is_idle PID: whether no request is on its way to a brick. A lock can be awaited for any time, and does not count.
is_idle() {
  dump_client "$1" && printf '%s\n' "$dump" | awk -F = '
    $1 == "op" { op = $2 }
    $1 == "translator" { translator = $2 }
    /^Unable to dump the callpool/ { exit 1 }
    $0 == "complete=0" && translator ~ /-replicate-[0-9]+$/ && op != "LK" { exit 1 }'
}

# set_count COUNT: succeeds only if every client has confirmed the count.
set_count() {
  quorum_count=$1
  save_state && update_volfile || return
  for pid in $clients; do within 2 has_count "$pid" "$1" || return; done
}
