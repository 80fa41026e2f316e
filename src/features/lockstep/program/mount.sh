#!/bin/sh
# bricklayer: the resource agent ocf:bricklayer:lockstep (docs/lockstep.md). It is ocf:heartbeat:Filesystem, except that
# it mounts only when the lockstep daemon permits it, and starts the client in the daemon's control group.

set -u
ERROR=1
filesystem=${OCF_ROOT:-/usr/lib/ocf}/resource.d/heartbeat/Filesystem
volume=${OCF_RESKEY_device-}
volume=${volume##*/}
directory=$(readlink -m -- "${OCF_RESKEY_directory:-/}")
volatile=/run/bricklayer/lockstep-$volume
volfile=/var/lib/glusterd/vols/$volume/trusted-$volume.tcp-fuse.vol
group=/sys/fs/cgroup
if [ -d "$group/unified" ]; then group=$group/unified; fi
group=$group/bricklayer-lockstep-$volume

metadata() {
  cat <<'XML'
<?xml version="1.0"?>
<!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">
<resource-agent name="lockstep" version="1.0">
  <version>1.1</version>
  <longdesc lang="en">Mounts a GlusterFS volume with two replicas once bricklayer's lockstep daemon permits it.</longdesc>
  <shortdesc lang="en">Mounts a volume in lockstep</shortdesc>
  <parameters>
    <parameter name="device" required="1">
      <longdesc lang="en">The volume, as localhost:/VOLUME.</longdesc>
      <shortdesc lang="en">volume</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="directory" required="1">
      <longdesc lang="en">The mount point.</longdesc>
      <shortdesc lang="en">mount point</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="fstype" required="1">
      <longdesc lang="en">Always glusterfs.</longdesc>
      <shortdesc lang="en">file system type</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="options">
      <longdesc lang="en">The mount options, separated by commas.</longdesc>
      <shortdesc lang="en">mount options</shortdesc>
      <content type="string"/>
    </parameter>
  </parameters>
  <actions>
    <action name="start" timeout="680s"/>
    <action name="stop" timeout="680s"/>
    <action name="monitor" timeout="680s" interval="20s" depth="0"/>
    <action name="validate-all" timeout="20s"/>
    <action name="meta-data" timeout="5s"/>
  </actions>
</resource-agent>
XML
}

is_mounted() { grep -qF " $directory fuse.glusterfs " /proc/mounts; }
has_client() { grep -qs . "$group/cgroup.procs"; }

# After a lazy unmount, the client runs for as long as a program has a file open.
end_clients() {
  while has_client; do
    while read -r pid; do kill -s KILL "$pid" 2>/dev/null; done <"$group/cgroup.procs"
    sleep 0.05
  done
}

wake_daemon() { read -r pid <"$volatile/pid" && grep -qx lockstep "/proc/$pid/comm" && kill -s USR1 "$pid"; }

is_gate_closed() { attrd_updater --name "healgate-$volume" --query 2>/dev/null | grep -q 'value="0"'; }

# await_permission REQUEST: Pacemaker can try the other node only after this start has ended. So it fails if the gate
# stays closed for some seconds.
await_permission() {
  mkdir -p -- "$volatile" && rm -f -- "$volatile/granted" && echo "$1" >"$volatile/request" || return
  wake_daemon 2>/dev/null
  checks=0 closed=0
  until grep -qsxF "$1" "$volatile/granted"; do
    sleep 0.05
    checks=$((checks + 1))
    if [ "$((checks % 20))" != 0 ]; then continue; fi
    if is_gate_closed; then closed=$((closed + 1)); else closed=0; fi
    if [ "$closed" -ge 8 ]; then
      echo "ocf-exit-reason:this node reaches no current replica of volume $volume" >&2
      : >"$volatile/disturbed"
      return 1
    fi
  done
}

# With a network address, the client would turn to the other node's glusterd after a restart of this one, and never come
# back. The daemon could then no longer change its count.
mount_in_group() (
  export OCF_RESKEY_device="/var/run/glusterd.socket:/$volume"
  export OCF_RESKEY_options="transport=unix${OCF_RESKEY_options:+,$OCF_RESKEY_options}"
  # If memory runs out, the kernel should end the program that has used it, and not the service's storage.
  { echo -900 >/proc/self/oom_score_adj; } 2>/dev/null
  echo 0 >"$group/cgroup.procs" && exec timeout --foreground -s KILL 20 "$filesystem" start
)

# describe_client: the agent of an image mounts the volume elsewhere than the daemon's unit says, and changes its graph.
describe_client() {
  mkdir -p -- "$volatile" && printf '%s\n' "${BRICKLAYER_GRAPH_FILTER:-1}" >"$volatile/filter.awk" &&
    printf '%s\n' "$directory" >"$volatile/mount-point"
}

# A mount fails or hangs if a brick or glusterd has failed since the permission. The daemon then decides again.
start() {
  rm -f -- "$volatile/unmounted"
  for attempt in 1 2 3 4 5 6 7 8 9 10; do
    end_clients
    if is_mounted; then umount -l -c -- "$directory"; fi
    describe_client && await_permission "$$.$attempt" || return "$ERROR"
    mount_in_group
    status=$?
    if [ "$status" -gt 127 ]; then status=$ERROR; fi
    if [ "$status" != "$ERROR" ]; then break; fi
    sleep "$attempt"
  done
  rm -f -- "$volatile/request"
  return "$status"
}

# If every request fails, `Filesystem` cannot find the programs that use the mount. Its stop would fail, and Pacemaker
# would fence this node.
end_failed_mount() {
  if ! is_mounted || ls -- "$directory" >/dev/null 2>&1; then return; fi
  # A client that has crashed may have changed a name on only one brick, and left no mark.
  has_client || touch -- "$volatile/suspect"
  find /proc/[0-9]*/cwd /proc/[0-9]*/fd -maxdepth 1 -lname "$directory" -print \
    -o -lname "$directory/*" -print 2>/dev/null | cut -d / -f 3 | sort -u |
    while read -r pid; do kill -s KILL "$pid" 2>/dev/null; done
  end_clients
  umount -l -c -- "$directory"
}

# has_dirty_files: the index can also list files that are clean again.
has_dirty_files() {
  awk '$2 == "remote-subvolume" && !seen[$3]++ { print $3 }' "$volfile" | while read -r brick; do
    for entry in "$brick"/.glusterfs/indices/dirty/????????-????-*; do [ ! -e "$entry" ] || echo "$entry"; done
  done | sed 's|indices/dirty/\(\(..\)\(..\)[^/]*\)$|\2/\3/\1|' |
    xargs -r getfattr -h -e hex -n trusted.afr.dirty | grep -q '=0x.*[1-9a-f]'
}

# The client clears the dirty mark of a file a second after its last change, sometimes even if the file was closed. It
# does not wait for that when it exits. The daemon would take the mark for that of a crash, and begin a resync.
await_clean_files() {
  checks=0
  while has_client && has_dirty_files 2>/dev/null; do
    if [ "$checks" = 50 ]; then
      echo "files of volume $volume are still dirty, so a resync may follow" >&2
      return
    fi
    sleep 0.1
    checks=$((checks + 1))
  done
}

stop() {
  rm -f -- "$volatile/request"
  end_failed_mount
  await_clean_files
  "$filesystem" stop && end_clients || return
  if [ -d "$volatile" ]; then echo "${OCF_RESOURCE_INSTANCE-}" >"$volatile/unmounted"; fi
}

case ${1-} in
  meta-data) metadata ;;
  start)
    if is_mounted && has_client; then exit; fi
    if is_mounted; then "$filesystem" stop || exit; fi
    start
    ;;
  stop) stop ;;
  monitor)
    # `Filesystem` takes the mount of a client that has crashed for a working one.
    if is_mounted && ! has_client; then
      echo "ocf-exit-reason:the lockstep daemon of volume $volume controls no client of this mount" >&2
      exit "$ERROR"
    fi
    if [ -d "$volatile" ]; then echo "${OCF_RESOURCE_INSTANCE-}" >"$volatile/monitored"; fi
    exec "$filesystem" monitor
    ;;
  *) exec "$filesystem" "$@" ;;
esac
