# write-file PATH MODE: writes standard input to the file. Creates the directory if needed.
set -eu
mkdir -p -- "${1%/*}"
put "$1" "$2"
