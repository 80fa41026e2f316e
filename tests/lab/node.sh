# shellcheck shell=bash
# Creates, boots, powers off and removes a node with systemd-nspawn. Its directory contains:
#   upper work root   the overlay        vdb.img vdc.img   the disks
#   pid               of its keeper      console.log       its console output
#   addresses         the commands for `ip` that set its addresses when it boots
#   bare prepared     how it was created, and whether that is complete

# These units do not start at boot: bricklayer or the user of the lab decides what runs on a node.
readonly STOPPED_UNITS=(glusterd corosync corosync-qdevice corosync-qnetd pacemaker postgresql)
# Units that this machine may have installed, but that must not run on a node.
readonly MASKED_UNITS=(nftables.service pcsd.service libvirtd.service virtlogd.service docker.service
  containerd.service networking.service systemd-networkd.service systemd-resolved.service
  NetworkManager.service systemd-timesyncd.service cron.service unattended-upgrades.service
  apt-daily.timer apt-daily-upgrade.timer dpkg-db-backup.timer e2scrub_all.timer fstrim.timer
  man-db.timer e2scrub_reap.service logd.service)
# A node has no kernel, firmware or console of its own, and its users exist already. Without these units, it boots and
# accepts logins faster, and systemd reloads faster.
readonly UNUSED_UNITS=('initrd*' '*cryptsetup*' '*integritysetup*' '*veritysetup*' '*binfmt*' '*getty*' '*udev*'
  'modprobe@*' 'kmod-*' 'dev-hugepages.*' 'sys-kernel-*' '*machines.*' 'rescue.*' 'rc-local.*'
  systemd-{ask-password,firstboot,fsck,hibernate,hwdb,initctl,journal-catalog,logind,modules-load,pcr,pstore}'*'
  systemd-{random-seed,repart,sysext,sysusers,tmpfiles-clean,tpm2,update-utmp}'*' ldconfig.service)
# systemd would run these generators at each boot and reload. They find nothing to do on a node.
readonly MASKED_GENERATORS=(cryptsetup debug getty gpt-auto hibernate-resume import integritysetup rc-local run ssh
  system-update sysv tpm2 veritysetup)

# For sshd. Its default key exchange took a twentieth of the processor time of all tests.
readonly KEY_EXCHANGE='KexAlgorithms curve25519-sha256'

node_dir() { printf '%s/nodes/%s' "$LAB_DIR" "$1"; }
node_machine() { printf '%s-%s' "$LAB_NAME" "$1"; }

# After this, 'lab down' removes the node even if its creation fails.
node_record() {
  mkdir -p "$(node_dir "$1")"
  printf '%s\n' "$2" >"$(node_dir "$1")/bare"
}

node_up() {
  local node=$1 dir
  dir=$(node_dir "$node")
  if [[ ! -e $dir/prepared ]]; then
    root_create "$dir"
    root_mount "$dir"
    disks_create "$dir"
    node_identity "$node" "$dir/root"
    node_forget "$dir/root"
    node_brick_mount "$dir/root"
    node_limit_memory "$dir/root"
    node_hide_load "$dir/root"
    node_units "$dir/root"
    node_limit_corosync "$dir/root"
    [[ $(<"$dir/bare") == no ]] || node_purge_packages "$dir/root" >>"$dir/console.log" 2>&1
    touch "$dir/prepared"
  fi
  root_mount "$dir"
  node_network "$node"
  node_boot "$node"
}

# bricklayer sizes the cache of a database by the node's memory, and PostgreSQL takes long to set up a large cache.
node_limit_memory() {
  local root=$1
  awk -v most="$((LAB_MEMORY_MIB * 1024))" '$1 ~ /^Mem/ && $2 > most { $2 = most } 1' /proc/meminfo >"$root/etc/meminfo"
  node_mount_at_boot "$root" proc-meminfo.mount What=/etc/meminfo Where=/proc/meminfo Options=bind
}

# Under high load, Pacemaker runs one action at a time. That must not depend on other labs and builds on this machine.
node_hide_load() {
  local root=$1
  printf '0.00 0.00 0.00 1/1 1\n' >"$root/etc/loadavg"
  node_mount_at_boot "$root" proc-loadavg.mount What=/etc/loadavg Where=/proc/loadavg Options=bind
}

# Gives the node its host name, host keys and machine ID.
node_identity() {
  local node=$1 root=$2
  rm -f "$root/etc/machine-id" "$root"/etc/ssh/ssh_host_*
  : >"$root/etc/machine-id"
  install -m 600 "$LAB_DIR/ssh/host_$node" "$root/etc/ssh/ssh_host_ed25519_key"
  install -m 644 "$LAB_DIR/ssh/host_$node.pub" "$root/etc/ssh/ssh_host_ed25519_key.pub"
  printf '%s\n' "$KEY_EXCHANGE" >"$root/etc/ssh/sshd_config.d/lab.conf"
  install -d -m 700 "$root/root/.ssh"
  install -m 600 "$LAB_DIR/ssh/id_ed25519.pub" "$root/root/.ssh/authorized_keys"
  install -m 644 "$LAB_DIR/hosts" "$root/etc/hosts"
  printf '%s\n' "$node" >"$root/etc/hostname"
  : >"$root/etc/fstab"
}

# Uses a mount unit, because systemd ignores devices in fstab inside a container.
node_brick_mount() {
  local root=$1
  mkdir -p "$root/glvol00"
  node_mount_at_boot "$root" glvol00.mount What=/dev/vdb Where=/glvol00 Type=xfs
}

# Writes and enables a mount unit. The remaining arguments are the lines of its section [Mount].
node_mount_at_boot() {
  local root=$1 unit=$2
  printf '%s\n' '[Mount]' "${@:3}" '' '[Install]' WantedBy=local-fs.target >"$root/etc/systemd/system/$unit"
  systemctl --root="$root" --quiet enable "$unit" 2>/dev/null
}

# Removes this machine's state. A copied /var/lib/glusterd would give every node the same UUID; its groups and hooks are
# part of the package and stay.
node_forget() {
  local root=$1
  find "$root/var/log" -type f -delete
  mkdir -p "$root/var/log/journal"
  [[ ! -d $root/var/lib/glusterd ]] ||
    find "$root/var/lib/glusterd" -mindepth 1 -maxdepth 1 ! -name groups ! -name hooks \
      -exec rm -rf {} +
  rm -rf "$root/etc/corosync/corosync.conf" "$root/etc/corosync/authkey" \
    "$root/etc/corosync/qdevice" "$root"/var/lib/corosync/* "$root/etc/pacemaker/authkey" "$root/etc/cluster" \
    "$root/etc/postgresql/"* "$root/usr/sbin/policy-rc.d" "$root/.dockerenv" "$root/etc/apt/auth.conf" \
    "$root"/etc/apt/auth.conf.d/*
  # Keep the directories, which belong to Pacemaker's own user.
  [[ ! -d $root/var/lib/pacemaker ]] || find "$root/var/lib/pacemaker" -type f -delete
  # On other systems, geo-replication is a separate package. With it, each start of glusterd runs a dozen Python
  # programs, which took a third of the lab's processor time.
  rm -f "$root"/usr/lib/*/glusterfs/gsyncd
  # With this file, each change of a package rebuilds the index of all manual pages.
  rm -f "$root/var/lib/man-db/auto-update"
  # This file is read at every SSH login. This machine's values have no meaning on a node.
  : >"$root/etc/environment"
  : >"$root/etc/resolv.conf"
}

node_units() {
  local root=$1 unit generator
  # `systemctl disable` would start several programs for each unit that also has an init script.
  for unit in "${STOPPED_UNITS[@]}"; do
    SYSTEMCTL_SKIP_SYSV=1 systemctl --root="$root" --quiet disable "$unit.service" 2>/dev/null || true
  done
  systemctl --root="$root" --quiet mask "${MASKED_UNITS[@]}" 2>/dev/null
  node_remove_unused_units "$root"
  node_keep_postgresql_loaded "$root"
  sed -i '/pam_systemd\|pam_motd/d' "$root/etc/pam.d/"{common-session,runuser-l,sshd}
  mkdir -p "$root/etc/systemd/system-generators"
  for generator in "${MASKED_GENERATORS[@]}"; do
    : >"$root/etc/systemd/system-generators/systemd-$generator-generator"
  done
  SYSTEMCTL_SKIP_SYSV=1 systemctl --root="$root" --quiet enable ssh.service 2>/dev/null
  systemctl --root="$root" --quiet set-default multi-user.target 2>/dev/null
}

# Unlike a masked unit, a removed unit is not loaded at all.
node_remove_unused_units() {
  local root=$1 pattern names=(-false)
  for pattern in "${UNUSED_UNITS[@]}"; do names+=(-o -name "$pattern"); done
  find "$root"/{etc,usr/lib}/systemd/system ! -type d \( "${names[@]}" \) -delete
}

# systemd unloads a stopped unit that no other unit refers to. It would then load this one for each observation, which
# takes a fifth of the time of `systemctl show`. The reference does not start it.
node_keep_postgresql_loaded() {
  printf '%s\n' '[Unit]' 'After=postgresql.service' |
    install -D -m 644 /dev/stdin "$1/etc/systemd/system/multi-user.target.d/lab.conf"
}

# With real-time priority, Corosync spins on locks and stops all other nodes on its processor. Without it, Corosync uses
# the highest normal priority. Locking its memory would fill pages that it never uses. It fills 70 MB when it starts,
# which is faster with huge pages.
#
# Each client of Corosync or Pacemaker gets new buffers in /dev/shm. With huge pages, a connection costs these daemons
# a third less. The minus sign ignores a kernel without them.
node_limit_corosync() {
  install -D -m 644 /dev/stdin "$1/etc/systemd/system/corosync.service.d/lab.conf" <<UNIT
[Service]
RestrictRealtime=yes
SystemCallFilter=~mlockall:EPERM
Environment=GLIBC_TUNABLES=glibc.malloc.hugetlb=1
ExecStartPre=-mount -o remount,huge=within_size /dev/shm
UNIT
}

node_purge_packages() {
  local root=$1 names
  mapfile -t names < <(bare_packages)
  ((${#names[@]})) || return 0
  systemd-nspawn --quiet --directory="$root" --register=no --keep-unit --settings=no --pipe \
    env DEBIAN_FRONTEND=noninteractive dpkg --purge --force-depends "${names[@]}"
  rm -rf "$root/var/lib/glusterd" "$root/var/log/glusterfs" "$root/etc/postgresql" \
    "$root/etc/postgresql-common" "$root/etc/corosync"
}

node_is_running() {
  local pid words
  # The PID may have been reused for another process.
  { read -r pid <"$LAB_DIR/nodes/$1/pid" && mapfile -d '' -t words <"/proc/$pid/cmdline"; } 2>/dev/null &&
    [[ " ${words[*]} " == *" --directory=$LAB_DIR/nodes/$1/root "* ]]
}

# Prints the PID of the node's init process, which is a child of systemd-nspawn, which is a child of the keeper. It is
# read again each time, because it changes when the node reboots itself.
node_leader() {
  local pid _ children
  read -r pid <"$LAB_DIR/nodes/$1/pid"
  # Tests call this several times per second, and pgrep would read all of /proc each time.
  for _ in nspawn leader; do
    read -ra children -d '' <"/proc/$pid/task/$pid/children" || true
    pid=${children[0]-}
    [[ -n $pid ]] || return 1
  done 2>/dev/null
  # While the node boots, the child can be a helper of systemd-nspawn, whose /proc lists the processes of all nodes.
  [[ ! /proc/$pid/ns/pid -ef /proc/$$/ns/pid ]] && printf '%d' "$pid"
}

# Booting mounts nothing outside of the node, so it also works inside 'lab admin', where fence devices run it.
node_boot() {
  local node=$1 dir started=${EPOCHREALTIME/./}
  dir=$(node_dir "$node")
  exec 8>"$dir/lock" # a fence device and a user may boot it at the same time
  flock 8
  node_is_running "$node" && return
  node_link "$node" up
  node_start "$node" "$dir"
  until node_answers "$node"; do
    node_is_running "$node" || die "$node stopped while it was booting; see $dir/console.log"
    ((${EPOCHREALTIME/./} - started < 60000000)) ||
      die "$node does not accept SSH connections after 60 s; see $dir/console.log"
    sleep 0.1
  done
  say "$node is up after $(((${EPOCHREALTIME/./} - started) / 100000))00 ms"
}

# systemd-nspawn exits with 133 if the node wants to reboot. The network interfaces still exist then, and would keep a
# floating address that the node had, so their addresses are reset.
# shellcheck disable=SC2016 # expanded by the keeper
readonly KEEPER='ns=$1 addresses=$2 && shift 2
  while systemd-nspawn "$@"; status=$?; ip -n "$ns" -batch "$addresses"; ((status == 133)); do :; done
  exit "$status"'

# A separate control group separates the services of the nodes and lists all processes of the node.
node_start() {
  local node=$1 dir=$2 brick spare group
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
      "$(node_ns "$node")" "$dir/addresses" --quiet --directory="$dir/root" --boot \
      --machine="$(node_machine "$node")" --hostname="$node" \
      --register=no --keep-unit --settings=no --link-journal=no --resolv-conf=off --timezone=off \
      --network-namespace-path="/run/netns/$(node_ns "$node")" --capability=all \
      --bind=/dev/fuse --bind="$brick:/dev/vdb" --bind="$spare:/dev/vdc" --console=pipe
  ) </dev/null >>"$dir/console.log" 2>&1 &
  until node_is_running "$node"; do
    kill -0 $! 2>/dev/null || die "$node did not start; see $dir/console.log"
    sleep 0.02
  done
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
  # shellcheck disable=SC2016 # expanded by the inner shell
  nsenter --net="/run/netns/$(node_ns "$1")" bash -c \
    'read -r -t 2 banner <"/dev/tcp/$1/22" && [[ $banner == SSH-* ]]' \
    bash "$(node_address "$1" management)" 2>/dev/null
}

node_in() {
  local node=$1 leader
  shift
  (($#)) || set -- bash -l
  node_is_running "$node" || die "$node is off; run 'lab boot $node' first"
  leader=$(node_leader "$node") || die "$node is powering on or off; try again"
  exec nsenter --target "$leader" --all -- env -i \
    HOME=/root TERM="${TERM:-dumb}" LANG=C.UTF-8 \
    PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin "$@"
}

# Disconnects the cables first, so that no process can close its connections.
node_cut() {
  local node=$1
  node_is_running "$node" || return 0
  node_link "$node" down
  node_kill "$node"
}

node_kill() {
  local node=$1 leader _
  for _ in {1..100}; do
    node_is_running "$node" || return 0
    # The process may have ended in between, which is fine.
    if leader=$(node_leader "$node"); then kill -KILL "$leader" 2>/dev/null || true; fi
    sleep 0.1
  done
  say "$node is still running after SIGKILL"
  return 1
}

# This must also work for incomplete nodes, so each step allows that there is nothing to remove.
node_remove() {
  local node=$1 dir group
  dir=$(node_dir "$node")
  node_kill "$node" || return 1
  for group in $(node_groups "$node"); do
    [[ -d $group ]] || continue
    end_processes "$(find "$group" -name cgroup.procs -exec cat {} + 2>/dev/null)" || return 1
    find "$group" -depth -type d -exec rmdir {} +
  done
  node_network_remove "$node" && root_unmount "$dir" && disks_detach "$dir"
}
