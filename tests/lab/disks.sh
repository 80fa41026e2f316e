# shellcheck shell=bash
# Creates the disks of a node, and loses their unsynced data in a power cut. Each disk is a sparse file behind a loop
# device. The root file system is an overlay over one of the lab's systems, and stores its changes on vda.img. So a
# node needs only a few megabytes. All mounts are private to the node, and disappear with it.

readonly ROOT_SIZE=16G
# The directories of a Debian system. Nodes do not see anything else in this machine's root directory.
readonly SYSTEM_DIRS=(bin boot dev etc home lib lib32 lib64 libx32 media mnt opt proc root run
  sbin srv sys tmp usr var)
# Directories that are empty in a new node.
readonly EMPTY_DIRS=(boot home media mnt opt root srv tmp usr/local var/tmp var/lib/postgresql
  etc/apt/apt.conf.d)

# Prepares the layers of the root file system. The root disk must be mounted.
root_create() {
  local dir=$1 upper=$1/disk/upper entry
  mkdir -p "$upper" "$dir/disk/work"
  chmod --reference=/ "$upper"
  # Other systems were installed only for nodes, so nothing in them needs to be hidden.
  [[ $(<"$dir/lower") == / ]] || return 0
  while IFS= read -r entry; do
    [[ " ${SYSTEM_DIRS[*]} " == *" $entry "* ]] || overlay_hide "$upper/$entry"
  done < <(find / -mindepth 1 -maxdepth 1 -printf '%f\n')
  overlay_empty "$upper" "${EMPTY_DIRS[@]}"
  install -d "$upper/usr/local/bin"
}

# Prepares the upper layer before the overlay is mounted: a character device 0:0 hides a file of the lower layer, an
# opaque directory hides the directory's content there.
overlay_hide() { mknod "$1" c 0 0; }

overlay_empty() {
  local upper=$1 mode user group path paths=() parents=()
  for path in "${@:2}"; do
    [[ -d /$path ]] || continue
    paths+=("$path")
    while [[ $path == */* ]]; do path=${path%/*} && parents+=("$path"); done
  done
  (cd / && stat --dereference --format='%a %u %g %n' "${paths[@]}" "${parents[@]}") | sort -u |
    while read -r mode user group path; do install -d -m "$mode" -o "$user" -g "$group" "$upper/$path"; done
  setfattr -n trusted.overlay.opaque -v y "${paths[@]/#/$upper/}"
}

# Call this and `root_mount` only in a private mount namespace.
root_disk_mount() { mount "$(disk_device "$1/vda.img")" "$1/disk"; }

# With `xino`, all files have the same device number, although the layers are on different file systems.
root_mount() {
  local dir=$1
  mount -t overlay -o "xino=on,lowerdir=$(<"$dir/lower"),upperdir=$dir/disk/upper,workdir=$dir/disk/work" \
    "$(basename "$dir")" "$dir/root"
}

disks_create() {
  local dir=$1
  mkdir -p "$dir/disk" "$dir/root" "$dir/journal" "$dir/loops"
  truncate -s "$ROOT_SIZE" "$dir/vda.img"
  truncate -s "$LAB_BRICK_SIZE" "$dir/vdb.img"
  truncate -s "$LAB_SPARE_SIZE" "$dir/vdc.img"
  # Debian's installer creates ext4.
  mkfs.ext4 -q -F -E assume_storage_prezeroed=1 "$dir/vda.img"
  mkfs.xfs -q -f "$dir/vdb.img"
  if [[ -n $LAB_DISK ]]; then sectors_create "$dir" && sectors_speed "$LAB_DISK" >"$dir/sectors/speed"; fi
}

# A frozen file system would keep its writers from ending, and would outlast its last mount.
# shellcheck disable=SC2016 # expanded by the inner shell
readonly SHUT_DOWN='mount "$1" "$2"
  ! fsfreeze --unfreeze "$2" 2>/dev/null || echo "lab: $1 was frozen" >&2
  xfs_io -x -c shutdown "$2"'

# Shuts down the file systems of a node without writing their cache or their log. Otherwise, the kernel would write
# both when the killed node's mounts disappear, and no test could detect a missing fsync.
#
# A second mount of a device shares the file system of the first. Unlike a path into the node, it cannot lead to a file
# system of this machine. Bricks come first, so that they never store a reaction to the errors of the root disk.
disks_lose_unsynced() {
  local dir=$1 device
  for device in $(disks_mounted "$dir" | tac); do
    unshare --mount sh -ec "$SHUT_DOWN" sh "$device" "$dir/disk" ||
      say "$device of ${dir##*/} could not be shut down, and may keep unsynced data"
  done
  sectors_lose_cache "$dir"
}

# lab root NODE stalls|works: a command in the node could not undo this, because it would hang too.
lab_root() {
  local dir option
  need_made "${1-}"
  dir=$(node_dir "$1")
  case ${2-} in
    stalls) option=--freeze ;;
    works) option=--unfreeze ;;
    *) die "usage: lab root NODE stalls|works" ;;
  esac
  node_lock "$1"
  node_is_running "$1" || die "$1 is off"
  # shellcheck disable=SC2016 # expanded by the inner shell
  unshare --mount sh -ec 'mount "$1" "$2"; fsfreeze "$3" "$2"' sh "$(disk_device "$dir/vda.img")" "$dir/disk" "$option"
}

# Prints the loop devices of a node that have a mounted file system, in any namespace.
disks_mounted() {
  local device
  for device in $(disks_attached "$1"); do
    [[ ! -e /sys/fs/xfs/${device##*/} && ! -e /sys/fs/ext4/${device##*/} ]] || printf '%s\n' "$device"
  done
}

# A file system that was shut down recovers only in a new mount, after its last user has ended.
disks_await_unmount() {
  local _
  for _ in {1..300}; do
    [[ -n $(disks_mounted "$1") ]] || return 0
    sleep 0.1
  done
  die "the disks of ${1##*/} are still mounted 30 s after it has stopped"
}

# `losetup --associated` would ask the files of all loop devices, and hang while the image of any node stalls.
disk_loops() {
  local file device
  while read -r file; do
    device=/dev/$(basename "${file%/loop/backing_file}")
    [[ $(losetup --noheadings --raw --output BACK-INO "$device" 2>/dev/null) != "$(stat -c %i "$1")" ]] || echo "$device"
  done < <(grep -slF "/${1#"${1%/*/*}"/}" /sys/block/loop*/loop/backing_file)
}

# Prints the loop device of a disk image and attaches the image if necessary.
disk_device() {
  local device
  device=$(disk_loops "$1")
  if [[ -z $device && $1 == */vdb.img && -d ${1%/*}/sectors ]]; then device=$(sectors_attach "$1"); fi
  [[ -n $device ]] || device=$(losetup --find --show "$1")
  printf '%s' "$device"
}

disks_attached() {
  local image
  for image in "$1"/vd?.img; do
    [[ ! -e $image ]] || disk_loops "$image"
  done
}

disks_detach() {
  local device
  for device in $(disks_attached "$1"); do losetup --detach "$device"; done
  admin_daemon_stop "$1/sectors"
}
