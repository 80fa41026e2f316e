
uptime_now() {
  read -r now _ </proc/uptime
}

# host_of NODE: sets host, in the format for ss.
host_of() {
  host=$1
  for pair in $hosts; do
    if [ "${pair%%=*}" = "$1" ]; then host=${pair#*=}; fi
  done
  case $host in *:*) host="[$host]" ;; esac
}

# own_brick SET: sets own, to the path of this node's brick in the set. Fails if it has none.
own_brick() {
  own=,$1
  case $own in *",$me:"*) ;; *) return 1 ;; esac
  own=${own#*",$me:"}
  own=${own%%,*}
}

# blames SIBLING: sets blamed, to the number of entries that this node's bricks list as stale on the sibling, or to `-`
# if a list cannot be read.
blames() {
  blamed=0
  for set in $sets; do
    own_brick "$set" || continue
    case ,$set in *",$1:"*) ;; *) continue ;; esac
    if ! count_pending_heals "$own"; then
      blamed=-
      return
    fi
    blamed=$((blamed + count))
  done
}

# has_bricks: whether this node has a brick of the volume.
has_bricks() {
  for set in $sets; do
    case ,$set in *",$me:"*) return ;; esac
  done
  return 1
}

# all_bricks_run: whether all bricks of this node can be read and are running, and there is at least one.
all_bricks_run() {
  any=false
  for set in $sets; do
    own_brick "$set" || continue
    any=true
    count_pending_heals "$own" && is_served "$volume" "$own" || return 1
  done
  $any
}

# find_nodes SET: sets found, to the nodes of the set, separated by spaces.
find_nodes() {
  found='' bricks=$1,
  while [ -n "$bricks" ]; do
    found="$found ${bricks%%:*}" bricks=${bricks#*,}
  done
}

# find_siblings: sets siblings, to the nodes that share a replica set with this one, separated by spaces.
find_siblings() {
  siblings=
  for set in $sets; do
    case ,$set in *",$me:"*) ;; *) continue ;; esac
    find_nodes "$set"
    for node in $found; do
      case "$siblings $me " in *" $node "*) ;; *) siblings="$siblings $node" ;; esac
    done
  done
}
