# restore_lost_files VOLUME: creates the files that wait for a heal on the replicas that lack them. Self-heal can then
# copy their content. Fails if a brick is not connected. Takes no more than a minute.
#
# A brick does not sync a new file or directory, so a power cut can lose it on one replica. If the file then changes,
# the other replicas list it as stale, but not its directory. The self-heal daemon looks for the file by its ID, and
# fails forever. Only a lookup by name creates it again. So this looks up each listed path, and crawls nothing else.
#
# A symbolic link needs more. If it has a heal mark, GlusterFS 10 and 11 assume that the stale replica has it, fail to
# link to it there, and give up on its directory. So this removes the local marks of each link that a replica lacks. The
# heal sets them again before it creates the link.
#
# The lookups need a new client, because a client that has cached a name does not look it up. It runs in separate mount
# and process namespaces, which the kernel cleans up however it ends. They are slaves, so that they do not keep the
# volume of a stopped service mounted.
restore_lost_files() {
  mkdir -p /run/bricklayer/lost-files || return
  # shellcheck disable=SC2016 # expanded by the inner shell
  timeout -s KILL 60 unshare --mount --propagation slave --pid --fork --mount-proc --kill-child=KILL -- sh -c '
    volume=$1 place=/run/bricklayer/lost-files
    glusterfs --read-only --aux-gfid-mount --volfile-server=localhost --volfile-id="$volume" --log-level=WARNING \
      --log-file=/var/log/glusterfs/bricklayer-lost-files.log "$place" && cd "$place" || exit
    # A client starts with the first brick that answers, but creates a file only if it reaches all of them.
    left=50
    for client in ".meta/graphs/active/$volume-client-"*/private; do
      until grep -qx "connected = 1" "$client"; do
        [ "$((left -= 1))" -gt 0 ] || exit
        sleep 0.2
      done
    done
    pending=$(gluster --mode=script volume heal "$volume" info)
    replicas=$(ls ".meta/graphs/active/$volume-replicate-0/subvolumes" | wc -l)
    printf "%s\n" "$pending" | sed -n "s|^Brick [^/]*||p" | sort -u | while read -r brick; do
      ls -U "$brick/.glusterfs/indices/xattrop" | sed -E "s|^(..)(..)|$brick/.glusterfs/\1/\2/&|"
    done | while read -r handle; do [ ! -L "$handle" ] || echo "$handle"; done |
      xargs -r getfattr -h --absolute-names -m "^trusted.afr.$volume-client-" | while read -r line; do
      case $line in
        "# file: "*)
          handle=${line#*: }
          copies=$(getfattr -h -n trusted.glusterfs.pathinfo ".gfid/${handle##*/}" | grep -o "<POSIX(" | wc -l)
          ;;
        trusted.*) [ "$copies" = 0 ] || [ "$copies" -ge "$replicas" ] || setfattr -h -x "$line" "$handle" ;;
      esac
    done
    printf "%s\n" "$pending" |
      sed -n -e "s/ - Possibly undergoing heal\$/ /" -e "s|^\(/.*\) \$|.\1|p" |
      xargs -r -d "\n" -n 100 stat -- || :
  ' sh "$1" </dev/null >/dev/null 2>&1
}

# has_pending_heals VOLUME: unlike `heal info`, this only counts the entries, and does not look at each of them.
has_pending_heals() {
  timeout 20 gluster --mode=script volume heal "$1" statistics heal-count 2>/dev/null |
    grep -q '^Number of entries: [1-9]'
}

# resume_heal VOLUME: restarts a heal that makes no progress, if all bricks are connected. That is checked first,
# because `gluster volume heal` hangs for minutes if glusterd has not noticed yet that a node is lost.
resume_heal() {
  restore_lost_files "$1" || return 0
  # A lost directory needs one pass for each level. Two self-heal daemons can lock each other out, and then both stop
  # before the last pass.
  for _ in 1 2 3 4 5; do
    timeout 20 gluster --mode=script volume heal "$1" >/dev/null 2>&1 || :
    sleep 2
    has_pending_heals "$1" || break
  done
}

