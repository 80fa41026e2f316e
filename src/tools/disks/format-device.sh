# format-device DEVICE FILESYSTEM: creates a file system. First checks again that the device is still blank.
set -eu
if [ ! -b "$1" ]; then
  echo "$1 is not a block device" >&2
  exit 3
fi
case $2 in
  xfs) maker=mkfs.xfs ;;
  ext4) maker=mkfs.ext4 ;;
  *)
    echo "$2 is not a file system for bricks" >&2
    exit 1
    ;;
esac
if ! command -v "$maker" >/dev/null; then
  echo "$maker is not installed" >&2
  exit 127
fi
state=$(device_signature "$1")
if [ "$state" != blank ]; then
  echo "$1 is not blank, it holds: $state; it was not changed" >&2
  exit 3
fi
case $2 in
  xfs) mkfs.xfs -q -i size=512 -- "$1" ;;
  ext4) mkfs.ext4 -q "$1" ;;
esac
