# shellcheck disable=SC2154 # see settings.sh

# After a crash recovery, the checkpointer sleeps until its next checkpoint, by default five minutes, and ignores
# `archive_timeout` meanwhile. A checkpoint wakes it.
wake_checkpointer() {
  [ -S "$sockets/.s.PGSQL.$port" ] || return 0
  process=$(ask "select pid, backend_start from pg_stat_activity where backend_type = 'checkpointer'") || return 0
  if [ "$process" != "$(cat "$state/checkpointer" 2>/dev/null)" ] && ask checkpoint; then
    record "$state/checkpointer" "$process"
  fi
}

# Whether the server has been stopping for more than 5 s. It waits for the archiver, and a failover waits for it.
delays_stop() {
  grep -q '^stopping' "$data/postmaster.pid" && [ $(($(now) - $(stat -c %Y "$data/postmaster.pid"))) -ge 5 ]
}

# waiting_in FOLDER: prints the WAL files that the database in FOLDER has not archived, oldest first.
waiting_in() { find "$1/pg_wal/archive_status" -name '*.ready' -printf '%f\n' | sed 's/\.ready$//' | sort; }

# push PATH [BACKUP]...: the `archive_command`, for this backup and the further ones of the database.
push() {
  file=${1##*/} status=0 pushers='' further=$(($# - 1))
  shift
  set -- "$name" "$@"
  is_everywhere=true
  for backup; do [ -e "${pushed%/*}/$backup/$file" ] || is_everywhere=false; done
  if ! "$is_everywhere"; then
    for backup; do
      "$self" "$backup" deliver "$file" "$further" &
      pushers="$pushers $!"
    done
    for pusher in $pushers; do wait "$pusher" || status=1; done
    [ "$status" -eq 0 ] || exit 1
  fi
  for backup; do rm -f -- "${pushed%/*}/$backup/$file"; done
}

# deliver FILE FURTHER: archives a file to this repository. PostgreSQL offers the next one only when all repositories
# have this one. So with FURTHER backups, it also archives the files that wait behind it.
deliver() {
  waiting=$(waiting_in "$data") deadline=$(($(now) + 30))
  count=$(echo "$waiting" | wc -l)
  # A full volume would stop the database. History files are tiny, and every later restore needs them.
  if [ ! -e "$pushed/$1" ] && [ "$count" -gt 4 ] && [ "${1%.history}" = "$1" ] &&
    [ $((count * $(stat -c %s -- "$data/pg_wal/$1"))) -gt $(($(stat -f -c '%a * %S' "$data"))) ]; then
    echo "$1" >"$gap"
    sync -- "$gap" "$data"
    echo "bricklayer: $1 is not archived, because waiting for the repository of $name would fill the volume" >&2
    return
  fi
  [ -e "$pushed/$1" ] || upload "$1"
  [ "$2" -gt 0 ] || return 0
  for file in $waiting; do
    [ -e "$pushed/$file" ] || { [ "$(now)" -lt "$deadline" ] && upload "$file"; } || break
  done
}

upload() {
  if delays_stop; then return 1; fi
  (cd "$data" && exec pgbackrest --config="$config" --stanza="$name" archive-push "pg_wal/$1") &
  pusher=$!
  (
    for _ in $(seq 60); do
      sleep 1
      if delays_stop; then break; fi
    done
    kill -KILL "$pusher"
  ) >/dev/null 2>&1 &
  if wait "$pusher" && mkdir -p -- "$pushed"; then : >"$pushed/$1"; fi
  kill "$!" 2>/dev/null || :
  [ -e "$pushed/$1" ]
}

# Archives the WAL files that the old database of a restore has left, unless it is another database.
database_archive_rest() {
  old=$staging/old/data
  # Without the control file, pgBackRest still compares the identifier in each WAL file.
  case $(identifier_in "$old" 2>/dev/null) in '' | 0 | "$(saved_source)") ;; *) return 0 ;; esac
  marks=$old/pg_wal/archive_status
  refusal="the last changes of the old database cannot be archived (to give them up, delete $marks/*.ready)"
  for file in $(waiting_in "$old" 2>/dev/null); do
    if [ ! -e "$old/pg_wal/$file" ]; then continue; fi
    if [ "$file" = "$(timeline_in "$data").history" ]; then fail "$refusal: the restored one has the same timeline"; fi
    logged_backrest "$refusal" archive-push --reset-pg1-path "$old/pg_wal/$file"
  done
}

identifier_in() { od -An -t u8 -N 8 -- "$1/global/pg_control" | tr -d ' '; }

# fetch FILE PATH: the `restore_command`. PostgreSQL takes every exit status up to 125 for the end of the archive, and
# would silently stop at a damaged file.
fetch() {
  cd "$OLDPWD" || exit 200
  read -r last highest source <"$run/replay" || exit 200
  # The replay would otherwise follow a busy database for good.
  if [ "${#1}" -eq 24 ] && [ "$(greatest "$1" "$last")" != "$last" ]; then exit 1; fi
  # PostgreSQL renames a file before it reuses it.
  if [ -n "$source" ] && ! grep -q "/$1-" "$run/archive" && cp -- "$source/pg_wal/$1" "$2" 2>/dev/null &&
    [ -e "$source/pg_wal/$1" ]; then exit 0; fi
  status=0
  pgbackrest --config="$config" --stanza="$name" --pg1-path="$PWD" archive-get "$1" "$2" || status=$?
  if [ "$status" -gt 1 ]; then exit 200; fi
  # The restored database takes the first timeline without a history. That can have expired, or be in another repository.
  if [ "$status" -eq 1 ] && [ "${1#*.}" = history ] && [ $((0x${1%.*})) -le $((0x$highest)) ]; then
    : >"$2"
    exit 0
  fi
  # pgBackRest does not compare a file with the checksum in its name.
  if [ "$status" -eq 0 ] && grep -q "/$1-" "$run/archive" &&
    ! grep -q "/$1-$(sha1sum <"$2" | cut -c 1-40)" "$run/archive"; then
    echo "FATAL: its file $1 is damaged" >&2
    exit 200
  fi
  exit "$status"
}

greatest() { printf '%s\n' "$@" | sort | tail -n 1; }
