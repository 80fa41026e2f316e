# shellcheck disable=SC2154,SC2034 # see settings.sh

sockets=/var/run/postgresql
# It exists while the archive has a gap, and is on the volume so that it moves with the database.
gap=$data/bricklayer-archive-gap

backrest() { as_postgres pgbackrest --config="$config" --stanza="$name" "$@"; }

# logged_backrest WHAT ARGUMENT...: runs pgBackRest with its output in the log, which shows the progress.
logged_backrest() {
  what=$1
  shift
  if backrest --log-level-console=detail --log-level-stderr=off "$@" >"$run/log" 2>&1; then return; fi
  said=$(sed -n 's/^.*ERROR: \[[0-9]*\]: \(raised from [^:]*: \)\{0,1\}//p' "$run/log" | head -n 1)
  fail "$what: ${said:-pgBackRest was ended}"
}

ask() {
  # Any version will do. Debian's wrapper, which chooses one, takes twice as long as a query.
  psql=psql
  for program in /usr/lib/postgresql/*/bin/psql; do
    if [ -x "$program" ]; then psql=$program; fi
  done
  as_postgres timeout -k 1 6 "$psql" -XAtq -F "$tab" -h "$sockets" -p "$port" -d template1 -c "$1"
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
repo1-s3-uri-style=path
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
repo1-retention-full-type=time
repo1-retention-full=$keep_days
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
  lines=$(printf %s "$info" | jq -r '.[0] | [.status.code // 1], ["archive", .archive[-1].id // "-"],
    (.backup[]? | ["backup", .label, .type, .timestamp.start, .timestamp.stop, .info.size, .archive.stop[0:8]]) | @tsv')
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

# Prints the identifier of the running database, its timeline, the age of the oldest WAL file that is not archived, and
# whether the archive has a gap. Fails if the database does not run here.
database_source() {
  [ -S "$sockets/.s.PGSQL.$port" ] && ask "
    select 'active', system_identifier, left(pg_walfile_name(pg_current_wal_lsn()), 8),
      case when current_setting('archive_mode') = 'off' then '-' else (
        select coalesce(greatest(0, extract(epoch from now() - min(modification)))::int, 0)::text
        from pg_ls_archive_statusdir() where name like '%.ready') end,
      case when (pg_stat_file('${gap##*/}', true)).size is null then 'no' else 'yes' end
    from pg_control_system() where current_setting('data_directory') = '$data'" 2>/dev/null | grep .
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
  backup_type='diff'
  if [ "${1:-}" = full ] || [ $(($(now) - full)) -gt $((7 * 86400 - 3600)) ]; then backup_type=full; fi
  discarded=$(cat "$gap" 2>/dev/null) || :
  logged_backrest 'pgBackRest has failed' backup --type="$backup_type" --exclude="${gap##*/}"
  if [ "$(cat "$gap" 2>/dev/null)" = "$discarded" ]; then rm -f -- "$gap"; fi
}
