# query-devices DEVICE...: prints the content and the mount point of each block device.
set -eu
for device; do
  if [ ! -b "$device" ]; then
    printf '%s\tabsent\t-\n' "$device"
    continue
  fi
  state=$(device_signature "$device")
  # Search by device number, because a device can have several names.
  numbers=$(stat -Lc '%t %T' -- "$device")
  mount=$(findmnt -n -o TARGET -S "$((0x${numbers% *})):$((0x${numbers#* }))" || :)
  read -r mount <<MOUNT
$mount
MOUNT
  printf '%s\t%s\t%s\n' "$device" "$state" "${mount:--}"
done
