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

# push PATH: the `archive_command`. PATH is relative to the data directory.
push() {
  cd "$data" || exit
  waiting=$(find pg_wal/archive_status -name '*.ready' | wc -l)
  # A full volume would stop the database. History files are tiny, and every later restore needs them.
  if [ "$waiting" -gt 4 ] && [ "${1%.history}" = "$1" ] &&
    [ $((waiting * $(stat -c %s -- "$1"))) -gt $(($(stat -f -c '%a * %S' .))) ]; then
    echo "$1" >"$gap"
    sync -- "$gap" .
    echo "bricklayer: $1 is not archived, because waiting for the repository would fill the volume" >&2
    exit 0
  fi
  if delays_stop; then exit 1; fi
  pgbackrest --config="$config" --stanza="$name" archive-push "$1" &
  pusher=$!
  (
    for _ in $(seq 60); do
      sleep 1
      if delays_stop; then break; fi
    done
    kill -KILL "$pusher"
  ) >/dev/null 2>&1 &
  status=0
  wait "$pusher" || status=1
  kill "$!" 2>/dev/null || :
  exit "$status"
}

# archive_rest FOLDER: archives the WAL files that the stopped database in FOLDER has left, unless it is another database.
archive_rest() {
  # Without the control file, pgBackRest still compares the identifier in each WAL file.
  case $(identifier_in "$1" 2>/dev/null) in '' | 0 | "$(saved_source)") ;; *) return 0 ;; esac
  marks=$1/pg_wal/archive_status
  refusal="the last changes of the old database cannot be archived (to give them up, delete $marks/*.ready)"
  for ready in "$marks"/*.ready; do
    file=$1/pg_wal/$(basename -- "$ready" .ready)
    if [ ! -e "$file" ]; then continue; fi
    # The restored database takes the first timeline that the archive lacks.
    case $file in *.history) fail "$refusal: the restored database may have the same timeline" ;; esac
    logged_backrest "$refusal" archive-push --reset-pg1-path "$file"
  done
}

identifier_in() { od -An -t u8 -N 8 -- "$1/global/pg_control" | tr -d ' '; }

# fetch FILE PATH: the `restore_command`. PostgreSQL takes every exit status up to 125 for the end of the archive, and
# would silently stop at a damaged file.
fetch() {
  status=0
  cd "$OLDPWD" || exit
  pgbackrest --config="$config" --stanza="$name" --pg1-path="$PWD" archive-get "$1" "$2" || status=$?
  if [ "$status" -gt 1 ]; then exit 200; fi
  # pgBackRest does not compare a file with the checksum in its name.
  if [ "$status" -eq 0 ] && grep -q "/$1-" "$run/archive" &&
    ! grep -q "/$1-$(sha1sum <"$2" | cut -c 1-40)" "$run/archive"; then
    echo "FATAL: its file $1 is damaged" >&2
    exit 200
  fi
  exit "$status"
}
