# bench-mariadb USER SERVICE MOUNT PARENT ACTION ARGUMENT...: runs the transactions of pgbench with the client `mariadb`,
# on the server of the service and on a temporary one. `bench-files` creates and removes the folder below PARENT.
# shellcheck disable=SC2154 # see server.sh
set -eu
cd /
use_server "$2"
mount=$3 home=$4/bricklayer-bench action=$5
shift 5
name=bricklayer_bench local_port=25432 local_unit=bricklayer-bench-mariadb.service local_run=/run/bricklayer-bench-mariadb

# admin SIDE: runs the SQL on standard input as root.
admin() { if [ "$1" = local ]; then sql_at "$local_run/socket"; else sql; fi; }

start_local() {
  start_temporary "$local_unit" "$home/mariadb" "$local_run" --bind-address=127.0.0.1 --port="$local_port" \
    --innodb-buffer-pool-size="$(sql -e 'select @@innodb_buffer_pool_size')" --binlog-expire-logs-seconds=10
}

stop_local() { if systemctl is-active --quiet "$local_unit"; then systemctl stop "$local_unit"; fi; }

# connect SIDE HOST OPTION...: admits the user from HOST, stores how it connects, and tries that.
connect() {
  side=$1 account="$name@'$2'"
  shift 2
  printf '%s\n' "create database if not exists $name; create user $account identified by password '$hash';" \
    "grant all on \`bricklayer\\_bench\`.* to $account;" | admin "$side"
  (umask 077 && printf '%s\n' '[client]' "user=$name" "password=$password" "database=$name" batch unbuffered skip-reconnect \
    skip-column-names connect-timeout=10 "ssl=$(sql -e 'select @@require_secure_transport')" ssl-verify-server-cert=0 \
    "init-command=set sql_mode = '', autocommit = 1, max_statement_time = 0" "$@" >"$home/$side.cnf")
  echo 'do 1' | client "$side"
}

client() { mariadb --defaults-file="$home/$1.cnf"; }

prepare() {
  password=$(od -An -N 24 -t x1 /dev/urandom | tr -d ' \n')
  hash=$(printf %s "$password" | password_hash)
  install_database "$home/mariadb"
  start_local
  if [ $# -gt 0 ] &&
    connect replicated "$(ip -o route get "$1" | sed 's/.* src \([^ ]*\).*/\1/')" "host=$1" "port=$(sql -e 'select @@port')"
  then
    connect local 127.0.0.1 host=127.0.0.1 "port=$local_port"
    echo address
  else
    connect replicated localhost "socket=$server_socket"
    connect local localhost "socket=$local_run/socket"
    echo socket
  fi
}

# load SIDE
load() {
  {
    for table in accounts tellers branches; do
      echo "create or replace table $table (id bigint primary key, balance int, filler binary(110)) engine InnoDB;"
    done
    echo 'create or replace table history (id serial, account bigint, delta int, at datetime) engine InnoDB;'
    echo "insert into branches select seq, 0, '' from seq_1_to_$scale;"
    echo "insert into tellers select seq, 0, '' from seq_1_to_$((scale * 10));"
    seq 0 "$((scale - 1))" | sed "s/.*/insert into accounts select & * 100000 + seq, 0, '' from seq_1_to_100000;/"
  } | client "$1"
}

# statements WORKLOAD SEED: prints transactions without end. Each returns one line.
statements() {
  awk -v workload="$1" -v seed="$2" -v scale="$scale" '
    function any(count) { return sprintf("%.0f", 1 + int(rand() * count)) }
    function change(table, id) { return "update " table " set balance = balance + " delta " where id = " id ";" }
    BEGIN {
      for (srand(seed); ; ) {
        account = any(scale * 100000); delta = any(10000) - 5000
        read = "select balance from accounts where id = " account ";"
        if (workload != "read-write") print read
        else print "begin;", change("accounts", account), change("tellers", any(scale * 10)), change("branches", any(scale)),
          read, "insert into history values (null, " account ", " delta ", now()); commit;"
      }
    }' 2>/dev/null
}

# transactions SIDE WORKLOAD MIB CLIENTS SECONDS: prints the transactions per second.
transactions() {
  rm -f -- "$home/failed"
  for number in $(seq "$4"); do
    statements "$2" "$(($$ + number))" | timeout --foreground "$5" mariadb --defaults-file="$home/$1.cnf" ||
      [ $? -eq 124 ] || : >"$home/failed" &
  done | wc -l | awk -v seconds="$5" '{ print $1 / seconds }'
  [ ! -e "$home/failed" ]
}

# checkpoint SIDE: writes the changed pages of the largest table.
checkpoint() { echo "flush local tables $name.accounts for export" | admin "$1"; }

clean() {
  stop_measuring
  stop_local
  rm -rf -- "$local_run" "$local_run.log" "$local_run.error"
  [ -S "$server_socket" ] || { echo elsewhere && return; }
  accounts=$(sql -e "select concat('drop user $name@', quote(host), ';') from mysql.global_priv where user = '$name'")
  sql -e "$accounts drop database if exists $name"
}

case $action in
  prepare) prepare "$@" ;;
  measure)
    supervise "$mount" "$home"
    # 100,000 accounts take 15 MiB.
    scale=$((($3 + 14) / 15))
    if [ "$2" = read-only ]; then
      checkpoint "$1"
      echo 'select sum(balance) from accounts' | client "$1" >/dev/null
    fi
    if [ "$2" = load ]; then measure per_second "$((scale * 15))" load "$1"; else measure transactions "$@"; fi
    ;;
  checkpoint) checkpoint replicated ;;
  restart) stop_local && start_local ;;
  clean) clean ;;
esac
