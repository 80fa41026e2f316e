# The files of a service are on its volume, or in the image on that volume.

# has_service_files -M|-T PATH: whether they are mounted on the path (-M), or on or above it (-T).
has_service_files() {
  findmnt -rnc -o FSTYPE,SOURCE "$1" "$2" | grep -qE '^(fuse\.glusterfs |xfs /dev/bricklayer/|btrfs .*\[/bricklayer-files\.)'
}

# update_outline: lets the bricks show at once which database an image has now.
update_outline() { [ ! -x /usr/local/lib/bricklayer/image ] || /usr/local/lib/bricklayer/image outline; }

