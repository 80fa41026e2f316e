# install-packages FAMILY PACKAGE...: installs packages, but prevents the services in them from starting, now and at boot.
set -eu
family=$1
shift
export DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1

policy=/usr/sbin/policy-rc.d
mark='# bricklayer: hold'
release() {
  if grep -qsx "$mark" "$policy"; then rm -f -- "$policy"; fi
}
hold() {
  # An empty file is what a power cut has left of an earlier hold. It would let every service start.
  if [ -s "$policy" ] || [ -L "$policy" ]; then return; fi
  # Create the file under another name first: dpkg must never run an incomplete file.
  printf '#!/bin/sh\n%s\nexit 101\n' "$mark" >"$policy.bricklayer"
  chmod 755 "$policy.bricklayer"
  sync -- "$policy.bricklayer"
  mv -f -- "$policy.bricklayer" "$policy"
}
# at_boot: prints the services and sockets that start at boot. Debian enables those of a package when it installs it.
at_boot() { systemctl list-unit-files --no-legend --type=service,socket --state=enabled 2>/dev/null | cut -d ' ' -f 1; }
disable_new() {
  [ -n "$before" ] || return 0
  for unit in $(at_boot | grep -vxF -e "$before"); do systemctl --quiet disable "$unit" || :; done
}
# get COMMAND...: runs apt-get. A mirror that does not answer must not delay the other steps of the node for minutes.
get() {
  apt-get -q -y --no-install-recommends -o DPkg::Lock::Timeout=120 \
    -o Acquire::http::Timeout=10 -o Acquire::https::Timeout=10 -o Acquire::Retries=1 -o APT::Update::Error-Mode=any \
    -o Dpkg::Options::=--force-confdef -o Dpkg::Options::=--force-confold "$@" </dev/null
}
# complete_installation: apt-get refuses to work after an interrupted installation. Unlike apt-get, dpkg does not wait
# for its lock.
complete_installation() {
  waited=0 dpkg=dpkg
  if [ -e /etc/apt/apt.conf.d/61bricklayer ]; then dpkg=/usr/local/lib/bricklayer/dpkg; fi
  until errors=$("$dpkg" --configure -a 2>&1 </dev/null); do
    case $errors in *'lock was locked'* | *'is locked'*) waited=$((waited + 2)) ;; *) waited=999 ;; esac
    if [ "$waited" -gt 120 ]; then
      printf '%s\n' "$errors" | grep -m 1 'locked' >&2 || printf '%s\n' "$errors" >&2
      return 1
    fi
    sleep 2
  done
}
# Whether a name server answers. If none does, apt would ask again for each package, for many minutes in total.
has_names() {
  if [ -n "${http_proxy-}" ] || apt-config dump | grep -qi '^acquire::.*proxy'; then return 0; fi
  # shellcheck disable=SC2016 # apt's own variable
  sites=$(apt-get indextargets --format '$(SITE)' 'Created-By: Packages')
  hosts=$(echo "$sites" | sed -n 's|^https*://\([^:/]*\).*|\1|p' | sort -u)
  [ -n "$hosts" ] || return 0
  for host in $hosts; do
    if RES_OPTIONS='timeout:4 attempts:1' getent ahosts "$host" >/dev/null; then return 0; fi
  done
  echo "E: Failed to fetch packages: no name server knows $host" >&2
  return 1
}

case $family in
  debian)
    before=$(at_boot)
    trap 'disable_new; release' EXIT
    trap 'exit 143' HUP INT TERM
    hold
    complete_installation
    # Update the package lists only if the installation fails. This is faster than always updating them first. Packages
    # that were downloaded before need no network.
    get --no-download install -- "$@" 2>/dev/null || {
      has_names || exit 1
      get install -- "$@" || { get update && get install -- "$@"; } || exit
    }
    ;;
  redhat) dnf -y --setopt=install_weak_deps=False --setopt=timeout=10 --setopt=retries=1 install -- "$@" </dev/null ;;
  *)
    echo "packages of the family $family cannot be installed from here; install by hand: $*" >&2
    exit 1
    ;;
esac
sync_glusterd_store
