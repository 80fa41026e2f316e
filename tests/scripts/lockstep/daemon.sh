# shellcheck shell=sh disable=SC2034,SC2153,SC2154
# Starts the daemon on node a, and replaces its loop. GIVEN prepares the node, and ACTION is the choice of the rules.

record() { $restarted || store "$stored/record" "1 $1 $2 500"; }
resyncing() { record 8 a@a1 && step=$1 healer=5000004; }
unmounted() { : >"$cgroups/$group/cgroup.procs"; }
waiting() { unmounted && echo "$SERVICE.1" >"$volatile/request"; }

alone() {
  record 8 a@a1
  mode=alone reach=current quorum_count=1 reads_from=host-a
  $restarted || echo quorum-count=1 >client-count
}

paused() {
  record 8 a@a1
  mode=paused sealed_epoch=8 reads_from=host-a
  $restarted || { find_clients && pause_clients; }
}

prepare() {
  restarted=false
  if [ -e "$volatile/state" ]; then restarted=true; else store "$stored/identity" 'a@a1 7.7'; fi
  own_addresses=192.0.2.1 peer_addresses=192.0.2.2 unclean=false stuck=false
  peer=member peer_run=b1.2 stored_peer_run=b1.2 peer_replica=b@b1 peer_epoch=7 peer_step=start link=ok peer_link=ok
  rm -f -- "$volatile/uninspected"
  record 7 both
  eval "$GIVEN"
  if $restarted; then load_state; fi
  save_state && load_identity && load_record && interpret "$holder" && current=$meaning &&
    read_clock && read_volume && read_sides && read_client
}

round() {
  cat effects >effects-of-start
  prepare || exit
  : >effects
  eval "export $FAULT"
  for action in $ACTION; do
    if "do_$action"; then echo succeeded; else echo failed; fi
    save_state
  done
  exit
}

export DAEMON=$$
locate vol && run_protocol a host-a b host-b true "$NODE/mnt"
