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

start_time() { cut -d ' ' -f 22 "/proc/${1:-0}/stat" 2>/dev/null; }

# read_run: whatever this node knows about its peer ends with its Pacemaker, because the peer may then go on alone.
read_run() {
  if [ -z "$started" ] || [ "$(start_time "$pacemaker")" != "$started" ]; then
    pacemaker=$(systemctl show --property=MainPID --value pacemaker.service)
    started=$(start_time "$pacemaker")
  fi
  this_run=${replica#*@}.${boot%%-*}.$started
  if [ "$this_run" != "$run" ]; then
    run=$this_run trusted=false noted_run=- step=start
    save_state
  fi
}

# query_cib: prints the peer's state and report, and the report and gate of this node, as Pacemaker has them.
query_cib() {
  timeout 5 cibadmin --query --xpath //node_state 2>/dev/null | awk -v me="$me" -v peer="$peer_name" -v volume="$volume" '
    function get(name) { return match($0, " " name "=\"[^\"]*") ? substr($0, RSTART + length(name) + 3, RLENGTH - length(name) - 3) : "" }
    function or_dash(text) { return text == "" ? "-" : text }
    /<node_state / { node = get("uname") }
    /<node_state / && node == peer {
      runs = get("crmd") !~ /^(offline|0)?$/
      if (runs && get("join") == "member") state = get("expected") == "member" ? "member" : "leaving"
      else if (!runs && get("expected") == "down") state = "off"
    }
    /<nvpair / { attribute[node, get("name")] = get("value") }
    END {
      print (state == "" ? "unknown" : state), or_dash(attribute[peer, "lockstep-" volume]),
        or_dash(attribute[me, "lockstep-" volume]), or_dash(attribute[me, "healgate-" volume])
    }'
}

read_peer() {
  peer=unknown peer_report=- published_report=- published_gate=-
  if [ -n "$started" ]; then
    read -r peer peer_report published_report published_gate <<CIB
$(query_cib)
CIB
  fi
  case $peer-$peer_report in
    member--) peer=unknown ;;
    "leaving-$noted_run",*) peer=member ;;
    leaving-*) peer=unknown ;;
  esac
  if [ "$peer" != member ]; then peer_report=-,-,0,none,0,down,start,false,false,false,false; fi
  IFS=, read -r peer_run peer_echo peer_epoch peer_holder peer_since peer_brick peer_step peer_sealed peer_unclean \
    peer_asks peer_detached _ <<REPORT
$peer_report
REPORT
  peer_replica=$peer_name@${peer_run%%.*}
  greeted=false heard=false
  if [ "$peer_run" = "$noted_run" ]; then greeted=true; fi
  if [ "$peer_echo" = "$run" ]; then heard=true; fi
  interpret "$peer_holder" && peer_current=$meaning
  interpret "$holder" && current=$meaning
}

# interpret HOLDER: sets meaning, to the value of `current` for the holder of a record.
interpret() {
  case $1 in
    both | none) meaning=$1 ;;
    "$replica") meaning=me ;;
    "$peer_replica") meaning=peer ;;
    "$peer_name"@*) if [ "$peer" = member ]; then meaning=lost; else meaning=peer; fi ;;
    *) meaning=lost ;;
  esac
}

# read_sides: sets the host and the addresses of the only current replica, the addresses of the outdated one, and those
# that the client can do without.
read_sides() {
  case $current in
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

# judge_links: prints the state of the client's connections to this node's bricks and to the peer's. A connection is
# silent if TCP has repeated a packet three times, which takes 1.5 s, or if the brick's process answers nothing.
judge_links() {
  ss -Htin state established cgroup "$cgroups/$group" 'dport != 24007' | awk -v own=" $own_addresses " -v sets="$sets" '
    function verdict(side) { return silent[side] ? "silent" : open[side] < sets ? "closed" : "ok" }
    BEGIN { gsub(/\n/, " ", own) }
    /^[^ \t]/ {
      address = $4
      gsub(/^\[|\]?:[0-9]+$/, "", address)
      side = index(own, " " address " ") ? "own" : "peer"
      open[side]++
      next
    }
    {
      split("", tcp)
      for (i = 1; i <= NF; i++) if (split($i, pair, ":") == 2) tcp[pair[1]] = pair[2] + 0
      hangs = tcp["lastrcv"] >= 20000 && tcp["lastsnd"] >= 5000 && tcp["lastsnd"] < tcp["lastrcv"]
      if (tcp["backoff"] >= 3 || hangs) silent[side] = 1
    }
    END { print verdict("own"), verdict("peer") }'
}

# A new client asks the peer's glusterd for the ports of its bricks. Only bash can connect without a further package.
peer_accepts_clients() {
  # shellcheck disable=SC2016 # bash expands it, from its arguments
  [ "$peer" = member ] && timeout 1 bash -c 'exec 3<>"/dev/tcp/$1/24007"' bash "$peer_host" 2>/dev/null
}

read_links() {
  link=ok peer_link=ok
  case $client in
    mounted)
      links=$(judge_links)
      link=${links% *} peer_link=${links#* }
      ;;
    waiting) peer_accepts_clients || peer_link=closed ;;
  esac
  if [ "$peer" = member ]; then
    case $brick-$peer_brick in down-* | full-up) link=closed ;; esac
    case $peer_brick-$brick in down-* | full-up) peer_link=closed ;; esac
  elif [ "$brick" = down ]; then
    link=closed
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
    *) if [ "$(echo "$work" | wc -l)" -lt "$little_work" ] && [ "$connections" = "$((2 * sets))" ]; then names=few; fi ;;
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
