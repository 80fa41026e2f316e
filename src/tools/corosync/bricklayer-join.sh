# bricklayer: this script is installed on the nodes of a cluster with `start: afterHeal`. A systemd unit runs it at
# boot.
#
# bricklayer-join SETTLE LIMIT VOLUME...: starts Pacemaker after all replicas of the volumes are healed.
#
# Corosync starts first. Without Pacemaker, the node votes for quorum but runs no services. If no other node runs
# Pacemaker after SETTLE seconds, no services are running, and Pacemaker starts without waiting for heals. Otherwise a
# cluster would not start again after a power loss of all nodes. If another node runs Pacemaker, this node waits for its
# bricks, but for no more than LIMIT seconds.
#
# Self-heal needs all bricks of a set. If one of three or more is offline, the others still have a quorum, and this may
# be the only node that can run the service. So it waits for such a brick only as long as bricks take to start.
set -eu
settle=$1 limit=$2
shift 2
bricks_start=30

clock() {
  read -r now _ </proc/uptime
  now=${now%.*}
}
pacemaker_runs_elsewhere() { corosync-cpgtool -n | grep -q '^crmd'; }
join() {
  echo "$1: joining"
  exec systemctl start pacemaker.service
}
# is_healed VOLUME: whether all bricks are online and have nothing to heal, or the volume is not replicated.
is_healed() {
  if ! summary=$(timeout 60 gluster --mode=script --xml volume heal "$1" info summary); then
    # If only one replica is left, there is nothing to heal, and the command fails with this message.
    case $summary in *'only volumes of replicate/disperse type'*) return ;; esac
    return 1
  fi
  bricks=$(printf '%s\n' "$summary" | grep -c '<brick ') || return 1
  healed=$(printf '%s\n' "$summary" | grep -c '<totalNumberOfEntries>0</totalNumberOfEntries>') || return 1
  [ "$bricks" -eq "$healed" ]
}
# lacks_spare_brick VOLUME: whether the last summary has an offline brick, in a volume with more than two in a set.
lacks_spare_brick() {
  printf '%s\n' "$summary" | grep '<status>' | grep -qv '<status>Connected<' || return 1
  info=$(timeout 60 gluster --mode=script --xml volume info "$1") || return 1
  case $info in *'<replicaCount>2<'*) return 1 ;; esac
}
are_healed() {
  for volume; do
    is_healed "$volume" || { [ "$((now - began))" -ge "$bricks_start" ] && lacks_spare_brick "$volume"; } || return 1
  done
}
# heal_now VOLUME...: self-heal skips entries that are locked, and by itself tries again only after ten minutes.
heal_now() {
  for volume; do timeout 60 gluster --mode=script volume heal "$volume" || :; done
}

systemctl start corosync.service
clock
began=$now
until pacemaker_runs_elsewhere; do
  clock
  if [ "$((now - began))" -ge "$settle" ]; then join 'no other node runs Pacemaker'; fi
  sleep 1
done
last_heal=$now last_resume=$now pause=30
until are_healed "$@"; do
  clock
  if [ "$((now - began))" -ge "$limit" ]; then join "not healed after $limit s"; fi
  if [ "$((now - last_resume))" -ge "$pause" ]; then
    # This looks up every entry that waits for a heal, so the pause grows.
    for volume; do resume_heal "$volume"; done
    last_resume=$now pause=$((pause * 2))
  elif [ "$((now - last_heal))" -ge 10 ]; then
    heal_now "$@"
    last_heal=$now
  fi
  sleep 2
done
join 'no heal is left to wait for'
