# record-libc USER DIR: records that this node's C library has sorted the indexes in DIR, unless there is a record.
set -eu
[ -f "$2/PG_VERSION" ] || exit 75
if [ ! -s "$2/bricklayer-libc" ]; then getconf GNU_LIBC_VERSION | put "$2/bricklayer-libc" 0600 "$1:"; fi
update_outline
