# bricklayer: glusterd's unit runs this file on the nodes with a replica of a volume behind a heal gate.
#
# guard [VOLUME BRICK HOST BRICK]...: whether glusterd may serve the bricks of this node. Each brick is named once
# for each other replica, followed by that replica's host and path.
#
# A stale replica heals once it is served. In a split-brain, each replica has changes that the other lacks: as soon as
# clients see both, they can read no file that differs, and the database that runs on the other replica dies. A replica
# that lists nothing to heal on others cannot be part of a split-brain. If it lists something, the other replica is
# asked through a client of that brick alone; the client reads the length of its list from an attribute of its root.
#
# Exit status 0: glusterd may start. 1: it may not. A person resolves a split-brain; a replica that does not answer is
# asked again soon. If a person has confirmed that the other replicas are lost, the file `alone` exists. A node that
# already serves the volume goes on. A stopped brick never answers, so `apply` reads its list from its disk, and names it
# in the file `stopped-bricks` if the list is empty.
#
# guard stop: ends the bricks. systemd leaves them alone, so that they survive a crash of glusterd; but a node that
# shuts down must end them before its network, or clients wait for them until the ping-timeout. Where glusterd has
# exited by itself (systemd sets no MAINPID), the bricks go on. An update of Debian's package restarts the unit, and so
# ends them.
set -u
LC_ALL=C
export LC_ALL
log=/var/log/glusterfs/bricklayer-guard.log

# client HOST BRICK: prints the part of the volume's graph that is the client of this brick.
client() {
  awk -v host="$1" -v brick="$2" '
    $1 == "volume" { text = ""; right = 0 }
    { text = text $0 "\n" }
    $1 == "type" && $2 == "protocol/client" { right++ }
    $1 == "option" && $2 == "remote-host" && $3 == host { right++ }
    $1 == "option" && $2 == "remote-subvolume" && $3 == brick { right++ }
    $1 == "end-volume" && right == 3 { printf "%s", text }
  ' "/var/lib/glusterd/vols/$volume/trusted-$volume.tcp-fuse.vol"
}

# asks HOST BRICK: sets listed, to the number of entries that the brick lists as stale on other replicas. Fails if the
# brick does not answer.
asks() {
  listed=
  place=$(mktemp -d /run/bricklayer-guard.XXXXXX) && mkdir "$place/brick" || return 1
  if client "$1" "$2" >"$place/graph" && [ -s "$place/graph" ] &&
    timeout 20 glusterfs --read-only -f "$place/graph" --log-file="$log" "$place/brick"; then
    for _ in 1 2 3; do
      listed=$(timeout 5 getfattr --absolute-names --only-values -n glusterfs.xattrop_index_count -- "$place/brick" \
        2>/dev/null | tr -cd 0-9)
      if [ -n "$listed" ]; then break; fi
      sleep 1
    done
  fi
  umount -l "$place/brick" 2>/dev/null
  rm -f -- "$place/graph"
  rmdir -- "$place/brick" "$place"
  [ -n "$listed" ]
}

# tell_lockstep EVENT: bricks in lockstep that have stopped cleanly need no comparison after a reboot.
tell_lockstep() {
  for folder in /var/lib/bricklayer/lockstep/*; do
    if [ -d "$folder" ]; then timeout 120 /usr/local/lib/bricklayer/lockstep "$1" "${folder##*/}"; fi
  done
}

if [ "$*" = stop ]; then
  if [ -n "${MAINPID-}" ]; then
    end_bricks || exit
    tell_lockstep stopped
  fi
  exit 0
fi
tell_lockstep starting

waits=false unseen=false
while [ $# -ge 4 ]; do
  volume=$1 own=$2 host=$3 other=$4
  shift 4
  if is_served "$volume" "$own"; then continue; fi
  if [ -e "/run/bricklayer/healgate-$volume" ]; then unseen=true; fi
  if ! count_pending_heals "$own" || [ "${count:?}" -eq 0 ]; then continue; fi
  if [ -e "/run/bricklayer/healgate-$volume.serves" ]; then continue; fi
  if asks "$host" "$other"; then
    if [ "$listed" -gt 0 ]; then
      echo "volume $volume is in split-brain: $own lists $count entries to heal on $host:$other, which lists $listed"
      exit 1
    fi
  elif [ ! -e /run/bricklayer/alone ] && ! grep -Fqsx -- "$host:$other" /run/bricklayer/stopped-bricks; then
    echo "volume $volume may be in split-brain: $own lists $count entries to heal on $host:$other, which is not ready"
    waits=true
  fi
done
if $waits; then
  systemd-run --quiet --collect --on-active=5 --timer-property=AccuracySec=1s \
    systemctl start --no-block glusterd.service
  exit 1
fi
# While a brick is down, its replica becomes stale; and if the service runs here, its client may write to a stale
# replica. The heal gate's agent needs up to two rounds, of 5 s each, to notice. It must not miss that because the brick
# is back.
if $unseen; then sleep 15; fi
