# shellcheck shell=bash
# Creates, boots, powers off and removes a node with systemd-nspawn. Its directory contains:
#   vda.img vdb.img vdc.img   the disks
#   snapshot                  copies of the disks
#   disk root                 mount points for the root disk and the overlay, which only the node sees
#   lower prepared            the path of its system, and whether its creation is complete
#   journal                   its systemd journal, which a power cut leaves complete
#   loops                     the files of its loop devices
#   sectors                   the speed and the bad sectors of vdb, if it can have any
#   addresses                 the commands for `ip` that set its addresses when it boots
#   pid console.log           the PID of its keeper, and its console output

node_dir() { printf '%s/nodes/%s' "$LAB_DIR" "$1"; }
node_machine() { printf '%s-%s' "$LAB_NAME" "$1"; }

# After this, 'lab down' removes the node even if its creation fails.
node_record() {
  local node=$1 system=$2
  mkdir -p "$(node_dir "$node")"
  printf '%s\n' "$system" >"$(node_dir "$node")/lower"
}

node_up() {
  local node=$1 dir
  dir=$(node_dir "$node")
  if [[ ! -e $dir/prepared ]]; then
    disks_create "$dir"
    unshare --mount "$LAB_HOME/lab" setup "$node"
    touch "$dir/prepared"
  fi
  node_network "$node"
  node_boot "$node"
}

node_is_running() {
  local pid words dir=$LAB_DIR/nodes/$1
  # The PID may have been reused for another process. While setsid replaces itself, it has no command line for a moment.
  { read -r pid <"$dir/pid" && mapfile -d '' -t words <"/proc/$pid/cmdline"; } 2>/dev/null && [[ ${words[0]-} != setsid ]] &&
    [[ " ${words[*]} " == *" --directory=$dir/root "* || " ${words[*]} " == *" -name $dir/machine "* ]]
}

node_is_off() { ! node_is_running "$1"; }

# Prints the PID of the node's init process, which is a child of systemd-nspawn, which is a child of the keeper. It is
# read again each time, because it changes when the node reboots itself. A virtual machine has only QEMU.
node_leader() {
  local pid _ children
  read -r pid <"$LAB_DIR/nodes/$1/pid"
  if node_is_machine "$1"; then printf '%d' "$pid" && return; fi
  # Tests call this several times per second, and pgrep would read all of /proc each time.
  for _ in nspawn leader; do
    read -ra children -d '' <"/proc/$pid/task/$pid/children" || true
    pid=${children[0]-}
    [[ -n $pid ]] || return 1
  done 2>/dev/null
  # While the node boots, the child can be a helper of systemd-nspawn, whose /proc lists the processes of all nodes.
  [[ ! /proc/$pid/ns/pid -ef /proc/$$/ns/pid ]] && printf '%d' "$pid"
}

# A fence device and a user may switch a node at the same time. The lock is held until the process ends.
node_lock() {
  [[ /proc/$BASHPID/fd/8 -ef $LAB_DIR/nodes/$1/lock ]] || exec 8>"$LAB_DIR/nodes/$1/lock"
  flock 8
}

# Booting mounts nothing outside of the node, so it also works inside 'lab admin', where fence devices run it.
node_boot() {
  local node=$1 dir started=${EPOCHREALTIME/./} seconds=60
  ! node_is_machine "$node" || seconds=600
  dir=$(node_dir "$node")
  node_lock "$node"
  node_is_running "$node" && return
  node_need_power "$node"
  disks_await_unmount "$dir"
  node_link "$node" up
  node_start "$node" "$dir"
  until node_answers "$node"; do
    node_is_running "$node" || die "$node stopped while it was booting; see $dir/console.log"
    ((${EPOCHREALTIME/./} - started < seconds * 1000000)) ||
      die "$node does not accept SSH connections after $seconds s; see $dir/console.log"
    sleep 0.1
  done
  say "$node is up after $(((${EPOCHREALTIME/./} - started) / 100000))00 ms"
}

# Returns when the power is on. The node continues to boot even if the caller ends.
node_boot_later() {
  local _
  setsid --fork "$LAB_HOME/lab" boot "$1" </dev/null >>"$(node_dir "$1")/console.log" 2>&1
  for _ in {1..50}; do
    node_is_running "$1" && return
    sleep 0.1
  done
  return 1
}

# systemd-nspawn exits with 133 if the node wants to reboot. The network interfaces still exist then, and would keep a
# floating address that the node had, so their addresses are reset.
# shellcheck disable=SC2016 # expanded by the keeper
readonly KEEPER='ns=$1 addresses=$2 && shift 2
  while "$@"; status=$?; ip -n "$ns" -batch "$addresses"; ((status == 133)); do :; done
  exit "$status"'

# NFS-Ganesha opens files by their handles.
# A separate control group separates the services of the nodes and lists all processes of the node.
node_start() {
  local node=$1 dir=$2 brick spare group
  if node_is_machine "$node"; then machine_start "$@"; return; fi
  brick=$(disk_device "$dir/vdb.img")
  spare=$(disk_device "$dir/vdc.img")
  (
    keep_nothing_open
    for group in $(node_groups "$node"); do
      mkdir -p "$group"
      printf '%d\n' "$BASHPID" >"$group/cgroup.procs"
    done
    printf '%d\n' "$BASHPID" >"$dir/pid"
    exec setsid bash -c "$KEEPER" "$(node_machine "$node")" \
      "$(node_ns "$node")" "$dir/addresses" unshare --mount --propagation slave "$LAB_HOME/lab" spawn "$node" \
      --quiet --directory="$dir/root" --boot --machine="$(node_machine "$node")" --hostname="$node" \
      --register=no --keep-unit --settings=no --link-journal=no --resolv-conf=off --timezone=off \
      --network-namespace-path="/run/netns/$(node_ns "$node")" --capability=all \
      --system-call-filter="pidfd_getfd open_by_handle_at" \
      --bind="$dir/journal:/var/log/journal" \
      --bind="$dir/loops:/dev/bricklayer" --bind=/dev/loop-control \
      --bind=/dev/fuse --bind="$brick:/dev/vdb" --bind="$spare:/dev/vdc" --console=pipe
  ) </dev/null >>"$dir/console.log" 2>&1 &
  until node_is_running "$node"; do
    kill -0 $! 2>/dev/null || die "$node did not start; see $dir/console.log"
    sleep 0.02
  done
}

# The keeper runs this in a private mount namespace. The arguments after the node are those of systemd-nspawn.
lab_spawn() {
  local devices=()
  loops_release "$(node_dir "$1")"
  root_disk_mount "$(node_dir "$1")"
  root_mount "$(node_dir "$1")"
  # The network namespace outlives a boot, but the firewall rules of a real machine do not.
  nsenter --net="/run/netns/$(node_ns "$1")" nft flush ruleset
  watchdog_stop "$1"
  ! watchdog_runs "$1" || devices=(--bind="$(readlink "$(watchdog_dir "$1")/device"):/dev/watchdog")
  # This keeps /proc/sys and /proc/sysrq-trigger read-only. Through them, a node could reboot this machine.
  SYSTEMD_NSPAWN_API_VFS_WRITABLE=no exec systemd-nspawn "${devices[@]}" "${@:2}"
}

# Closes all inherited files, so that a lock that a caller holds during a lab command is released when the command ends,
# not when the node does.
keep_nothing_open() {
  local file
  for file in "/proc/$BASHPID/fd/"*; do
    file=${file##*/}
    ((file <= 2)) || exec {file}>&-
  done
}

node_groups() {
  local tree
  for tree in /sys/fs/cgroup /sys/fs/cgroup/systemd /sys/fs/cgroup/unified; do
    [[ ! -e $tree/cgroup.procs ]] || printf '%s/%s\n' "$tree" "$(node_machine "$1")"
  done
}

# sshd starts after the local file systems are mounted, so a reply means that both are available.
node_answers() {
  if node_is_machine "$1"; then machine_answers "$1"; return; fi
  # shellcheck disable=SC2016 # expanded by the inner shell
  nsenter --net="/run/netns/$(node_ns "$1")" bash -c \
    'read -r -t 2 banner </dev/tcp/127.0.0.1/22 && [[ $banner == SSH-* ]]' 2>/dev/null
}

node_in() {
  local node=$1 leader
  shift
  (($#)) || set -- bash -l
  node_is_running "$node" || die "$node is off; run 'lab boot $node' first"
  ! node_is_machine "$node" || machine_in "$node" "$@"
  leader=$(node_leader "$node") || die "$node is powering on or off; try again"
  # The shell waits for the command. nsenter would stop itself for good when a shutdown stops all processes for a moment,
  # and the node cannot power off until the command is reaped.
  # shellcheck disable=SC2016 # expanded by the inner shell
  exec nsenter --target "$leader" --all --no-fork -- /bin/sh -c '"$@"; exit' sh env -i \
    HOME=/root TERM="${TERM:-dumb}" LANG=C.UTF-8 \
    PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin "$@"
}

node_shut_down() {
  node_is_running "$1" || return 0
  kill -s RTMIN+4 "$(node_leader "$1")" # systemd's signal for a shutdown
  await 120 node_is_off "$1" || die "$1 did not shut down; run 'lab cut $1' and 'lab boot $1'"
}

# Disconnects the cables first, so that no process can close its connections or report the errors of its disks.
node_cut() {
  local node=$1
  node_is_running "$node" || return 0
  node_link "$node" down
  node_freeze "$node" 1
  disks_lose_unsynced "$(node_dir "$node")"
  node_kill "$node"
  node_freeze "$node" 0
  loops_release "$(node_dir "$node")"
  watchdog_stop "$node"
}

# The disks lose power one after the other. No process may react to that, not even in the journal.
node_freeze() {
  local group
  for group in $(node_groups "$1"); do
    { echo "$2" >"$group/payload/cgroup.freeze"; } 2>/dev/null || true
  done
}

# The lock keeps a fence device from booting the node during the copy.
node_snapshot() {
  local dir=$LAB_DIR/nodes/$1
  node_release_disks "$1"
  mkdir -p "$dir/snapshot"
  cp --sparse=always "$dir"/vd?.img "$dir/snapshot"
}

node_restore() {
  local dir=$LAB_DIR/nodes/$1
  [[ -e $dir/snapshot/vda.img ]] || die "$1 has no snapshot; run 'lab snapshot $1' first"
  node_release_disks "$1"
  disks_detach "$dir"
  mv "$dir"/snapshot/vd?.img "$dir"
}

node_release_disks() {
  node_lock "$1"
  node_cut "$1"
  disks_await_unmount "$(node_dir "$1")"
}

# The last process of a node would unmount its image while it exits. If that is the image's own client, it would wait
# for itself. So this keeps the node's mounts until all its processes have ended.
node_kill() (
  local node=$1 leader _
  if node_is_running "$node" && leader=$(node_leader "$node"); then
    { exec 7<"/proc/$leader/ns/mnt"; } 2>/dev/null || true
  fi
  for _ in {1..100}; do
    node_is_running "$node" || return 0
    # The process may have ended in between, which is fine.
    if leader=$(node_leader "$node"); then kill -KILL "$leader" 2>/dev/null || true; fi
    sleep 0.1
  done
  say "$node is still running after SIGKILL"
  return 1
)

# This must also work for incomplete nodes, so each step allows that there is nothing to remove.
node_destroy() {
  local node=$1 network remains=$LAB_DIR/nodes/.$1
  [[ -d $(node_dir "$node") ]] || return 0
  # The other nodes fence this one, which must not boot it again.
  node_unplug "$node"
  # The kernel would remove the cables only some time after the namespace, and the next node could not get its own.
  for network in "${NETWORKS[@]}"; do
    ip -n "$(admin_ns)" link delete "$(port_of "$node" "$network")" 2>/dev/null || true
  done
  node_remove "$node" || return
  # A fence device can create files in the directory for as long as it has its name.
  mv --no-target-directory "$(node_dir "$node")" "$remains"
  rm -rf --one-file-system "$remains"
}

node_remove() {
  local node=$1 dir group
  dir=$(node_dir "$node")
  admin_daemon_stop "$(watchdog_dir "$node")" || return 1
  disks_lose_unsynced "$dir"
  node_kill "$node" || return 1
  for group in $(node_groups "$node"); do
    [[ -d $group ]] || continue
    end_processes "$(find "$group" -name cgroup.procs -exec cat {} + 2>/dev/null)" || return 1
    find "$group" -depth -type d -exec rmdir {} +
  done
  loops_release "$dir"
  node_network_remove "$node" && disks_detach "$dir"
}
