# lease take OWNER TTL | lease release OWNER: takes, renews or releases the lease of this node. Only the bricklayer that
# has the lease may change the node. The lease expires by the uptime of the node, so clocks do not have to agree. A
# reboot resets the uptime, and also deletes the file. It does not on RHEL 6, where /run is on disk, but no lease lasts
# longer than TTL.
set -eu
verb=$1 owner=$2

# Makes the changes of a run survive a power cut. glusterd syncs neither its volume files nor the attributes of a new
# brick, also on peers that ran no step, and systemctl does not sync its links. A plain `sync` would wait for mounts of
# volumes too. Paths that exist only on other nodes cause errors, which do not matter.
sync_changes() {
  { printf '%s\n' /etc/ /usr/lib/ /var/lib/ && sed -n 's/^path=//p' /var/lib/glusterd/vols/*/bricks/* | sort -u; } |
    xargs -d '\n' sync -f -- || :
} 2>/dev/null

mkdir -p /run/bricklayer
cd /run/bricklayer
# Only root may open the lock file. Any process that can open it could lock it.
umask 077
exec 9>lock
chmod 600 lock
if ! flock -w 5 9; then
  echo 'the lock of the lease is busy' >&2
  exit 75
fi
holder='' expiry=0
if [ -e lease ]; then IFS='	' read -r holder expiry <lease || :; fi
case $expiry in '' | *[!0-9]*) expiry=0 ;; esac
read -r now _ </proc/uptime
now=${now%.*}
case $verb in
  take)
    if [ "$holder" != "$owner" ] && [ "$expiry" -gt "$now" ] && [ "$expiry" -le "$((now + $3))" ]; then
      printf '%s\n' "$holder" >&2
      exit 75
    fi
    # An earlier run may have been killed while its step was running here. The step locks this file until it ends.
    if [ "$holder" != "$owner" ]; then
      exec 8<>step
      if ! flock -n 8; then
        printf 'step %s of an earlier run\n' "$(head -n 1 step)" >&2
        exit 75
      fi
    fi
    printf '%s\t%s\n' "$owner" "$((now + $3))" >lease.new
    mv -f lease.new lease
    if [ "$holder" = "$owner" ]; then echo kept; else sync_glusterd_store; fi
    ;;
  release)
    [ "$holder" = "$owner" ] || exit 0
    rm -f lease
    # A disk that hangs must not keep the lock.
    exec 9>&-
    sync_changes
    ;;
  *)
    echo "$verb is neither take nor release" >&2
    exit 1
    ;;
esac
