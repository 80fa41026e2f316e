# bench-database USER BIN PORT MOUNT PARENT ACTION ARGUMENT...: runs pgbench in a database of its own, on the server at
# PORT and on a temporary server below the local folder PARENT. `bench-files` creates and removes the folder.
set -eu
user=$1 bin=$2 service_port=$3 mount=$4 home=$5/bricklayer-bench/postgresql action=$6
shift 6
name=bricklayer_bench local_port=25432
# The temporary server has no certificate, so TLS is used only if the service requires it.
export PGSSLMODE=allow PGSERVICEFILE="$home/services" PGCONNECT_TIMEOUT=10

as_user() { runuser -u "$user" -- "$@"; }

# admin SIDE: runs the SQL on standard input as the superuser.
admin() {
  if [ "$1" = local ]; then set -- "$local_port"; else set -- "$service_port"; fi
  sql "$user" "$bin" "$1"
}

# control ACTION: starts or restarts the temporary server. If memory runs out, the kernel kills it before the service.
control() {
  echo 1000 >/proc/self/oom_score_adj
  as_user "$bin/pg_ctl" -s -w -t 300 -D "$home/data" -l "$home/log" "$1" && return
  echo "the temporary server does not start: $(as_user grep -m 1 -E 'FATAL|could not' "$home/log")" >&2
  return 1
}

# local_settings: prints the settings of the service that affect speed. Others could do harm: with `archive_command`,
# the temporary server would write into the backups of the service.
local_settings() {
  printf "listen_addresses = '127.0.0.1'\nport = %s\nunix_socket_directories = '/var/run/postgresql'\n" "$local_port"
  admin replicated <<'SQL'
set lc_messages = 'C';
select name || ' = ' || quote_literal(setting) from pg_settings
where source = 'configuration file' and name !~ '^huge_page' and (name in ('max_connections', 'max_wal_senders')
  or category ~ '^(Resource Usage|Write-Ahead Log / (Settings|Checkpoints)|Query Tuning|Autovacuum|Vacuuming)');
select 'shared_preload_libraries = pg_prewarm' where current_setting('shared_preload_libraries') ~ 'pg_prewarm';
SQL
}

create_local_server() {
  install -d -m 0700 -o "$user" -- "$home"
  checksums=$(echo "select '--data-checksums' where current_setting('data_checksums') = 'on'" | admin replicated)
  as_user "$bin/initdb" -D "$home/data" --no-sync ${checksums:+"$checksums"} --encoding=UTF8 --locale=C.UTF-8 \
    --auth-local=peer --auth-host=scram-sha-256 >/dev/null
  settings=$(local_settings)
  printf '%s\n' "$settings" | as_user tee -a "$home/data/postgresql.conf" >/dev/null
  control start
}

# create_database SIDE: the password must not appear in the log of the server.
create_database() {
  admin "$1" <<SQL
$(unlogged_sql)
set password_encryption = 'scram-sha-256';
create role $name login password '$password';
create database $name owner $name template template0;
alter database $name set log_statement = none;
alter database $name set log_min_duration_statement = -1;
SQL
}

# connect_as ROLE SERVICE-HOST LOCAL-HOST: stores how pgbench connects to both servers, and tries it.
connect_as() {
  printf '[%s]\nhost=%s\nport=%s\nuser=%s\npassword=%s\ndbname=%s\n' \
    replicated "$2" "$service_port" "$1" "$password" "$name" local "$3" "$local_port" "$1" "$password" "$name" |
    (umask 077 && as_user tee "$PGSERVICEFILE" >/dev/null)
  as_user "$bin/psql" -Xw -c '' service=replicated
}

# warm_up SIDE: reads the tables into the caches. Not every installation has pg_prewarm.
warm_up() {
  printf '%s\n' "\\connect $name" 'create extension if not exists pg_prewarm;' \
    "select pg_prewarm('pgbench_accounts'), pg_prewarm('pgbench_accounts_pkey');" | admin "$1" ||
    printf '%s\n' "\\connect $name" 'select sum(abalance) from pgbench_accounts;' | admin "$1"
}

# transactions SIDE SCRIPT CLIENTS SECONDS: prints the transactions per second.
transactions() {
  result=$(as_user "$bin/pgbench" -n -b "$2" -c "$3" -j "$(nproc)" -T "$4" "service=$1") || return
  printf '%s\n' "$result" | awk '$1 == "tps" { tps = $3 } END { print tps }'
}

# workload SIDE NAME MIB CLIENTS SECONDS. One unit of pgbench's scale is 15 MiB.
workload() {
  scale=$((($3 + 14) / 15))
  case $2 in
    load) per_second "$((scale * 15))" as_user "$bin/pgbench" -i -q -s "$scale" "service=$1" ;;
    read-write) transactions "$1" tpcb-like "$4" "$5" ;;
    *) transactions "$1" select-only "$4" "$5" ;;
  esac
}

# drop_database: a database with the same name but another owner is not ours.
drop_database() {
  admin replicated >/dev/null <<SQL
select pg_terminate_backend(pid) from pg_stat_activity a join pg_database d on d.oid = a.datid
where d.datname = '$name' and pg_get_userbyid(datdba) = '$name';
select 'drop database $name' from pg_database where datname = '$name' and pg_get_userbyid(datdba) = '$name' \\gexec
drop role if exists $name;
SQL
}

case $action in
  prepare)
    [ -x "$bin/pgbench" ] || { echo "$bin/pgbench is missing; install the package that contains it" >&2 && exit 1; }
    password=$(od -An -N 24 -t x1 /dev/urandom | tr -d ' \n')
    create_local_server
    create_database local
    create_database replicated
    if [ $# -gt 0 ] && connect_as "$name" "$1" 127.0.0.1; then
      echo address
    else
      connect_as "$user" /var/run/postgresql /var/run/postgresql && echo socket
    fi
    ;;
  measure)
    supervise "$mount" "$home"
    # Pages that an earlier workload has changed would be written during this one.
    case $2 in load | read-only) for side in replicated local; do echo checkpoint | admin "$side"; done ;; esac
    if [ "$2" = read-only ]; then warm_up "$1" >/dev/null; fi
    measure workload "$@"
    ;;
  checkpoint) echo checkpoint | admin replicated ;;
  restart) control restart ;;
  clean)
    stop_measuring
    # After a reboot, the process ID in the data directory can belong to the server of the service.
    if [ "$(echo 'show data_directory' | admin local 2>/dev/null)" = "$home/data" ]; then
      as_user "$bin/pg_ctl" -s -w -D "$home/data" -m immediate stop
    fi
    if [ -S "/var/run/postgresql/.s.PGSQL.$service_port" ]; then drop_database; else echo elsewhere; fi
    ;;
esac
