# The rules of the lockstep protocol (docs/lockstep.md). They read facts and choose one action. They run no program and
# change nothing. crates/lockstep has the same rules, and the model check fails if the two ever decide differently.
#
# Facts about this node. Those with a `peer_` twin are also in the peer's last report.
#
#   epoch     the number of the record: odd if both replicas are current, even if one is, 0 without a record
#   current   the current replicas: both, me, peer, none (no record), or lost (a replica that has been replaced since)
#   brick     up, full, failing (its disk has refused a write, and is not repaired yet) or down
#   step      the progress of the resync in this epoch: start, then
#               on the current node:  naming, named, closing, healing, healed
#               on the outdated node: cleared, synced
#   sealed    whether this node has promised not to write alone any more in this epoch
#   unclean   whether this replica may differ from the other one in writes that were never acknowledged
#   indexed   whether this brick's indices list each shard of an image that may differ, also after a power cut
#   detached  whether no client of this node can write to the outdated brick
#   untouched whether no program on this node has written to the volume since its record last named both replicas
#   unmountable whether the image has failed to mount from this replica
#   restored  whether the other node has seen a later generation of this replica, as after a return to a snapshot
#   blamed    whether this node has compared the replicas since the peer's Pacemaker started, in this resync
#   checkpoint  this node's checkpoint: none, common (with the peer's replica) or foreign (with an earlier one)
#   steady    whether this node's clock has not been set since before its checkpoint
#   first     whether this node goes first in a tie
#   trusted   whether this node has learned, since its Pacemaker started, that the peer has not gone on without it
#   blames    whether GlusterFS has marked anything on this replica as missing on the other one
#   names     how many names and owners are left to heal: many (also if that is unknown), few or none
#   client    the service's GlusterFS client: none, waiting (for permission to mount), mounting or mounted
#   mode      together (it needs both bricks), alone (it reaches only the current one), or paused (together, and idle)
#   link      the client's connection to this node's brick: ok, silent or closed; peer_link is the one to the peer's
#   overdue   whether a pause has lasted too long
#   cooling   whether a pause was given up a moment ago
#   stuck     whether the healer has given up waiting for a lock of the client
#   ignored   whether this node has asked the peer to yield for much longer than a restart of its daemon takes
#
# Facts about the peer:
#
#   peer      member (of the cluster, with a report), off (fenced, or shut down) or unknown
#   greeted   whether this node has noted the peer's current run of Pacemaker
#   heard     whether the peer has noted this node's current run of Pacemaker
#   peer_asks whether the peer asks this node to yield
# shellcheck disable=SC2034,SC2154

# when ACTION CONDITION: chooses the action if the condition holds, unless an earlier rule has chosen one.
when() {
  if [ "$action" = wait ] && "$2"; then action=$1; fi
}

# decide: sets action, and
#
#   asks          whether the peer should yield
#   gate          whether Pacemaker may place the service here
#   heals         what the healer copies to the peer: nothing, names, files (also data, without locks) or data
#   cleans        whether the action ends `unclean`
#   compares      which contents `blame` compares: nothing (nor names and metadata), changes (since the checkpoint),
#                 others (all but the shards of an image) or all
#   resumable     whether a comparison of all contents may make a checkpoint as it goes
#   checkpoints   whether this node proposes checkpoints, and confirms those of the peer
#   clears_dirty  whether `clear` also removes dirty marks
#   finds_locks   whether `named` lists the locks that `close` releases. After a promise, the pause may be over.
decide() {
  action='wait'

  when renew replica_is_restored
  when greet peer_is_new
  when yield replica_is_new
  when begin nothing_is_to_heal
  when adopt peer_has_newer_record
  when release both_have_yielded
  when trust record_is_confirmed

  when yield peer_starts_first_record
  when yield own_brick_is_worse
  when yield own_link_is_lost
  when yield own_image_does_not_mount
  when yield is_asked_to_yield
  when claim peer_is_off
  when fence request_is_ignored

  when reset client_has_ended
  when reopen resync_blocks_client
  when go_alone may_write_alone
  when grant may_mount
  when resume may_resume
  when disconnect current_brick_is_out_of_reach

  when trim outdated_brick_is_full
  when clear has_own_marks
  when blame peer_has_cleared
  when named names_are_nearly_healed
  when seal may_seal
  when close both_have_sealed
  when heal names_are_healed
  when healed data_is_healed
  when reopen healer_needs_pause
  when sync peer_has_healed
  when release peer_has_synced

  asks=false gate=false heals=nothing cleans=false compares=nothing resumable=false checkpoints=false
  clears_dirty=false finds_locks=false
  if needs_peer_to_yield; then asks=true; fi
  if may_run_here; then gate=true; fi
  if may_heal naming named closing; then heals=names; fi
  if may_heal naming && ! has_any_sealed && $detached && $peer_detached; then heals=files; fi
  if may_heal healing; then heals=data; fi
  if starts_first_record || ends_resync; then cleans=true; fi
  if ! $blamed && { $unclean || $peer_unclean; }; then compares=all; fi
  if [ "$compares" = all ] && [ "$checkpoint" = common ] && $steady; then compares=changes; fi
  if [ "$compares" = all ] && $indexed && $peer_indexed; then compares=others; fi
  if $steady && ! has_any_sealed; then resumable=true; fi
  if are_both_current && agree && [ "$brick" = up ] && ! $unclean; then checkpoints=true; fi
  if ! has_any_sealed; then clears_dirty=true finds_locks=true; fi
}

# Terms that several rules use.

is_member() { [ "$peer" = member ] && $greeted && ! $peer_restored; }
agree() { is_member && $heard && [ "$epoch" = "$peer_epoch" ] && [ "$current" = "$peer_current" ]; }
are_both_current() { $trusted && [ "$current" = both ]; }
is_one_current() { $trusted && { [ "$current" = me ] || [ "$current" = peer ]; }; }
is_source() { agree && [ "$current" = me ] && [ "$peer_brick" = up ]; }
is_sink() { agree && [ "$current" = peer ] && [ "$brick" = up ]; }
may_yield() { are_both_current && agree && [ "$peer_brick" != down ]; }
is_writer() { [ "$client" = waiting ] || [ "$client" = mounted ]; }
is_paused() { [ "$mode" = paused ]; }
has_any_sealed() { $sealed || $peer_sealed; }
reaches_current() { [ "$current" != peer ] || [ "$peer_link" = ok ]; }
reaches_both() { [ "$link" = ok ] && [ "$peer_link" = ok ]; }

# source_is_at STEP...: whether the node with the current replica is at one of these steps.
source_is_at() {
  if [ "$current" = me ]; then at=$step; elif agree; then at=$peer_step; else at=start; fi
  case " $* " in *" $at "*) ;; *) return 1 ;; esac
}

# Exchanging records.

peer_is_new() { [ "$peer" = member ] && ! $greeted && ! $peer_restored; }
peer_has_newer_record() { is_member && $heard && [ "$peer_epoch" -gt "$epoch" ]; }

# No record is about a replica that has gone back in time, so it becomes a new one.
replica_is_restored() { $restored && ! $peer_restored; }

# A new replica starts a new epoch, because the peer may be about to end a resync with the replica that it replaces.
replica_is_new() {
  is_member && [ "$current" = none ] && { [ "$peer_current" = both ] || [ "$peer_current" = peer ]; }
}

# The peer has started the first record, and this node has never acted on it. So no node has written alone since.
nothing_is_to_heal() {
  is_member && [ "$current" = none ] && [ "$peer_current" = me ] && [ "$brick-$peer_brick" = up-up ] && ! $blames
}

# The first record of a volume needs no comparison of all files: bricklayer turns lockstep on only if it is healed.
starts_first_record() {
  case $action-$current-$peer_current in yield-none-none | begin-* | adopt-none-me) ;; *) return 1 ;; esac
}

# A node writes alone only after the node with the current replica has the record. So neither did.
both_have_yielded() {
  is_member && [ "$epoch" = "$peer_epoch" ] && [ "$current" = peer ] && [ "$peer_current" = me ]
}

# Only the node with the only current replica can end that state, so this node needs no report.
record_is_confirmed() {
  ! $trusted && { agree || { [ "$current" = me ] && [ "$peer" = off ]; }; }
}

# Going on with one replica. A node becomes the only current one if its peer yields, or is off.

# A brick that is down does not show its marks.
peer_starts_first_record() {
  agree && [ "$current" = none ] && [ "$brick" != down ] && [ "$peer_brick" != down ] && ! $blames &&
    { $peer_asks || ! $first; }
}

own_brick_is_worse() { may_yield && [ "$brick" != up ] && { [ "$brick" = down ] || [ "$peer_brick" = up ]; }; }
own_link_is_lost() { may_yield && is_writer && [ "$link" != ok ] && [ "$peer_link" = ok ]; }
is_asked_to_yield() { may_yield && $peer_asks && ! { $first && needs_peer_to_yield; }; }

# The only current replica can yield too, if neither node has written alone, and the peer has promised not to begin.
own_image_does_not_mount() {
  $unmountable && [ "$client" = none ] || return
  if [ "$current" = both ]; then may_yield && [ "$peer_brick" = up ]; return; fi
  is_source && $untouched && $peer_untouched && $peer_sealed
}

needs_peer_to_yield() {
  if [ "$current" = none ]; then $blames; return; fi
  are_both_current && agree && [ "$brick" != down ] && ! own_brick_is_worse && ! own_link_is_lost || return
  if is_writer; then $blames || $peer_unclean || [ "$peer_link" != ok ]; return; fi
  $blames || { $peer_unclean && ! $unclean; }
}

# The peer's brick may still run, but nothing would report its faults.
peer_is_off() { are_both_current && [ "$peer" = off ] && [ "$brick" != down ] && is_writer; }

# The peer's daemon is dead or cannot store its record, and the service hangs.
request_is_ignored() { $ignored && are_both_current && needs_peer_to_yield && is_writer && [ "$peer_link" != ok ]; }

# The service's client.

client_has_ended() { [ "$client" = none ] && [ "$mode" != together ]; }

# To write alone again after its promise, a node starts a new epoch. A new client never joins a resync, because the
# peer's client may have written alone since the peer's last report.
resync_blocks_client() {
  is_one_current && $sealed && is_writer || return
  if [ "$client" = waiting ]; then return; fi
  if is_paused; then $overdue && ! may_resume; return; fi
  if [ "$current" = me ]; then ! is_member || [ "$peer_link" != ok ]; else [ "$link" != ok ]; fi
}

may_write_alone() {
  is_one_current && ! $sealed && is_writer && [ "$mode" != alone ] && { [ "$current" = me ] || agree; }
}

# A write to both bricks would remove the entries that a power cut has left in their indices.
may_mount() {
  [ "$client" = waiting ] || return
  if [ "$mode" = alone ]; then reaches_current; return; fi
  are_both_current && agree && reaches_both && ! $unclean && ! $peer_unclean
}

may_resume() { is_paused && $sealed && source_is_at healing healed && reaches_both; }

# The service can run on the peer instead, but it cannot stop while its files hang.
current_brick_is_out_of_reach() {
  [ "$client" = mounted ] && [ "$current" = peer ] && [ "$peer_link" = silent ] && is_member
}

may_run_here() {
  if [ "$client" != none ]; then reaches_current; return; fi
  $trusted && [ "$brick" != down ] && { [ "$current" = both ] || [ "$current" = me ]; }
}

# The resync.

may_heal() { is_source && [ "$brick" != down ] && source_is_at "$@"; }

outdated_brick_is_full() { agree && [ "$current-$brick-$peer_brick" = me-up-full ] && $detached && $peer_detached; }

# A client that still writes to this brick would leave new marks. After a promise, the names are healed already.
has_own_marks() {
  is_sink && { [ "$step" = start ] || $blames; } && { has_any_sealed || { $detached && $peer_detached; }; }
}

peer_has_cleared() { is_source && [ "$step" = start ] && [ "$peer_step" != start ] && [ "$brick" != down ]; }
names_are_nearly_healed() { is_source && [ "$step" = naming ] && [ "$names" != many ]; }

# The data of an image is copied only after both promises.
may_seal() {
  if is_source && $unmountable; then return 1; fi
  { is_source || is_sink; } && source_is_at named && ! $sealed && ! $cooling &&
    { [ "$client" = none ] || [ "$client" = mounted ]; }
}

both_have_sealed() { is_source && [ "$step" = named ] && $sealed && $peer_sealed; }
names_are_healed() { is_source && [ "$step" = closing ] && [ "$names" = none ]; }
data_is_healed() { is_source && [ "$step" = healing ] && [ "$brick" != down ] && ! $blames && ! is_paused; }
healer_needs_pause() { is_source && [ "$step" = healing ] && $stuck; }
peer_has_healed() { is_sink && [ "$step" = cleared ] && [ "$peer_step" = healed ] && ! is_paused; }
peer_has_synced() { is_source && [ "$step" = healed ] && [ "$peer_step" = synced ]; }

# A disk can refuse a write after the last step. That replica stays unclean, also if its brick is down by now.
ends_resync() {
  [ "$brick" = up ] || [ "$brick" = full ] || return
  { [ "$action" = release ] || [ "$action-$peer_current" = adopt-both ]; } &&
    { [ "$step" = healed ] || [ "$step" = synced ]; }
}
