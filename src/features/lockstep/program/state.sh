# What the lockstep daemon stores. The record and the identity are on disk; everything else ends with the boot.
# shellcheck disable=SC2034,SC2154

# locate VOLUME: sets the paths that belong to a volume.
locate() {
  volume=$1
  stored=/var/lib/bricklayer/lockstep/$volume
  volatile=/run/bricklayer/lockstep-$volume
  volfile=/var/lib/glusterd/vols/$volume/trusted-$volume.tcp-fuse.vol
  # glusterd serves this file to a client that mounts with `transport=unix`.
  client_volfile=/var/lib/glusterd/vols/$volume/trusted-$volume.unix-fuse.vol
  # If this file exists, glusterd serves it to all other clients.
  # The resource agent starts the service's client in this control group.
  group=bricklayer-lockstep-$volume
  cgroups=/sys/fs/cgroup
  if [ -d "$cgroups/unified" ]; then cgroups=$cgroups/unified; fi
}

# overwrite FILE TEXT: writes one sector in place, and waits for the disk. That needs no free space.
overwrite() { printf '%-511s\n' "$2" | dd of="$1" bs=4096 iflag=fullblock conv=notrunc,fdatasync status=none; }

is_one_sector() { [ "$(stat -c %s -- "$1" 2>/dev/null)" = 512 ]; }

# store FILE TEXT: replaces a file so that a power cut leaves the old or the new text, and waits for the disk.
store() {
  if rm -f -- "$1.new" && overwrite "$1.new" "$2" && mv -f -- "$1.new" "$1"; then
    sync_stored
  elif is_one_sector "$1" && [ "${#2}" -lt 512 ]; then
    overwrite "$1" "$2" || exit
  else
    return 1
  fi
}

# The daemon must never act on a record that a power cut could take back.
sync_stored() {
  mkdir -p -- "$stored" && find "$stored" -type f -exec sync -- {} + &&
    sync -- "$stored" "${stored%/*}" "${stored%/*/*}" "${stored%/*/*/*}" || exit
}

# load_record: sets epoch, holder (`both`, `none` or the replica NODE@ID) and since (when it got this holder).
load_record() {
  form=1 epoch=0 holder=none since=0
  if [ -e "$stored/record" ]; then read -r form epoch holder since _ <"$stored/record"; fi
  if [ "$form" != 1 ]; then
    echo "$stored/record is damaged, or was written by a newer version of bricklayer" >&2
    exit 1
  fi
}

# write_record EPOCH HOLDER [SINCE]: no healer, repair or job may outlive the epoch in which it was started.
write_record() {
  stop_healer
  stop_repairer
  cancel_job
  step=start
  save_state || return
  if [ "$2" != "$holder" ]; then
    note_new_holder || return
    since=${3:-$(date +%s)}
  fi
  store "$stored/record" "1 $1 $2 $since"
}

# load_identity: sets replica (NODE@ID, empty before the first start) and known_stamps (what identifies its bricks).
load_identity() {
  replica='' known_stamps=''
  if [ -e "$stored/identity" ]; then read -r replica known_stamps <"$stored/identity"; fi
}

# update_identity STAMPS: a record is about these very bricks. If one of them is replaced, this is a new replica.
update_identity() {
  case "$1 " in
    "$known_stamps ") ;;
    "$known_stamps "*) store "$stored/identity" "$replica $1" && known_stamps=$1 ;;
    *) rm -f -- "$stored/disk" "$volatile"/defects/* && renew_identity "$1" ;;
  esac
}

renew_identity() {
  read -r uuid </proc/sys/kernel/random/uuid
  unclean=true sealed_epoch=-
  drop_checkpoint 'its replica was replaced' && forget_indexed && forget_unmountable || return
  save_state && rm -f -- "$stored/record" && sync_stored && store "$stored/identity" "$me@${uuid%%-*} $1" &&
    load_identity
}

load_state() {
  run=- trusted=false noted_run=- step=start sealed_epoch=- mode=together reach=both unclean=true blamed_run=-
  paused_at=0 cool_until=0 quorum_count=2 reads_from=- controller_started=- witness=- seen_at=0
  if [ ! -e "$volatile/state" ]; then
    if has_stopped_cleanly; then unclean=false; fi
    return
  fi
  read -r run trusted noted_run step sealed_epoch mode reach unclean blamed_run paused_at cool_until quorum_count \
    reads_from controller_started witness seen_at _ <"$volatile/state"
}

save_state() {
  put state "$run $trusted $noted_run $step $sealed_epoch $mode $reach $unclean $blamed_run $paused_at $cool_until \
$quorum_count $reads_from $controller_started $witness $seen_at"
}

# put NAME LINE: replaces a file that ends with the boot.
put() { echo "$2" >"$volatile/$1.new" && mv -f -- "$volatile/$1.new" "$volatile/$1"; }
