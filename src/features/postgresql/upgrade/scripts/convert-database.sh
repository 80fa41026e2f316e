# convert-database SERVICE USER DATADIR CONFIG VERSION: starts a unit that converts the stopped database to VERSION and
# to the collations of this node.
#
# All work happens in a copy, which then takes the place of DATADIR. So an attempt that fails or loses its node leaves
# the database as it was, and the next one starts from the beginning.
# shellcheck disable=SC2154 # see databases.sh
set -eu
service=$1 user=$2 data=$3 config=$4 to=$5
state=/var/lib/bricklayer/upgrade/$service
unit=bricklayer-upgrade-$service
sockets=/run/$unit
work=$data.upgrade
new=$work/new
libc=$(getconf GNU_LIBC_VERSION)
# No client, worker or archiver sees these servers. With an empty command, the WAL stays until the service archives it.
private="-c config_file=$config -c listen_addresses= -c unix_socket_directories=$sockets -c port=50432 -c ssl=off \
-c archive_command= -c synchronous_standby_names= -c autovacuum=off -c max_worker_processes=0 -c logging_collector=off"

fail() {
  printf '%s\n' "$*" >&2
  exit 1
}
step() { echo "$1" >"$state/step.new" && mv -f -- "$state/step.new" "$state/step"; }
as_user() { setpriv --reuid "$user" --regid "$user" --init-groups -- "$@"; }
is_mounted() { has_service_files -T "${data%/*}"; }

# run VERSION PROGRAM ARGUMENT...
run() {
  program=/usr/lib/postgresql/$1/bin/$2
  if [ ! -d /usr/lib/postgresql ]; then program=$2; fi
  shift 2
  as_user "$program" "$@"
}
control() { run "$from" pg_controldata "$source" | sed -n "s/^$1: *//p"; }
ask() { run "$to" psql -XAtq --set ON_ERROR_STOP=1 --set VERBOSITY=terse -h "$sockets" -p 50432 "$@"; }

# Renames first, because a part of a database could look like a whole one.
discard() {
  rm -rf -- "$work/trash"
  if [ -e "$1" ]; then mv -T -- "$1" "$work/trash" && sync -- "$work"; fi
  rm -rf -- "$work/trash"
}

# Replaying the WAL compares no texts, so it is safe with other collations.
recover() {
  rm -f -- "$source/postmaster.pid"
  if [ "$(control 'Database cluster state')" = 'shut down' ]; then return; fi
  step 'recovering from a crash'
  run "$from" pg_ctl -D "$source" -w -t 86400 -o "$private" start
  run "$from" pg_ctl -D "$source" -w -t 86400 stop
}

# Creating a file on a volume takes several round trips, so this copies in parallel.
copy_from() (
  cd -- "$1"
  find . -mindepth 1 -type d -print0 >"$sockets/directories"
  find . ! -type d -print0 >"$sockets/files"
  (cd -- "$new" && as_user xargs -0 mkdir -p --) <"$sockets/directories"
  as_user xargs -0 -P 8 -n 16 cp -P --parents -t "$new" -- <"$sockets/files"
)

upgrade() {
  step 'creating the new database'
  set -- --no-sync --encoding=UTF8 --locale=C.UTF-8 --auth-local=peer --auth-host=scram-sha-256 \
    --wal-segsize="$(($(control 'Bytes per WAL segment') / 1048576))"
  if [ "$(control 'Data page checksum version')" != 0 ]; then
    set -- "$@" --data-checksums
  elif [ "$to" -ge 18 ]; then
    set -- "$@" --no-data-checksums
  fi
  run "$to" initdb -D "$sockets/empty" "$@"
  copy_from "$sockets/empty"
  for file in "$source"/*.conf "$source"/*.crt "$source"/*.key "$source"/*.pem "$source/conf.d"; do
    if [ -e "$file" ]; then cp -a -t "$new" -- "$file"; fi
  done
  step 'running pg_upgrade'
  set -- -b "/usr/lib/postgresql/$from/bin" -B "/usr/lib/postgresql/$to/bin" -d "$source" -D "$new" -j "$(nproc)" \
    -o "$private" -O "$private -c archive_mode=off"
  if [ "$to" -ge 15 ]; then set -- "$@" --no-sync; fi
  if ! (cd -- "$sockets" && run "$to" pg_upgrade "$@" >output 2>&1); then
    cat -- "$sockets/output"
    find "$new/pg_upgrade_output.d" "$sockets" \( -name '*.txt' -o -name '*.log' \) -exec tail -v -n 30 {} + || :
    fail "pg_upgrade has failed: $(grep -v -e '^[- ]*$' -e ' ok *$' -e '^Performing' "$sockets/output" | head -n 1)"
  fi
  private="$private -c archive_mode=off"
}

# Each version of PostgreSQL can have another ICU, also if the C library stays.
rebuild_indexes() {
  step 'rebuilding the indexes on text'
  is_new_libc=true
  if grep -qsxF "$libc" "$source/bricklayer-libc"; then is_new_libc=false; fi
  run "$to" pg_ctl -D "$new" -w -t 86400 -o "$private -c fsync=off" start
  databases=$(ask -d template1 -c "$all_databases")
  for database in $databases; do
    ask -d "$database" --set is_new_libc="$is_new_libc" 2>"$sockets/output" <<'SQL' || fail "$(tail -n 1 "$sockets/output")"
set statement_timeout = 0;
set default_transaction_read_only = off;
select (:is_new_libc or coalesce(to_jsonb(d) ->> 'datlocprovider', '') = 'i')::text as is_new_default
from pg_database d where datname = current_database() \gset
select format('reindex index %s', c.oid::regclass) from pg_index i join pg_class c on c.oid = i.indexrelid
where c.relkind = 'i' and c.relpersistence <> 't' and i.indisvalid and (
  i.indexprs is not null or i.indpred is not null or exists (
    select from pg_collation o where o.oid = any (i.indcollation) and o.collname not in ('C', 'POSIX')
      and (:is_new_default or o.collprovider = 'i'))) \gexec
set client_min_messages = error;
select format('alter collation %s.%I refresh version', collnamespace::regnamespace, collname) from pg_collation
where case when collversion is not null and collencoding in (-1, pg_char_to_encoding(getdatabaseencoding()))
  then collversion <> pg_collation_actual_version(oid) end \gexec
select format('alter database %I refresh collation version', datname) from pg_database d
where datname = current_database() and to_jsonb(d) ->> 'datcollversion' is not null \gexec
-- pg_upgrade drops the statistics of the query planner.
select format('analyze %s', oid::regclass) from pg_class c
where oid >= 16384 and relkind in ('r', 'm', 'p') and relpersistence <> 't'
  and not exists (select from pg_statistic where starelid = c.oid) \gexec
SQL
  done
  run "$to" pg_ctl -D "$new" -w -t 86400 stop
}

prepare() {
  source=$data
  read -r current <"$data/PG_VERSION"
  if [ "$to" -lt "$current" ]; then source=$work/$to; fi
  read -r from <"$source/PG_VERSION"
  # The copy would share these files with the original.
  if [ -L "$source/pg_wal" ] || [ -n "$(ls -A -- "$source/pg_tblspc")" ]; then
    fail 'the database has tablespaces or its WAL outside of the data directory'
  fi
  discard "$work/ready"
  discard "$new"
  as_user mkdir -- "$new"
  recover
  if [ "$from" = "$to" ]; then
    step 'copying the database'
    copy_from "$source"
  else
    upgrade
  fi
  rebuild_indexes
  step 'syncing the new database'
  echo "$libc" | as_user tee "$new/bricklayer-libc"
  if [ "$current" != "$to" ]; then
    # A backup continues in the repository of these databases.
    { cat "$data/bricklayer-predecessors" 2>/dev/null || :; od -An -t u8 -N 8 -- "$data/global/pg_control" | tr -d ' '; } |
      as_user tee "$new/bricklayer-predecessors"
  fi
  # This file causes a full backup.
  echo upgraded | as_user tee "$new/bricklayer-archive-gap"
  # A GlusterFS mount does not forward `syncfs` to the bricks.
  find "$new" ! -type l -print0 >"$sockets/files"
  xargs -0 -P 8 -n 16 sync -- <"$sockets/files"
  discard "$work/$current"
  mv -T -- "$new" "$work/ready"
  sync -- "$work"
  mv -T -- "$data" "$work/$current"
}

convert() {
  umask 077
  is_mounted || fail 'the volume is not mounted'
  if grep -qsx "$to" "$data/PG_VERSION" && grep -qsxF "$libc" "$data/bricklayer-libc"; then return; fi
  install -d -o "$user" -g "$user" -m 0700 -- "$work" "$sockets"
  # Unmounting the volume ends the processes that use it.
  cd -- "$work"
  if [ -e "$data" ]; then prepare; fi
  mv -T -- "$work/ready" "$data"
  sync -- "$work" "${data%/*}"
  discard "$work/$to"
  update_outline
}

case ${6:-start} in
  start)
    if systemctl is-active --quiet "$unit"; then exit; fi
    is_mounted || exit 75
    # After a crash, the file can have the ID of any other process.
    if pid=$(head -n 1 -- "$data/postmaster.pid" 2>/dev/null) && [ "$(readlink "/proc/$pid/cwd")" = "$data" ]; then
      echo 'the database is still running' >&2
      exit 75
    fi
    mkdir -p -- "${state%/*}"
    install -d -m 0700 -- "$state"
    rm -f -- "$state/failed"
    cat -- "$0" >"$state/script"
    step starting
    systemd-run --quiet --collect --unit "$unit" -p "RuntimeDirectory=$unit" --setenv=LC_ALL=C -- \
      /bin/sh "$state/script" "$@" job
    ;;
  job)
    : >"$state/log"
    if sh "$0" "$1" "$2" "$3" "$4" "$5" convert >>"$state/log" 2>&1; then exit; fi
    printf '%s\t%s\n' "$to" "$(tail -n 1 "$state/log" | tr -s '\t ' ' ')" >"$state/failed"
    sync -- "$state/failed" "$state"
    run "$to" pg_ctl -D "$new" -m immediate stop || :
    discard "$new"
    ;;
  convert) convert ;;
esac
