# query-bench MOUNT BRICK [USER ...]: prints where a benchmark can store its files, and how much room it has.
set -eu
mount=$1 brick=$2
shift 2

# room FOLDER: prints how many MiB can be written until the file system is 90 % full.
room() { df -Pm -- "$1" | awk 'NR == 2 { room = $4 - $2 / 10; printf "%d\n", (room > 0 ? room : 0) }'; }
is_on_brick_disk() { [ -d "$brick" ] && [ "$(stat -c %d -- "$1/")" = "$(stat -c %d -- "$brick/")" ]; }

# The disk of the brick makes the fairest comparison, but nothing may be written into the brick itself.
parent=${brick%/*}
if ! is_on_brick_disk "$parent" || ! runuser -u "${1:-root}" -- test -x "$parent/"; then parent=/var/lib; fi
printf 'parent\t%s\nlocal\t%s\n' "$parent" "$(room "$parent/")"
if is_on_brick_disk "$parent"; then printf 'brick-disk\tyes\n'; fi
if command -v fio >/dev/null; then printf 'fio\tyes\n'; fi
awk '$1 == "MemAvailable:" { printf "memory\t%d\n", $2 / 1024 }' /proc/meminfo

has_service_files -M "$mount" || exit 0
printf 'volume\t%s\n' "$(room "$mount")"
