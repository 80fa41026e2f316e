# delete-brick PATH VOLUME_ID RECORD: deletes the brick of a deleted volume, and then the file RECORD.
set -eu
refuse() {
  echo "$1; nothing was deleted" >&2
  exit 3
}

if [ -e "$1" ]; then
  [ ! -L "$1" ] || refuse "$1 is a symbolic link"
  id=$(getfattr --absolute-names -e hex -n trusted.glusterfs.volume-id -- "$1" | sed -n 's/.*=0x//p')
  [ "$id" = "$(echo "$2" | tr -d -)" ] || refuse "$1 does not have the ID of the deleted volume"
  if grep -qsxF "volume-id=$2" /var/lib/glusterd/vols/*/info; then refuse "glusterd still has the volume of $1"; fi
  real=$(realpath -- "$1")
  if grep -qF -e " $real " -e " $real/" /proc/mounts; then refuse "something is mounted at or below $1"; fi
  # The folder keeps its ID to the end, so that a later run can continue.
  find "$1" -xdev -mindepth 1 -delete
  rmdir -- "$1"
  sync --file-system -- "${1%/*}/"
fi
rm -f -- "$3"
if [ -d "${3%/*}" ]; then
  rmdir --ignore-fail-on-non-empty -- "${3%/*}"
  sync --file-system -- "${3%/*/*}"
fi
