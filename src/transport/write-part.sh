# write-part FILE OFFSET: replaces all from OFFSET MiB on by standard input, which is in base64.
set -eu
umask 077
mkdir -p -- "${1%/*}"
if [ "$(df --block-size=1M --output=avail -- "${1%/*}" | tail -n 1)" -lt 256 ]; then
  echo "the copy would fill the file system of ${1%/*}: free some space there" >&2
  exit 1
fi
base64 -d | dd of="$1" bs=1M seek="$2" status=none
