# bricklayer: this script is installed on the nodes of a cluster with `start: afterHeal`. A systemd unit runs it at
# boot.
#
# bricklayer-join SETTLE PATIENCE VOLUME...: starts Pacemaker after all replicas of the volumes are healed.
#
# Corosync starts first. Without Pacemaker, the node votes for quorum but runs no services. If no other node runs
# Pacemaker after SETTLE seconds, no services are running, and Pacemaker starts without waiting for heals. Otherwise a
# cluster would not start again after a power loss of all nodes. If another node runs Pacemaker, this node waits for its
# bricks, but for no more than PATIENCE seconds.
set -eu
settle=$1 patience=$2
shift 2

clock() {
  read -r now _ </proc/uptime
  now=${now%.*}
}
has_company() { corosync-cpgtool -n | grep -q '^crmd'; }
join() {
  echo "$1: joining"
  exec systemctl start pacemaker.service
}
# is_whole VOLUME: whether all bricks are online and have nothing to heal, or the volume is not replicated.
is_whole() {
  if ! told=$(timeout 60 gluster --mode=script --xml volume heal "$1" info summary); then
    # If only one replica is left, there is nothing to heal, and the command fails with this message.
    case $told in *'only volumes of replicate/disperse type'*) return ;; esac
    return 1
  fi
  bricks=$(printf '%s\n' "$told" | grep -c '<brick ') || return 1
  healed=$(printf '%s\n' "$told" | grep -c '<totalNumberOfEntries>0</totalNumberOfEntries>') || return 1
  [ "$bricks" -eq "$healed" ]
}
are_whole() {
  for volume; do is_whole "$volume" || return 1; done
}
# heal_now VOLUME...: self-heal skips entries that are locked, and by itself tries again only after ten minutes.
heal_now() {
  for volume; do timeout 60 gluster --mode=script volume heal "$volume" || :; done
}

systemctl start corosync.service
clock
began=$now
until has_company; do
  clock
  if [ "$((now - began))" -ge "$settle" ]; then join 'nobody else is in the cluster'; fi
  sleep 1
done
last_heal=$now
until are_whole "$@"; do
  clock
  if [ "$((now - began))" -ge "$patience" ]; then join "not healed after $patience s"; fi
  if [ "$((now - last_heal))" -ge 10 ]; then
    heal_now "$@"
    last_heal=$now
  fi
  sleep 2
done
join 'the bricks are healed'
