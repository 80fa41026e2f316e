# A checkpoint is a time of this node's clock. A file that has an earlier ctime on this node's brick, and no mark, has
# the same contents on the peer's disk. So a resync need not read it.
#
# This node proposes the present time. The peer syncs its bricks, and confirms it. That suffices, because a write makes
# its file dirty on both bricks first, and the removal of that mark changes the ctime after both bricks have the data.
#
# A power cut can keep new data with an old ctime, so a checkpoint ends with the boot. It also ends if the clock is set.
# Its file has the time, the peer's replica, and `confirmed` or the id of the comparison that is making it true.
# shellcheck disable=SC2034,SC2154

checkpoint_interval_ms=30000

read_checkpoint() {
  checkpoint=none
  if { read -r checkpoint_time checkpoint_peer checkpoint_proof <"$volatile/checkpoint"; } 2>/dev/null; then
    if [ "$checkpoint_peer" = "$peer_replica" ]; then checkpoint=common; else checkpoint=foreign; fi
  fi
  if is_clock_steady 2>/dev/null; then steady=true; else steady=false; fi
}

# The kernel counts a tick on the watcher's timer whenever the clock is set.
is_clock_steady() {
  read -r watcher <"$volatile/watcher" || return
  while read -r line; do [ "$line" != 'ticks: 0' ] || return 0; done <"/proc/$watcher/fdinfo/0"
  return 1
}

# watch_clock: the watcher has a unit of its own, so that a checkpoint outlasts a restart of the daemon.
watch_clock() {
  if is_clock_steady 2>/dev/null; then return; fi
  drop_checkpoint 'its clock was set' || return
  stop_watcher
  timeout 5 systemd-run --quiet --collect --unit "bricklayer-clock-$volume" --working-directory "$volatile" \
    --description "Watch the clock for the checkpoints of volume $volume" \
    --setenv "PYTHONPATH=$runtime" python3 -B -S -m bricklayer_node.resync.clock watcher
}

stop_watcher() { timeout 5 systemctl stop "bricklayer-clock-$volume.service" 2>/dev/null; }

# drop_checkpoint CAUSE
drop_checkpoint() {
  proposal=-
  if [ ! -e "$volatile/checkpoint" ]; then return; fi
  echo "$1" >"$volatile/dropped"
  rm -f -- "$volatile/checkpoint"
}

# write_checkpoint TIME PROOF
write_checkpoint() { put checkpoint "$1 $peer_replica $2" && read_checkpoint; }

# print_file_time: the clock of files lags behind the one that `date` reads.
print_file_time() { touch -- "$volatile/pid" && stat -c %Z -- "$volatile/pid"; }

# keep_checkpoints: sets proposal and confirmation, which the next generation announces. So the peer notices if this
# node goes back to a snapshot from before its confirmation.
keep_checkpoints() {
  if ! $checkpoints; then
    proposal=- peer_proposal=- syncing_for=- propose_at=0
    return
  fi
  if [ "$proposal" = - ] && $steady && [ "$now_ms" -ge "$propose_at" ] && file_time=$(print_file_time); then
    proposal=$file_time.${boot%%-*}.$now_ms propose_at=$((now_ms + checkpoint_interval_ms))
  fi
  if [ -n "$syncer" ]; then
    has_ended "$syncer" || return
    if wait "$syncer"; then confirmation=$syncing_for; fi
    syncer=''
  elif [ "$peer_proposal" != - ] && [ "$peer_proposal" != "$confirmation" ]; then
    sync_bricks &
    syncer=$! syncing_for=$peer_proposal
  fi
}

sync_bricks() {
  for path in $bricks; do sync_brick "$path" || return; done
}

# shellcheck disable=SC2086 # numbers
sync_brick() { (exec_worker flush "$1" ${brick_pids-}); }

# accept_confirmation PROPOSAL
accept_confirmation() {
  if [ "$1" = "$proposal" ] && [ "$1" != - ]; then write_checkpoint "${1%%.*}" confirmed && proposal=-; fi
}

# begin_full_comparison: with a checkpoint of its own, it continues after an interruption. If that checkpoint ends too,
# the resync does without one. Otherwise, a clock that is set every hour could keep it from ending.
begin_full_comparison() {
  checkpoint_time=0 checkpoint_proof=confirmed
  if [ -e "$volatile/reason" ] && [ "$checkpoint" != foreign ]; then return; fi
  if [ "$checkpoint" = foreign ]; then
    put reason "the replica on $peer_name is new"
  else
    put reason "$me has had no checkpoint since $(cat -- "$volatile/dropped" 2>/dev/null || echo it started)"
  fi
  if $resumable; then file_time=$(print_file_time) && write_checkpoint "$file_time" "$now_ms"; fi
}
