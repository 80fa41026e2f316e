# shellcheck shell=bash
# Creates the disks of a node. Its root file system is an overlay over this machine's own system, or over another Debian
# release ($LAB_RELEASE). So a node needs only a few megabytes and runs exactly the packages that are installed there.
# /dev/vdb and /dev/vdc are sparse files behind loop devices. The node itself mounts the file systems on them, so these
# mounts disappear with the node.

# The directories of a Debian system. Nodes do not see anything else in this machine's root directory.
readonly SYSTEM_DIRS=(bin boot dev etc home lib lib32 lib64 libx32 media mnt opt proc root run
  sbin srv sys tmp usr var)
# Directories that are empty in a new node.
readonly EMPTY_DIRS=(boot home media mnt opt root srv tmp usr/local var/tmp var/lib/postgresql
  etc/apt/apt.conf.d)

root_create() {
  local dir=$1 entry
  mkdir -p "$dir/upper" "$dir/work" "$dir/root"
  chmod --reference=/ "$dir/upper"
  printf '%s\n' "$(release_root)" >"$dir/lower"
  # The system of another release was installed only for nodes, so nothing in it needs to be hidden.
  [[ -z $LAB_RELEASE ]] || return 0
  while IFS= read -r entry; do
    [[ " ${SYSTEM_DIRS[*]} " == *" $entry "* ]] || overlay_hide "$dir/upper/$entry"
  done < <(find / -mindepth 1 -maxdepth 1 -printf '%f\n')
  overlay_empty "$dir/upper" "${EMPTY_DIRS[@]}"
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

root_mount() {
  local dir=$1
  mountpoint -q "$dir/root" && return
  mount -t overlay -o "lowerdir=$(<"$dir/lower"),upperdir=$dir/upper,workdir=$dir/work" \
    "$(basename "$dir")" "$dir/root"
}

root_unmount() {
  local dir=$1 _
  for _ in {1..50}; do
    mountpoint -q "$dir/root" || return 0
    umount "$dir/root" 2>/dev/null || sleep 0.1
  done
  umount --lazy "$dir/root"
}

disks_create() {
  local dir=$1
  truncate -s "$LAB_BRICK_SIZE" "$dir/vdb.img"
  truncate -s "$LAB_SPARE_SIZE" "$dir/vdc.img"
  mkfs.xfs -q "$dir/vdb.img"
}

# Prints the loop device of a disk image and attaches the image if necessary.
disk_device() {
  local device
  device=$(losetup --noheadings --output NAME --associated "$1")
  [[ -n $device ]] || device=$(losetup --find --show "$1")
  printf '%s' "$device"
}

disks_detach() {
  local image device
  for image in "$1"/vd?.img; do
    [[ -e $image ]] || continue
    for device in $(losetup --noheadings --output NAME --associated "$image"); do
      losetup --detach "$device"
    done
  done
}
