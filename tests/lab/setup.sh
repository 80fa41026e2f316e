# shellcheck shell=bash
# Configures the system of a new node before its first boot: its identity, and what it needs to run as a container.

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

# `lab up` runs this in a private mount namespace.
lab_setup() {
  local node=$1 dir root
  if node_is_machine "$node"; then machine_setup "$node"; return; fi
  dir=$(node_dir "$node")
  root=$dir/root
  root_disk_mount "$dir"
  root_create "$dir"
  root_mount "$dir"
  node_identity "$node" "$root"
  node_forget "$root"
  node_brick_mount "$root"
  node_limit_memory "$root"
  node_hide_load "$root"
  loops_allow_settings "$root"
  node_remove_unused_units "$root"
  node_units "$root"
  node_limit_corosync "$root"
  node_limit_sbd "$root"
  [[ $(<"$dir/lower") != "$(bare_system)" ]] || node_make_bare "$node" "$root"
}

# Writes the names that Debian's installer writes, and the lab's package source. No package list is downloaded yet.
node_make_bare() {
  local node=$1 root=$2
  printf '127.0.0.1\tlocalhost\n127.0.1.1\t%s\n\n::1\tlocalhost ip6-localhost ip6-loopback\n' "$node" >"$root/etc/hosts"
  printf 'deb [trusted=yes] %s ./\n' "$(source_url)" >"$root/etc/apt/sources.list"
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
  node_mount_at_boot "$root" glvol00.mount What=/dev/vdb Where=/glvol00 Type=xfs "Options=$LAB_BRICK_OPTIONS"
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
  node_keep_postgresql_loaded "$root"
  sed -i '/pam_systemd\|pam_motd/d' "$root/etc/pam.d/"{common-session,runuser-l,sshd}
  mkdir -p "$root/etc/systemd/system-generators"
  for generator in "${MASKED_GENERATORS[@]}"; do
    : >"$root/etc/systemd/system-generators/systemd-$generator-generator"
  done
  SYSTEMCTL_SKIP_SYSV=1 systemctl --root="$root" --quiet enable ssh.service 2>/dev/null
  systemctl --root="$root" --quiet set-default multi-user.target 2>/dev/null
}

# Unlike a masked unit, a removed unit is not loaded at all. Further arguments are conditions for `find`.
node_remove_unused_units() {
  local root=$1 pattern names=(-false)
  for pattern in "${UNUSED_UNITS[@]}"; do names+=(-o -name "$pattern"); done
  find "$root"/{etc,usr/lib}/systemd/system ! -type d "${@:2}" \( "${names[@]}" \) -delete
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
