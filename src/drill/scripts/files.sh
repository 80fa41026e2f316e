# drill-files ACTION MOUNT ADDRESS UNIT: a client that appends numbered lines to a file on the volume, while UNIT runs.
# shellcheck disable=SC2154 # see client.sh
unit=$4 file=$mount/.bricklayer-drill

# Users of the service may be able to replace the file with a link.
prepare() { (umask 077 && dd if=/dev/null of="$file" conv=excl,fsync status=none) && sync -- "$mount"; }

# The file is open only briefly, so that Pacemaker can unmount the volume.
write() {
  number=1
  while [ "$unit" = - ] || systemctl is-active --quiet -- "$unit"; do
    printf '\n%s %s\n' "$1" "$number" |
      dd of="$file" oflag=append,nofollow conv=nocreat,notrunc,fsync status=none || return
    echo "$1 $number"
    number=$((number + 1))
    sleep "$interval"
  done
}

# `test` would take a volume that cannot be read for one without the file.
list() {
  found=$(find -H "$mount" -maxdepth 1 -name "${file##*/}") || return
  [ -z "$found" ] || dd if="$file" bs=128k iflag=nofollow status=none
}

crash() { systemctl kill --signal=KILL -- "$unit"; }
remove() { rm -f -- "$file"; }

main "$@"
