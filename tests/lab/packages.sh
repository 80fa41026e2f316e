# shellcheck shell=bash
# Installs the packages for the nodes. They are installed on this machine, because a node is an overlay of its system,
# but their services must not run here, neither now nor after a reboot.

readonly PACKAGES=(
  glusterfs-server glusterfs-client attr xfsprogs util-linux
  corosync corosync-qdevice corosync-qnetd pacemaker pacemaker-cli-utils fence-agents
  resource-agents kmod postgresql-15
  systemd systemd-sysv systemd-container dbus openssh-server openssh-client
  iproute2 iputils-arping iputils-ping nftables psmisc procps
)
# Units that these packages would start when this machine boots.
readonly PACKAGE_UNITS=(glusterfs-server:glusterd corosync:corosync pacemaker:pacemaker
  corosync-qdevice:corosync-qdevice corosync-qnetd:corosync-qnetd postgresql-15:postgresql
  openssh-server:ssh nftables:nftables)
readonly POLICY=/usr/sbin/policy-rc.d
readonly RELEASES=/var/cache/bricklayer-lab
readonly ARCHIVES=/var/cache/apt/archives

lab_packages() {
  local missing
  if [[ -n $LAB_RELEASE ]]; then
    release_install
    return
  fi
  mapfile -t missing < <(packages_missing)
  if ((${#missing[@]})); then
    say "installing ${missing[*]}"
    apt update
    without_starting apt install "${missing[@]}"
    units_disable "${missing[@]}"
  fi
  archives_keep
}

# Prints the lower layer of the nodes' root file system: this machine's own root, or the system of another Debian
# release.
release_root() {
  [[ -n $LAB_RELEASE ]] && printf '%s/%s' "$RELEASES" "$LAB_RELEASE" || printf '/'
}

# Whether the nodes' system is installed. Waits for an installation that is in progress.
release_is_installed() {
  [[ -d $(release_root) ]] && return
  [[ -d $RELEASES ]] && flock --shared "$RELEASES" test -d "$(release_root)"
}

# Installs another release next to this machine's own, unless it exists. Nodes run it with this machine's kernel.
release_install() {
  local root names
  root=$(release_root)
  mkdir -p "$RELEASES"
  exec 7<"$RELEASES"
  flock 7
  [[ ! -d $root ]] || return 0
  [[ -n $(type -P mmdebstrap) ]] || apt install mmdebstrap
  # The package without a version is the release's own PostgreSQL. The full set of fence agents would install hundreds
  # of packages, and corosync-qnetd runs only on this machine.
  names=("${PACKAGES[@]/postgresql-15/postgresql}")
  names=("${names[@]/%fence-agents/fence-agents-virsh}")
  names=("${names[@]/corosync-qnetd/}")
  say "installing Debian $LAB_RELEASE in $root"
  rm -rf --one-file-system "$root.new"
  mmdebstrap --quiet --variant=minbase --include="udev ${names[*]}" --dpkgopt=force-unsafe-io \
    --dpkgopt=path-exclude=/usr/share/{doc,locale,man/man?}/'*' "$LAB_RELEASE" "$root.new" "$(mirror)"
  # The options for dpkg are only for this installation.
  rm "$root.new/etc/dpkg/dpkg.cfg.d/99mmdebstrap"
  sync --file-system "$root.new"
  mv "$root.new" "$root"
}

# Prints the Debian mirror that this machine uses.
mirror() {
  # shellcheck disable=SC2016 # apt's own variable
  apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Codename: bookworm' | head -n 1
}

apt() {
  DEBIAN_FRONTEND=noninteractive apt-get -qq -y --no-install-recommends \
    -o APT::Keep-Downloaded-Packages=true -o Dpkg::Use-Pty=0 -o DPkg::Lock::Timeout=120 "$@" >&2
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

# Prints the installed packages that bricklayer installs on a node without them, selected by source package. Libraries
# that other packages use stay.
bare_packages() {
  # shellcheck disable=SC2016 # dpkg-query's own variables
  dpkg-query -W -f '${source:Package} ${db:Status-Abbrev} ${Package}\n' | awk '
    $1 ~ /^(glusterfs|corosync(-qdevice)?|pacemaker|fence-agents|resource-agents|postgresql-(15|common))$/ &&
    $2 == "ii" && $3 !~ /^libpq/ { print $3 }'
}

# Bare nodes install their packages from this cache without network access. Container images often delete the cache
# after an installation, but not after a download.
archives_keep() {
  local names archive
  mapfile -t names < <(bare_packages)
  while read -r archive; do
    compgen -G "$ARCHIVES/${archive}_*.deb" >/dev/null && continue
    apt install --download-only --reinstall "${names[@]}"
    return
  done < <(archive_names "${names[@]}")
}

# Prints the start of each package's file name in the cache. A node installs the newest known version, which may not be
# installed here.
archive_names() {
  apt-cache --no-all-versions show "$@" |
    awk '$1 == "Package:" { name = $2 } $1 == "Version:" { gsub(":", "%3a", $2); print name "_" $2 }'
}
