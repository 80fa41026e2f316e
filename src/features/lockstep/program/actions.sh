# The actions that the lockstep rules choose from. Each can be interrupted at any point, and is then chosen again.
# shellcheck disable=SC2034,SC2154

# How long the service runs undisturbed after a pause, if the resync needs another one.
cooling_ms=30000

do_renew() { stop_healer && renew_identity "$known_stamps"; }
do_greet() { stop_healer && noted_run=$peer_run step=start && rm -f -- "$volatile/problem"; }
do_trust() { trusted=true; }

# next_epoch: prints the first even number after both records.
next_epoch() {
  echo "$(((epoch > peer_epoch ? epoch : peer_epoch) / 2 * 2 + 2))"
}

do_yield() { write_record "$(next_epoch)" "$peer_replica"; }
do_begin() { write_record "$((peer_epoch + 1))" both; }
do_claim() { write_record "$(next_epoch)" "$replica"; }
do_release() { end_resync && write_record "$((epoch + 1))" both; }

do_reopen() {
  was_stuck=$stuck
  if is_paused; then
    echo "its pause took too long, at step $step/$peer_step with links $link/$peer_link" >"$volatile/problem"
    reaches_both || doubts_ports=true
  fi
  write_record "$((epoch + 2))" "$holder"
}

do_adopt() {
  if [ "$peer_holder" = both ]; then end_resync; fi
  write_record "$peer_epoch" "$peer_holder" "$peer_since"
}

end_resync() {
  blamed_run=- cool_until=0 doubts_ports=false was_stuck=false
  rm -f -- "$volatile/problem" "$volatile/reason" "$volatile/undecided" "$volatile/accepted"
}

# Pacemaker reports the result, as the fact `peer`. Whoever has turned its fencing off does not want this either.
do_fence() {
  asking_since=$now_ms
  maintenance=$(print_property maintenance-mode) && enabled=$(print_property stonith-enabled) &&
    method=$(print_property stonith-action) || return
  if is_one_of "$maintenance" 'true|on|yes|y|1' || is_one_of "$enabled" 'false|off|no|n|0'; then return; fi
  if is_one_of "$method" 'off|poweroff'; then method=--fence; else method=--reboot; fi
  (stonith_admin "$method" "$peer_name" --tag lockstep &)
}

print_property() { timeout 3 crm_attribute --name "$1" --query --quiet --default=unset 2>/dev/null; }
is_one_of() { echo "$1" | grep -qixE "$2"; }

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
  begin_trial && printf '%s\n' "$request" >"$volatile/granted"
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
    mode=paused paused_at=$now_ms cool_until=$((now_ms + longest_pause_ms * slowness + cooling_ms))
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

# If something else fills the brick, this repeats for a long time. So it rests ten times as long as it has worked.
do_trim() {
  [ "$now_ms" -ge "$trim_at" ] || return
  if [ -z "$job" ]; then trim_at=$now_ms; fi
  work trim && trim_at=$((now_ms + 5000 + (now_ms - trim_at) * 10))
  return 1
}

do_clear() {
  set -- hand-over-blame sync
  if $clears_dirty; then set -- hand-over-dirty "$@"; fi
  if [ "$step" != start ]; then
    work "$@"
    return
  fi
  set -- "mend,$epoch-$run-$noted_run" "$@"
  if $unmountable; then set -- request-image "$@"; fi
  if $unclean; then set -- add-blanks "$@"; fi
  work "$@" && step=cleared
}

# The marks stay until they are healed, so a further epoch needs new ones only if the peer has restarted.
do_blame() {
  would_detect_snapshot || return
  if [ "$compares" = all ]; then begin_full_comparison || return; fi
  if [ "$compares" = nothing ]; then
    work mend blame-dirty
  else
    scope=0,confirmed,others
    if [ "$compares" != others ]; then scope=$checkpoint_time,$checkpoint_proof; fi
    work mend blame-dirty "compare,$epoch-$peer_run-$run,$scope" blame-dirty && blamed_run=$peer_run
  fi && step=naming
}

# Syncing now leaves little for the pause.
do_named() {
  if $finds_locks; then work sync find-locks; else rm -f -- "$volatile/locks" && work sync; fi &&
    finish_healer && step=named
}

# Only a healer that starts after this step can find that no names are left.
do_close() { finish_healer && work blame-dirty clear-dirty release-locks && step=closing; }
# From this step on, only the marks keep the client from reading outdated files. They must survive a power cut.
do_heal() { work sync && finish_healer && step=healing; }
# An empty index is no proof, because the disk may have been full for a moment.
do_healed() { work recheck && read_bricks && [ "$brick" != down ] && ! $blames && step=healed; }
# The brick may have logged an error of the last writes only a moment ago.
do_sync() {
  work remove-listing require-shards sync && read_bricks && [ "$brick" = up ] && forget_unmountable && step=synced
}
