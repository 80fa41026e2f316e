# shellcheck shell=bash
# Lets a node attach loop devices, and frees them when it loses power. They belong to this machine's kernel, and would
# outlast the node. bricklayer makes their files in /dev/bricklayer, which is "loops" in the node's directory.

readonly LOOP_CTL_REMOVE=0x4C81

# A container sees all of /sys read-only. Only the settings of block devices become writable.
loops_allow_settings() {
  local root=$1
  printf '%s\n' '[Unit]' DefaultDependencies=no Before=sysinit.target '[Service]' Type=oneshot \
    'ExecStart=mount -o remount,rw /sys' \
    'ExecStart=mount --bind /sys/devices/virtual/block /sys/devices/virtual/block' \
    'ExecStart=mount --bind /sys/devices/virtual/bdi /sys/devices/virtual/bdi' \
    'ExecStart=mount -o remount,bind,ro /sys' '[Install]' WantedBy=sysinit.target \
    >"$root/etc/systemd/system/loop-settings.service"
  systemctl --root="$root" --quiet enable loop-settings.service 2>/dev/null
}

# The node's processes must have ended. Its file systems then get errors, because their GlusterFS clients are gone.
loops_release() {
  local file number
  for file in "$1"/loops/*; do
    [[ -b $file ]] || continue
    number=$(stat -c %Lr "$file")
    if loop_has_image "$number"; then
      losetup --detach "$file"
      await 30 loop_remove "$number" || say "loop$number of ${1##*/} is still in use"
    fi
    rm "$file"
  done
}

# A device that detaches itself may belong to somebody else by now.
loop_has_image() { grep -qsF bricklayer-image "/sys/block/loop$1/loop/backing_file"; }

# A free device would keep its settings, and the next disk of a node would ignore flushes.
loop_remove() {
  python3 -c "import fcntl; fcntl.ioctl(open('/dev/loop-control'), $LOOP_CTL_REMOVE, $1)" 2>/dev/null
}
