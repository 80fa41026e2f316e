# check-space DIR: prints how many MiB a copy of the database in DIR needs, and how many are free on its disk.
set -eu
# Files come and go while the database runs, so `du` can fail although it prints the sum.
size=$(du -sm -- "$1" 2>/dev/null | cut -f 1)
free=$(df -m --output=avail -- "$1" | tail -n 1)
# A rebuilt index exists twice for a moment.
printf '%s\t%s\n' "$((${size:?} * 5 / 4 + 128))" "$((free))"
