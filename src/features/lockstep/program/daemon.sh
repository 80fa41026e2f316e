# bricklayer: the lockstep daemon (docs/lockstep.md). It is installed on the two nodes with the replicas of a volume,
# and works while bricklayer is not running.
#
# lockstep run VOLUME NODE HOST PEER PEER_HOST FIRST MOUNT_POINT   runs the protocol. A HOST has a node's bricks.
# lockstep recover VOLUME   declares this node's replica the only current one. This can give up acknowledged writes.
# lockstep accept-older VOLUME   fills the blocks that this node has lost with the older data of the stale replica.
# lockstep remove VOLUME    removes the unit of a stopped daemon, and all that the daemon has left.
# lockstep stopped VOLUME   notes that the bricks have stopped cleanly.
# lockstep starting VOLUME  reads and removes that note.
# shellcheck disable=SC2034,SC2154

set -u
umask 077
LC_ALL=C
export LC_ALL

# keep_firewall: follows the record, and restores the rules if another program has removed them.
keep_firewall() {
  if [ "$(print_firewall)" != "$firewall" ] || { [ "$reach" != both ] && ! has_firewall; }; then set_reach "$reach"; fi
}

has_firewall() { nft list chain inet "$group" output >/dev/null 2>&1; }

# keep_volfile: passes changes of the volume on to the client.
keep_volfile() {
  if [ "$client" = mounting ]; then return; fi
  if [ ! -L "$client_volfile" ] || ! print_client_graph | cmp -s - "$client_volfile"; then update_volfile; fi
}

# check_rarely: looks for changes that need no quick reaction.
check_rarely() {
  if [ "$now_ms" -lt "$next_check" ]; then return; fi
  next_check=$((now_ms + 10000))
  [ -d "$cgroups/$group" ] || mkdir -p -- "$cgroups/$group"
  read_addresses
  watch_clock
  has_firewall || firewall=
  if is_disk_stalled; then return; fi
  # On a disk with room, the ballast has nothing to free.
  if ! $calm || [ "$now_ms" -ge "$disk_check_at" ]; then
    (keep_ballast &)
    pad_record
  fi
  check_disk_rarely
  if may_have_leftovers; then (exec_tasks find-leftovers &); fi
}

# pad_record: the record of an earlier release is too short to be overwritten on a full disk.
pad_record() {
  if [ -e "$stored/record" ] && ! is_one_sector "$stored/record"; then
    store "$stored/record" "$(cat "$stored/record")"
  fi
}

# An unclean replica gets a resync anyway. A result that arrives during that resync would cause a second one.
may_have_leftovers() { [ "$holder" = both ] && ! $unclean && has_dirty_entries; }

has_dirty_entries() {
  for path in $bricks; do
    for entry in "$path"/.glusterfs/indices/dirty/????????-????-*; do [ ! -e "$entry" ] || return 0; done
  done
  return 1
}

# note_suspicion: the worker and the resource agent leave a file if a change is unfinished, or older data was used.
note_suspicion() {
  if [ -e "$volatile/loss" ]; then
    store "$stored/loss" "$(date +%s) $(cut -c -400 -- "$volatile/loss")" && rm -f -- "$volatile/loss"
  fi
  if [ "$holder" = both ] && [ -e "$volatile/suspect" ]; then
    unclean=true && save_state && rm -f -- "$volatile/suspect"
  fi
}

# beat: without it, `bricklayer status` distrusts the report, and systemd restarts the daemon.
beat() {
  if [ "$now_ms" -lt "$next_beat" ]; then return; fi
  next_beat=$((now_ms + 2500))
  echo "${now%.*}" 1<>"$volatile/heartbeat"
  systemd-notify WATCHDOG=1 2>/dev/null
}

# keep_alive: on an overloaded node, a round can outlast the watchdog. A restart would only begin it again.
keep_alive() {
  read -r seconds_up _ </proc/uptime
  [ "${seconds_up%.*}000" -lt "$((next_beat + 2500))" ] || systemd-notify WATCHDOG=1 2>/dev/null
}

# round: sets acted, to whether an action has succeeded, and calm, to whether the next round can wait for an event.
round() {
  note_changes
  acted=false calm=false has_volfile=true
  read_volume || return
  beat
  check_rarely
  note_suspicion
  # The first record must not begin under a client that this daemon cannot pause.
  if [ "$holder" = none ] && has_plain_client; then return; fi
  keep_alive
  gather_facts
  keep_alive
  if [ -z "$replica" ]; then return; fi
  keep_firewall
  keep_volfile || has_volfile=false
  end_stranded_client
  end_stranded_requests
  decide
  drop_stale_job
  keep_healer
  keep_repairs
  answer_guest
  keep_alive
  publish
  keep_checkpoints
  keep_generation
  keep_alive
  if is_calm; then calm=true; fi
  keep_sentinel
  if [ "$action" = wait ]; then return; fi
  if [ "$action" != "$last_action" ]; then
    echo "$action: epoch $epoch, current $holder, bricks $brick/$peer_brick, links $link/$peer_link, peer $peer," \
      "client $client"
    quick_until=$((now_ms + 5000))
  fi
  last_action=$action
  if $cleans; then unclean=false; fi
  if "do_$action"; then acted=true last_action='' quick_until=$((now_ms + 5000)); fi
  save_state
}

run_protocol() {
  me=$1 own_host=$2 peer_name=$3 peer_host=$4 first=$5 mount_point=$(readlink -m -- "$6")
  unit_mount_point=$mount_point
  own_addresses='' peer_addresses='' started='' controller='' firewall='' client=none asks=false last_action=''
  next_check=0 quick_until=0 woken=false permanent_for='' next_beat=0 asking_since=0 trim_at=0
  probed_at=0 probed_for='' announce_at=0 rewound=false has_lost_disk=false was_member=false old_fencing=''
  proposal=- peer_proposal=- confirmation=- syncer='' syncing_for=- propose_at=0 behind=false peer_behind=false
  brick_pids='' unmountable=false calm=false doubts_ports=false checkpoints=false indexed=false was_failing=false
  hold_runtime
  mkdir -p -- "$volatile/defects" && forget_healer || exit
  trap wake USR1
  echo "$$" >"$volatile/pid"
  sync_stored
  load_identity
  load_record
  begin_boot
  load_state
  if has_defect write || has_defect other; then has_lost_disk=true; fi
  # A daemon can be killed while it brakes.
  if [ "$mode" = alone ]; then thaw_readers; fi
  while :; do
    round
    $acted || rest
  done
}

# find_bricks: sets bricks without the name of this node's host.
find_bricks() {
  bricks=$(awk '$2 == "remote-subvolume" { print $3 }' "$volfile" 2>/dev/null | sort -u |
    while read -r path; do [ ! -d "$path/.glusterfs" ] || echo "$path"; done)
}

# recover: the new record must be newer than any that the other node can have. Nothing is known about the differences
# between the replicas, so the resync compares all files. The replica gets a new id, because the other node would
# reject one that comes from a snapshot.
recover() {
  load_identity
  if [ -z "$replica" ]; then
    echo "the bricks of volume $volume have never run on this node" >&2
    return 1
  fi
  systemctl stop "bricklayer-lockstep-$volume.service" || return
  load_record
  load_state
  me=${replica%@*} blamed_run=- holder=none run=-
  if has_defect gaps; then : >"$volatile/accept-gaps"; fi
  drop_checkpoint 'its recovery' && renew_identity "$known_stamps" &&
    write_record "$((epoch / 2 * 2 + 1000000))" "$replica" && systemctl start "bricklayer-lockstep-$volume.service"
}

# remove: a later daemon must not take the old report for that of a running peer. The unit goes last, because it shows
# that something is left.
remove() {
  if systemctl is-active --quiet pacemaker.service; then attrd_updater --name "lockstep-$volume" --delete || return; fi
  find_bricks
  for path in $bricks; do
    restore_deferred "$path" && rm -f -- "$path/$generation_file" "$path/$ballast_file" || return
  done
  remove_clean_markers || return
  stop_watcher
  nft delete table inet "$group" 2>/dev/null
  rm -rf -- "$stored" "$volatile" "$client_volfile" "/etc/systemd/system/$group.service"
}

healer='' healer_heals='' job='' job_purpose='' probe='' generation='' known_run=- known_generation=0
former_replicas='' stored_peer_run=-
read -r boot </proc/sys/kernel/random/boot_id
case $#-${1-} in
  8-run) locate "$2" && shift 2 && run_protocol "$@" ;;
  2-recover) locate "$2" && recover ;;
  2-accept-older) locate "$2" && accept_older ;;
  2-remove) locate "$2" && remove ;;
  2-stopped) locate "$2" && mark_clean_stop ;;
  2-starting) locate "$2" && use_clean_markers ;;
  *)
    echo 'usage: lockstep run VOLUME NODE HOST PEER PEER_HOST FIRST MOUNT_POINT' >&2
    echo '       lockstep recover|accept-older|remove|stopped|starting VOLUME' >&2
    exit 2
    ;;
esac
