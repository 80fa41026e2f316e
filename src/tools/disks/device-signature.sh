# device_signature DEVICE: prints the type of the device's content, such as `xfs`, or `blank`. A device that cannot be
# read is an error and never `blank`. blkid reports an unreadable disk as empty, so wipefs checks it first.
device_signature() {
  for tool in wipefs blkid; do
    if ! command -v "$tool" >/dev/null; then
      echo "$tool is not installed" >&2
      exit 127
    fi
  done
  found=$(wipefs --noheadings --output TYPE -- "$1") || return 1
  if [ -z "$found" ]; then
    status=0
    found=$(blkid -p -o value -s TYPE -s PTTYPE -- "$1") || status=$?
    case $status in
      0 | 2) ;;
      8) found=ambiguous ;;
      *) return 1 ;;
    esac
  fi
  # Take the first word of the first line, because wipefs pads its columns.
  read -r found _ <<FOUND
$found
FOUND
  printf '%s\n' "${found:-blank}"
}
