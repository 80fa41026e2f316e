# read-part FILE OFFSET SIZE: prints a part of a file as base64, and nothing after its end. Both numbers are in MiB.
set -eu
[ -f "$1" ]
dd if="$1" bs=1M skip="$2" count="$3" status=none | base64 -w0
