# set-key PATH KEY VALUE: sets a key in a file with lines such as `KEY = VALUE`. All other lines stay unchanged.
set -eu
umask 022
mkdir -p -- "${1%/*}"
old=/dev/null mode=0644
if [ -e "$1" ]; then old=$1 mode=$(stat -Lc %a -- "$1"); fi
new=$(
  key=$2 value=$3 awk '
    BEGIN { key = ENVIRON["key"]; line = key " = " ENVIRON["value"] }
    {
      name = $0
      sub(/^[ \t]*/, "", name)
      sub(/[ \t]*=.*$/, "", name)
      if (name != key) print
      else if (!printed) { print line; printed = 1 }
    }
    END { if (!printed) print line }
  ' "$old"
)
printf '%s\n' "$new" | put "$1" "$mode"
