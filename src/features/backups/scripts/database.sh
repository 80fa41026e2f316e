# shellcheck disable=SC2154,SC2034 # see settings.sh

sockets=/var/run/postgresql
# It exists while the archive has a gap, and is on the volume so that it moves with the database. Whoever does not know
# the backups of the database writes the common one.
common_gap=$data/bricklayer-archive-gap
gap=$common_gap.$name
# It has an empty file for each WAL file that this repository has, and that PostgreSQL still takes for waiting. In this
# folder, it moves with the database, but no backup or conversion copies it to one whose files have the same names.
pushed=$data/pg_wal/archive_status/bricklayer/$name

backrest() { as_postgres pgbackrest --config="$config" --stanza="$name" "$@"; }

# logged_backrest WHAT ARGUMENT...: runs pgBackRest with its output in the log, which shows the progress.
logged_backrest() {
  what=$1
  shift
  backrest --log-level-console=detail --log-level-stderr=off "$@" >"$run/log" 2>&1 || backrest_failure "$what"
}

backrest_failure() {
  said=$(sed -n 's/^.*ERROR: \[[0-9]*\]: \(raised from [^:]*: \)\{0,1\}//p' "$run/log" | head -n 1)
  fail "$1: ${said:-pgBackRest was ended}"
}

# queued_backrest WHAT ARGUMENT...: the same for a command that waits for the archive. It waits while the queue moves.
queued_backrest() {
  what=$1
  shift
  setpriv --reuid postgres --regid postgres --init-groups -- pgbackrest --config="$config" --stanza="$name" \
    --log-level-console=detail --log-level-stderr=off --archive-timeout=86400 "$@" >"$run/log" 2>&1 &
  worker=$!
  (
    until is_waiting_in_vain; do sleep 5; done
    : >"$run/stalled"
    kill "$worker"
  ) >/dev/null 2>&1 &
  status=0
  wait "$worker" || status=$?
  kill "$!" 2>/dev/null || :
  if rm -- "$run/stalled" 2>/dev/null; then fail "$what: the database does not archive its changes; see its log"; fi
  [ "$status" -eq 0 ] || backrest_failure "$what"
}

age_of() { echo $(($(now) - $(stat -c %Y -- "$1" 2>/dev/null || echo 0))); }

# PostgreSQL repeats a failed push after a minute, and a push can take another.
is_waiting_in_vain() {
  waited=$(age_of "$run/log")
  [ "$waited" -gt 150 ] && tail -n 1 "$run/log" | grep -q 'check.* archive for' &&
    { [ "$(age_of "$pushed")" -gt 150 ] || [ "$(database_source | cut -f 4)" -lt $((waited - 120)) ]; }
}

# ask QUERY [SECONDS]
ask() {
  # Any version will do. Debian's wrapper, which chooses one, takes twice as long as a query.
  psql=psql
  for program in /usr/lib/postgresql/*/bin/psql; do
    if [ -x "$program" ]; then psql=$program; fi
  done
  as_postgres timeout -k 1 "${2:-6}" "$psql" -XAtq -F "$tab" -h "$sockets" -p "$port" -d template1 -c "$1"
}

database_config() {
  echo '[global]'
  case $type in
    directory) echo 'repo1-type=posix' ;;
    # This type needs no symbolic links.
    ssh) echo 'repo1-type=cifs' ;;
    s3)
      cat <<CONFIG
repo1-type=s3
repo1-s3-endpoint=$host
repo1-storage-port=$host_port
repo1-s3-uri-style=${uri_style:-path}
repo1-s3-bucket=$bucket
repo1-s3-region=$region
repo1-s3-key=$(secret s3-key)
repo1-s3-key-secret=$(secret s3-secret)
CONFIG
      if [ -s "$folder/ca.pem" ]; then echo "repo1-storage-ca-file=$(live_authority)"; fi
      ;;
  esac
  cat <<CONFIG
repo1-path=$location
repo1-cipher-type=aes-256-cbc
repo1-cipher-pass=$(secret password)
repo1-retention-full=9999999
expire-auto=n
repo1-bundle=y
compress-type=zst
start-fast=y
process-max=2
io-timeout=20
log-level-file=off
lock-path=$sockets/pgbackrest

[global:restore]
process-max=4

[$name]
pg1-path=$data
pg1-port=$port
pg1-socket-path=$sockets
CONFIG
}

database_catalog() {
  info=$(backrest info --output=json --log-level-console=off) || fail 'pgBackRest cannot read its configuration'
  # With a wrong password, the message quotes random bytes, and the output may be invalid JSON.
  case $info in *CryptoError* | *FormatError*) fail 'the password does not open the repository' ;; esac
  # The first line is the status. To start jq 1.6 takes as long as to list the repository.
  # pgBackRest rounds the end of a backup down, to a time that the backup cannot restore.
  lines=$(printf %s "$info" | jq -r '.[0] | .archive as $archives | [.status.code // 1],
    ["archive", .archive[-1].id // "-", .archive[-1].max[0:8] // "0"],
    (.backup[]? | .database.id as $id | ["backup", .label, .type, .timestamp.start, .timestamp.stop + 1, .info.size,
      .archive.stop[0:8] // "0", (if .error then "damaged" else .annotation.bricklayer // "-" end),
      ($archives[] | select(.database.id == $id).id) // "-", .lsn.stop // "0/0"]) | @tsv')
  case ${lines%%[!0-9]*} in
    1 | 3)
      printf 'repository\tempty\n'
      return
      ;;
    0 | 2) ;;
    *)
      said=$(printf %s "$info" | jq -r '.[0].repo[0].status.message // .[0].status.message')
      fail "the repository cannot be read: $(printf '%s\n' "$said" | sed '/unable to load info file/d' | head -n 1)"
      ;;
  esac
  # jq 1.6 would round the identifier.
  printf 'repository\tready\nsource\t%s\n' "$(printf %s "$info" | sed 's/.*"system-id":\([0-9]*\).*/\1/')"
  printf '%s\n' "$lines" | sed 1d
}

database_create() { logged_backrest 'the repository cannot be created' stanza-create; }

# A repository that this node has not been using can lack a part of the archive.
database_connected() {
  if is_known || ! is_mounted || [ ! -d "$data" ]; then return; fi
  as_postgres rm -rf -- "$pushed"
  if grep -q '^backup' "$run/catalog"; then mark_gap "$gap" connected; fi
}

# mark_gap FILE REASON
mark_gap() { echo "$2" | as_postgres dd of="$1" conv=fsync status=none; }

# Prints the identifier of the running database, its timeline, the age of the oldest WAL file that is not archived, and
# whether the archive has a gap. Fails if the database does not run here.
database_source() {
  [ -S "$sockets/.s.PGSQL.$port" ] && ask "
    select 'active', system_identifier, left(pg_walfile_name(pg_current_wal_lsn()), 8),
      case when current_setting('archive_mode') = 'off' then '-' else (
        select coalesce(greatest(0, extract(epoch from now() - min(modification)))::int, 0)::text
        from pg_ls_archive_statusdir() where name like '%.ready'
          and (pg_stat_file('$pushed/' || left(name, -6), true)).size is null) end,
      case when coalesce((pg_stat_file('$gap', true)).size, (pg_stat_file('$common_gap', true)).size) is null
        then 'no' else 'yes' end
    from pg_control_system() where current_setting('data_directory') = '$data'" 2>/dev/null | grep .
}

# The output changes when the server begins to stop, but not when one of its processes crashes.
database_state() { sed -n '1,3p; /^stopping/p' "$data/postmaster.pid" 2>/dev/null || :; }

database_runs() { pg_isready -q -h "$sockets" -p "$port"; }
database_identifier() { [ -e "$data/global/pg_control" ] && identifier_in "$data"; }

# Whether the server archives to this backup. It begins to do so some time after the backup is installed.
database_is_archiving() {
  setting=$(ask 'show archive_command') || return
  case "$setting " in "$self"*" $name "*) return ;; esac
  if grep -q '^backup' "$state/catalog" && [ ! -e "$gap" ]; then mark_gap "$gap" replaced; fi
  return 1
}

# The server reads the file, because its query has a time limit.
database_predecessors() {
  ask "select 'predecessor', (regexp_matches(pg_read_file('bricklayer-predecessors', 0, 65536, true), '[0-9]+', 'g'))[1]"
}

# Whether the repository still expects the database as it was before an upgrade.
is_upgraded() {
  grep -qsxF "$(saved_source)" "$data/bricklayer-predecessors" && [ "$(database_source | cut -f 2)" != "$(saved_source)" ]
}

# database_backup [full]: without `full`, the backup is differential if the last full one is less than a week old.
database_backup() {
  step 'backing up the database'
  if is_upgraded; then logged_backrest 'the repository cannot be upgraded' stanza-upgrade; fi
  full=$(awk '$1 == "backup" && $3 == "full" { at = $4 } END { print at + 0 }' "$state/catalog")
  read_last_backup
  backup_type='diff' days=7
  # A differential backup would depend on the files that have failed.
  if [ "$check" = failed ]; then days=1; fi
  if [ "${1:-}" = full ] || [ $(($(now) - full)) -gt $((days * 86400 - 3600)) ]; then backup_type=full; fi
  if reason=$(cat "$common_gap" 2>/dev/null); then
    for peer in $(peers); do mark_gap "$common_gap.$peer" "$reason"; done
    rm -f -- "$common_gap"
  fi
  set -- --exclude="${common_gap##*/}"
  for peer in $(peers); do set -- "$@" --exclude="${common_gap##*/}.$peer"; done
  # Every pgBackRest that supports this version can restore a backup of changed blocks.
  if [ "$(cat "$data/PG_VERSION")" -ge 17 ]; then set -- "$@" --repo1-block; fi
  discarded=$(cat "$gap" 2>/dev/null) || :
  queued_backrest 'pgBackRest has failed' backup --type="$backup_type" --no-expire-auto "$@"
  if [ "$(cat "$gap" 2>/dev/null)" = "$discarded" ]; then rm -f -- "$gap"; fi
}

# pgBackRest only warns about a page with a wrong checksum.
need_sound_pages() {
  [ "$check" = damaged ] || return 0
  files=$(backrest info --set="$label" | sed -n 's/^ *error list: //p' | cut -d , -f 1-3)
  fail "backup $label has pages with wrong checksums in $files; repair the database, or restore it"
}

# database_mark verified|failed
database_mark() { logged_backrest 'the result cannot be recorded' annotate --set="$label" --annotation="bricklayer=$1"; }

database_expire() {
  # `expire` writes before it deletes, so it fails in a full repository. It forgets a backup that has no manifest.
  for label in $(echo "$expired" | tac); do
    logged_backrest "backup $label cannot be removed" repo-rm "backup/$name/$label/backup.manifest"
    logged_backrest "backup $label cannot be removed" repo-rm --recurse "backup/$name/$label"
  done
  recent=$(fates "$2" <"$state/catalog" | awk '$1 == "recent" && $3 == "full" { n++ } END { print n ? n : 1 }')
  logged_backrest 'expired backups cannot be removed' expire --repo1-retention-archive="$recent" \
    --repo1-retention-full-type=count --repo1-retention-full=9999999
}
