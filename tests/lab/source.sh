# shellcheck shell=bash
# Serves Debian's packages to bare nodes from the admin host, because nodes cannot reach a mirror.

readonly SOURCE_PORT=3142
# The source has these in addition to the packages of a prepared node.
readonly HELPER_PACKAGES=(btrfs-progs ca-certificates e2fsprogs ipmitool jq nginx pgbackrest restic sbd snmp sshfs
  corosync-qnetd sudo mariadb-backup mariadb-server
  samba samba-vfs-modules smbclient nfs-ganesha nfs-ganesha-vfs
  aardvark-dns acl caddy catatonit cifs-utils conntrack crun iptables netavark nfs-common podman ufw
  apache2 libapache2-mod-php mediawiki php-mysql)

source_dir() { printf '%s/%s-packages' "$SYSTEMS" "$(release)"; }
source_url() { printf 'http://%s.1:%d/%s-packages' "${SUBNET[management]}" "$SOURCE_PORT" "$(release)"; }

# apt runs in a temporary overlay, so the system stays bare.
# shellcheck disable=SC2016 # expanded by the inner shell
readonly IN_OVERLAY='system=$1 archives=$2 && shift 2
  mount -t tmpfs scratch /mnt && mkdir /mnt/upper /mnt/work /mnt/root
  mount -t overlay -o "lowerdir=$system,upperdir=/mnt/upper,workdir=/mnt/work" system /mnt/root
  mount --bind "$archives" /mnt/root/var/cache/apt/archives'
# Downloads packages with all that they need on a system.
readonly DOWNLOAD='chroot /mnt/root apt-get -qq update
  chroot /mnt/root apt-get -qq -y install --download-only --no-install-recommends "$@"'

source_fill() {
  local dir names
  dir=$(source_dir)
  mapfile -t names < <(cluster_packages)
  names+=("${HELPER_PACKAGES[@]}")
  [[ $(release) == bookworm ]] || names+=(fence-agents-apc-snmp)
  [[ $(cat "$dir/names" 2>/dev/null) != "${names[*]}" ]] || return 0
  say "downloading the packages for bare nodes to $dir"
  rm -rf --one-file-system "$dir"
  mkdir -p "$dir"
  unshare --mount sh -ec "$IN_OVERLAY; $DOWNLOAD" sh "$(bare_system)" "$dir" "${names[@]}" >&2
  (cd "$dir" && dpkg-scanpackages . >Packages 2>/dev/null)
  printf '%s\n' "${names[*]}" >"$dir/names"
}

# A prepared node has this machine's security updates, and a package such as samba needs the exact version of an
# installed library. So such nodes also get the packages that this machine would install.
host_source_fill() {
  local dir=$SYSTEMS/host-packages state
  state="${HELPER_PACKAGES[*]} $(cksum </var/lib/dpkg/status)"
  [[ $(cat "$dir/state" 2>/dev/null) != "$state" ]] || return 0
  say "downloading the packages for prepared nodes to $dir"
  mkdir -p "$dir/partial"
  apt update
  apt install --download-only -o "Dir::Cache::Archives=$dir" "${HELPER_PACKAGES[@]}"
  (cd "$dir" && dpkg-scanpackages . >Packages.new 2>/dev/null && mv Packages.new Packages)
  printf '%s\n' "$state" >"$dir/state"
}

source_start() {
  admin_listens "$SOURCE_PORT" ||
    admin_daemon "$LAB_DIR/source.log" "$SOURCE_PORT" \
      /usr/bin/python3 -m http.server --directory "$SYSTEMS" "$SOURCE_PORT"
}

# Prepared nodes have this machine's mirrors, which they cannot reach.
lab_source() {
  local node urls
  (($#)) || die "specify at least one node, for example: lab source node01 node02"
  for node in "$@"; do need_made "$node"; done
  source_start
  for node in "$@"; do
    urls=("$(source_url)")
    [[ $(<"$(node_dir "$node")/lower") != / ]] || urls+=("${urls[0]%/*}/host-packages")
    printf 'deb [trusted=yes] %s ./\n' "${urls[@]}" |
      node_in "$node" sh -ec 'rm -f /etc/apt/sources.list.d/*; cat >/etc/apt/sources.list'
  done
}

# Downloads what a bare node of Debian 12 needs for its upgrade, whichever packages of its source it has installed.
# shellcheck disable=SC2016 # expanded by the inner shell
readonly DOWNLOAD_UPGRADE='sed -i "s/bookworm/trixie/" /mnt/root/etc/apt/sources.list
  sed "/^Package:/a Status: install ok installed" "$1/Packages" >>/mnt/root/var/lib/dpkg/status
  chroot /mnt/root apt-get -qq update
  chroot /mnt/root apt-get -qq -y full-upgrade --download-only --no-install-recommends postgresql-17 fence-agents-virsh'

# Prints the line for /etc/apt/sources.list with which bare nodes of Debian 12 upgrade to Debian 13.
lab_upgrades() {
  local dir=$SYSTEMS/trixie-upgrades
  if [[ ! -d $dir ]]; then
    say "downloading the upgrade to Debian 13 to $dir"
    mkdir -p "$dir.new"
    unshare --mount sh -ec "$IN_OVERLAY; $DOWNLOAD_UPGRADE" sh "$SYSTEMS/bookworm-bare" "$dir.new" \
      "$SYSTEMS/bookworm-packages" >&2
    (cd "$dir.new" && dpkg-scanpackages . >Packages 2>/dev/null)
    mv "$dir.new" "$dir"
  fi
  printf 'deb [trusted=yes] http://%s.1:%d/%s ./\n' "${SUBNET[management]}" "$SOURCE_PORT" "${dir##*/}"
}
