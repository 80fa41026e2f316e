# unsync-shards BRICK: removes the flag with which the brick syncs each write to the image.
set -eu
brick=$1
# The first folder shows that all shards have the flag, and the second one that any has it.
for folder in "$brick/.bricklayer-image" "$brick/.shard"; do
  if [ -d "$folder" ]; then find "$folder" -depth \( -type f -o -type d \) -exec chattr -S -- {} +; fi
done
chattr -S -- "$brick"
