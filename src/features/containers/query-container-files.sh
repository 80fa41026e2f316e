# query-container-files: prints the paths of the units, the settings and the secrets of all containers.
set -eu
for path in /etc/bricklayer/compose/* /etc/bricklayer/containers/*/* /usr/local/lib/bricklayer/prepare-container-* \
  /etc/systemd/system/bricklayer-compose-*.service /etc/systemd/system/bricklayer-container-*.service; do
  if [ -f "$path" ] && [ ! -L "$path" ]; then printf '%s\n' "$path"; fi
done
