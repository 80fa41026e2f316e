# Gathers the facts that the lockstep rules read. rules.sh says what each of them means.
# shellcheck disable=SC2034,SC2154

longest_pause_ms=8000
longest_request_ms=60000

# read_volume: sets bricks (the paths on this node) and sets (their number). Fails if the volume does not have two
# replicas on these two hosts.
read_volume() {
  bricks=$(awk -v own="$own_host" -v peer="$peer_host" '
    $1 == "volume" { name = $2 }
    $1 == "type" { type = $2 }
    $2 == "remote-host" { host[name] = $3 }
    $2 == "remote-subvolume" { path[name] = $3 }
    $1 == "subvolumes" && type == "cluster/replicate" {
      if (NF == 3 && host[$2] == own && host[$3] == peer) print path[$2]
      else if (NF == 3 && host[$3] == own && host[$2] == peer) print path[$3]
      else exit 1
    }' "$volfile" 2>/dev/null) || return
  sets=0
  for path in $bricks; do sets=$((sets + 1)); done
  [ "$sets" -gt 0 ]
}

# resolve SIDE HOST: keeps the addresses that were found last, because a name server may fail together with the peer.
resolve() {
  found=''
  while read -r address kind _; do [ "$kind" != STREAM ] || found=${found:+$found }$address; done <<ADDRESSES
$(exec timeout 8 getent ahosts "$2")
ADDRESSES
  [ -z "$found" ] || [ "$found" = "$addresses" ] || put "$1.$2" "$found"
}

# look_up SIDE HOST: sets addresses. It waits for a name server only if that has never answered.
look_up() {
  addresses=''
  if load_addresses "$@"; then (resolve "$@" >/dev/null &); else resolve "$@" && load_addresses "$@"; fi
}

load_addresses() { read -r addresses <"$volatile/$1.$2"; } 2>/dev/null

read_addresses() {
  look_up own "$own_host"
  own_addresses=$addresses
  look_up peer "$peer_host"
  peer_addresses=$addresses
}

is_stopped() { read -r _ _ process_state _ <"/proc/$1/stat" && [ "$process_state" = T ]; }

# doubt_disk: a file system that has failed or was unmounted may have lost what it had not synced.
doubt_disk() {
  unclean=true blamed_run=- has_lost_disk=true
  drop_checkpoint 'its disk failed or was unmounted'
  forget_indexed
  save_state
}

# read_bricks: sets brick, brick_pids, has_disks, has_room, blames and indexed, and notices if a brick has been replaced.
read_bricks() {
  probe_bricks
  load_record
  read_disk
  # A new run makes the peer repeat a comparison whose repairs were not synced yet.
  if $has_lost_disk && [ "$brick" != down ] && [ "$brick" != failing ]; then rewound=true has_lost_disk=false; fi
  if [ -e "$stored/indexed" ]; then indexed=true; else indexed=false; fi
}

probe_bricks() {
  brick=up blames=false stamps='' brick_pids='' has_room=true has_disks=true
  if is_disk_stalled; then
    brick=down has_disks=false
    return
  fi
  read_generation
  for path in $bricks; do
    if ! stamp=$(stat -c %i.%W -- "$path/.glusterfs") ||
      ! restore_deferred "$path" ||
      ! space=$(stat -f -c '%a %b' -- "$path") ||
      ! entry=$(find "$path/.glusterfs/indices/xattrop" -ignore_readdir_race -name '????????-????-*' -print -quit); then
      brick=down has_disks=false
      : >"$volatile/uninspected"
      note_broken_disk "$path"
      doubt_disk
      return
    fi 2>/dev/null
    if ! is_served "$volume" "$path" || is_stopped "$pid"; then
      brick=down brick_pids=''
      return
    fi
    stamps=${stamps:+$stamps }$stamp brick_pids="$brick_pids $pid"
    if [ "$((${space% *} * 20))" -lt "${space#* }" ]; then has_room=false; fi
    # A brick refuses writes below 1 % (`storage.reserve`).
    if [ "$((${space% *} * 80))" -lt "${space#* }" ]; then brick=full; fi
    # Without any space, a change can fail on one brick and leave no mark.
    if [ "${space% *}" -lt 256 ]; then
      forget_indexed
      if [ "$holder" = both ]; then unclean=true && drop_checkpoint 'its disk was full' && save_state; fi
    fi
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
  names=many behind=false
  case $healer_heals in
    names | files)
      has_ended "$healer" || { read -r names <"$volatile/names"; read -r behind <"$volatile/behind"; } 2>/dev/null
      ;;
  esac
}

read_progress() {
  sealed=false overdue=false cooling=false detached=false blamed=false ignored=false stuck=false
  if [ -e "$volatile/stuck" ]; then stuck=true; fi
  if [ "$blamed_run" = "$peer_run" ]; then blamed=true; fi
  if [ "$client" = none ] || [ "$client" = waiting ] || [ "$reach" = current ]; then detached=true; fi
  if [ "$sealed_epoch" = "$epoch" ]; then sealed=true; fi
  read_clock
  if [ "$((now_ms - paused_at))" -gt "$((longest_pause_ms * slowness))" ]; then overdue=true; fi
  if [ "$now_ms" -lt "$cool_until" ]; then cooling=true; fi
  if ! $asks; then asking_since=$now_ms; fi
  if [ "$((now_ms - asking_since))" -gt "$longest_request_ms" ]; then ignored=true; fi
}

gather_facts() {
  read_clock
  facts_began=$now_ms
  read_bricks
  read_run
  read_peer
  read_checkpoint
  read_sides
  read_client
  read_links
  read_names
  read_progress
  read_guest
  read_trial
  note_pace "$((now_ms - facts_began))"
}
