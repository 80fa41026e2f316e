# make-mount-point PATH: creates the directory and makes it immutable. While nothing is mounted there, not even root can
# write to it.
set -eu
if mountpoint -q -- "$1"; then
  echo "$1 has been mounted in the meantime" >&2
  exit 75
fi
mkdir -p -- "$1"
first=$(find "$1" -mindepth 1 -print -quit)
if [ -L "$1" ] || [ -n "$first" ]; then
  echo "$1 is not an empty directory; it was not changed" >&2
  exit 3
fi
chattr +i -- "$1"
