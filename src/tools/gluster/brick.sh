#!/bin/sh
# Checks the bricks of this node. This part is shared by the scripts that are installed on the nodes.

# count_pending_heals BRICK: sets count, to the number of entries that the brick lists as stale on other replicas. Fails
# if the brick does not exist.
count_pending_heals() {
  count=0
  index=$1/.glusterfs/indices/xattrop
  entries=$(timeout 10 ls -A -- "$index" 2>/dev/null) || return 1
  for entry in $entries; do
    case $entry in xattrop-*) ;; *) count=$((count + 1)) ;; esac
  done
}

# is_served VOLUME BRICK: whether the brick's process is running. It keeps running when glusterd restarts. The name of
# its pid file is the host and the path with dashes: HOST-gldata-brick.pid.
is_served() {
  dashed=$(printf %s "$2" | tr / -)
  for file in /run/gluster/vols/"$1"/*"$dashed".pid /var/run/gluster/vols/"$1"/*"$dashed".pid; do
    pid='' comm=''
    { read -r pid <"$file"; } 2>/dev/null
    case $pid in '' | *[!0-9]*) continue ;; esac
    { read -r comm <"/proc/$pid/comm"; } 2>/dev/null
    [ "$comm" = glusterfsd ] && return
  done
  return 1
}

