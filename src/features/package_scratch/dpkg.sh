#!/bin/sh
# bricklayer: apt runs this in place of dpkg (docs/programs.md).
#
# Packages write into their data directories, but the mount point of a service is read-only on a standby node. So dpkg
# gets a temporary file system there. No other process sees it, so a service can never start on it.

if [ "${1-}" = --in-namespace ]; then
  shift
  sed -n 's|^// mount point: ||p' /etc/apt/apt.conf.d/61bricklayer | while read -r path; do
    # The table of mounts answers also while a volume hangs.
    if ! grep -qF " $path " /proc/mounts && mkdir -p -- "$path" && ! mountpoint -q -- "$path" &&
      [ -z "$(ls -A -- "$path")" ]; then
      mount -t tmpfs -o mode=0755 scratch "$path"
    fi
  done
else
  case " $* " in
    *' --unpack '* | *' --configure '*)
      if unshare --mount true 2>/dev/null; then exec unshare --mount --propagation slave "$0" --in-namespace "$@"; fi
      ;;
  esac
fi
exec /usr/bin/dpkg "$@"
