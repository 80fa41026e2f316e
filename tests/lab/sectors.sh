# shellcheck shell=bash
# Lets the disk of a node's bricks get bad sectors. sectors.py then lies between its file and its loop device, which
# makes it slower. So a node has that only on request.

sectors_dir() { printf '%s/nodes/%s/sectors' "$LAB_DIR" "$1"; }

node_faulty() {
  local node=$1
  need_container "$node" faulty
  [[ ! -d $(sectors_dir "$node") ]] || return 0
  node_lock "$node"
  node_shut_down "$node"
  disks_await_unmount "$(node_dir "$node")"
  disks_detach "$(node_dir "$node")"
  mkdir -p "$(sectors_dir "$node")/bad"
  node_boot "$node"
}

# Prints a new loop device for the disk. The mount of sectors.py is private, and ends with that program.
sectors_attach() {
  local image=$1 dir=${1%/*}/sectors
  admin_daemon_stop "$dir"
  rm -f "$dir/pid"
  admin_spawn "$dir/log" unshare --mount /usr/bin/python3 "$LAB_HOME/sectors.py" serve "$dir" "$image"
  await 30 sectors_are_served "$dir" "$image" || die "sectors.py did not start; see $dir/log"
  nsenter --target "$(<"$dir/pid")" --mount losetup --find --show "$image"
}

sectors_are_served() { admin_daemon_runs "$1" && grep -qF " $2 fuse" "/proc/$(<"$1/pid")/mounts"; }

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
      /usr/bin/python3 "$LAB_HOME/sectors.py" add "$dir" "$2" "/proc/$(node_leader "$1")/root$3" "$4"
      ;;
    *) die "usage: lab sectors NODE unreadable|unwritable|unwritable-once|dead FILE OFFSET, or NODE list|mend" ;;
  esac
}
