# make-database VOLUME PATH BIN USER [image]: creates a database for USER with the programs in BIN, unless it exists.
# PATH is relative to the root of the volume, or of its image. Standard input is appended to its postgresql.conf.
#
# initdb runs in memory on this node, which takes half a second. The files are then copied to PATH.new and synced in
# parallel, and the directory is renamed. initdb on the volume would take twice as long, and an interruption would leave
# an incomplete database at PATH.
set -eu
place=/run/bricklayer/make-database

if [ "${bricklayer_inside:-}" != yes ]; then
  mkdir -p -- "$place"
  exec 9>"$place.lock"
  if ! flock -n 9; then
    echo 'another database is still being created on this node' >&2
    exit 75
  fi
  # Run in separate mount and process namespaces, which the kernel cleans up however the script ends. No other process
  # sees the mounts, and no files can be left in the mount point, because it is removed too.
  export bricklayer_inside=yes
  ${5:+/usr/local/lib/bricklayer/image run "$1"} unshare --mount --pid --fork --kill-child=KILL -- sh "$0" "$@" 9>&-
  exit
fi
trap 'exit 143' HUP INT TERM

volume=$1 path=$2 bin=$3 user=$4
settings=$(cat)
mount -t proc proc /proc
mount -t tmpfs -o mode=0755,size=1g tmpfs "$place"
mkdir -- "$place/volume" "$place/new"

reaches_all() {
  for client in "$place/volume/.meta/graphs/active/$volume-client-"*/private; do
    if [ -e "$client" ] && ! grep -qx 'connected = 1' "$client"; then return 1; fi
  done
}

mount_volume() {
  log=/var/log/glusterfs/bricklayer-make-database.log
  # By default, a client marks a written file as clean after one second. This client exits sooner, so the last
  # files would be listed as pending heal.
  no_delay='xlator-option=*replicate*.post-op-delay-secs=0'
  mount -t glusterfs -o "log-level=WARNING,log-file=$log,$no_delay" "localhost:/$volume" "$place/volume"
  mounted=$(findmnt -rno FSTYPE,SOURCE -M "$place/volume") || mounted=nothing
  case $mounted in
    "fuse.glusterfs localhost:/$volume" | "fuse.glusterfs localhost:$volume") ;;
    *)
      echo "volume $volume could not be mounted: $mounted is there" >&2
      exit 1
      ;;
  esac

  # Everything that a client writes before it is connected to all bricks must be healed later. With a thousand files, a
  # service would have to wait for that. So wait up to 10 s for all bricks.
  left=50
  until reaches_all || [ "$left" -eq 0 ]; do
    left=$((left - 1))
    sleep 0.2
  done
}

if [ -n "${BRICKLAYER_IMAGE-}" ]; then mount --bind -- "$BRICKLAYER_IMAGE" "$place/volume"; else mount_volume; fi

data=$place/volume/$path new=$place/volume/$path.new
if [ -e "$data/PG_VERSION" ]; then exit 0; fi
if [ -L "$data" ] || { [ -e "$data" ] && ! rmdir -- "$data"; }; then
  echo "there is something else at $path of volume $volume; it was not changed" >&2
  exit 3
fi
# An interrupted run may have left this. It was never in use, because there is no database at PATH.
rm -rf -- "$new"

chown -- "$user": "$place/new"
cd -- "$place/new"
runuser -u "$user" -- "$bin/initdb" -D "$place/new/data" --no-sync --data-checksums \
  --encoding=UTF8 --locale=C.UTF-8 --auth-local=peer --auth-host=scram-sha-256 >&2
cd -- "$place/new/data"
printf '%s\n' "$settings" | runuser -u "$user" -- tee -a postgresql.conf >/dev/null
getconf GNU_LIBC_VERSION | runuser -u "$user" -- tee bricklayer-libc >/dev/null

mkdir -p -- "${new%/*}"
mkdir -m 0700 -- "$new"
chown -- "$user": "$new"
# Create the files as their final owner, with private modes from the umask. Setting owner, mode and times afterwards
# would need three more round trips to every brick for each file.
umask 077
as_user() { runuser -u "$user" -- "$@"; }
find . -mindepth 1 -type d -print0 | sort -z | (cd -- "$new" && as_user xargs -0 -n 64 -- mkdir -p --)
find . -type f -print0 | as_user xargs -0 -P 8 -n 16 -- cp --parents -t "$new" --
cd -- "$new"
# Sync every single file: a GlusterFS mount does not forward `syncfs` to the bricks.
find . -type f -print0 | xargs -0 -P 8 -n 16 -- sync --
find . -type d -print0 | xargs -0 -n 64 -- sync --
cd /
mv -T -- "$new" "$data"
sync -- "${data%/*}"
