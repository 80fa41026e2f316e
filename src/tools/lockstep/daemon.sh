# bricklayer: the lockstep daemon (docs/lockstep.md). It is installed on the two nodes with the replicas of a volume,
# and works while bricklayer is not running.
#
# lockstep run VOLUME NODE HOST PEER PEER_HOST FIRST MOUNT_POINT   runs the protocol. A HOST has a node's bricks.
# lockstep recover VOLUME   declares this node's replica the only current one. This can give up acknowledged writes.
# lockstep remove VOLUME    removes the unit of a stopped daemon, and all that the daemon has left.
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
  if [ "$client" != mounting ] && ! print_client_graph | cmp -s - "$client_volfile"; then update_volfile; fi
}

# check_rarely: looks for changes that need no quick reaction.
check_rarely() {
  if [ "$now_ms" -lt "$next_check" ]; then return; fi
  next_check=$((now_ms + 10000))
  mkdir -p -- "$cgroups/$group"
  read_addresses
  has_firewall || firewall=
  if $inherited; then share_volfile; fi
  if [ "$holder" = both ] && [ -n "$(for_each_brick list_leftovers 2>/dev/null)" ]; then unclean=true && save_state; fi
}

# round: sets acted, to whether an action has succeeded.
round() {
  acted=false
  read_clock
  read_volume || return
  check_rarely
  inherit_client || return
  gather_facts
  if [ -z "$replica" ]; then return; fi
  keep_firewall
  keep_own_glusterd
  keep_volfile
  end_stranded_client
  decide
  keep_healer
  publish
  if [ "$action" = wait ]; then return; fi
  if [ "$action" != "$last_action" ]; then
    echo "$action: epoch $epoch, current $holder, bricks $brick/$peer_brick, links $link/$peer_link, peer $peer," \
      "client $client"
  fi
  last_action=$action
  if "do_$action"; then acted=true last_action=''; fi
  save_state
  quick_until=$((now_ms + 5000))
}

# rest: waits for the next round. The resource agent ends the wait with a signal.
rest() {
  seconds=1
  if [ "$now_ms" -lt "$quick_until" ] || [ "$client" = waiting ] || [ "$mode" = paused ] || $asks; then seconds=0.15; fi
  if ! $woken; then
    sleep "$seconds" &
    wait "$!"
  fi
  woken=false
}

run_protocol() {
  me=$1 own_host=$2 peer_name=$3 peer_host=$4 first=$5 mount_point=$(readlink -m -- "$6")
  own_addresses='' peer_addresses='' started='' controller='' firewall='' client=none asks=false last_action=''
  next_check=0 quick_until=0 woken=false inherited=false permanent_for=''
  mkdir -p -- "$volatile" || exit
  trap 'woken=true' USR1
  echo "$$" >"$volatile/pid"
  sync_stored
  load_identity
  load_record
  load_state
  while :; do
    round
    $acted || rest
  done
}

# recover: the new record must be newer than any that the other node can have. Nothing is known about the differences
# between the replicas, so the resync compares all files, as it does after a reboot.
recover() {
  load_identity
  if [ -z "$replica" ]; then
    echo "the bricks of volume $volume have never run on this node" >&2
    return 1
  fi
  systemctl stop "bricklayer-lockstep-$volume.service" || return
  load_record
  load_state
  blamed_run=- unclean=true holder=none
  write_record "$((epoch / 2 * 2 + 1000000))" "$replica" && systemctl start "bricklayer-lockstep-$volume.service"
}

# remove: a later daemon must not take the old report for that of a running peer. The unit goes last, because it shows
# that something is left.
remove() {
  if systemctl is-active --quiet pacemaker.service; then attrd_updater --name "lockstep-$volume" --delete || return; fi
  # GlusterFS's own healer does not know the files that a resync has put aside.
  mkdir -p -- "$volatile"
  # shellcheck disable=SC2013 # the path of a brick is one word
  for path in $(awk '$2 == "remote-subvolume" { print $3 }' "$volfile" 2>/dev/null); do
    if [ -d "$path/.glusterfs/indices/deferred" ]; then (cd -- "$path" && restore_files) || return; fi
  done
  forget_inherited
  nft delete table inet "$group" 2>/dev/null
  rm -rf -- "$stored" "$volatile" "$client_volfile" "/etc/systemd/system/$group.service"
}

healer='' healer_heals_data=''
read -r boot </proc/sys/kernel/random/boot_id
case $#-${1-} in
  8-run) locate "$2" && shift 2 && run_protocol "$@" ;;
  2-recover) locate "$2" && recover ;;
  2-remove) locate "$2" && remove ;;
  *)
    echo 'usage: lockstep run VOLUME NODE HOST PEER PEER_HOST FIRST MOUNT_POINT | recover VOLUME | remove VOLUME' >&2
    exit 2
    ;;
esac
