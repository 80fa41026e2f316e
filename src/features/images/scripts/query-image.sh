# query-image VOLUME BRICK: prints what this node has of an image. BRICK is `-` if it has no brick with data.
set -eu
volume=$1 brick=$2
run=/run/bricklayer/image-$volume disk=$brick/.bricklayer-image/disk
line() { printf '%s\t%s\n' "$1" "$(printf %s "$2" | tr -s '\t\n ' ' ')"; }

# The job comes first. If it has ended, the other lines show its result.
if systemctl is-active --quiet "bricklayer-image-$volume.service"; then
  line job "$(cat "$run/progress")"
elif [ -e "$run/failure" ]; then
  line failure "$(cat "$run/failure")"
fi

# XFS answers this from memory, also while the volume stalls.
path=$(findmnt -nc -o TARGET -S "/dev/bricklayer/$volume" | head -n 1)
if [ -n "$path" ] && blocks=$(stat -f -c '%a %S' -- "$path" 2>/dev/null); then
  line free "$((${blocks% *} * ${blocks#* }))"
fi

if [ "$brick" = - ] || [ ! -d "$brick" ]; then exit; fi
damaged=''
if [ -e "$disk" ]; then damaged=$(/usr/local/lib/bricklayer/image damage "$brick" 2>/dev/null) || :; fi
if [ -n "$damaged" ]; then line damaged "$damaged"; fi
if [ -s "$disk" ] && [ "$damaged" != header ]; then
  line header "$(head -c 512 -- "$disk" | tr -d '\000')"
  line outline "$(head -c 4096 -- "$disk" | tail -c +513 | tr -d '\000')"
fi
if [ -d "$brick/.shard" ]; then line shards "$(find "$brick/.shard" -mindepth 1 -maxdepth 1 -printf . | wc -c)"; fi
first=$(find "$brick" -mindepth 1 -maxdepth 1 ! -name '.glusterfs*' ! -name .shard ! -name .bricklayer-image \
  ! -name .trashcan -print -quit)
if [ -n "$first" ]; then line files -; fi
if command -v lsattr >/dev/null && syncs_shards "$brick" 2>/dev/null; then
  if has_flag "$brick"; then line synced all; else line synced shards; fi
fi
