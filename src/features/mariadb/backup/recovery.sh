# Restores a backup of MariaDB, and replays the binary logs of its timeline on a temporary server.
# shellcheck disable=SC2154,SC2034 # see settings.sh of the backups, and server.sh

utc_time() { date -u -d "@$1" +%FT%TZ; }

# choose_start TIME: reads the backup to start from, and sets `line` to its timeline and `own_line` to that of the service.
choose_start() {
  choose_backup "$1"
  own_line=''
  if is_mounted && [ "$(mariadb_identifier)" = "$(saved_source)" ]; then own_line=$(read_note "$data" timeline) || :; fi
  if [ -z "${is_test:-}" ] && [ "$limit" -ne "$ended" ]; then
    # A timeline above that of the service is from a copy elsewhere.
    read_backup "$(echo "$candidates" | awk -v own="x${own_line:-FFFFFFFF}" '
      "x" $7 > own { next }
      !last { last = $0; line = "x" $7 }
      !sound && "x" $7 == line && $8 != "failed" { sound = $0 }
      END { print sound ? sound : last }')"
    [ -n "$label" ] || fail 'no backup leads to that time; name a listed backup'
  fi
  line=$backup_line
  [ "$archive" = "$(installed_version)" ] || fail "backup $label needs MariaDB $archive, but this node has $(installed_version)"
  list_archive "$(saved_source)"
  [ "$limit" -ne "$ended" ] && [ "$own_line" != "$line" ] || return 0
  for other in $(known_timelines); do
    if [ $((0x$other)) -gt $((0x$line)) ] && [ $((0x$other)) -gt "$began" ] && [ $((0x$other)) -lt "$limit" ]; then
      fail "the database was restored or reset at $(utc_time $((0x$other))), and had no new backup yet; name an earlier time"
    fi
  done
}

known_timelines() {
  { echo "$own_line" && awk '$1 == "binlog" { print $2 } $1 == "backup" { print $7 }' "$run/binlogs" "$state/catalog"; } | sort -u
}

# unpack FOLDER
unpack() {
  step "restoring backup $label"
  rm -rf -- "$1" "$run/streamed"
  install -d -m 0711 -- "$1"
  install -d -o mysql -g mysql -m 0700 -- "$1/data"
  need_space "$1" "$size"
  if ! { run_restic dump --no-lock "$end_position" /backup.xbstream && : >"$run/streamed"; } 2>>"$run/log" |
    as_mysql mbstream -x -C "$1/data" 2>>"$run/log" || [ ! -e "$run/streamed" ] ||
    ! as_mysql mariadb-backup --no-defaults --prepare --innodb-use-native-aio=OFF --target-dir="$1/data" >"$run/log" 2>&1
  then
    echo "backup $label cannot be restored: $(first_error <"$run/log")" >&2
    reject
  fi
}

# fetch_binlog NUMBER FILE: takes the log from the volume if the archive lacks a part of it. Sets `copy_state`.
fetch_binlog() {
  read_archived "$1"
  if [ "$copy_state" != closed ] && [ "$own_last" -gt 0 ]; then
    if as_mysql cat -- "$data/$(binlog_name "$1")" >"$2" 2>/dev/null; then
      copy_state=closed copy_until=$(($1 == own_last ? limit : 0))
      return
    fi
    # It may have been archived and deleted meanwhile.
    list_archive "$(saved_source)"
    read_archived "$1"
  fi
  [ "$copy_state" = missing ] || run_restic dump --no-lock "$copy_id" "/$(binlog_name "$1")" >"$2" 2>"$run/log" ||
    fail "the archive cannot be read: $(first_error <"$run/log")"
}

decode() {
  TZ=UTC mariadb-binlog --no-defaults --verify-binlog-checksum --skip-gtid-strict-mode --start-position="$start" "$@" 2>"$run/errors"
}

# apply_binlog FILE TIME: sets `has_arrived` if the log goes beyond TIME. Each log has a session of its own, whose end
# rolls back a transaction that a crash has cut off.
apply_binlog() {
  if [ "$2" = latest ]; then set -- "$1"; else set -- "$1" --stop-datetime="$(date -u -d "@$limit" '+%F %T')"; fi
  rm -f -- "$run/streamed"
  { decode "$@" && : >"$run/streamed"; } |
    sql_at "$socket/socket" --binary-mode --comments --max-allowed-packet=1G >/dev/null 2>"$run/log" ||
    fail "the archive cannot be replayed: $(first_error <"$run/log")"
  [ -e "$run/streamed" ] || fail "$(binlog_name "$number") is damaged: $(first_error <"$run/errors")"
  if [ $# -gt 1 ] && [ "$(decode "$@" | wc -l)" -lt "$(decode "$1" | wc -l)" ]; then has_arrived=yes; fi
}

# replay_binlogs FOLDER TIME
replay_binlogs() {
  step 'replaying the archive'
  read -r number start _ <<START
$(as_mysql sed 's/^[./]*binlog\.0*//' "$1"/data/*backup_binlog_info)
START
  case $number$start in '' | *[!0-9]*) fail "backup $label has no position in the binary log" ;; esac
  own_last=0 has_arrived='' copy_until=0
  # A verification must need nothing but the repository.
  if [ -z "${is_test:-}" ] && [ "$own_line" = "$line" ] && continues_archive "$data"; then
    own_last=$(binlogs_in "$data" | last_number)
  fi
  last=$((own_last > 0 ? own_last : $(archived | last_number)))
  install -m 0600 /dev/null "$1/binlog"
  while [ "$number" -le "$last" ] && [ -z "$has_arrived" ]; do
    # The running database may need the rest.
    need_space "$1" 0
    fetch_binlog "$number" "$1/binlog"
    if [ "$copy_state" != missing ] && [ "$(stat -c %s -- "$1/binlog")" -gt "$start" ]; then apply_binlog "$1/binlog" "$2"; fi
    [ "$copy_state" = closed ] || [ "$copy_state $number" = "open $last" ] || break
    number=$((number + 1)) start=4
  done
  rm -f -- "$1/binlog"
  if [ -n "$has_arrived" ] || [ "$limit" -le "$copy_until" ] || [ "$limit" -eq "$ended" ]; then return; fi
  [ "$number" -gt "$last" ] || fail "the archive has a gap in $(binlog_name "$number"); name an earlier time, or \`--to $label\`"
  [ "$2" = latest ] ||
    fail "the archive ends at $(utc_time $((copy_until > ended ? copy_until : ended))); name that time, or \`--to latest\`"
}

# recover_mariadb UNIT FOLDER TIME: restores the database to FOLDER/data, and leaves its server running.
recover_mariadb() {
  choose_start "$3"
  unpack "$2"
  socket=$run/${1##*:}
  server_log=$socket.log
  start_temporary "$1" "$2/data" "$socket" --skip-networking --skip-ssl --require-secure-transport=OFF --skip-log-bin \
    --innodb-buffer-pool-size=128M --innodb-flush-log-at-trx-commit=0 --max-allowed-packet=1G --secure-timestamp=NO || reject
  replay_binlogs "$2" "$3"
}

mariadb_stage() {
  recover_mariadb "$recovery_unit" "$1" "$2"
  stop_server "$recovery_unit"
  grep -q 'mariadbd: Shutdown complete' "$server_log" || fail 'the restored database has not stopped cleanly'
  write_note "$1/data" identifier "$(saved_source)"
  write_note "$1/data" version "$archive"
  write_note "$1/data" timeline "$(known_timelines | tail -n 1)"
  sync --file-system -- "$1/data"
}

mariadb_stamp() { begin_timeline "$staging/new/data"; }

mariadb_verify() {
  if mariadb_runs && mariadb_is_archiving; then archive_binlogs; fi
  recover_mariadb "$recovery_unit" "$1" latest
  step 'checking all tables'
  sql_at "$socket/socket" -e 'set global max_statement_time = 0'
  # It exits with 0 also if a table is corrupt.
  if ! mariadb-check --no-defaults --socket="$socket/socket" --user=root --skip-ssl --all-databases --silent >"$run/log" 2>&1 ||
    grep -qi '^error *:' "$run/log"; then
    echo "backup $label has damaged tables: $(grep -i -m 1 -B 2 error "$run/log" | tr -s ' \n' ' ')" >&2
    reject
  fi
  mariadb_mark verified
  echo "backup $label and the archive restore, and all tables can be read and match their indexes"
}

mariadb_beside() {
  recover_mariadb "$beside_unit" "$1" "$2"
  echo "$socket"
}

