# query-uuids DEVICE...: prints the names that udev has given to file systems, each with the DEVICE that it stands for.
set -eu
for name in /dev/disk/by-uuid/*; do
  [ -b "$name" ] || continue
  numbers=$(stat -Lc '%t %T' -- "$name")
  found=-
  for device; do
    if [ -b "$device" ] && [ "$(stat -Lc '%t %T' -- "$device")" = "$numbers" ]; then found=$device; fi
  done
  printf '%s\t%s\n' "$name" "$found"
done
