# shellcheck shell=bash
# Runs a node as a virtual machine with Debian's own kernel. Containers share this machine's kernel, so they cannot show
# what happens when memory runs out, or in which order a shutdown releases devices. QEMU emulates the processor, which
# is slow, but also works where the lab itself runs in a virtual machine. A machine's directory also contains:
#   monitor.in   a pipe for commands to QEMU
#   qemu.lock    locked until QEMU has released the disks and cables

# The cloud kernel has no drivers for real hardware. The tiny initramfs only loads modules and mounts the root disk.
readonly MACHINE_PACKAGES=(linux-image-cloud-amd64 tiny-initramfs udev nfs-common drbd-utils
  aardvark-dns ca-certificates caddy catatonit conntrack crun iptables netavark podman
  e2fsprogs samba samba-vfs-modules smbclient cifs-utils nfs-kernel-server)
# Debian starts these at boot. A test starts those that it needs.
readonly MACHINE_STOPPED_UNITS=(caddy.service nfs-server.service nmbd.service smbd.service)
readonly MACHINE_MEMORY_MIB=1024
# The kernel's checks of its timers fail when QEMU waits for a processor. Its hardening only costs time here. With
# random addresses, QEMU translates a program again each time it starts, which takes five times as long.
readonly MACHINE_KERNEL_OPTIONS=(root=/dev/vda rw console=ttyS0 loglevel=5 net.ifnames=0 no_timer_check tsc=reliable
  norandmaps mitigations=off init_on_alloc=0 audit=0 cryptomgr.notests
  systemd.show_status=1 systemd.log_color=0)

machine_system() { printf '%s/%s-machine' "$SYSTEMS" "$(release)"; }
# In a system of its own, QEMU cannot conflict with this machine's packages.
qemu_system() { printf '%s/trixie-qemu' "$SYSTEMS"; }

node_is_machine() {
  local system
  { read -r system <"$LAB_DIR/nodes/$1/lower"; } 2>/dev/null && [[ $system == *-machine ]]
}

need_container() { ! node_is_machine "$1" || die "$1 is a virtual machine; 'lab $2' works only for containers"; }

# Only a soak suite needs these systems, so they are installed when they are first used.
machines_install() (
  local names
  [[ -n $(type -P mmdebstrap) ]] || die "mmdebstrap is not installed; run 'lab packages' first"
  mkdir -p "$SYSTEMS"
  exec 7>"$(qemu_system).lock"
  flock 7
  mapfile -t names < <(cluster_packages)
  [[ $(release) == bookworm ]] || names+=(apparmor)
  # shellcheck disable=SC2317 # system_install calls it
  (release() { printf trixie; } && system_install "$(qemu_system)" qemu-system-x86)
  system_install "$(machine_system)" "${MACHINE_PACKAGES[@]}" "${names[@]}"
  [[ -e $(machine_system).initrd ]] || machine_initrd "$(machine_system)"
)

machine_initrd() {
  local system=$1 kernels=("$1"/boot/vmlinuz-*)
  chroot "$system" mktirfs -o /initrd.new -m no -M no --include-modules=virtio_pci,virtio_blk,virtio_net \
    "${kernels[0]##*/vmlinuz-}"
  mv "$system/initrd.new" "$system.initrd"
}

# Runs in a private mount namespace, like the setup of a container.
machine_setup() {
  local node=$1 dir root
  dir=$(node_dir "$node")
  root=$dir/disk
  mount -o loop "$dir/vda.img" "$root"
  cp -a "$(<"$dir/lower")/." "$root"
  node_identity "$node" "$root"
  node_forget "$root"
  node_brick_mount "$root"
  node_remove_unused_units "$root" ! -name '*udev*' ! -name '*modules-load*' ! -name 'kmod-*' ! -name '*logind*' \
    ! -name 'apparmor*'
  node_units "$root"
  SYSTEMCTL_SKIP_SYSV=1 systemctl --root="$root" --quiet disable "${MACHINE_STOPPED_UNITS[@]}"
  machine_addresses "$node" "$root"
  umount "$root"
}

machine_addresses() {
  local node=$1 root=$2 index
  {
    for index in "${!NETWORKS[@]}"; do printf 'link set eth%d name %s up\n' "$index" "${NETWORKS[index]}"; done
    node_addresses "$node"
  } >"$root/etc/lab-addresses"
  cat >"$root/etc/systemd/system/lab-network.service" <<UNIT
[Unit]
Wants=network.target
Before=network.target network-online.target

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=ip -batch /etc/lab-addresses

[Install]
WantedBy=multi-user.target
UNIT
  systemctl --root="$root" --quiet enable lab-network.service 2>/dev/null
}

# A cable is a tap device on the admin host, so a machine needs no namespace of its own.
machine_network() {
  local network port
  for network in "${NETWORKS[@]}"; do
    port=$(port_of "$1" "$network")
    ip -n "$(admin_ns)" link show "$port" &>/dev/null || ip -n "$(admin_ns)" tuntap add "$port" mode tap
    ip -n "$(admin_ns)" link set "$port" master "$network"
  done
}

# A tap device that is down only drops packets. Opening the pipe for reading too never blocks, even without QEMU.
machine_carrier() {
  local node=$1 network=$2 state=on
  [[ $3 == up ]] || state=off
  ! node_is_running "$node" || printf 'set_link %s %s\n' "$network" "$state" 1<>"$(node_dir "$node")/monitor.in"
}

# This machine's cache outlasts QEMU, so the disks need not pass flushes on.
machine_devices() {
  local node=$1 disk index network
  for disk in vda vdb vdc; do
    printf '%s\n' -drive "file=$(node_dir "$node")/$disk.img,format=raw,if=none,id=$disk,cache=unsafe" \
      -device "virtio-blk-pci,drive=$disk"
  done
  for index in "${!NETWORKS[@]}"; do
    network=${NETWORKS[index]}
    printf '%s\n' -netdev "tap,id=$network,ifname=$(port_of "$node" "$network"),script=no,downscript=no" \
      -device "virtio-net-pci,netdev=$network,mac=52:54:00:00:0$index:${node#node},romfile="
  done
}

# A machine reads this machine's time stamp counter. If it measured the rate itself under load, its clock would drift.
tsc_khz() { awk '$1 == "bogomips" { printf "%d", $3 * 500; exit }' /proc/cpuinfo; }

# The default processor is the fastest to emulate. With `rdrand`, the first SSH login does not wait for entropy.
machine_start() {
  local node=$1 dir=$2 devices qemu libraries system kernels apparmor=0
  system=$(<"$dir/lower")
  kernels=("$system"/boot/vmlinuz-*)
  [[ ! -e $system/usr/sbin/apparmor_parser ]] || apparmor=1
  qemu=$(qemu_system)
  libraries=$qemu/usr/lib/x86_64-linux-gnu
  mapfile -t devices < <(machine_devices "$node")
  [[ -p $dir/monitor.in ]] || mkfifo "$dir/monitor.in"
  ln -sf /dev/null "$dir/monitor.out"
  (
    keep_nothing_open
    printf '%d\n' "$BASHPID" >"$dir/pid"
    QEMU_MODULE_DIR=$libraries/qemu exec setsid nice nsenter --net="/run/netns/$(admin_ns)" -- \
      flock --no-fork "$dir/qemu.lock" \
      "$libraries/ld-linux-x86-64.so.2" --library-path "$libraries" \
      "$qemu/usr/bin/qemu-system-x86_64" -L "$qemu/usr/share/qemu" -L "$qemu/usr/share/seabios" \
      -name "$dir/machine" -nodefaults -no-user-config -display none -serial stdio -monitor "pipe:$dir/monitor" \
      -accel tcg -cpu qemu64,+rdrand -smp 1 -m "$MACHINE_MEMORY_MIB" "${devices[@]}" \
      -kernel "${kernels[0]}" -initrd "$system.initrd" \
      -append "${MACHINE_KERNEL_OPTIONS[*]} apparmor=$apparmor tsc_early_khz=$(tsc_khz)"
  ) </dev/null >>"$dir/console.log" 2>&1 &
  await 10 node_is_running "$node" || die "$node did not start; see $dir/console.log"
}

# sshd starts after the local file systems are mounted. A missing host takes seconds to fail, hence the timeout.
machine_answers() {
  # shellcheck disable=SC2016 # expanded by the inner shell
  nsenter --net="/run/netns/$(admin_ns)" timeout 5 bash -c \
    'read -r banner <"/dev/tcp/$0/22" && [[ $banner == SSH-* ]]' "$(node_address "$1" management)" 2>/dev/null && return
  sleep 1
  return 1
}

# Only SSH leads into a machine. Its shell would split the arguments again.
machine_in() {
  local node=$1 terminal=()
  [[ ! -t 0 || ! -t 1 ]] || terminal=(-t)
  lab_ssh "$node" "${terminal[@]}" -o ConnectTimeout=60 -- "LANG=C.UTF-8 $(printf '%q ' "${@:2}")"
}
