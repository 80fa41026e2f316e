# query-bricks PATH...: prints the state of each brick, or of the path where a brick will be created. If something
# cannot be read, the line of the brick is left out, the reason is on standard error, and the script fails at the end.
set -u

# nearest PATH: sets near, to the path or to its nearest parent that exists.
nearest() {
  near=$1
  while [ ! -e "$near" ]; do
    near=${near%/*}
    near=${near:-/}
  done
}

# volume_id PATH: sets volume, to the volume ID as a UUID with dashes, or to `-`.
volume_id() {
  if ! command -v getfattr >/dev/null; then
    echo 'getfattr is not installed' >&2
    exit 127
  fi
  if value=$(getfattr --absolute-names -e hex -n trusted.glusterfs.volume-id -- "$1" 2>&1); then
    value=${value##*=0x}
    a=${value%????????????????????????}
    value=${value#????????}
    b=${value%????????????????????}
    value=${value#????}
    c=${value%????????????????}
    value=${value#????}
    volume=$a-$b-$c-${value%????????????}-${value#????}
    return
  fi
  volume=-
  case $value in
    *'No such attribute'* | *'Operation not supported'*) ;;
    *)
      printf '%s\n' "$value" >&2
      return 1
      ;;
  esac
}

# pending_heals PATH: sets pending, to the number of entries that the brick lists as stale on other replicas.
#
# The index can have millions of entries, so only the first ones are read. GlusterFS creates each as a hard link to one
# of a few files `xattrop-*`. So the link counts of the first entries include most others.
pending_heals() {
  pending=-
  index=$1/.glusterfs/indices/xattrop
  [ -d "$index" ] || return 0
  most=10000
  entries=$({ ls -1AU --ignore='xattrop-*' -- "$index" || echo /; } | head -n "$((most + 1))")
  case $entries in */) return 1 ;; esac
  pending=0
  for _ in $entries; do pending=$((pending + 1)); done
  [ "$pending" -gt "$most" ] || return 0
  linked=$(cd -- "$index" && printf '%s\n' "$entries" | xargs stat -c '%i %h' -- 2>/dev/null |
    awk '!seen[$1]++ { sum += $2 > 1 ? $2 - 1 : 1 } END { printf "%.0f", sum }') || return 1
  [ "$linked" -le "$pending" ] || pending=$linked
}

# server PATH: sets process, to the process ID of the brick. The name of the pid file is the host and the path with
# dashes. The same ending can belong to a longer path: /a/b and /x/a/b. So check that the rest of the name is a host of
# the volume.
server() {
  process=-
  dashed='' rest=${1#/}
  while [ -n "$rest" ]; do
    dashed=$dashed-${rest%%/*}
    case $rest in */*) rest=${rest#*/} ;; *) rest= ;; esac
  done
  for file in /run/gluster/vols/*/*"$dashed".pid /var/run/gluster/vols/*/*"$dashed".pid; do
    [ -f "$file" ] || continue
    host=${file##*/}
    host=${host%"$dashed".pid}
    name=${file%/*}
    [ -e "/var/lib/glusterd/vols/${name##*/}/bricks/$host:$dashed" ] || continue
    pid='' comm=''
    read -r pid <"$file"
    case $pid in '' | *[!0-9]*) continue ;; esac
    { read -r comm <"/proc/$pid/comm"; } 2>/dev/null
    [ "$comm" = glusterfsd ] || continue
    process=$pid
    return
  done
}

query() {
  kind=absent volume=- pending=- empty=-
  nearest "$1"
  if [ -d "$1" ]; then kind=dir; elif [ -e "$1" ] || [ -L "$1" ]; then kind=other; fi
  room=$(df -k --output=size,avail,target -- "$near") || return 1
  read -r size free mount <<ROOM
${room#*
}
ROOM
  if [ "$(stat -Lc %d -- "$near")" = "$root" ]; then where=root; else where=own; fi
  if [ "$kind" = dir ]; then
    volume_id "$1" || return 1
    pending_heals "$1" || return 1
    # If glusterd rejects a new volume, it leaves an empty .glusterfs behind. This does not count as content.
    first=$(find "$1" -mindepth 1 ! \( -path "$1/.glusterfs" -type d \) -print -quit) || return 1
    if [ -z "$first" ]; then empty=yes; else empty=no; fi
    if [ -d "$1/.bricklayer-image" ]; then empty=image; fi
  fi
  server "$1"
  printf '%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n' \
    "$1" "$kind" "$mount" "$where" "$volume" "$pending" "$process" "$size" "$free" "$empty"
}

root=$(stat -Lc %d -- /) || exit 1
failed=0
for path; do query "$path" || failed=1; done
exit "$failed"
