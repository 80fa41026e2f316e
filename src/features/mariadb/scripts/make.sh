# make-mariadb VOLUME PATH: creates a database at PATH in the image of the volume, unless it exists.
set -eu
if [ -z "${BRICKLAYER_IMAGE-}" ]; then
  mkdir -p /run/bricklayer
  exec flock -o -n -E 75 "/run/bricklayer/make-mariadb-$1.lock" /usr/local/lib/bricklayer/image run "$1" \
    unshare --mount --pid --fork --kill-child=KILL -- sh "$0" "$@"
fi

# The user mysql cannot enter /run/bricklayer. No other process sees this mount.
mount --bind -- "$BRICKLAYER_IMAGE" /mnt
cd /
data=/mnt/$2 new=/mnt/$2.bricklayer-new
if [ -s "$data/bricklayer-identifier" ]; then exit 0; fi
if [ -L "$data" ] || { [ -e "$data" ] && ! rmdir -- "$data" 2>/dev/null; }; then
  echo "volume $1 has other files in $2; set another \`dataDir\`, and load a dump of an existing database" >&2
  exit 3
fi
rm -rf -- "$new"
(umask 022 && mkdir -p -- "${new%/*}")
install_database "$new"
write_note "$new" identifier "$(od -An -N 8 -t u8 /dev/urandom | tr -d ' ')"
write_note "$new" version "$(installed_version)"
write_note "$new" timeline 00000001
sync --file-system -- "$new"
mv -T -- "$new" "$data"
sync -- "${data%/*}"
