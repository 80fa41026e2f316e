# shellcheck disable=SC2154,SC2034 # see settings.sh

recovery_unit=bricklayer-copy-$name:recovery beside_unit=bricklayer-copy-$name:beside

# start_server UNIT FOLDER SETTING...: starts a server on FOLDER/data that cannot disturb the service. It has no
# network, archives nothing, and can write only to FOLDER, also if the archive has the path of a tablespace. It sets
# `problem` if the server ends early.
start_server() {
  unit=$1 place=$2 problem=''
  shift 2
  bin=/usr/lib/postgresql/$(cat "$place/data/PG_VERSION")/bin
  if [ ! -d "$bin" ]; then bin=/usr/bin; fi
  socket=$run/${unit##*:}
  install -d -o postgres -g postgres -m 0700 -- "$socket"
  server_log=$socket.log
  # With `archive_mode`, the server keeps the files of the new timeline, and the service archives them later.
  for setting in "config_file=$server_config" listen_addresses= port=5432 "unix_socket_directories=$socket" ssl=off \
    archive_mode=on archive_command= hot_standby=off shared_buffers=128MB huge_pages=off max_worker_processes=0 \
    synchronous_standby_names= logging_collector=off log_destination=stderr lc_messages=C \
    restart_after_crash=off log_timezone=UTC "restore_command=$self $name fetch %f %p"; do
    set -- "$@" "$setting"
  done
  for setting; do
    set -- "$@" -c "$setting"
    shift
  done
  systemd-run --quiet --collect --unit "$unit" --uid postgres -p ProtectSystem=strict -E "TMPDIR=$socket" \
    -p "ReadWritePaths=$place $socket" -p KillMode=mixed -p KillSignal=SIGINT -p TimeoutStopSec=1h \
    -p "StandardOutput=truncate:$server_log" -- "$bin/postgres" -D "$place/data" "$@"
  until "$bin/pg_isready" -q -h "$socket" -p 5432 -U postgres; do
    systemctl is-active --quiet "$unit" || { problem=$(recovery_error) && return; }
    # Nobody knows in advance how much the archive adds, and the running database may need the rest.
    if [ "$(df -m --output=avail -- "$place" | tail -n 1)" -lt 128 ]; then
      systemctl kill --signal=SIGQUIT "$unit"
      fail "replaying the archive would fill the disk of $place"
    fi
    sleep 0.2
  done
}

has_ended_early() { grep -q 'recovery ended before configured recovery target' "$server_log"; }

recovery_error() {
  if has_ended_early; then
    last=$(last_transaction) rest=latest
    if has_gap; then rest=$label; fi
    echo "the archive ends before that time${last:+, with a transaction at $last}; name an earlier one, or \`--to $rest\`"
  else
    said=$(grep -av 'the database system is' "$server_log" |
      sed -n 's/^.*\(ERROR: \[[0-9]*\]\|FATAL\|PANIC\): *//p' | head -n 1)
    echo "the archive cannot be replayed: ${said:-the server has stopped}"
  fi
}

# Sets `source` to the data directory, if that has the database of the backup. A restore reads the files that wait for
# the archive from there.
find_source() {
  source=''
  if is_mounted && grep -q "^archive$tab$archive$tab" "$state/catalog" &&
    [ "$(identifier_in "$data" 2>/dev/null)" = "$(saved_source)" ]; then source=$data; fi
}

# Completes the current WAL file of a running database. A recovery to a time ends only at a later commit.
close_wal_file() {
  has_open_file=${source:+yes}
  if [ -z "$source" ] || [ ! -S "$sockets/.s.PGSQL.$port" ]; then return; fi
  step 'archiving the last changes'
  if [ "$limit" -eq $(($(now) + 1)) ]; then sleep 1; fi
  # A database that needs a restore may be unable to do that.
  { ask 'select txid_current()' 120 && ask 'select pg_switch_wal()' 120; } >/dev/null 2>&1 || return 0
  has_open_file=''
  if [ -n "${is_test:-}" ]; then queued_backrest 'the last changes cannot be archived' check; fi
}

# recover UNIT FOLDER TIME: restores the database to FOLDER/data, and leaves its server running.
recover() {
  choose_backup "$3"
  if [ -n "${is_test:-}" ]; then need_sound_pages; fi
  find_source
  close_wal_file
  find_timeline "$3"
  usable=$(ancestors)
  [ -n "$usable" ] || fail "no backup leads to timeline $line, which the database had then; name a listed backup"
  read_backup "$usable"
  starts=$label
  # A verification must need nothing but the repository.
  if [ -n "${is_test:-}" ]; then source=''; elif [ "$limit" -ne "$ended" ]; then starts=$(best_starts); fi
  last_label=$label
  for start in $starts; do
    read_backup "$(echo "$usable" | grep -F "$tab$start$tab")"
    stop_server "$1"
    restore_and_replay "$@"
    if [ -z "$problem" ]; then return; fi
    if [ "$label" = "$last_label" ]; then reason=$problem; else continue; fi
    # An earlier backup would need the same archive.
    if grep -qs 'consistent recovery state reached' "$server_log"; then fail "$reason"; fi
  done
  echo "$reason" >&2
  reject
}

# Prints the backups to try: the last good one, the last one, and the last one that shares no files with that.
best_starts() {
  { grep '^good' "$state/catalog" || :; echo "$usable"; } | awk '
    $1 == "good" { good = $2; next }
    $2 == good || (!sound && $8 != "damaged" && $8 != "failed") { sound = $2 }
    !last { last = $2 }
    !other && substr($2, 1, 16) != substr(last, 1, 16) { other = $2 }
    END { print (sound == last ? "" : sound), last, (other == sound ? "" : other) }'
}

restore_and_replay() {
  server_log=/dev/null problem=''
  step "restoring backup $label"
  install -d -o postgres -g postgres -m 0700 -- "$2"
  # pgBackRest continues an interrupted restore if it recognizes the directory.
  if [ ! -e "$2/data/PG_VERSION" ] && [ ! -e "$2/data/backup.manifest" ]; then rm -rf -- "$2/data"; fi
  # The server would sync each file again, which takes a third as long as the restore. pgBackRest syncs all that it
  # writes, but not the files that it keeps from an interrupted restore.
  sync_method=recovery_init_sync_method=syncfs
  if [ -e "$2/data" ]; then sync_method=''; fi
  rm -f -- "$2/data/postmaster.pid"
  restored=$(du -sb -- "$2" | cut -f 1)
  need_space "$2" $((size > restored ? size - restored : 0))
  # By default, pgBackRest 2.55 refuses a backup from which the highest timeline does not descend.
  problem=$(logged_backrest "backup $label cannot be restored" restore --set="$label" --target-timeline=current \
    --delta --pg1-path="$2/data" --tablespace-map-all="$2/tablespaces" 2>&1) ||
    { : "${problem:=pgBackRest was ended}" && return; }
  as_postgres sed -zi 's/\(.*\)# Recovery settings generated by pgBackRest.*/\1/' "$2/data/postgresql.auto.conf"
  sync -- "$2/data/postgresql.auto.conf" "$2/data"
  if [ "$(cat "$2/data/PG_VERSION")" -lt 14 ]; then sync_method=''; fi
  replay "$@"
}

replay() {
  step 'replaying the archive'
  # In this order, a file that is archived meanwhile is in one of the lists.
  waiting=$(if [ -n "$source" ]; then waiting_in "$source" | sed 's|.*|/&-|'; fi)
  backrest repo-ls --recurse "archive/$name/$archive" >"$run/archive"
  # A failed upload leaves such a file.
  sed -i '/\.tmp$/d' "$run/archive"
  newest=$(echo "$waiting" | cat - "$run/archive" | grep -o "/${line}[0-9A-F]\{16\}-" | tr -d /- | sort | tail -n 1)
  # A database that has crashed has its last commits in a file that was never offered to the archive.
  open=$(if [ -n "$source" ] && [ -n "$has_open_file" ]; then last_file_in "$source"; fi)
  echo "$(greatest "$line" "$newest" "$open") $(highest_timeline) $source" >"$run/replay"
  time=$3 target='' followed=0x$line
  if [ "$time" != latest ]; then target=$(date -u -d "$time" '+%F %T.%6N+00'); fi
  if [ "$line" = "$backup_line" ]; then followed=current; fi
  set -- "$1" "$2" "recovery_target_timeline=$followed" recovery_target_action=promote ${sync_method:+"$sync_method"}
  start_server "$@" "recovery_target_time=$target"
  if [ "$time" = latest ] && [ -z "$problem" ] && has_gap; then
    problem="the archive has a gap after its file $replayed; restore to a time before $(last_transaction)"
  elif has_ended_early && { [ "$limit" -eq "$ended" ] || { [ -n "$line_end" ] && has_replayed "$line_end"; }; }; then
    # No commit follows a backup whose archive has expired, or the end of a timeline.
    start_server "$@" recovery_target_time=
  fi
}

last_file_in() { find "$1/pg_wal" -maxdepth 1 -regextype egrep -regex ".*/${line}[0-9A-F]{16}" -printf '%f\n' | sort | tail -n 1; }

# PostgreSQL takes a missing file for the end of the archive.
has_gap() { ! has_replayed "$newest"; }

has_replayed() {
  replayed=$(sed -n 's/.*restored log file "\([0-9A-F]\{24\}\)".*/\1/p' "$server_log" | sort | tail -n 1)
  [ "$(greatest "$replayed" "$1")" = "$replayed" ]
}

last_transaction() { sed -n 's/.*last completed transaction was at log time //p' "$server_log" | tail -n 1; }

stop_server() { if systemctl is-active --quiet "$1"; then systemctl stop "$1"; fi; }

database_stage() {
  recover "$recovery_unit" "$1" "$2"
  if [ -n "$(ls -A -- "$1/data/pg_tblspc")" ]; then
    fail 'the database has tablespaces, so it can only be restored with --beside, or by hand'
  fi
  if [ -s "$data/bricklayer-predecessors" ] && [ -s "$data/PG_VERSION" ] && ! cmp -s "$data/PG_VERSION" "$1/data/PG_VERSION"; then
    fail 'the backup is from another version of PostgreSQL, so it can only be restored with --beside, or by hand'
  fi
  stop_server "$recovery_unit"
  "$bin/pg_controldata" "$1/data" | grep -q 'state: *shut down$' || fail 'the restored database has not stopped cleanly'
}

# examine WHAT PROGRAM ARGUMENT...: checks the restored database.
examine() {
  what=$1 program=$bin/$2
  shift 2
  step "checking all $what"
  output=$run/log
  if [ "$what" = tables ]; then output=/dev/null; fi
  options='-c statement_timeout=0 -c lock_timeout=0 -c default_transaction_read_only=off'
  if as_postgres env PGHOST="$socket" PGPORT=5432 PGOPTIONS="$options" "$program" "$@" >>"$output" 2>>"$run/log"; then
    return
  fi
  said=$(grep -v ': warning: \|^Checksum op\|^[A-Za-z ]*: *[0-9]*$' "$run/log" | head -n 2 | tr -s ' \n' ' ')
  echo "backup $label has damaged $what: ${said% }" >&2
  reject
}

database_verify() {
  recover "$recovery_unit" "$1" latest
  examine tables pg_dumpall
  verdict='all tables can be read'
  # PostgreSQL 13 lacks this program.
  if [ -x "$bin/pg_amcheck" ]; then
    examine 'indexes or rows' pg_amcheck --all --install-missing --heapallindexed --jobs=2
    verdict="$verdict and match their indexes"
  fi
  stop_server "$recovery_unit"
  # This includes the kinds of indexes that pg_amcheck does not know.
  if ! "$bin/pg_controldata" "$1/data" | grep -q 'checksum version: *0$'; then examine pages pg_checksums "$1/data"; fi
  database_mark verified
  echo "backup $label and the archive restore, and $verdict"
}

database_beside() {
  recover "$beside_unit" "$1" "$2"
  echo "$socket"
}
