# The actions that the lockstep rules choose from. Each can be interrupted at any point, and is then chosen again.
# shellcheck disable=SC2034,SC2154

# How long the service runs undisturbed after a pause, if the resync needs another one.
cooling_ms=30000

do_greet() { stop_healer && noted_run=$peer_run step=start; }
do_trust() { trusted=true; }

# next_epoch: prints the first even number after both records.
next_epoch() {
  echo "$(((epoch > peer_epoch ? epoch : peer_epoch) / 2 * 2 + 2))"
}

# The first record of a volume needs no comparison of all files: bricklayer turns lockstep on only if it is healed.
do_yield() {
  if [ "$current" = none ] && [ "$peer_current" = none ]; then unclean=false; fi
  write_record "$(next_epoch)" "$peer_replica"
}

do_begin() { unclean=false && write_record "$((peer_epoch + 1))" both; }
do_claim() { write_record "$(next_epoch)" "$replica"; }
do_reopen() { write_record "$((epoch + 2))" "$holder"; }
do_release() { end_resync && write_record "$((epoch + 1))" both; }

do_adopt() {
  if [ "$peer_holder" = both ]; then end_resync; fi
  if [ "$current" = none ] && [ "$peer_current" = me ]; then unclean=false; fi
  write_record "$peer_epoch" "$peer_holder" "$peer_since"
}

end_resync() {
  case $step in healed | synced) unclean=false ;; esac
  blamed_run=- cool_until=0
}

# The count is 1 only while the client cannot reach the outdated brick. Its requests to that brick fail only afterwards,
# so that none of them fails as a whole.
do_go_alone() {
  reads_from=$current_host
  set_reach held && set_count 1 && set_reach current || return
  close_connections "$outdated_addresses"
  unpause_clients && mode=alone
}

do_reset() { reads_from=- && set_count 2 && set_reach both && unpause_clients && mode=together; }

# The volfile is missing or outdated after a reboot.
do_grant() {
  if [ "$mode" = alone ]; then set_reach current && set_count 1; else do_reset; fi || return
  release_locks_of_peer
  printf '%s\n' "$request" >"$volatile/granted"
}

# If the service ran on a node that has lost power, this node's bricks would keep its locks until TCP gives up.
release_locks_of_peer() {
  if [ "$mode" != alone ]; then return; fi
  for file in /var/run/gluster/vols/"$volume"/*.pid; do
    read -r pid <"$file" || continue
    for port in $(ss -Htlnp | awk -v pid="pid=$pid," 'index($0, pid) { sub(/.*:/, "", $4); print $4 }'); do
      for address in $peer_addresses; do ss -HtK dst "[$address]" "sport = $port" >/dev/null; done
    done
  done
}

do_seal() {
  if [ "$client" = mounted ]; then
    mode=paused paused_at=$now_ms cool_until=$((now_ms + longest_pause_ms + cooling_ms))
    save_state && pause_clients || return
  fi
  set_count 2 && set_reach both && sealed_epoch=$epoch
}

# A connection exists a moment before the client uses it.
do_resume() {
  for pid in $clients; do has_all_bricks "$pid" || return; done
  thaw_readers || return
  reopen_files
  continue_programs && mode=together
}

do_disconnect() { close_connections "$peer_addresses"; }

# A client that still writes to this brick would leave new marks. After a promise, the names are healed already.
do_clear() {
  if ! $sealed && ! $peer_sealed; then $detached && $peer_detached && for_each_brick clear_dirty || return; fi
  for_each_brick clear_blame && for_each_brick sync_brick || return
  if [ "$step" = start ]; then step=cleared; fi
}

# The marks stay until they are healed, so a further epoch needs new ones only if the peer has restarted.
do_blame() {
  if [ "$blamed_run" != "$peer_run" ] && { $unclean || $peer_unclean; }; then
    for_each_brick blame_all || return
    blamed_run=$peer_run
  fi
  for_each_brick blame_dirty && step=naming
}

# Syncing now leaves little for the pause.
do_named() { for_each_brick sync_brick && step=named; }
# A new healer starts at once, and the old one may be waiting for its next turn.
do_close() { stop_healer && for_each_brick blame_dirty && for_each_brick clear_dirty && step=closing; }
# From this step on, only the marks keep the client from reading outdated files. They must survive a power cut.
do_heal() { for_each_brick restore_files && for_each_brick sync_brick && step=healing; }
do_healed() { step=healed; }
do_sync() { for_each_brick sync_brick && step=synced; }
