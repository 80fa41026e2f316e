# query-image VOLUME BRICK: prints what this node has of an image. BRICK is `-` if it has no brick with data.
set -euf
volume=$1 brick=$2
run=/run/bricklayer/image-$volume disk=$brick/.bricklayer-image/disk
# Each plan runs this for each image, so it starts few programs. The shell drops the zero bytes of an output.
line() {
  printf '%s\t' "$1"
  # shellcheck disable=SC2086 # this joins the lines
  set -- $2
  printf '%s\n' "$*"
}

# The job comes first. If it has ended, the other lines show its result.
if systemctl is-active --quiet "bricklayer-image-$volume.service"; then
  line job "$(cat "$run/progress")"
elif [ -e "$run/failure" ]; then
  line failure "$(cat "$run/failure")"
fi

# The file system answers this from memory, also while the volume stalls. btrfs can have another name for the device.
if [ -b "/dev/bricklayer/$volume" ] &&
  path=$(findmnt -ncf -o TARGET -S "/dev/bricklayer/$volume" || findmnt -nc -o TARGET -M "$run/top") &&
  blocks=$(stat -f -c '%a %S' -- "$path" 2>/dev/null); then
  line free "$((${blocks% *} * ${blocks#* }))"
  if [ -e "$run/snapshots.json" ] && report=$(cat "$run/snapshots.json"); then line snapshots "$report"; fi
fi

if [ -b "/dev/bricklayer/$volume" ] && [ ! -e "$run/server" ]; then line serverless -; fi

if [ "$brick" = - ] || [ ! -d "$brick" ]; then exit; fi
damaged=''
if [ -e "$disk" ]; then damaged=$(/usr/local/lib/bricklayer/image damage "$brick" 2>/dev/null) || :; fi
if [ -n "$damaged" ]; then line damaged "$damaged"; fi
if [ -s "$disk" ] && [ "$damaged" != header ]; then
  line header "$(head -c 512 -- "$disk")"
  line outline "$(dd if="$disk" bs=512 skip=1 count=7 status=none)"
fi
if [ -d "$brick/.shard" ]; then line shards "$(find "$brick/.shard" -mindepth 1 -maxdepth 1 -printf . | wc -c)"; fi
first=$(find "$brick" -mindepth 1 -maxdepth 1 ! -name '.glusterfs*' ! -name .shard ! -name .bricklayer-image \
  ! -name .trashcan -print -quit)
if [ -n "$first" ]; then line files -; fi
if { has_flag "$brick/.shard" || has_flag "$brick"; } 2>/dev/null; then
  if syncs_shards "$brick"; then line synced all; else line synced some; fi
fi
