# Keeps a little space on each brick for the day it fills up.
#
# A brick refuses writes below 1 % of free space, but checks that only every 5 s. If a program takes the last block
# meanwhile, the brick cannot store a mark, and even deleting a file fails.
# shellcheck disable=SC2034,SC2154

ballast_file=.glusterfs/bricklayer-ballast

# keep_ballast: the file is smaller than that 1 %, so no program gets its space. It shrinks by halves, because the brick
# may not have noticed yet.
keep_ballast() {
  for path in $bricks; do
    space=$(stat -f -c '%a %b %S' -- "$path/.glusterfs") || continue
    # shellcheck disable=SC2086 # three numbers
    set -- $space
    free=$(($1 * $3)) total=$(($2 * $3))
    wanted=$((total / 200 < 67108864 ? total / 200 : 67108864))
    size=$(stat -c %s -- "$path/$ballast_file") || size=0
    if [ "$free" -lt 1048576 ] && [ "$size" -gt 0 ]; then
      truncate --size "$((size / 2))" -- "$path/$ballast_file"
    elif [ "$free" -gt "$((total / 20))" ] && [ "$size" -lt "$wanted" ]; then
      fallocate --length "$wanted" -- "$path/$ballast_file"
    fi
  done 2>/dev/null
}
