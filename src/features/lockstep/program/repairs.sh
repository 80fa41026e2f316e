# Has the worker look for gaps in an image, and repair the defects that disk.sh lists.
# shellcheck disable=SC2034,SC2154

repairer='' repair_at=0 repair_pause=0 repairing_for='' repaired_as='' inspect_at=0

# begin_boot: anything can have happened to the bricks while this node was off.
begin_boot() { [ -e "$volatile/state" ] || { mkdir -p -- "$volatile" && : >"$volatile/uninspected"; }; }

counts_as_current() { [ "$holder" = both ] || [ "$holder" = "$replica" ]; }

# inspect DEPTH: only an image needs it.
inspect() {
  : >"$volatile/inspected"
  for path in $bricks; do
    if [ -d "$path/.shard" ] || [ -d "$path/.glusterfs/bricklayer-dead" ] || [ -d "$path/.bricklayer-image" ]; then
      exec_tasks "inspect,$1" &
      repairer=$! repairing_for=$1
      return
    fi
  done
  rm -f -- "$volatile/uninspected"
}

have_shards_changed() {
  for path in $bricks; do
    # shellcheck disable=SC3013 # every shell has it
    [ -e "$volatile/inspected" ] && [ ! "$path/.shard" -nt "$volatile/inspected" ] || return 0
  done
  return 1
}

# keep_repairs: runs one inspection or repair at a time, beside the job of an action.
keep_repairs() {
  if [ -n "$repairer" ]; then
    has_ended "$repairer" || return
    if wait "$repairer" && [ "$repairing_for" = thorough ]; then rm -f -- "$volatile/uninspected"; fi
    repairer='' woken=true
    return
  fi
  other=away role=stale
  if [ "$peer" = off ]; then other=off; elif agree && [ "$current" != none ]; then other=current; fi
  if [ "$other-$current" = current-me ]; then if $peer_unclean; then other=unclean; else other=stale; fi; fi
  if counts_as_current; then role=current; fi
  if [ "$other,$role,$step" != "$repaired_as" ]; then repair_at=0 repair_pause=0 repaired_as=$other,$role,$step; fi
  if [ "$current" = me ]; then held_until=0; fi
  if ! $has_disks; then
    return
  elif [ -e "$volatile/uninspected" ]; then
    inspect thorough
  elif has_defect '' && [ -n "$brick_pids" ] && [ "$((now_ms >= repair_at && now_ms >= held_until))" = 1 ]; then
    exec_tasks "repair,$repaired_as" &
    repairer=$! repairing_for=repair repair_pause=$((repair_pause > 1800000 ? repair_pause : repair_pause * 2 + 3000))
    repair_at=$((now_ms + repair_pause))
  elif counts_as_current && [ "$now_ms" -ge "$inspect_at" ] && have_shards_changed; then
    inspect_at=$((now_ms + 15000)) && inspect quick
  fi
}

# accept_older: applies only to the defects that `status` has shown. An empty file makes a defect due at once.
accept_older() {
  if ! { read -r undecided _ <"$volatile/undecided"; } 2>/dev/null || [ -z "$undecided" ]; then
    echo "no block of volume $volume on this node waits for a decision" >&2
    return 1
  fi
  mv -f -- "$volatile/undecided" "$volatile/accepted" || return
  for defect in $(echo "$undecided" | tr , ' '); do : >"$volatile/defects/$defect"; done
  echo "the daemon takes those blocks from the stale replica now; \`bricklayer status\` then names the place"
}

# stop_repairer: a repair relies on the record under which it has begun.
stop_repairer() {
  if [ -z "$repairer" ] || [ "$repairing_for" != repair ]; then return; fi
  kill -s TERM "$repairer" 2>/dev/null && ! within 1 has_ended "$repairer" && kill -s KILL "$repairer"
  repair_at=0
}
