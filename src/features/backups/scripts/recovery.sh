# shellcheck disable=SC2154,SC2034 # see settings.sh

recovery_unit=bricklayer-copy-$name:recovery beside_unit=bricklayer-copy-$name:beside

# Prints the timeline that the database had at `limit`. Each restore starts a new one, and leaves the old one in the
# archive, so a restore can be undone with another.
timeline() {
  histories=$(backrest repo-ls --output=json --filter='\.history$' "archive/$name/$archive")
  printf %s "$histories" | jq -r --argjson from "$ended" --argjson to "$limit" '
    [to_entries[] | select(.key != "." and .value.time >= $from and .value.time <= $to) | "0x" + .key[0:8]]
    | max // "current"'
}

# start_server UNIT FOLDER SETTING...: starts a server on FOLDER/data that cannot disturb the service. It has no
# network, archives nothing, and can write only to FOLDER, also if the archive has the path of a tablespace.
start_server() {
  unit=$1 place=$2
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
  systemd-run --quiet --collect --unit "$unit" --uid postgres -p ProtectSystem=strict -p PrivateTmp=yes \
    -p "ReadWritePaths=$place $socket" -p KillMode=mixed -p KillSignal=SIGINT -p TimeoutStopSec=1h \
    -p "StandardOutput=truncate:$server_log" -- "$bin/postgres" -D "$place/data" "$@"
  until "$bin/pg_isready" -q -h "$socket" -p 5432 -U postgres; do
    systemctl is-active --quiet "$unit" || fail "$(recovery_error)"
    # Nobody knows in advance how much the archive adds, and the running database may need the rest.
    if [ "$(df -m --output=avail -- "$place" | tail -n 1)" -lt 128 ]; then
      systemctl kill --signal=SIGQUIT "$unit"
      fail "replaying the archive would fill the disk of $place"
    fi
    sleep 0.2
  done
}

recovery_error() {
  if grep -q 'recovery ended before configured recovery target' "$server_log"; then
    last=$(last_transaction)
    echo "the archive ends before that time${last:+, with a transaction at $last}; \`--to latest\` restores all of it"
  else
    said=$(grep -av 'the database system is' "$server_log" |
      sed -n 's/^.*\(ERROR: \[[0-9]*\]\|FATAL\|PANIC\): *//p' | head -n 1)
    echo "the archive cannot be replayed: ${said:-the server has stopped}"
  fi
}

saved_source() { awk '$1 == "source" { print $2 }' "$state/catalog"; }

# Archives everything that the running database has written. A recovery to a time ends only at a later commit.
flush_archive() {
  if [ "$(database_source | cut -f 2)" != "$(saved_source)" ]; then return; fi
  step 'archiving the last changes'
  ask 'select txid_current()' >/dev/null
  logged_backrest 'the last changes cannot be archived' check
}

# recover UNIT FOLDER TIME: restores the database to FOLDER/data, and leaves its server running.
recover() {
  choose_backup "$3"
  flush_archive
  archive=$(awk '$1 == "archive" { print $2 }' "$state/catalog")
  line=$(timeline)
  last_line=${line#0x}
  if [ "$line" = current ]; then last_line=$backup_line; fi
  if [ "$3" = latest ]; then check_timeline; fi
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
  logged_backrest "backup $label cannot be restored" restore --set="$label" --type=none --delta \
    --pg1-path="$2/data" --tablespace-map-all="$2/tablespaces"
  step 'replaying the archive'
  as_postgres touch -- "$2/data/recovery.signal"
  target=''
  if [ "$3" != latest ]; then target=$(date -u -d "$3" '+%F %T.%6N+00'); fi
  backrest repo-ls --recurse "archive/$name/$archive" >"$run/archive"
  if [ "$(cat "$2/data/PG_VERSION")" -lt 14 ]; then sync_method=''; fi
  start_server "$1" "$2" "recovery_target_time=$target" "recovery_target_timeline=$line" \
    recovery_target_action=promote ${sync_method:+"$sync_method"}
  if [ "$3" = latest ]; then check_end; fi
}

# The newest timeline can be that of a cancelled restore, or of a copy on other machines.
check_timeline() {
  running=$(database_source | awk -v id="$(saved_source)" '$2 "" == id { print $3 }')
  if [ -n "$running" ] && [ "$running" != "$last_line" ]; then
    fail "the repository ends with timeline $last_line, but the database has $running; make a backup first, or name a time"
  fi
}

# PostgreSQL takes a missing file for the end of the archive.
check_end() {
  replayed=$(sed -n 's/.*restored log file "\([0-9A-F]\{24\}\)".*/\1/p' "$server_log" | sort | tail -n 1)
  newest=$(grep -o "/${last_line}[0-9A-F]\{16\}-" "$run/archive" | tr -d /- | sort | tail -n 1)
  if [ "$(printf '%s\n' "$replayed" "$newest" | sort | tail -n 1)" != "$replayed" ]; then
    fail "the archive has a gap after its file $replayed; restore to a time before $(last_transaction)"
  fi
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

database_verify() {
  recover "$recovery_unit" "$1" latest
  step 'reading all tables'
  # Reading a page checks its checksum.
  as_postgres "$bin/pg_dumpall" -h "$socket" -p 5432 2>"$run/log" >/dev/null ||
    fail "the restored database cannot be read: $(head -n 1 "$run/log")"
  echo "backup $label and the archive restore, and all tables can be read"
}

database_beside() {
  recover "$beside_unit" "$1" "$2"
  echo "$socket"
}
