# query-upgrade SERVICE DIR: prints the state of this node's conversion, and what the data directory DIR was written with.
set -eu
state=/var/lib/bricklayer/upgrade/$1 data=$2
# The job comes first. If it has ended, the other lines show its result.
if [ -d "$state" ]; then
  active=$(systemctl show --property=ActiveState --value "bricklayer-upgrade-$1.service")
  if [ "$active" != inactive ] && [ "$active" != failed ]; then
    printf 'running\t%s\n' "$(cat "$state/step")"
    exit
  fi
  if [ -e "$state/failed" ]; then printf 'failed\t%s\n' "$(cat "$state/failed")"; fi
fi
if [ "$data" = - ]; then exit; fi
# The files of an arbiter are empty.
if [ -s "$data/PG_VERSION" ]; then
  read -r version <"$data/PG_VERSION"
  printf 'version\t%s\n' "$version"
fi
if [ -s "$data/global/pg_control" ]; then
  identifier=$(od -An -t u8 -N 8 -- "$data/global/pg_control")
  printf 'identifier\t%s\n' "${identifier##* }"
fi
if [ -s "$data/bricklayer-libc" ]; then
  read -r _ libc <"$data/bricklayer-libc"
  printf 'libc\t%s\n' "$libc"
fi
for kept in "$data".upgrade/[1-9][0-9]; do
  if [ -e "$kept/PG_VERSION" ]; then printf 'kept\t%s\n' "${kept##*/}"; fi
done
