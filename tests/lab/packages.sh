# shellcheck shell=bash
# Installs the packages for prepared nodes and for the lab itself. They are installed on this machine, because such a
# node is an overlay of its system. Their services must not run here, neither now nor after a reboot.

readonly NODE_PACKAGES=(
  glusterfs-server glusterfs-client attr xfsprogs btrfs-progs util-linux
  corosync corosync-qdevice corosync-qnetd pacemaker pacemaker-cli-utils fence-agents
  resource-agents kmod postgresql-15
  systemd systemd-sysv systemd-container dbus openssh-server openssh-client
  iproute2 iputils-arping iputils-ping nftables psmisc procps rsync
)
readonly PACKAGES=("${NODE_PACKAGES[@]}" curl dpkg-dev mmdebstrap openipmi python3 python3-psycopg2 snmpd tcpdump
  busybox-static mariadb-client pebble python3-aiosmtpd smbclient libacl1-dev strace)
# Units that these packages would start when this machine boots.
readonly PACKAGE_UNITS=(glusterfs-server:glusterd corosync:corosync pacemaker:pacemaker
  corosync-qdevice:corosync-qdevice corosync-qnetd:corosync-qnetd postgresql-15:postgresql
  openssh-server:ssh nftables:nftables openipmi:openipmi snmpd:snmpd)
readonly POLICY=/usr/sbin/policy-rc.d

lab_packages() {
  local missing
  mapfile -t missing < <(packages_missing)
  if ((${#missing[@]})); then
    say "installing ${missing[*]}"
    apt update
    without_starting apt install "${missing[@]}"
    units_disable "${missing[@]}"
  fi
  systems_install "$@"
}

apt() {
  DEBIAN_FRONTEND=noninteractive apt-get -qq -y --no-install-recommends \
    -o Dpkg::Use-Pty=0 -o DPkg::Lock::Timeout=120 "$@" >&2
}

packages_missing() {
  local package
  for package in "${PACKAGES[@]}"; do
    package_installed "$package" || printf '%s\n' "$package"
  done
}

package_installed() {
  [[ $(dpkg-query -W -f '${db:Status-Abbrev}' "$1" 2>/dev/null) == ii* ]]
}

# Debian runs policy-rc.d before a package starts a service. An existing file is the administrator's choice and stays.
without_starting() {
  if [[ -e $POLICY ]]; then
    "$@"
    return
  fi
  trap 'rm -f "$POLICY"' EXIT
  printf '#!/bin/sh\nexit 101\n' >"$POLICY"
  chmod 755 "$POLICY"
  "$@"
  rm -f "$POLICY"
  trap - EXIT
}

# Disables only the units of packages that were just installed. Services that were here before are not changed.
units_disable() {
  local pair
  for pair in "${PACKAGE_UNITS[@]}"; do
    [[ " $* " != *" ${pair%%:*} "* ]] || systemctl --quiet disable "${pair#*:}.service" 2>/dev/null ||
      true
  done
}
