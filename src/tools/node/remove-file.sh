# remove-file PATH: removes a regular file, if it exists.
set -eu
if [ ! -e "$1" ] && [ ! -L "$1" ]; then exit 0; fi
if [ -L "$1" ] || [ ! -f "$1" ]; then
  echo "$1 is not a regular file; it was not changed" >&2
  exit 1
fi
rm -f -- "$1"
sync -- "${1%/*}/"
