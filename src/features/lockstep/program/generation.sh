# Syncs a small file on each brick every few seconds. That reveals a disk that stalls, and a replica that was put back
# to a snapshot. The file has:
#
#   generation        a number that rises with each write, while the peer accepts this replica
#   known_run         the last run of the peer that has announced a generation
#   known_generation  that generation
#   former_replicas   the ids of the last replicas that the peer has had before, with a dot after each
#
# The id of a run ends with the generation at which it began, or `x` while the bricks cannot be read. A node announces
# only what is on its disks. So if a new run begins below the known generation, its replica has gone back in time.
# shellcheck disable=SC2034,SC2154

generation_file=.glusterfs/bricklayer-generation
probe_interval_ms=5000
longest_probe_ms=20000
# Pacemaker logs each announcement.
announce_interval_ms=20000

# read_generation: the oldest brick counts. It also sets rewound, if the id of this run is no longer true.
read_generation() {
  if [ -n "$probe" ]; then return; fi
  lowest=''
  for path in $bricks; do
    [ -d "$path/.glusterfs" ] || return
    { read -r number stored_run stored_generation stored_replicas <"$path/$generation_file"; } 2>/dev/null || continue
    if [ "$number" -le "${lowest:-$number}" ]; then lowest=$number; fi
    if [ "$known_run" = - ]; then
      known_run=$stored_run known_generation=$stored_generation former_replicas=$stored_replicas
    fi
  done
  if [ "${run##*.}" = x ] || [ "${lowest:-0}" -lt "${generation:-0}" ]; then rewound=true; fi
  generation=${lowest:-0}
}

write_generation() {
  for path in $bricks; do
    overwrite "$path/$generation_file" "$1 $known_run $known_generation $former_replicas" || return
  done
}

is_disk_stalled() { [ -n "$probe" ] && ! has_ended "$probe" && [ "$((now_ms - probed_at))" -gt "$longest_probe_ms" ]; }

is_peer_restored() {
  case .$former_replicas in *".${peer_run%%.*}."*) return 0 ;; esac
  [ "$peer_run" != "$known_run" ] && [ "${peer_run%%.*}" = "${known_run%%.*}" ] || return
  case $peer_run in
    - | *.x) return 1 ;;
    *.*.*.*) [ "${peer_run##*.}" -lt "$known_generation" ] ;;
    # The snapshot has a release without generations.
    *) [ "$known_generation" -gt 0 ] ;;
  esac
}

# would_detect_snapshot: whether this node's disk has a generation of the peer's run that no earlier snapshot can have.
would_detect_snapshot() { [ "$stored_peer_run" = "$peer_run" ]; }

# keep_generation: after each event, both nodes announce a new generation at once.
keep_generation() {
  if [ -n "$probe" ]; then
    has_ended "$probe" || return
    if wait "$probe"; then generation=$probed_generation stored_peer_run=$probed_peer_run && announce_generation; fi
    probe=''
  fi
  # A resync waits for the peer's generation, and the first checkpoint follows it at once.
  if [ "$now_ms" -lt "$quick_until" ] && { $checkpoints || [ "$known_run" != "$peer_run" ]; }; then learn_generation; fi
  news=$proposal,$confirmation events="$heard $epoch $peer_step $client $known_run $propose_at $confirmation"
  if [ "$probed_for" != "$events" ]; then
    probed_for=$events announce_at=0
  elif [ "$((now_ms - probed_at))" -lt "$probe_interval_ms" ]; then
    return
  fi
  if [ -z "$generation" ]; then return; fi
  learn_generation
  probed_at=$now_ms probed_generation=$generation probed_peer_run=-
  if [ "$known_generation" != "${known_run##*.}" ]; then probed_peer_run=$known_run; fi
  if $heard && ! $restored; then probed_generation=$((generation + 1)); fi
  write_generation "$probed_generation" 2>/dev/null &
  probe=$!
}

# A private attribute does not wake the scheduler.
announce_generation() {
  $heard && [ "$now_ms" -ge "$announce_at" ] &&
    set_attribute "generation-$volume" "$run,$news,$generation" --private && announce_at=$((now_ms + announce_interval_ms))
}

learn_generation() {
  is_member || return
  announced=$(timeout 2 attrd_updater --name "generation-$volume" --node "$peer_name" --query 2>/dev/null)
  case $announced in *"value=\"$peer_run,"*) announced=${announced##*"$peer_run",} ;; *) return ;; esac
  if [ "$known_run" != - ] && [ "${known_run%%.*}" != "${peer_run%%.*}" ]; then
    former_replicas=$(printf %.360s "${known_run%%.*}.$former_replicas")
  fi
  announced=${announced%\"}
  known_run=$peer_run known_generation=${announced##*,} announced=${announced%,*}
  case $announced in *,*) peer_proposal=${announced%,*} && accept_confirmation "${announced#*,}" ;; esac
}
