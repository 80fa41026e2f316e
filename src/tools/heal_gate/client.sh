
# may_serve NODE: whether the volume is mounted on the node, or may be. This asks Pacemaker, because the agent on the
# node may be stopped.
may_serve() {
  for pair in $mounts; do
    place=$(timeout 10 crm_resource --resource "${pair%%=*}" --locate 2>/dev/null) || return 0
    case "$place " in *" $1 "*) return 0 ;; esac
  done
  return 1
}

# is_mounted: whether the volume is mounted on this node.
is_mounted() {
  for pair in $mounts; do
    grep -q " ${pair#*=} fuse.glusterfs " /proc/mounts && return
  done
  return 1
}

# connections NODE: prints the connections from this node to the bricks of NODE, with two lines for each. Fails if they
# cannot be read.
connections() {
  host_of "$1"
  timeout 10 ss -Htinp state established dst "$host" 'dport >= 49152' 2>/dev/null
}

# is_client PID: whether the process is a client that has the volume mounted for a service. The arguments are not enough
# to check, because any user can start a process with the same ones.
is_client() {
  read -r name <"/proc/$1/comm" && [ "$name" = glusterfs ] && [ "$(stat -c %u "/proc/$1")" = 0 ] || return
  for pair in $mounts; do
    grep -qzxF -e "${pair#*=}" "/proc/$1/cmdline" 2>/dev/null && return
  done
  return 1
}

# answering NODE: sets answers, to the number of bricks of NODE to which the client on this node has a connection that
# is not silent. On a silent connection, data is retransmitted repeatedly, and nothing has come back for some seconds.
# The client waits for such a brick until the ping-timeout. Fails if the connections cannot be read.
answering() {
  lines=$(connections "$1") || return
  pids=$(printf '%s\n' "$lines" | awk -v most="$((quiet * 1000))" '
    /^[^[:space:]]/ { pid = match($0, /pid=[0-9]+/) ? substr($0, RSTART + 4, RLENGTH - 4) : "" }
    /^[[:space:]]/ {
      again = since = open = 0
      for (i = 1; i <= NF; i++) {
        split($i, pair, ":")
        if (pair[1] == "backoff") again = pair[2]
        if (pair[1] == "lastack") since = pair[2]
        if (pair[1] == "unacked") open = pair[2]
      }
      if (pid != "" && !(open > 0 && again > 1 && since >= most)) print pid
    }')
  answers=0
  for pid in $pids; do
    if is_client "$pid"; then answers=$((answers + 1)); fi
  done
}

# written_without NODE: sets count, to the number of bricks of NODE that share a replica set with a running brick of
# this node. If they are silent, the client on this node will write without them.
written_without() {
  count=0
  for set in $sets; do
    own_brick "$set" || continue
    is_served "$volume" "$own" || continue
    find_nodes "$set"
    for node in $found; do
      if [ "$node" = "$1" ]; then count=$((count + 1)); fi
    done
  done
}

# silence NODE: sets silent, to whether there are silent bricks on NODE that the client on this node will write without,
# or to `-` if this is unknown.
silence() {
  silent=false
  if ! answering "$1"; then
    silent=-
    return
  fi
  written_without "$1"
  if [ "$answers" -lt "$count" ]; then silent=true; fi
}

# reaches NODE: whether a client on this node is connected to a brick of NODE.
reaches() {
  if [ "$1" = "$me" ]; then
    all_bricks_run
  else
    lines=$(connections "$1") && [ -n "$lines" ]
  fi
}

# has_other_replica: whether an up-to-date replica of a sibling can be reached, or may be.
has_other_replica() {
  for sibling in $siblings; do
    blames "$sibling"
    case $blamed in 0 | -) ;; *) continue ;; esac
    if ! answering "$sibling" || [ "$answers" -gt 0 ]; then return 0; fi
  done
  [ -z "$siblings" ]
}

# lacks_quorum: whether this node has bricks, and a client on it reaches too few bricks of a replica set.
lacks_quorum() {
  [ -n "$siblings" ] || return
  for set in $sets; do
    reached=0
    find_nodes "$set"
    for node in $found; do
      if reaches "$node"; then reached=$((reached + 1)); fi
    done
    if [ "$reached" -lt "$quorum" ]; then return 0; fi
  done
  return 1
}
