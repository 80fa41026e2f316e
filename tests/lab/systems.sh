# shellcheck shell=bash
# Installs the systems that nodes boot with this machine's kernel. A prepared system has all packages of a cluster,
# which saves a test their installation. A bare system has none, so a test can detect that bricklayer forgets one.

readonly SYSTEMS=/var/cache/bricklayer-lab
# Together with Debian's required packages, this is all that a bare node has.
readonly BARE_PACKAGES=(systemd-sysv openssh-server)

release() { printf '%s' "${LAB_RELEASE:-bookworm}"; }
bare_system() { printf '%s/%s-bare' "$SYSTEMS" "$(release)"; }
patroni_system() { printf '%s/%s-patroni' "$SYSTEMS" "$(release)"; }

# By default, prepared nodes run this machine's own system.
prepared_system() {
  [[ -n $LAB_RELEASE ]] && printf '%s/%s' "$SYSTEMS" "$LAB_RELEASE" || printf '/'
}

# systems_install [--prepared]
systems_install() {
  local names
  mkdir -p "$SYSTEMS"
  exec 7<"$SYSTEMS"
  flock 7
  mapfile -t names < <(cluster_packages)
  system_install "$(prepared_system)" udev "${names[@]}"
  [[ ${1-} != --prepared ]] || return 0
  system_install "$(bare_system)" "${BARE_PACKAGES[@]}"
  source_fill
  [[ $(prepared_system) != / ]] || host_source_fill
}

# Only a benchmark needs this system, so it is installed when it is first used.
patroni_install() {
  system_install "$(patroni_system)" "${BARE_PACKAGES[@]}" postgresql patroni etcd-server python3-etcd
}

# Prints the packages of a prepared node. Later releases have a package for each fence agent; all of them together would
# install hundreds of packages. corosync-qnetd runs only on this machine.
cluster_packages() {
  local name
  for name in "${NODE_PACKAGES[@]}"; do
    case $(release):$name in
      *:corosync-qnetd) ;;
      bookworm:*) printf '%s\n' "$name" ;;
      *:postgresql-15) printf 'postgresql\n' ;;
      *:fence-agents) printf 'fence-agents-%s\n' virsh ipmilan ;;
      *) printf '%s\n' "$name" ;;
    esac
  done
}

# Installs a system with the given packages, unless it exists.
system_install() {
  local root=$1
  [[ ! -d $root ]] || return 0
  say "installing Debian $(release) in $root"
  rm -rf --one-file-system "$root.new"
  mmdebstrap --quiet --variant=minbase --include="${*:2}" --dpkgopt=force-unsafe-io \
    --dpkgopt=path-exclude=/usr/share/{doc,locale,man/man?}/'*' "$(release)" "$root.new" "$(mirror)"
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
