# sync-shards BRICK: makes the brick sync each write to the image, also to the shards that a heal has yet to create.
set -eu
brick=$1 shards=$1/.shard folder=$1/.bricklayer-image

for _ in 1 2 3; do
  if syncs_shards "$brick"; then break; fi
  if [ -d "$folder" ]; then chattr -S -- "$folder"; fi
  if [ -d "$shards" ]; then
    chattr +S -- "$shards"
    find "$shards" -type f -exec chattr +S -- {} +
    sync -f -- "$shards"
  fi
  if [ -d "$folder" ]; then chattr +S -- "$folder"; fi
  if [ ! -d "$shards" ] || [ ! -d "$folder" ]; then chattr +S -- "$brick"; fi
done
syncs_shards "$brick" || exit 75
# Other files should not inherit it.
if [ -d "$shards" ] && [ -d "$folder" ]; then chattr -S -- "$brick"; fi
sync -- "$brick"
