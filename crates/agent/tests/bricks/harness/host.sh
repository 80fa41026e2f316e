# shellcheck shell=bash
# The commands for the host of a test. It has one glusterd, and the volume `data` with a brick in /srv/node01/brick and
# one in /srv/node02/brick. All that it stores is in memory, and disappears with its namespaces.

readonly NODES=(node01 node02) VOLFILE=/var/lib/glusterd/vols/data/trusted-data.tcp-fuse.vol

gluster() { command gluster --mode=script "$@" >/dev/null; }
await() { until "$@"; do sleep 0.02; done; }

# start plain|faulty: only faulty disks can get bad sectors and lose their own cache, which makes them slower.
start() {
  local folder node
  # The device of an image has the same name in all tests.
  mkdir -p /dev/bricklayer
  for folder in /run /srv /mnt /var/lib /var/log /dev/bricklayer; do mount -t tmpfs tmpfs "$folder"; done
  mkdir -p /run/etc/{upper,work} /run/gluster /var/lib/glusterd /var/log/glusterfs
  mount -t overlay -o lowerdir=/etc,upperdir=/run/etc/upper,workdir=/run/etc/work etc /etc
  start_network
  enable_tls
  for node in "${NODES[@]}"; do make_disk "$node" "$1"; done
  glusterd
  gluster volume create data replica 2 node01:/srv/node01/brick node02:/srv/node02/brick force
  gluster volume set data client.ssl on server.ssl on cluster.self-heal-daemon off \
    cluster.quorum-type fixed cluster.quorum-count 2
  gluster volume start data
  cp "$VOLFILE" /run/both.vol
  # The daemon of lockstep writes this file, and a repair reads it to see whether the disk still works.
  for node in "${NODES[@]}"; do echo 1 >"/srv/$node/brick/.glusterfs/bricklayer-generation"; done
}

start_network() {
  hostname node01
  ip link set lo up
  ip address add 192.168.7.11/32 dev lo
  ip address add 192.168.7.12/32 dev lo
  rm /etc/hosts
  printf '%s\n' '127.0.0.1 localhost' '192.168.7.11 node01' '192.168.7.12 node02' >/etc/hosts
}

enable_tls() {
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=node \
    -keyout /etc/ssl/glusterfs.key -out /etc/ssl/glusterfs.pem 2>/dev/null
  cp /etc/ssl/glusterfs.{pem,ca}
  mkdir /run/ssl
  cp -a /usr/lib/ssl/. /etc/ssl/glusterfs.* /run/ssl
  mount --bind /run/ssl /usr/lib/ssl
  touch /var/lib/glusterd/secure-access
}

make_disk() {
  local disk=/run/$1/disk
  mkdir -p "/run/$1/bad" "/run/$1/lockstep-data/defects" "/srv/$1"
  truncate -s 2G "$disk"
  mkfs.xfs -q -l size=64m "$disk"
  if [[ $2 == faulty ]]; then
    "$LAB_DISK_PROGRAM" "/run/$1" "$disk" &>/dev/null &
    await grep -qF " $disk fuse" /proc/mounts
  fi
  mount -o loop,dirsync "$disk" "/srv/$1"
}

brick_pid() { cat /run/gluster/vols/data/"$1"-*.pid; }

# stop_brick NODE: also unmounts its disk.
stop_brick() {
  kill -s KILL "$(brick_pid "$1")"
  await umount --quiet "/srv/$1"
}

start_brick() {
  mount -o loop,dirsync "/run/$1/disk" "/srv/$1"
  await is_started "$1"
}

# glusterd ignores the command until it has noticed that the brick has ended.
is_started() { gluster volume start data force && kill -s 0 "$(brick_pid "$1")" 2>/dev/null; }

# cut NODE: its disk loses all that was not synced.
cut() {
  xfs_io -x -c shutdown "/srv/$1"
  if [[ -e /run/$1/pid ]]; then setfattr -n user.cut -v 0 "/run/$1/disk"; fi
  stop_brick "$1"
  start_brick "$1"
}

# replace_disk NODE: leaves an empty brick.
replace_disk() {
  local id
  id=$(getfattr --absolute-names -e hex -n trusted.glusterfs.volume-id "/srv/$1/brick")
  stop_brick "$1"
  mkfs.xfs -q -f -l size=64m "/run/$1/disk"
  mount -o loop "/run/$1/disk" "/srv/$1"
  mkdir -p "/srv/$1/brick/.glusterfs"
  setfattr --restore=- <<<"$id"
  umount "/srv/$1"
  start_brick "$1"
}

# spoil NODE KIND FILE OFFSET: gives a file of a brick a bad sector. crates/lab-disk lists the kinds.
spoil() { /usr/bin/python3 -B "$SOURCES/tests/lab/sectors.py" "/run/$1" "$2" "/srv/$1/brick/$3" "$4"; }

# alone [NODE]: new clients reach only the brick of this node, by default node01, and write without the other one.
alone() {
  sed -E "/${1:-node01}/! s|/srv/.*/brick$|/away|; s/quorum-count 2/quorum-count 1/" /run/both.vol >"$VOLFILE"
}

together() { cp /run/both.vol "$VOLFILE"; }

attach() {
  glusterfs --acl --volfile="$VOLFILE" /mnt
  await test -e /mnt/.meta
}

# detach: a client clears its dirty marks a second after the last write, but not when it exits.
detach() {
  await is_idle
  umount /mnt
}

is_idle() { ! grep -q -e -replicate- /mnt/.meta/frames; }

manifest() { /usr/bin/python3 -B "$SOURCES/tests/lab/manifest.py" "/srv/$1/brick"; }

# written NODE: the MiB of its shards that are more than reserved.
written() {
  xfs_bmap -vp "/srv/$1"/brick/.shard/* | awk '$NF ~ /^00[01]+$/ { blocks += $(NF - 1) } END { print int(blocks / 2048) }'
}

# marks NODE: prints each counter of its brick that is not zero.
marks() {
  getfattr --absolute-names -R -P -h -d -e hex -m '^trusted\.afr\.' "/srv/$1/brick" |
    awk '/^# file/ { file = $3 } /=0x0*[1-9a-f]/ { print file, $0 }'
}
