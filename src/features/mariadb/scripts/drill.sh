# drill-mariadb ACTION MOUNT ADDRESS SERVICE UNIT: a client that inserts numbered rows. It commits with the settings of
# the server, so it loses what an application would lose.
# shellcheck disable=SC2154 # see client.sh and server.sh
use_server "$4"
unit=$5 table=bricklayer_drill.writes

prepare() { sql -e "create database bricklayer_drill; create table $table (id serial, series text, number bigint) engine InnoDB"; }

# The client stops at the first error, so it prints a number only after its commit.
write() {
  [ -S "$server_socket" ] || return 0
  seq inf | sed "s/.*/insert into $table values (null, '$1', &); select '$1 &'; do sleep($interval);/" | sql --unbuffered
}

list() {
  found=$(sql -e "select 1 from information_schema.tables where table_schema = 'bricklayer_drill'") || return
  [ -z "$found" ] || sql -e "select concat(series, ' ', number) from $table"
}

crash() { systemctl kill --signal=KILL -- "$unit"; }
remove() { sql -e 'drop database if exists bricklayer_drill'; }

main "$@"
