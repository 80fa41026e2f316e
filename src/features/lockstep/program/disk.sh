# Notices the I/O errors of this node's disk.
#
# GlusterFS tells nobody but its log: a read is served by the other brick, and a write that fails on one brick can leave
# no mark. So each round reads what the bricks have logged. The folder `defects` has a file for each repair that is due,
# with a `~` at its end once the worker has tried it:
#
#   read.ID, write.ID   the disk has failed to read or write the file with this id
#   other               it has failed elsewhere, or has lost a write to an unknown file
#   other.ID            it cannot read the header of the image, without which no resync can end
#   gaps                the image lacks shards
#   damaged             a block that each mount of the image needs has wrong contents
#   dead                blocks that take no write have been set aside
# shellcheck disable=SC2034,SC2154

brick_logs=/var/log/glusterfs/bricks
strikes=0 struck_at=0 held_until=0 disk_check_at=0

has_defect() {
  for file in "$volatile/defects/$1"*; do [ ! -e "$file" ] || return 0; done
  return 1
}

# list_logs: prints for each log its inode, its size, the time of its last entry, its rotated copy, and its path.
list_logs() {
  for log in "$brick_logs"/*.log; do
    last=$(tail -qc 8192 -- "$log.1" "$log" | grep -aoE '^\[[-0-9]{10} [0-9:.]{15}' | sort | tail -n 1 | tr ' ' _)
    echo "$(stat -c '%i %s' -- "$log" || echo - 0) ${last:--} $(stat -c %i.%s.%Y -- "$log.1" || echo -) $log"
  done 2>/dev/null
}

# print_log_news BEFORE NOW: takes two of those lists. A rotation renames a log, or copies all or a part of it and then
# truncates it. No offset survives that, so the times of the entries then show which ones are new.
print_log_news() {
  echo "$2" | while read -r inode size _ copy log; do
    read -r old_inode seen last old_copy _ <<LOG
$(echo "$1" | awk -v file="$log" '$5 == file')
LOG
    if [ "$inode $copy" != "$old_inode $old_copy" ] || [ "$size" -lt "$seen" ]; then
      cat -- "$log.1" "$log" | awk -v last="$last" '$4 == "E" && $1 "_" $2 > last'
    elif [ "$size" != "$seen" ]; then
      tail -c "+$((seen + 1))" -- "$log"
    fi 2>/dev/null
  done
}

# Direct I/O reports a bad sector as ENODATA (61), ENOLINK (67), EILSEQ (84), ETIMEDOUT (110) or EREMOTEIO (121). XFS
# reports damage as EBADMSG (74) or EUCLEAN (117).
print_defects() {
  awk -v volume="$volume" '
    $4 != "E" || !match($0, /[{]errno=[0-9]+[}][^=]*=[^=]*$/) { next }
    { errno = substr($0, RSTART + 7) + 0; is_io = errno ~ /^(5|74|117)$/ }
    $0 !~ "[{]error-xlator[=: ]+" volume "-posix[}]" { next }
    !match($0, /-server: (READ|CHKSUM|WRITE|SYNC) info [^}]*[}][^}]*[}], [{]uuid_utoa=[-0-9a-f]+/) {
      if (is_io) print "other"
      next
    }
    { kind = substr($0, RSTART + 9, 1) ~ /[RC]/ ? "read" : "write"; id = substr($0, RSTART + RLENGTH - 36, 36) }
    is_io || errno ~ /^(61|67|84|110|121)$/ { print kind "." id }
    errno == 28 && kind == "write" { print "../refused" }' | sort -u
}

read_logs() {
  logs=$(stat -c '%i %s %n' -- "$brick_logs"/*.log "$brick_logs"/*.log.1 2>/dev/null)
  if [ "$logs" = "${known_logs-}" ]; then return; fi
  positions=$(list_logs)
  if before=$(cat -- "$volatile/log-positions" 2>/dev/null); then
    for defect in $(print_log_news "$before" "$positions" | print_defects); do : >"$volatile/defects/$defect"; done
  fi
  put log-positions "$positions" && known_logs=$logs
}

# reserve_logs: a brick must be able to log an error on a full root disk too.
reserve_logs() {
  for path in $bricks; do
    file=$brick_logs/$(printf %s "${path#/}" | tr / -).log
    size=$(stat -c %s -- "$file") && fallocate --keep-size --offset "$size" --length 4MiB -- "$file"
  done 2>/dev/null
}

# print_disks: asks no file system, because it may have shut down.
print_disks() {
  for path in $bricks; do
    awk -v path="$path/" 'index(path, $2 == "/" ? $2 : $2 "/") == 1 && length($2) >= length(best) { best = $2; disk = $1 }
      END { print disk }' /proc/mounts
  done | sort -u | paste -sd ,
}

# note_error TEXT: stores the last error for `status` and the notifier, at most once a minute.
note_error() {
  if [ "$1" = "${noted_error-}" ] && [ "$now_ms" -lt "$note_at" ]; then return; fi
  noted_error=$1 note_at=$((now_ms + 60000))
  echo "disk $(print_disks) $1"
  store "$stored/disk" "$(date +%s) $(print_disks) $1"
}

# note_broken_disk BRICK: a file system that has shut down answers with an error, unlike one that is not mounted.
note_broken_disk() {
  case $(ls -- "$1/.glusterfs/indices/xattrop" 2>&1 >/dev/null) in
    *'Input/output error' | *'Structure needs cleaning')
      has_defect other || note_error 'has failed'
      : >"$volatile/defects/other"
      ;;
  esac
}

# take_write_error TEXT: the service can get an error from each return of a disk that keeps failing. So from its third
# time in two hours on, the disk waits ever longer for its repair.
take_write_error() {
  note_error "$1"
  doubt_disk
  if [ "$((now_ms - struck_at))" -gt 7200000 ]; then strikes=0; fi
  if ! $was_failing; then strikes=$((strikes + 1)) struck_at=$now_ms; fi
  if [ "$strikes" -gt 2 ]; then held_until=$((struck_at + (2000 << (strikes > 11 ? 11 : strikes)))); fi
  was_failing=true
}

# take_defects: reacts to each new defect. The worker leaves it alone until its file has a line.
take_defects() {
  for file in "$volatile"/defects/*[!~]; do
    if [ ! -e "$file" ] || [ -s "$file" ]; then continue; fi
    repair_at=0 repair_pause=0
    case ${file##*/} in
      read.*) note_error 'could not read a sector' ;;
      write.*) take_write_error 'has refused a write' ;;
      other*) take_write_error 'has had an I/O error' ;;
      damaged) note_error 'has returned damaged data' ;;
      gaps) note_error 'has lost shards of the image'; doubt_disk ;;
    esac
    echo taken >"$file"
  done
}

# read_disk: lowers the fact `brick`. An image with a gap must not be read or copied, but a resync may fill the gap.
read_disk() {
  read_logs
  if [ -e "$volatile/doubt" ]; then doubt_disk && rm -f -- "$volatile/doubt"; fi
  # GlusterFS can also have left no mark if one brick had no space for a write.
  if [ -e "$volatile/refused" ] && forget_indexed && [ "$brick" = up ]; then
    unclean=true blamed_run=- has_lost_disk=true && save_state && rm -f -- "$volatile/refused"
  fi
  take_defects
  was_failing=false
  if has_defect write || has_defect other; then was_failing=true; fi
  if [ -e "$volatile/uninspected" ] || { has_defect gaps && counts_as_current; }; then
    brick=down
  elif $was_failing && [ "$brick" != down ]; then
    brick=failing
  fi
}

check_disk_rarely() {
  if [ "$now_ms" -ge "$disk_check_at" ]; then
    disk_check_at=$((now_ms + 60000))
    (reserve_logs &)
    if counts_as_current && [ -d "$bricks/.bricklayer-image" ]; then (exec_tasks check-key-blocks &); fi
    keep_indexed
  elif $checkpoints && ! $indexed; then
    keep_indexed
  fi
}
