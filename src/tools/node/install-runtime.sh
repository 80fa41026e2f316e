# install-runtime FOLDER: unpacks the Python package from standard input. The name of FOLDER is its checksum.
set -eu
umask 022
if [ "$(runtime_state "$1")" = complete ]; then exit; fi
[ -x /usr/bin/python3 ] || { echo 'python3 is not installed' >&2 && exit 127; }
draft=${1%/*}/.draft
rm -rf -- "$draft"
mkdir -p -- "$draft" "$1"
cd -- "$draft"
cat >bundle
[ "$(sha256sum <bundle | cut -c 1-16)" = "${1##*/}" ] || { echo 'the Python package was cut off on its way' >&2 && exit 75; }
sed -n 's|^==> \(.*\)/.*|\1|p' bundle | xargs mkdir -p --
awk '/^==> / { close(file); file = $2; next } { print >file }' bundle
rm bundle
# Python would write its bytecode without a sync, and cannot start with what a power cut leaves of that.
/usr/bin/python3 -IS -m compileall -q .
readlink -f /usr/bin/python3 >INTERPRETER
sums=$(find . -type f -exec sha256sum -- {} +)
printf '%s\n' "$sums" >SHA256SUMS
sync --file-system .
# This replaces each file at once, because a damaged folder can be in use.
cp -alf -- ./. "$1"
sync --file-system .
cd /
rm -rf -- "$draft"
prune_runtimes "${1%/*}" "$1"
