# shellcheck shell=bash
# Gives the disk of a node's bricks a volatile cache, a speed and bad sectors. The program of crates/lab-disk then lies
# between its file and its loop device, which costs time. So a node has that only on request.

sectors_dir() { printf '%s/nodes/%s/sectors' "$LAB_DIR" "$1"; }

# The node gets a copy of the program, because a fence device boots it without Cargo.
sectors_create() {
  local program dir=$1/sectors
  program=$("$LAB_HOME/disk-program")
  mkdir -p "$dir/bad"
  cp "$program" "$dir/lab-disk"
}

node_faulty() {
  local node=$1
  need_container "$node" faulty
  [[ ! -d $(sectors_dir "$node") ]] || return 0
  node_lock "$node"
  node_shut_down "$node"
  disks_await_unmount "$(node_dir "$node")"
  disks_detach "$(node_dir "$node")"
  sectors_create "$(node_dir "$node")"
  node_boot "$node"
}

# Prints FLUSH_MS and MB_PER_S.
sectors_speed() {
  case $* in
    hdd) echo 8 180 ;;
    ssd) echo 2 500 ;;
    fast) echo ;;
    *)
      [[ $* =~ ^[0-9]+\ [1-9][0-9]*$ ]] || die "unknown speed '$*'; use hdd, ssd, fast, or FLUSH_MS MB_PER_S"
      echo "$*"
      ;;
  esac
}

lab_disk() {
  local speed
  need_made "${1-}"
  speed=$(sectors_speed "${@:2}")
  lab_lock shared
  node_faulty "$1"
  echo "$speed" >"$(sectors_dir "$1")/speed"
}

# Prints a new loop device for the disk. The mount of the program is private, and ends with it.
sectors_attach() {
  local image=$1 dir=${1%/*}/sectors
  admin_daemon_stop "$dir"
  rm -f "$dir/pid"
  admin_spawn "$dir/log" unshare --mount "$dir/lab-disk" "$dir" "$image"
  await 30 sectors_are_served "$dir" "$image" || die "lab-disk did not start; see $dir/log"
  nsenter --target "$(<"$dir/pid")" --mount losetup --find --show --direct-io=on --sector-size 512 "$image"
}

sectors_are_served() { admin_daemon_runs "$1" && grep -qF " $2 fuse" "/proc/$(<"$1/pid")/mounts"; }

# The file system must be shut down. Its last requests come first, because they could rely on a write that is lost.
sectors_lose_cache() {
  local image=$1/vdb.img dir=$1/sectors device
  admin_daemon_runs "$dir" || return 0
  for device in $(disk_loops "$image"); do await 30 grep -qxE ' *0 +0' "/sys/block/${device##*/}/inflight"; done
  nsenter --target "$(<"$dir/pid")" --mount setfattr -n user.cut -v "$RANDOM" "$image"
}

lab_sectors() {
  local dir
  need_made "${1-}"
  dir=$(sectors_dir "$1")
  [[ -d $dir ]] || die "the disk of $1 cannot fail; run 'lab faulty $1' first"
  case $#-${2-} in
    2-list) ls "$dir/bad" ;;
    2-mend) find "$dir/bad" -type f -delete ;;
    4-unreadable | 4-unwritable | 4-unwritable-once | 4-dead)
      node_is_running "$1" || die "$1 is off; run 'lab boot $1' first"
      /usr/bin/python3 "$LAB_HOME/sectors.py" "$dir" "$2" "/proc/$(node_leader "$1")/root$3" "$4"
      ;;
    *) die "usage: lab sectors NODE unreadable|unwritable|unwritable-once|dead FILE OFFSET, or NODE list|mend" ;;
  esac
}
