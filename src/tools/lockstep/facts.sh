# Gathers the facts that the lockstep rules read. rules.sh says what each of them means.
# shellcheck disable=SC2034,SC2154

longest_pause_ms=8000
# Below this number of entries, the healer is expected to finish within a pause.
little_work=32

read_clock() {
  read -r now _ </proc/uptime
  now_ms=${now%.*}${now#*.}0
}

# read_volume: sets bricks (pairs of OTHER=PATH: a brick of this node, and GlusterFS's name for the other replica's) and
# sets (their number). Fails if the volume does not have two replicas on these two hosts.
read_volume() {
  bricks=$(awk -v own="$own_host" -v peer="$peer_host" '
    $1 == "volume" { name = $2 }
    $1 == "type" { type = $2 }
    $2 == "remote-host" { host[name] = $3 }
    $2 == "remote-subvolume" { path[name] = $3 }
    $1 == "subvolumes" && type == "cluster/replicate" {
      if (NF == 3 && host[$2] == own && host[$3] == peer) print $3 "=" path[$2]
      else if (NF == 3 && host[$3] == own && host[$2] == peer) print $2 "=" path[$3]
      else exit 1
    }' "$volfile" 2>/dev/null) || return
  sets=0
  for pair in $bricks; do sets=$((sets + 1)); done
  [ "$sets" -gt 0 ]
}

resolve() { getent ahosts "$1" | awk '$2 == "STREAM" { print $1 }'; }

# read_addresses: keeps the addresses that were found last, because a name server may fail together with the peer.
read_addresses() {
  found=$(resolve "$own_host") && own_addresses=${found:-$own_addresses}
  found=$(resolve "$peer_host") && peer_addresses=${found:-$peer_addresses}
}

is_stopped() { read -r _ _ process_state _ <"/proc/$1/stat" && [ "$process_state" = T ]; }

# read_bricks: sets brick and blames, and notices if a brick has been replaced.
read_bricks() {
  brick=up blames=false stamps=
  for pair in $bricks; do
    path=${pair#*=}
    # A file system that has failed or was unmounted may have lost what it had not synced.
    if ! stamp=$(stat -c %i.%W -- "$path/.glusterfs") ||
      ! space=$(stat -f -c '%a %b' -- "$path") ||
      ! entry=$(find "$path/.glusterfs/indices/xattrop" -ignore_readdir_race -name '????????-????-*' -print -quit); then
      brick=down unclean=true
      save_state
      return
    fi 2>/dev/null
    if ! is_served "$volume" "$path" || is_stopped "$pid"; then
      brick=down
      return
    fi
    stamps=${stamps:+$stamps }$stamp
    # A brick refuses writes below 1 % (`storage.reserve`).
    if [ "$((${space% *} * 80))" -lt "${space#* }" ]; then brick=full; fi
    if [ -n "$entry" ]; then blames=true; fi
  done
  update_identity "$stamps" || brick=down
}

# read_sides: sets the host and the addresses of the only current replica, the addresses of the outdated one, and those
# that the client can do without.
read_sides() {
  side=$current
  # While this node's brick is replaced, it has no record, and its client stays with the peer.
  if [ "$current" = none ] && [ "$reads_from" = "$peer_host" ]; then side=peer; fi
  case $side in
    me) current_host=$own_host current_addresses=$own_addresses outdated_addresses=$peer_addresses ;;
    peer) current_host=$peer_host current_addresses=$peer_addresses outdated_addresses=$own_addresses ;;
    *) current_host='' current_addresses='' outdated_addresses='' ;;
  esac
  spare_addresses=${outdated_addresses:-$own_addresses $peer_addresses}
}

# read_client: the resource agent writes a request, PID.ATTEMPT, and mounts once the daemon has copied it to `granted`.
read_client() {
  find_clients
  request='' granted=''
  { read -r request <"$volatile/request"; read -r granted <"$volatile/granted"; } 2>/dev/null
  if [ -n "$request" ] && [ -d "/proc/${request%.*}" ]; then
    if [ "$request" = "$granted" ]; then client=mounting; else client=waiting; fi
  elif $in_group; then
    client=mounted
  else
    client=none
  fi
}

read_names() {
  names=many would_merge=false
  case $brick-$step in down-*) return ;; *-naming | *-named | *-closing) ;; *) return ;; esac
  # Only `close` can clear a dirty directory, so the resync goes there without a healer.
  if ! dirty=$(for_each_brick list_dirty_directories) || [ -n "$dirty" ]; then
    names=few would_merge=true
    return
  fi
  for_each_brick defer_files && work=$(for_each_brick list_work) || return
  connections=$(ss -Htnp state established 'dport != 24007' | grep -c "pid=$healer,")
  case $work in
    '') names=none ;;
    *much*) ;;
    *)
      if [ "$(echo "$work" | wc -l)" -lt "$little_work" ] && [ "$connections" = "$((2 * sets))" ]; then names=few; fi
      ;;
  esac
}

read_progress() {
  sealed=false overdue=false cooling=false detached=false
  if [ "$client" = none ] || [ "$client" = waiting ] || [ "$reach" = current ]; then detached=true; fi
  if [ "$sealed_epoch" = "$epoch" ]; then sealed=true; fi
  read_clock
  if [ "$((now_ms - paused_at))" -gt "$longest_pause_ms" ]; then overdue=true; fi
  if [ "$now_ms" -lt "$cool_until" ]; then cooling=true; fi
}

gather_facts() {
  read_bricks
  load_record
  read_run
  read_peer
  read_sides
  read_client
  read_links
  read_names
  read_progress
}
