# query-application FILE: prints the container and the key of each setting on standard input that differs from FILE.
set -eu
export LC_ALL=C
[ -e "$1" ] || exit 0
# Settings of an earlier release have no modes and no folders. Then only one such line differs, which needs no restart.
sort -- - "$1" | uniq -u | cut -f 1,2 | awk -F '\t' '
  $1 != "#" { print }
  $1 == "#" && seen[$2]++ {
    if (sub(/^executable /, "", $2)) print $2 "\tfile modes"
    if (sub(/^folders /, "", $2)) print $2 "\tempty folders"
  }' | sort -u
