# write-config PATH MODE GROUP: writes standard input to the file, owned by root and GROUP. Creates the directory if
# needed.
set -eu
umask 022
mkdir -p -- "${1%/*}"
put "$1" "$2" "root:$3"
